package postgres

import (
	"context"
	"errors"
	"strings"
	"time"

	"cartd/cart/checkout/sqlledger"
)

const (
	timeline    = "substr(pg_walfile_name(pg_current_wal_lsn()), 1, 8)"
	incarnation = timeline + " || extract(epoch FROM pg_postmaster_start_time())::TEXT"
	unnoted     = "timeline IS DISTINCT FROM " + timeline

	isSerializable = "current_setting('default_transaction_isolation') = 'serializable'"

	// settling is an SQL condition that is true while other processes may still be abandoning their connections to the
	// old primary.
	settling = "coalesce(clock_timestamp() BETWEEN promoted_at AND promoted_at + INTERVAL '5 seconds', FALSE)"
)

var (
	errSettling   = errors.New("the database failed over; waiting for the nodes to reinsert recent sales")
	errRolledBack = errors.New("the database was rolled back; reinserting recent sales")
)

// reportsTimeline reports whether failovers should and can be detected from the server's timeline. Distributed
// databases are excluded, because they have many servers and never lose commits in a failover.
func (w *watched) reportsTimeline(ctx context.Context, version string) (bool, error) {
	wanted := w.opts.Lag != 0 && !w.opts.ReadOnly
	distributed := strings.Contains(version, "CockroachDB") || strings.Contains(version, "-YB-")
	if !wanted || distributed {
		return false, nil
	}
	err := w.queryRow(ctx, "SELECT "+incarnation, nil)
	if unsupported(err) {
		w.opts.Logger.Warn("cannot read the ledger database's timeline; "+
			"checkout will not pause after a failover, so use a synchronous standby to avoid selling items twice", "error", err)
		return false, nil
	}
	return true, err
}

// catchUp identifies the server that currently hosts the ledger, and reinserts any retained changes that it has lost.
func (w *watched) catchUp(ctx context.Context) (server, error) {
	begin := time.Now()
	s, unsettled, err := w.recognize(ctx)
	lacksTables := err == nil && s.missing != 0
	if lacksTables && w.extendIfPossible(ctx) {
		s, unsettled, err = w.identify(ctx)
	}
	if err != nil {
		return s, err
	}
	if s.missing == 0 {
		w.denied = ""
	}
	ledger := sqlledger.New(s, w.opts.Options, nil)
	if err := w.retained.ReinstateSaved(ctx, ledger); err != nil {
		return s, err
	}
	if s == w.state.Load().server {
		switch complete, err := w.retained.LatestIsIn(ctx, ledger); {
		case err != nil:
			return s, err
		case complete:
			w.retained.Release(begin)
			return s, nil
		}
		w.publish(s, errRolledBack) // the server is unchanged, so the guard would not stop transactions
	}
	if err = w.retained.Reinstate(ctx, ledger); err == nil && unsettled {
		err = errSettling
	}
	return s, err
}

// saveRetained saves the retained changes even if the ledger is up, because it may fail over before the next start. A
// failure does not fail the shutdown, because the changes are committed.
func (w *watched) saveRetained(last *state) {
	if !w.opts.savesRetained() {
		if n := w.retained.Len(); n > 0 && last.err != nil {
			w.opts.Logger.Error("dropping retained sales while the ledger is unavailable, because the node has no --data-dir; "+
				"if the ledger loses them and no other node runs, reconcile the latest orders", "changes", n)
		}
		return
	}
	if err := w.retained.Save(w.opts.RetainDir); err != nil {
		w.opts.Logger.Error("cannot save the retained sales, so this node cannot reinsert them after a failover; fix the data directory",
			"error", err)
	}
}

// identify returns the server that currently hosts the ledger, and records a new timeline in the ledger. unsettled
// reports whether the server was promoted within the last five seconds.
func (w *watched) identify(ctx context.Context) (s server, unsettled bool, err error) {
	facts := "id, " + w.access().missing + ", " + isSerializable
	if !w.hasTimelines {
		s = server{db: w.db, expression: "''"}
		err = w.queryRow(ctx, "SELECT "+facts+" FROM cartd_ledger", &s.id, &s.missing, &s.serializable)
		return s, false, err
	}
	const note = "UPDATE cartd_ledger SET timeline = " + timeline +
		", promoted_at = CASE WHEN timeline IS NOT NULL THEN now() END WHERE " + unnoted
	s = server{db: w.db, expression: incarnation}
	for {
		var timelineChanged bool
		err = w.queryRow(ctx, "SELECT "+facts+", "+incarnation+", "+unnoted+", "+settling+" FROM cartd_ledger",
			&s.id, &s.missing, &s.serializable, &s.incarnation, &timelineChanged, &unsettled)
		if err != nil || !timelineChanged {
			return s, unsettled, err
		}
		if err := s.Run(ctx, sqlledger.Transaction{{SQL: note}}); err != nil {
			return s, false, err
		}
	}
}

// overlap is the time allowed between a transaction's start, which dates its rows, and its commit. follow can miss a
// slower transaction, which is then retained only by the processes that report it to a client.
const overlap = 3 * time.Second

// selectDecided lists the checkouts that were recently completed or canceled or whose payment changed, and the recently
// erased carts, oldest first.
const selectDecided = `SELECT id, FALSE, decided_at FROM cartd_ledger_checkouts WHERE decided_at > ` + horizon + `
	UNION ALL SELECT checkout, FALSE, changed_at FROM cartd_ledger_payments WHERE changed_at > ` + horizon + `
	UNION ALL SELECT cart, TRUE, erased_at FROM cartd_ledger_carts WHERE erased_at > ` + horizon + " ORDER BY 3"

const horizon = "greatest(@since, now() - @lag * INTERVAL '1 millisecond')"

// change is a row of selectDecided.
type change struct {
	sqlledger.Subject
	at int64 // Unix microseconds
}

// follow retains the sales, cancellations, payment attempts and erasures of all processes since the previous call or, on
// the first call, within the lag. It uses only the server's clock.
func (w *watched) follow(ctx context.Context, s server) error {
	if s != w.followed {
		w.followed, w.followedTo, w.fetched = s, time.Time{}, nil
	}
	found := w.surveyed.Load()
	unchanged := found != nil && found.server == s && !found.lastChange.After(w.followedTo)
	if unchanged {
		w.followedTo, w.fetched = found.now.Add(-overlap), nil // selectDecided would have listed nothing
		return nil
	}
	clock := &sqlledger.Statement{SQL: "SELECT now()"}
	decided := &sqlledger.Statement{SQL: selectDecided, Args: sqlledger.Args{"since": w.followedTo, "lag": w.opts.Lag.Milliseconds()}}
	if err := s.Run(ctx, sqlledger.Transaction{clock, decided}); err != nil {
		return err
	}
	var subjects []sqlledger.Subject
	listed := make(map[change]bool, len(decided.Rows))
	for _, r := range decided.Rows {
		id, _ := r[0].([]byte)
		at, _ := r[2].(time.Time)
		c := change{at: at.UnixMicro()}
		copy(c.ID[:], id)
		c.Erased, _ = r[1].(bool)
		listed[c] = true
		if !w.fetched[c] {
			subjects = append(subjects, c.Subject)
		}
	}
	if err := w.retained.Fetch(ctx, s, subjects); err != nil {
		return err
	}
	now, _ := clock.Rows[0][0].(time.Time)
	w.followedTo, w.fetched = now.Add(-overlap), listed
	return nil
}
