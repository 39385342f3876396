-- One view for each kind of row in the table fragments, for operators. Nodes do not use them.
--
-- Their names must not match the patterns by which backup scripts select tables, such as cartd_*. Such a dump would
-- have the views without their function, and could not be restored.
--
-- The views read the table through this function, because PostgreSQL records no dependency on the tables in a function's
-- body. A view on the table itself would make DROP TABLE fail, and with it pg_restore --clean of an older release's dump.
-- For the same reason, a view in a later addition must not use this function. The planner inlines it, and it runs with
-- the caller's privileges. It hides the values of notes, one of which is the customer key.
CREATE OR REPLACE FUNCTION cartd_rows()
    RETURNS TABLE (id BYTEA, checksum BIGINT, delta BYTEA, bytes INTEGER, expires_at BIGINT)
    LANGUAGE SQL STABLE
    AS $$ SELECT id, checksum, CASE WHEN id <> '' THEN delta END, length(delta), expires_at FROM @schema.fragments $$;

CREATE OR REPLACE VIEW fragments_unjoined AS
    SELECT translate(encode(id, 'base64'), '+/=', '-_') AS cart,
           to_timestamp(expires_at / 1e3) AS expires_at,
           bytes
    FROM cartd_rows()
    WHERE length(id) = 16;

CREATE OR REPLACE VIEW fragments_notes AS
    SELECT CASE checksum
               WHEN 0 THEN 'emptied'
               WHEN 1 THEN 'regions'
               WHEN 2 THEN 'ledger'
               WHEN 10 THEN 'purge timers'
               WHEN 11 THEN 'lease'
               WHEN 12 THEN 'customer key'
               WHEN 13 THEN 'change log header'
               ELSE checksum::TEXT
           END AS note,
           bytes
    FROM cartd_rows()
    WHERE id = '';

-- The id of an entry consists of zero bytes, whose number identifies the queue.
CREATE OR REPLACE VIEW fragments_review_queues AS
    SELECT CASE length(id) WHEN 15 THEN 'customers' ELSE 'erasures' END AS queue,
           translate(encode(delta, 'base64'), '+/=', '-_') AS cart,
           bytes
    FROM cartd_rows()
    WHERE id IN (decode(repeat('00', 15), 'hex'), decode(repeat('00', 14), 'hex'));

CREATE OR REPLACE VIEW fragments_bookmarks AS
    SELECT checksum AS name_hash,
           bytes
    FROM cartd_rows()
    WHERE id = decode('ffffffffffff01', 'hex');

CREATE OR REPLACE VIEW fragments_erasures AS
    SELECT to_timestamp(checksum / 1e6) AS erased_at,
           ARRAY(SELECT translate(encode(substr(delta, start, 16), 'base64'), '+/=', '-_')
                 FROM generate_series(1, bytes, 16) AS start) AS carts,
           bytes
    FROM cartd_rows()
    WHERE id = decode('ffffffffffff02', 'hex');

-- Each entry of a commit is a cart's id followed by its version.
CREATE OR REPLACE VIEW fragments_change_log AS
    SELECT to_timestamp(checksum / 1e6) AS committed_at,
           ARRAY(SELECT translate(encode(substr(delta, start, 16), 'base64'), '+/=', '-_')
                 FROM generate_series(1, bytes, 24) AS start) AS carts,
           bytes
    FROM cartd_rows()
    WHERE id > decode('ffffffffffff03', 'hex') AND id < decode('ffffffffffff04', 'hex') AND length(id) = 23;
