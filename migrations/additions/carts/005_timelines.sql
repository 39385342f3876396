-- The PostgreSQL timelines on which a node has written. If several listed servers accept writes, nodes use the one with the latest.
CREATE TABLE IF NOT EXISTS cartd_timelines (
    system_id     BIGINT NOT NULL,
    timeline      BIGINT NOT NULL,
    first_used_at TIMESTAMPTZ NOT NULL,
    PRIMARY KEY (system_id, timeline)
);
