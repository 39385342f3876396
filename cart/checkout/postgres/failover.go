package postgres

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"cartd/cart/checkout/sqlledger"
	"cartd/internal/base/pg/primary"
)

const (
	timeline = primary.TimelineHex
	unnoted  = "timeline IS DISTINCT FROM " + timeline

	noteTimeline = "UPDATE cartd_ledger SET timeline = " + timeline +
		", promoted_at = CASE WHEN timeline IS NOT NULL THEN now() END WHERE " + unnoted

	// settling is an SQL condition that is true while other processes may still be abandoning their connections to the
	// old primary.
	settling = "coalesce(clock_timestamp() BETWEEN promoted_at AND promoted_at + INTERVAL '5 seconds', FALSE)"
)

var (
	errSettling   = errors.New("the database failed over; waiting for the nodes to reinsert recent sales")
	errFollowers  = errors.New("the database may have lost recent sales; waiting for a ledger follower to reach it and reinsert them")
	errRolledBack = errors.New("the database was rolled back; reinserting recent sales")
)

func isDistributed(version string) bool {
	return strings.Contains(version, "CockroachDB") || strings.Contains(version, "-YB-")
}

// needsSerializable returns the SQL condition that writes must run under SERIALIZABLE. A distributed database with that
// default may lack READ COMMITTED. PostgreSQL's default is ignored, because buyers of one product would abort each other.
func (w *watched) needsSerializable() string {
	if w.distributed {
		return "(current_setting('default_transaction_isolation') = 'serializable')"
	}
	return "FALSE"
}

// reportsTimeline reports whether failovers should and can be detected from the server's timeline. Distributed
// databases are excluded, because they have many servers and never lose commits in a failover.
func (w *watched) reportsTimeline(ctx context.Context) (bool, error) {
	wanted := w.opts.Lag != 0 && !w.opts.ReadOnly
	if !wanted || w.distributed {
		return false, nil
	}
	err := w.queryRow(ctx, "SELECT "+primary.Incarnation, nil)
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
	switch s.missing {
	case 0:
		w.denied, w.hidden = "", ""
	case hiddenPayments:
		return s, errHiddenPayments
	}
	w.recordTimeline(ctx, s) // before this process writes sales to s

	ledger := sqlledger.New(s, w.opts.Options, nil)
	if err := w.retained.ReinstateSaved(ctx, ledger); err != nil {
		return s, err
	}
	check, err := w.beginCheck(ctx, s)
	if err != nil {
		return s, err
	}
	needsFollowers := w.mayLackSkipped(s)
	if s == w.state.Load().server {
		// During a catch-up, the changes that were retained last are old ones, so only the survey may notice a rollback.
		found := w.surveyed.Load()
		rolledBack := w.behind && found != nil && found.rolledBack

		switch complete, err := w.retained.LatestIsIn(ctx, ledger); {
		case err != nil:
			return s, err
		case complete && !needsFollowers && !rolledBack:
			w.skipped = w.skipped && w.followedAt.Load() == nil
			w.recovery.pass(check)
			w.retained.Release(begin)
			return s, nil
		}
		needsFollowers = w.skipped
		w.publish(s, errRolledBack) // the server is unchanged, so the guard would not stop transactions
	}
	if err := w.retained.Reinstate(ctx, ledger); err != nil {
		return s, err
	}
	w.recovery.pass(check)
	switch {
	case unsettled:
		return s, errSettling
	case needsFollowers && w.recovery.mustWait(check):
		w.newest = newestRows{} // the wait covers their loss
		return s, errFollowers
	}
	return s, nil
}

// saveRetained saves the retained changes even if the ledger is up, because it may fail over before the next start. A
// failure does not fail the shutdown, because the changes are committed.
func (w *watched) saveRetained(last *state) {
	if !w.opts.savesRetained() {
		if n := w.retained.Len(); n > 0 && last.err != nil {
			w.opts.Logger.Error("dropping retained sales while the ledger is unavailable, because the node has no data directory; "+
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
	facts := "id, " + w.access().missing + ", " + w.needsSerializable()
	if !w.hasTimelines {
		s = server{db: w.db, expression: "''", secured: w.secured}
		err = w.queryRow(ctx, "SELECT "+facts+" FROM cartd_ledger", &s.id, &s.missing, &s.serializable)
		return s, false, err
	}
	s = server{db: w.db, expression: primary.Incarnation, secured: w.secured}
	for {
		var started time.Time
		var timelineChanged bool
		err = w.queryRow(ctx, "SELECT "+facts+", "+s.expression+", pg_postmaster_start_time(), "+unnoted+", "+settling+" FROM cartd_ledger",
			&s.id, &s.missing, &s.serializable, &s.incarnation, &started, &timelineChanged, &unsettled)
		s.started = started.UnixMicro()
		if err != nil || !timelineChanged {
			return s, unsettled, err
		}
		if err := s.Run(ctx, sqlledger.Transaction{{SQL: noteTimeline}}); err != nil {
			return s, false, err
		}
	}
}

// recordTimeline records that a node uses the server's timeline, if the URL lists several servers and that is due. A command
// records nothing, because the pause after a failover must begin when the first node arrives.
func (w *watched) recordTimeline(ctx context.Context, s server) {
	if !w.opts.isNode() {
		return
	}

	w.db.Source().Chooser().Record(func() error {
		err := w.recordBesideCarts(ctx)
		if !w.hasTimelines { // otherwise identify has updated the ledger's row
			err = errors.Join(err, s.Run(ctx, sqlledger.Transaction{{SQL: noteTimeline}}))
		}
		return err
	})
}

// recordBesideCarts writes the record of a database of carts, if the ledger is in one. That record overrides the ledger's
// row, and the nodes of those carts may be down during a failover.
func (w *watched) recordBesideCarts(ctx context.Context) error {
	const selectAccess = "SELECT (" + primary.SelectRecordable + "), " +
		"has_table_privilege(to_regclass('cartd_timelines')::OID, 'SELECT') IS TRUE, quote_ident(current_user)"
	var writable, readable bool
	var role string
	if err := w.queryRow(ctx, selectAccess, &writable, &readable, &role); err != nil {
		return err
	}

	if readable && !writable && !w.warnedOfTimelines {
		w.warnedOfTimelines = true
		w.opts.Logger.Warn("this role cannot record a failover of the ledger, so a node that starts may choose an old primary; "+
			"run the statement as the table's owner", "statement", "GRANT INSERT ON cartd_timelines TO "+role)
	}
	if !writable {
		return nil
	}
	return w.db.Write(ctx, func(b *pgx.Batch) { b.Queue(primary.InsertTimeline) })
}
