package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"time"

	"github.com/jackc/pgx/v5"

	"cartd/cart/checkout/sqlledger"
	"cartd/internal/base/pg"
	"cartd/migrations"
	"cartd/migrations/additions"
)

// ErrNotMigrated means that the database user lacks the privileges to create or use the ledger's tables.
var ErrNotMigrated = errors.New("the database user cannot create or use the ledger tables; " +
	"run cartd migrate as a user who can, and grant the privileges")

const minStatementTimeout = 2 * time.Second

// Options configures a ledger. The zero value selects the defaults.
type Options struct {
	sqlledger.Options
	// URLFile is the file that the URL was read from, if any. See [pg.Options].
	URLFile string
	// TimelineFile keeps the choice among several primaries across restarts, if it is set.
	TimelineFile string
	// Lazy makes Open succeed even if the database is unreachable or not migrated. The ledger starts working once that
	// is fixed.
	Lazy bool
	// ReadOnly prevents all changes, so the database may be a standby. Open returns sqlledger.ErrNone if it has no
	// ledger.
	ReadOnly bool
	// FsyncElsewhere accepts a server that runs with fsync=off, for storage that makes commits durable by other means.
	FsyncElsewhere bool
	// Lag is how far a standby may be behind when it is promoted. The default is 0.
	Lag time.Duration
	// RetainDir, if set, is a directory in which Close saves the changes of the last Lag. After the next Open, those that the
	// ledger has lost are reinserted.
	RetainDir string
	// Timeout is how long callers wait for a transaction. Statements may run that long, but at least 2 s.
	Timeout time.Duration
	// Tracer, if not nil, receives trace events for statements and connections.
	Tracer pgx.QueryTracer
}

func (o Options) savesRetained() bool { return o.RetainDir != "" && !o.ReadOnly }

// isNode distinguishes a node from a command.
func (o Options) isNode() bool { return o.Lazy && !o.ReadOnly }

func (o Options) statementTimeout() time.Duration { return max(o.Timeout, minStatementTimeout) }

// Open opens the ledger at a URL such as postgres://user:password@host:5432/database, and migrates its schema. If the
// database must not be used, the error wraps [pg.ErrUnsafe] or [additions.ErrNewerSchema]. Errors never contain
// the password. The caller must close the ledger.
func Open(ctx context.Context, url string, opts Options) (*Ledger, error) {
	opts.Logger = cmp.Or(opts.Logger, slog.New(slog.DiscardHandler))
	db, err := pg.Open(url, pg.DBOptions{
		Logger: opts.Logger, URLFile: opts.URLFile, ReadOnly: opts.ReadOnly, FsyncElsewhere: opts.FsyncElsewhere, Tracer: opts.Tracer,
		StatementTimeout: opts.statementTimeout(), GenericPlans: true, FewRoundTrips: true, ReadsPromptly: opts.isNode(),
		TimelineFile: opts.TimelineFile,
	})
	if err != nil {
		return nil, fmt.Errorf("ledger: %w", err)
	}
	w := &watched{
		db:       db,
		opts:     opts,
		retained: sqlledger.Retain(opts.Lag, opts.Logger),
		runner:   newRunner(db.MaxConns()),
		checkNow: make(chan struct{}, 1),
		page:     firstPage,
	}
	if opts.savesRetained() {
		w.retained.Load(opts.RetainDir)
	}
	w.state.Store(newState(server{}, nil))
	found, err := w.firstCheck(ctx)
	if err != nil && !errors.Is(err, errSettling) {
		mayRetry := opts.Lazy && !additions.IsMisconfigured(err) && ctx.Err() == nil
		if !mayRetry {
			db.Close()
			return nil, fmt.Errorf("ledger: %w", err)
		}
	}
	w.publish(found, err)
	var running context.Context
	running, w.stop = context.WithCancel(context.Background())
	w.running.Go(func() { w.watch(running) })
	w.running.Go(func() { w.keepIndexed(running) })
	return &Ledger{Ledger: sqlledger.New(w, opts.Options, w.retained), w: w}, nil
}

// OpenCommon is like [Open], for a caller that works with any kind of SQL ledger.
func OpenCommon(ctx context.Context, url string, opts Options) (*sqlledger.Ledger, error) {
	l, err := Open(ctx, url, opts)
	if err != nil {
		return nil, err
	}
	return l.Ledger, nil
}

// firstCheck runs the initial health check. With Options.Lazy it first pings the server with a short timeout, so that a
// hung server does not delay the node's startup. It does wait if the primary has responded, and only another host is silent.
func (w *watched) firstCheck(ctx context.Context) (server, error) {
	if w.opts.Lazy {
		briefly, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		if err := w.queryRow(briefly, "SELECT 1", nil); err != nil && !w.db.Source().Chooser().Electing() {
			return server{}, err
		}
	}
	return w.check(ctx)
}

// Migrate brings the schema of a ledger up to date, while nodes keep selling. The tables that it adds to an existing
// ledger get the privileges that roles have on the others. It uses only the logger and the URL's file of opts.
func Migrate(ctx context.Context, url string, opts Options) (additions.Migration, error) {
	log := cmp.Or(opts.Logger, slog.New(slog.DiscardHandler))
	db, err := pg.Open(url, pg.DBOptions{Logger: log, URLFile: opts.URLFile, FsyncElsewhere: true}) // the nodes check that setting
	if err != nil {
		return additions.Migration{}, fmt.Errorf("ledger: %w", err)
	}
	defer db.Close()
	m, err := migrate(ctx, db)
	if err != nil {
		return m, fmt.Errorf("ledger: migrate: %w", err)
	}
	direct := db.Source().OpenDB()
	defer func() { _ = direct.Close() }() // all work is already committed
	if err := additions.Ledger.Migrate(ctx, direct, additions.Full, log); err != nil {
		return m, fmt.Errorf("ledger: migrate: %w", err)
	}
	return m, nil
}

func migrate(ctx context.Context, db *pg.DB) (additions.Migration, error) {
	schema, err := fs.Sub(migrations.Ledger, "ledger/postgres")
	if err != nil {
		return additions.Migration{}, err
	}
	return additions.MigrateNumbered(ctx, db.Source(), schema, migrations.LedgerVersions)
}
