package primary

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
)

// InsertTimeline records the server's timeline in a database of carts. It does not wait for a synchronous standby, which a
// promoted server may lack.
const InsertTimeline = `INSERT INTO cartd_timelines (system_id, timeline, first_used_at)
	SELECT ` + system + `, ` + timeline + `, now() WHERE set_config('synchronous_commit', 'local', TRUE) IS NOT NULL
	ON CONFLICT (system_id, timeline) DO NOTHING`

// records lists the queries for the latest timeline on which a node has written. Every process reads all that it can, so that
// carts and a ledger in one database are never on different servers.
var records = []struct{ table, query string }{
	{"cartd_timelines", "SELECT max(timeline) FROM cartd_timelines WHERE system_id = " + system},
	{"cartd_ledger", "SELECT ('x' || timeline)::BIT(32)::BIGINT FROM cartd_ledger"},
	// Nodes of earlier releases record no timeline for carts, but their probes are newer than the last replayed commit. The margin
	// allows for commits that are logged out of order.
	{"cartd_probes", "SELECT " + timeline + " FROM cartd_probes " +
		"WHERE written_at > pg_last_xact_replay_timestamp() + INTERVAL '5 seconds' LIMIT 1"},
}

// skipIfLocked keeps a locked table from making its server look dead.
const skipIfLocked = "SET LOCAL lock_timeout = '250ms'; "

// addRecords completes the inspection of a primary.
func (c *Chooser) addRecords(ctx context.Context, s server, conn *pgconn.PgConn) server {
	if s.system == 0 {
		return s
	}
	query := func(sql string) ([]int64, error) {
		ctx, cancel := context.WithTimeout(ctx, c.timeout)
		defer cancel()
		return queryIntegers(ctx, conn, sql)
	}
	// The privileges are checked first, so that surveys do not fill the server's log with errors.
	var checks []string
	for _, r := range records {
		checks = append(checks, "has_table_privilege(to_regclass('"+r.table+"')::OID, 'SELECT')::INT")
	}
	readable, err := query("SELECT " + strings.Join(checks, ", "))
	if err != nil {
		return server{host: s.host, err: err}
	}
	locked := false
	for i, r := range records {
		if readable[i] == 0 || s.used() {
			continue
		}
		row, err := query(skipIfLocked + r.query)
		if err != nil && !isUnsupported(err) {
			return server{host: s.host, err: err}
		}
		locked = locked || isLockTimeout(err)
		if len(row) > 0 && row[0] <= s.timeline { // a later timeline is from a restored dump
			s.written = max(s.written, row[0])
		}
	}
	s.locked = locked && !s.used()
	return s
}

func isLockTimeout(err error) bool {
	e, ok := errors.AsType[*pgconn.PgError](err)
	return ok && e.Code == "55P03"
}

// A record is repeated because restoring a dump can remove it.
const (
	recordEvery      = time.Minute
	recordRetryDelay = 5 * time.Second
)

// Record calls write if the timeline in use is due to be recorded. write must be idempotent. Call Record about once a second.
func (c *Chooser) Record(write func() error) {
	c.mu.Lock()
	current := c.chosen[c.system].identity
	due := current != c.recorded || time.Now().After(c.recordDue)
	if current == (identity{}) || !due {
		c.mu.Unlock()
		return
	}
	c.recorded = current
	c.recordDue = time.Now().Add(recordEvery)
	c.mu.Unlock()

	if err := write(); err != nil {
		c.log.Debug("cannot record the database's timeline; retrying", "error", err)
		c.mu.Lock()
		defer c.mu.Unlock()
		c.recordDue = time.Now().Add(recordRetryDelay)
	}
}
