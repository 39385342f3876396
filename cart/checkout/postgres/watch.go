package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"

	"cartd/cart/checkout/sqlledger"
	"cartd/internal/base/pg"
	"cartd/migrations/additions"
)

const (
	checkEvery = 500 * time.Millisecond
	// checkRarely is the health check interval after an error that needs an operator, because the database logs each
	// rejected attempt.
	checkRarely = 5 * time.Second
	// emptyFor is how long previously existing tables must be missing before they are recreated. The delay is needed
	// because restoring a dump drops them first.
	emptyFor = 2 * time.Second
)

var errNoTables = errors.New("the ledger tables are missing")

// watched is a sqlledger.Database that monitors its server and recovers from outages and failovers.
type watched struct {
	db        *pg.DB
	opts      Options
	retained  *sqlledger.Retained
	runner    *runner
	state     atomic.Pointer[state]
	surveyed  atomic.Pointer[survey] // nil unless the last health check made one
	writes    atomic.Int64           // counts the finished transactions that may have written
	unindexed atomic.Bool            // keepIndexed has work
	checkNow  chan struct{}          // starts the next health check early
	stop      context.CancelFunc
	running   sync.WaitGroup

	unmigrated additions.Backlog
	diskFull   atomic.Pointer[diskFailure] // the latest; nil if there was none

	relieved   atomic.Bool               // other processes are the followers
	followedAt atomic.Pointer[time.Time] // when follow last read all changes; nil if it has skipped some since
	recovery   recovery

	// Only the health check loop uses these fields.
	isSetUp, hasTimelines bool
	distributed           bool
	secured               bool // see selectSecured
	hadTables             bool
	followed              server
	followedTo            time.Time       // according to the server's clock
	fetched               map[change]bool // the changes of the latest list that have been read; follow lists most of them again
	followsAll            bool            // followedTo and fetched cover sales as well as erasures
	behind                bool            // the latest call of follow left changes unread
	page                  pageSize
	skipped               bool       // follow has skipped sales, and no health check has passed since it caught up
	newest                newestRows // as of the latest survey
	warnedOfTables        bool
	warnedOfTimelines     bool
	denied                string    // the tables in the last warning about privileges
	hidden                string    // the tables in the last warning about row security
	inspectedAt           time.Time // when extendIfPossible last read the schema
	emptySince            time.Time
}

var (
	_ sqlledger.Database   = (*watched)(nil)
	_ sqlledger.Summarizer = (*watched)(nil)
)

// state is the result of a health check.
type state struct {
	server
	err      error
	replaced chan struct{} // closed when there is a newer state
}

func newState(s server, err error) *state {
	return &state{server: s, err: err, replaced: make(chan struct{})}
}

// setState replaces the state, and returns the previous one.
func (w *watched) setState(s server, err error) *state {
	previous := w.state.Swap(newState(s, err))
	close(previous.replaced)
	return previous
}

func (w *watched) ID() (string, error) {
	s := w.state.Load()
	return s.id, s.err
}

func (w *watched) Run(ctx context.Context, t sqlledger.Transaction) error {
	return w.run(ctx, t, unconfirmed)
}

// RunConfirmed implements [sqlledger.Database]. A read-only ledger, which may be on a standby, skips the confirmation
// because its results reach no client.
func (w *watched) RunConfirmed(ctx context.Context, t sqlledger.Transaction) error {
	if w.opts.ReadOnly {
		return w.run(ctx, t, unconfirmed)
	}
	return w.run(ctx, t, confirmed)
}

// run retries a transaction that was aborted because the ledger has gained tables, so that a migration fails no sale.
func (w *watched) run(ctx context.Context, t sqlledger.Transaction, confirm confirmation) error {
	for {
		s := w.state.Load()
		err := w.runOn(ctx, s, t, confirm)
		mayHaveNewTables := s.missing != 0 && errors.Is(err, errOtherServer)
		if !mayHaveNewTables || !w.recheck(ctx, s) {
			return err
		}
	}
}

// recheck waits for a health check, and reports whether its result differs from s. Reading the list of tables would not
// be enough, because the check also refills recreated tables.
func (w *watched) recheck(ctx context.Context, s *state) bool {
	latest := w.state.Load()
	// The first of two checks may have started before the change.
	for checks := 0; checks < 2 && latest.server == s.server; checks++ {
		select {
		case w.checkNow <- struct{}{}:
		default:
		}
		select {
		case <-latest.replaced:
		case <-ctx.Done():
			return false
		}
		latest = w.state.Load()
	}
	return latest.server != s.server
}

func (w *watched) runOn(ctx context.Context, s *state, t sqlledger.Transaction, confirm confirmation) error {
	if s.err != nil {
		return s.err
	}
	err := w.runner.run(ctx, t, func(ctx context.Context, t sqlledger.Transaction) error {
		if t.ReadOnly() {
			return s.run(ctx, t, confirm)
		}
		defer w.writes.Add(1)
		err := s.run(ctx, t, confirm)
		w.noteFullDisk(err)
		return err
	})
	if err != nil {
		return fmt.Errorf("ledger: %w", err)
	}
	return nil
}

func (w *watched) Close() error {
	w.stop()
	w.running.Wait()
	last := w.setState(server{}, fmt.Errorf("ledger: %w", errClosed))
	w.runner.close()
	w.saveRetained(last)
	w.db.Close()
	return nil
}

func (w *watched) watch(ctx context.Context) {
	retains := w.opts.Lag > 0 && !w.opts.ReadOnly
	for {
		wait := checkEvery
		if s := w.state.Load(); s.err == nil && retains {
			err := w.follow(ctx, s.server)
			w.behind = errors.Is(err, errBehind)
			switch {
			case w.behind:
				wait = 0
			case err != nil && ctx.Err() == nil:
				w.publish(s.server, err)
			}
		}

		err := w.state.Load().err
		if err != nil {
			w.page = min(w.page, firstPage) // the link may be slower after an outage
		}
		lasting := codeOf(err) == permissionDenied || codeOf(err) == duplicateTable || errors.Is(err, additions.ErrNewerSchema)
		if lasting {
			wait = checkRarely
		}
		select {
		case <-time.After(wait):
		case <-w.checkNow:
		case <-ctx.Done():
			return
		}
		found, err := w.check(ctx)
		if ctx.Err() == nil {
			w.publish(found, err)
		}
	}
}

// publish directs new transactions to s or, if err is not nil, makes them fail with err. It logs changes in
// availability.
func (w *watched) publish(s server, err error) {
	if err != nil {
		s, err = server{}, fmt.Errorf("ledger: %w", err)
	}
	before := w.setState(s, err).err
	sameFailure := err != nil && before != nil && w.needsOperator(err) == w.needsOperator(before)
	switch {
	case err != nil && !sameFailure:
		w.opts.Logger.Warn("ledger unavailable; checkout requests fail until it recovers; "+
			"bring its database back or promote its standby, and the node reconnects by itself", "error", err)
	case err == nil && before != nil:
		w.opts.Logger.Info("ledger available again", "ledger", s.id)
	}
}

func (w *watched) needsOperator(err error) bool {
	return errors.Is(err, ErrNotMigrated) || errors.Is(err, pg.ErrFirstLogin) || additions.IsMisconfigured(err)
}

// check runs one health check. It sets up the schema if necessary, reinserts lost changes, and returns the current
// server.
func (w *watched) check(ctx context.Context) (s server, err error) {
	if !w.isSetUp {
		err = w.setUp(ctx)
		w.isSetUp = err == nil
	}
	if err == nil {
		s, err = w.catchUp(ctx)
	}
	if unsupported(err) || errors.Is(err, pgx.ErrNoRows) { // the database may have been replaced or truncated
		w.isSetUp = false
	}
	if codeOf(err) == permissionDenied {
		err = fmt.Errorf("%w: %w", ErrNotMigrated, err)
	}
	return s, err
}

// restoreID assigns a new id to a ledger whose tables were truncated.
const restoreID = "INSERT INTO cartd_ledger (id) SELECT replace(gen_random_uuid()::TEXT, '-', '') " +
	"WHERE NOT EXISTS (SELECT 1 FROM cartd_ledger)"

// setUp migrates the schema and detects whether the server reports its timeline.
func (w *watched) setUp(ctx context.Context) error {
	var hasTables, mayCreate bool
	var version string
	err := w.queryRow(ctx, `SELECT to_regclass('cartd_ledger') IS NOT NULL, coalesce(has_schema_privilege(current_schema(), 'CREATE'), FALSE),
		version()`, &hasTables, &mayCreate, &version)
	switch {
	case err != nil:
		return err
	case hasTables:
	case w.opts.ReadOnly:
		return sqlledger.ErrNone
	case !mayCreate && !w.hadTables:
		return fmt.Errorf("%w: %w", sqlledger.ErrNone, ErrNotMigrated)
	case !mayCreate:
		return ErrNotMigrated
	case w.hadTables:
		w.emptySince = cmp.Or(w.emptySince, time.Now())
		if time.Since(w.emptySince) < emptyFor {
			return errNoTables
		}
		w.opts.Logger.Error("the ledger database is empty; creating a new ledger; run cartd restore to merge a backup into it")
	}
	if _, err := migrate(ctx, w.db); err != nil {
		return err
	}
	if !w.opts.ReadOnly {
		err := w.db.Transact(ctx, pgx.Serializable, func(b *pgx.Batch) {
			b.Queue("SELECT " + pg.DurableCommit)
			b.Queue(restoreID)
		})
		if err != nil {
			return err
		}
		w.extend(ctx)
	}
	w.hadTables, w.emptySince = true, time.Time{}
	w.distributed = isDistributed(version)
	if !w.distributed {
		if err := w.queryRow(ctx, selectSecured, &w.secured); err != nil && !unsupported(err) {
			return err
		}
	}
	w.hasTimelines, err = w.reportsTimeline(ctx)
	return err
}

func (w *watched) queryRow(ctx context.Context, sql string, into ...any) error {
	return w.db.Transact(ctx, "", func(b *pgx.Batch) {
		b.Queue(sql).QueryRow(func(row pgx.Row) error { return row.Scan(into...) })
	})
}

// unsupported reports whether err means that a table, function or feature is missing or not permitted for this user.
func unsupported(err error) bool {
	code := codeOf(err)
	return strings.HasPrefix(code, "42") || code == "0A000" || code == "55000"
}
