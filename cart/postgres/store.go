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

	"cartd/cart/internal/stored"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/internal/base/pg"
	"cartd/migrations/additions"
)

// Options configure a [Store]. The zero value selects the defaults.
type Options struct {
	// Options configure the connections. Their logger also receives damaged carts and outages. With ReadOnly, Open fails if
	// the schema is not up to date, and Commit and Purge always fail.
	pg.Options

	// Readers is the number of connections that Load may use at once. Further loads share statements. Default: 4.
	Readers int
	// Replicated means that other nodes may have the first changes of a cart for which this store has only later ones.
	// Such a cart is then not logged or counted as damaged. Load returns store.ErrIncomplete for it either way.
	Replicated bool
	// StandbyLag is how far a standby among the URL's servers may be behind for [Store.LoadFromStandby]. Default: none is read.
	StandbyLag time.Duration
	// Landmarks is the database fingerprint that an earlier process saved. If it is nil, the database is accepted as it
	// is.
	Landmarks *Landmarks
	// Lazy makes Open succeed even if the database is unreachable. The store then behaves as during an outage, and
	// completes its setup when the database becomes reachable. Default: Open fails.
	Lazy bool

	foldAfter time.Duration // for tests
}

func (o Options) withDefaults() Options {
	o.Options = o.WithDefaults()
	o.Readers = cmp.Or(o.Readers, defaultReaders)
	return o
}

// writers is the size of the pool for commits. Commits use one connection at a time; the others take over while a
// broken one is torn down.
const writers = 3

const defaultReaders = 4

// Store is a [store.Store] in a PostgreSQL database, which it may share with other stores. It is safe for concurrent
// use.
type Store struct {
	opts   Options
	log    *slog.Logger
	source *pg.Source
	hosts  int // number of hosts in the URL

	closed   atomic.Bool
	writers  *pg.Pool // separate from readers, so that loads cannot delay commits
	readers  *pg.Pool
	loads    loadQueue
	reaper   *pg.Reaper
	standbys *standbys

	probeTurn chan struct{} // semaphore of withProbes

	breaker      *breaker
	opened       time.Time
	lastResponse atomic.Int64 // the uptime at which the database last responded
	incarnation  atomic.Int64 // of the database behind the latest connection; 0 if unknown
	isSetUp      bool         // accessed only by Open and later by probe
	emptySince   time.Time    // when probe first found the tables missing; zero while they exist
	stop         context.CancelFunc
	running      sync.WaitGroup // the background goroutines

	fingerprint  atomic.Pointer[Landmarks]
	timesEmptied atomic.Int64 // added to the incarnation

	synchronous atomic.Bool // commits wait for a standby, as last observed

	hasLabelColumns atomic.Bool
	// hasEmailIndex is set while labels include email hashes. Without the indexes, stale hashes would never be removed.
	hasEmailIndex atomic.Bool
	// emailRetry is the earliest time of the next attempt to index emails, or nil if the last attempt did not fail.
	emailRetry    atomic.Pointer[time.Time]
	lacksOptional atomic.Bool // the last attempt to make an optional addition failed
	unmigrated    additions.Backlog
	logMode       atomic.Int32
	fragmented    chan rules.ID // the carts for foldLoop
	newer         stored.NewerCarts
	enqueued      stored.EnqueueCounter
	size          atomic.Pointer[measurement]

	writeMu  sync.Mutex // held during each commit; guards the next five fields
	buf      []byte     // reusable buffer for encoded states and deltas
	limit    statementLimit
	hourly   hourlyCarts
	suspects map[rules.ID]bool // carts of the last statement that timed out
	slow     map[rules.ID]bool // carts that timed out on their own or were locked

	mu            sync.Mutex // guards the fields below; never held during I/O
	cache         rowCache
	damaged       map[rules.ID]bool // damaged carts that have been logged
	incomplete    map[rules.ID]bool // carts whose unjoinable fragments have been logged
	writesFailing bool              // the last commit failed although the database was reachable
	stats         Stats
}

var _ store.Store = (*Store)(nil)

// Open opens the store at a URL like postgres://user:password@host:5432/database, and brings its schema up to date. The
// error wraps [additions.ErrNewerSchema] or [pg.ErrUnsafe] if the database must not be used. Errors never contain the password.
//
// The caller must close the store.
func Open(ctx context.Context, url string, opts Options) (*Store, error) {
	opts = opts.withDefaults()
	src, err := pg.NewSource(url, opts.Options)
	if err != nil {
		return nil, fmt.Errorf("postgres: open: %w", err)
	}
	s := &Store{
		fragmented: make(chan rules.ID, maxFoldSoon),
		probeTurn:  make(chan struct{}, 1),
		opened:     time.Now(),
		opts:       opts,
		log:        opts.Logger,
		source:     src,
		hosts:      len(src.Hosts()),
		limit:      maxStatementLimit,
		slow:       make(map[rules.ID]bool),
		damaged:    make(map[rules.ID]bool),
		incomplete: make(map[rules.ID]bool),
	}
	s.loads.limit, s.loads.read = opts.Readers, s.readForLoads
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
		s.standbys.start(running, &s.running)
		s.running.Go(func() { src.Chooser().Watch(running) })
		s.running.Go(func() { s.labelLoop(running) })
		s.running.Go(func() { s.reaper.Run(running) })
		s.running.Go(func() { s.foldLoop(running, cmp.Or(opts.foldAfter, foldAfter)) })
	}
	return s, nil
}

func (s *Store) open(ctx context.Context) (err error) {
	s.writers, err = s.source.NewWriters(writers)
	if err != nil {
		return err
	}
	s.reaper = pg.NewReaper(s.writers)
	s.readers, err = s.source.NewReaders(s.opts.Readers, s.identify)
	if err != nil {
		return err
	}
	s.standbys, err = newStandbys(s)
	if err != nil {
		return err
	}
	err = s.setUp(ctx)
	mayBeSetUpLater := err != nil && !additions.IsMisconfigured(err)
	if s.opts.Lazy && ctx.Err() == nil && mayBeSetUpLater {
		s.breaker.open(0, err)
		return nil
	}
	return err
}

// setUp checks the server and migrates the schema. It does nothing after its first success.
func (s *Store) setUp(ctx context.Context) error {
	if s.isSetUp {
		return nil
	}
	// Check the settings first, so that nothing is written to an unsafe server.
	checking, cancel := s.withTimeout(ctx)
	defer cancel()
	if err := s.readers.CheckServer(checking); err != nil {
		return err
	}
	if _, err := migrate(ctx, s.source); err != nil {
		return err
	}
	s.extendAtStartup(ctx)
	s.readers.Reset() // these connections may have been identified before the tables existed
	s.incarnation.Store(0)
	s.inspectFirst(ctx)
	s.isSetUp = true
	return nil
}

// Close waits for running operations and closes all connections.
func (s *Store) Close() error {
	s.closed.Store(true)
	s.stop()
	s.running.Wait()
	for _, p := range [...]*pg.Pool{s.writers, s.readers} {
		if p != nil {
			p.Close()
		}
	}
	if s.standbys != nil {
		s.standbys.close()
	}
	s.loads.close() // after the pools, so that waiting loads fail instead of running
	return nil
}

// read runs a read-only query on the reader pool.
func (s *Store) read(ctx context.Context, query func(context.Context, querier) error) error {
	return s.runIdempotent(ctx, s.readers, func(ctx context.Context) error { return query(ctx, s.readers) })
}

// runIdempotent calls run through the circuit breaker, with a timeout. If the connection is broken, it resets p and
// retries once, so run must be idempotent.
func (s *Store) runIdempotent(ctx context.Context, p *pg.Pool, run func(context.Context) error) error {
	return s.withBreaker(ctx, func() error {
		waiting, cancel := s.withTimeout(ctx)
		defer cancel()
		return p.RetryIfBroken(waiting, run)
	})
}

var _ store.Shared = (*Store)(nil)
