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

// SelectRecordable reports whether the role can run [InsertTimeline]. Checking first keeps errors out of the server's log.
const SelectRecordable = `SELECT coalesce(bool_and(has_table_privilege(to_regclass('cartd_timelines')::oid, privilege)), FALSE)
	FROM unnest(ARRAY['SELECT', 'INSERT']) AS privilege`

// records lists the queries for the latest timeline on which a node has written, and the time of its first use. The first
// query with a result decides. Carts and a ledger in one database use the same list, so that they stay on one server.
//
// Only nodes that list several servers write cartd_timelines. Any node updates cartd_ledger, also one that was started on a
// copy for a drill, so that row counts only for lack of better evidence.
var records = []struct{ table, query string }{
	{"cartd_timelines", "SELECT timeline, " + microseconds("first_used_at") + " FROM cartd_timelines WHERE system_id = " + system +
		" ORDER BY timeline DESC LIMIT 1"},
	{"cartd_ledger", "SELECT ('x' || timeline)::BIT(32)::BIGINT, " + microseconds("promoted_at") + " FROM cartd_ledger"},
}

// microseconds returns the SQL that converts a time to Unix microseconds.
func microseconds(column string) string {
	return "(extract(epoch FROM " + column + ") * 1000000)::BIGINT"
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

	for i, r := range records {
		if readable[i] == 0 {
			continue
		}
		row, err := query(skipIfLocked + r.query)
		switch {
		case isLockTimeout(err):
			s.locked = true
			return s
		case err != nil && !isUnsupported(err):
			return server{host: s.host, err: err}
		case len(row) > 0 && row[0] <= s.timeline: // a later timeline is from a restored dump
			s.written = row[0]
			s.firstUsed = row[1]
			return s
		}
	}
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
