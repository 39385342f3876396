package postgres

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"cartd/internal/base/retry"
	"cartd/migrations/additions"
)

const (
	// extendEvery is the interval between attempts to make missing additions. keepIndexed doubles it after each failure.
	extendEvery = 5 * time.Second
	// extendTimeout bounds how long the additions can delay a health check.
	extendTimeout = 15 * time.Second
)

func (w *watched) apply(ctx context.Context, mode additions.Mode) additions.Result {
	db := w.db.Source().OpenDB()
	defer func() { _ = db.Close() }() // all work is already committed
	result := additions.Ledger.Apply(ctx, db, additions.Postgres, mode)
	w.unmigrated.Record(result)
	return result
}

// awaitingMigration names the features that wait for cartd migrate, or whose tables the role may not use.
func (w *watched) awaitingMigration() (features []string) {
	waiting := w.unmigrated.Features()
	missing := w.state.Load().missing
	for _, a := range additions.Ledger.Additions {
		if missing.Includes(a) || slices.Contains(waiting, a.Feature()) {
			features = append(features, a.Feature())
		}
	}
	return features
}

// noticeMigration finds out whether another process has made the additions that this one could not.
func (w *watched) noticeMigration(ctx context.Context) {
	if len(w.unmigrated.Features()) == 0 {
		return
	}
	var state string
	err := w.db.Read(ctx, func(b *pgx.Batch) {
		b.Queue(additions.Ledger.SelectState()).QueryRow(func(row pgx.Row) error { return row.Scan(&state) })
	})
	if err == nil { // the health check reports outages
		w.unmigrated.Observe(additions.Ledger.ParseState(state))
	}
}

// extend makes the additions that take only a moment, and leaves the others to keepIndexed. It logs the first of a series of
// failures to add tables.
func (w *watched) extend(ctx context.Context) {
	extending, cancel := context.WithTimeout(ctx, extendTimeout)
	defer cancel()
	result := w.apply(extending, additions.Quick)
	firstFailure := result.Essential != nil && !w.warnedOfTables
	if firstFailure && ctx.Err() == nil {
		w.opts.Logger.Warn("cannot add tables to the ledger; sales continue, but some payment features are unavailable; "+
			"fix the cause in the error", "error", result.Essential)
	}
	w.warnedOfTables = result.Essential != nil
	if result.Err() != nil && !errors.Is(result.Essential, additions.ErrNotPermitted) {
		w.unindexed.Store(true)
	}
}

// extendIfPossible runs extend if the schema allows an addition, and reports whether it did. It looks at most once per
// extendEvery, because a role without privileges would otherwise look in every health check. It also warns of tables that
// exist but that the role may not use.
func (w *watched) extendIfPossible(ctx context.Context) bool {
	if time.Since(w.inspectedAt) < extendEvery {
		return false
	}
	w.inspectedAt = time.Now()
	var state, denied, hidden, role string
	a := w.access()
	query := "SELECT (" + additions.Ledger.SelectState() + "), " + a.denied + ", " + a.hidden + ", quote_ident(current_user)"
	err := w.db.Read(ctx, func(b *pgx.Batch) {
		b.Queue(query).QueryRow(func(row pgx.Row) error { return row.Scan(&state, &denied, &hidden, &role) })
	})
	if err != nil {
		return false
	}
	w.warnOfDenied(denied, role)
	w.warnOfHidden(hidden, role)
	if w.opts.ReadOnly || !additions.Ledger.ParseState(state).Pending() {
		return false
	}
	w.extend(ctx)
	return true
}

// keepIndexed makes the additions that extend has left, such as the indexes of large tables, until ctx is done. Failures are
// common while another process builds an index, so only the last of a series is logged.
func (w *watched) keepIndexed(ctx context.Context) {
	const longestWait = time.Hour
	for wait := extendEvery; retry.Sleep(ctx, wait); {
		if !w.unindexed.Swap(false) {
			w.noticeMigration(ctx)
			wait = extendEvery
			continue
		}
		err := w.apply(ctx, additions.Full).Err()
		switch {
		case err == nil || ctx.Err() != nil:
		case errors.Is(err, additions.ErrNotPermitted) || wait > longestWait:
			w.opts.Logger.Warn("the ledger's schema is incomplete; lists of checkouts and webhooks may be slower; fix the cause in the error",
				"error", err)
			wait = extendEvery
		default:
			w.unindexed.Store(true)
			wait *= 2
		}
	}
}
