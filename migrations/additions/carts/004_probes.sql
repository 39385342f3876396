-- Random values by which two nodes find out whether they use the same database. A row is needed for a few seconds.
CREATE TABLE IF NOT EXISTS cartd_probes (
    value      BIGINT NOT NULL PRIMARY KEY,
    written_at TIMESTAMPTZ NOT NULL
);
