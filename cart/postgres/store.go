package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"cartd/cart"
	"cartd/cart/internal/stored"
	"cartd/crdt"
)

// Options tune a Store. The zero Options are the defaults.
type Options struct {
	// Logger gets what no caller is told: damaged carts, a database that is away and back, a connection that
	// nothing protects. Default: none.
	Logger *slog.Logger
	// ConnectTimeout bounds how long a connection may take to be made. Default: 2 s.
	ConnectTimeout time.Duration
	// StatementTimeout bounds how long a statement may take. Default: 2 s.
	StatementTimeout time.Duration
	// Readers is the number of connections that Load may use at once. Default: 4.
	Readers int
	// Replicated says that other nodes may have the beginning of a cart of which this store has later changes alone: it is
	// not logged or counted as damaged then. Load returns cart.ErrIncomplete for it either way.
	Replicated bool
	// Landmarks are what an earlier store knew the database by. Default: it is taken as it is found.
	Landmarks *Landmarks
	// Lazy makes Open return a store also where the database cannot be reached. It is as one whose
	// database went away, and is set up when that comes back. Default: Open fails.
	Lazy bool
	// ReadOnly makes Open change nothing: it fails where the schema is not up to date. Commit and Purge
	// fail then, too. A standby will do, and a server that may lose commits.
	ReadOnly bool
	// FsyncElsewhere takes a server that runs with fsync=off: its storage keeps what was committed. Default: Open
	// refuses it.
	FsyncElsewhere bool
	// Tracer is told of the statements of commits and loads, and of the connections for them. Default: none.
	Tracer pgx.QueryTracer
}

const statementTimeout = 2 * time.Second

func (o Options) withDefaults() Options {
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	o.ConnectTimeout = cmp.Or(o.ConnectTimeout, 2*time.Second)
	o.StatementTimeout = cmp.Or(o.StatementTimeout, statementTimeout)
	o.Readers = cmp.Or(o.Readers, 4)
	return o
}

// Commits use one connection at a time; the others replace it while one that broke is torn down.
const writers = 3

// Store is a cart.Store in a PostgreSQL database, which it may share with other stores. Its methods
// may be called from any goroutine.
type Store struct {
	opts   Options
	log    *slog.Logger
	config *pgxpool.Config
	hosts  int // in the URL

	closed  atomic.Bool
	writers *pool // for commits alone, so that no load is in their way
	readers *pool

	breaker      *breaker
	lastResponse atomic.Int64 // when the database last answered, in nanoseconds of Unix time
	incarnation  atomic.Int64 // of the database that connections were made to last; 0 if it does not tell
	isSetUp      bool         // used by Open and then by probe alone
	emptySince   time.Time    // when probe first found that the tables are missing; zero while they are there
	stop         context.CancelFunc
	running      sync.WaitGroup // the goroutines that probe, look again and label

	fingerprint  atomic.Pointer[Landmarks]
	timesEmptied atomic.Int64 // how often the database was found emptied

	hasLabelColumns atomic.Bool // the table has the columns for them
	newer           stored.NewerCarts
	size            atomic.Pointer[measurement]

	writeMu  sync.Mutex // held around each commit; guards the next five
	buf      []byte     // encoded states and deltas, used again by each statement
	limit    statementLimit
	hourly   hourlyCarts
	suspects map[cart.ID]bool // the carts of the last statement that took too long
	slow     map[cart.ID]bool // carts that the server did not take in time

	mu            sync.Mutex // guards the rest; held for no I/O
	cache         rowCache
	damaged       map[cart.ID]bool // damaged carts that were logged
	incomplete    map[cart.ID]bool // carts that were logged because changes of them were left out
	writesFailing bool             // the last commit found no room in a database that can be reached
	stats         Stats
}

var _ cart.Store = (*Store)(nil)

// Open opens the store in the database at a URL like postgres://user:password@host:5432/database,
// whose schema it brings up to date. Errors wrap ErrNewerSchema or ErrUnsafe where the database
// must not be used, and never tell the password.
//
// The caller closes the store.
func Open(ctx context.Context, url string, opts Options) (*Store, error) {
	opts = opts.withDefaults()
	config, err := parseURL(url)
	if err != nil {
		return nil, fmt.Errorf("postgres: open: %w", err)
	}
	warnOfExposure(&config.ConnConfig.Config, opts.Logger)
	s := &Store{
		opts:       opts,
		log:        opts.Logger,
		config:     config,
		hosts:      len(hosts(config)),
		limit:      maxStatementLimit,
		slow:       make(map[cart.ID]bool),
		damaged:    make(map[cart.ID]bool),
		incomplete: make(map[cart.ID]bool),
	}
	s.fingerprint.Store(cmp.Or(opts.Landmarks, new(Landmarks)))
	s.breaker = newBreaker(s.log, s.probe)
	var running context.Context
	running, s.stop = context.WithCancel(context.Background())
	if err := s.open(ctx); err != nil {
		return nil, fmt.Errorf("postgres: open: %w", errors.Join(err, s.Close()))
	}
	s.running.Go(func() { s.breaker.run(running) })
	s.running.Go(func() { s.recheckLoop(running) })
	if !opts.ReadOnly {
		s.running.Go(func() { s.labelLoop(running) })
	}
	return s, nil
}

func (s *Store) open(ctx context.Context) (err error) {
	if s.writers, err = newPool(s.config, s.opts, writers, true, s.opts.checkConnection); err != nil {
		return err
	}
	if s.readers, err = newPool(s.config, s.opts, s.opts.Readers, false, s.identify); err != nil {
		return err
	}
	err = s.setUp(ctx)
	if s.opts.Lazy && ctx.Err() == nil && mayBeSetUpLater(err) {
		s.breaker.open(0, err)
		return nil
	}
	return err
}

// setUp makes sure that the database may be used, once.
func (s *Store) setUp(ctx context.Context) error {
	if s.isSetUp {
		return nil
	}
	// The settings first: a server that is refused is not written to.
	checking, cancel := s.withTimeout(ctx)
	defer cancel()
	if err := s.opts.checkServer(checking, s.readers, s.log); err != nil {
		return err
	}
	if _, err := migrate(ctx, s.config, s.opts); err != nil {
		return err
	}
	s.setUpLabels(ctx)
	s.readers.Reset() // they were identified when there may have been no tables
	s.incarnation.Store(0)
	s.inspectFirst(ctx)
	s.isSetUp = true
	return nil
}

// Close waits for what is under way and closes all connections.
func (s *Store) Close() error {
	s.closed.Store(true)
	s.stop()
	s.running.Wait()
	for _, p := range [...]*pool{s.writers, s.readers} {
		if p != nil {
			p.Close()
		}
	}
	return nil
}

// read runs a query that only reads.
func (s *Store) read(ctx context.Context, query func(context.Context, querier) error) error {
	return s.runIdempotent(ctx, s.readers, func(ctx context.Context) error { return query(ctx, s.readers) })
}

// repeatable runs statements on a pool that do no harm when they run twice, as they do where their connection was broken.
func (s *Store) runIdempotent(ctx context.Context, p *pool, run func(context.Context) error) error {
	return s.withBreaker(ctx, func() error {
		waiting, cancel := s.withTimeout(ctx)
		defer cancel()
		err := run(waiting)
		if err != nil && isBrokenConn(err) { // as all connections are to a server that was started again
			p.Reset()
			err = run(waiting)
		}
		return err
	})
}

// Load returns the join of what was committed of a cart. A context that is done ends it. Errors wrap
// cart.ErrNoRoom where the database cannot be asked at present.
func (s *Store) Load(ctx context.Context, id cart.ID) (*crdt.State, error) {
	rows, err := s.rowsOf(ctx, id)
	if isCorrupt(err) {
		err = damaged(id, "cannot read its rows: %w", err)
		s.markDamaged(id, err)
	}
	if err == nil {
		err = s.trackNewer(id, rows[id])
	}
	if err != nil {
		return nil, fmt.Errorf("postgres: load: %w", err)
	}
	state, gapCount, err := rows[id].load(id)
	switch {
	case errors.Is(err, cart.ErrNotFound):
		s.clearDamaged(id)
		return nil, err
	case s.opts.Replicated && errors.Is(err, cart.ErrIncomplete):
		s.logGaps(id, len(rows[id].fragments))
		return nil, fmt.Errorf("postgres: load: %w", err)
	case err != nil:
		s.markDamaged(id, err)
		return nil, fmt.Errorf("postgres: load: %w", err)
	}
	s.clearDamaged(id)
	s.logGaps(id, gapCount)
	return state, nil
}
