package cart

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"cartd/cart/internal/clock"
	"cartd/cart/internal/commit"
	"cartd/cart/internal/customer"
	"cartd/cart/internal/sched"
	"cartd/cart/rules"
	"cartd/cart/store"
)

// Scheduler starts and blocks all goroutines of a [Service]. It has the methods Go, Yield, Wait, After and WithTimeout.
// The default uses the Go runtime; a deterministic simulation supplies its own.
type Scheduler = sched.Scheduler

// Options configure a Service. Only Store is required.
type Options struct {
	Store store.Store
	// Shared says that other nodes write to the store too, and that it outlives each of them. Where there
	// is a Replicator, only the commit to such a store acknowledges a write.
	Shared     bool
	Replicator Replicator   // nil where the node is alone
	Placed     bool         // it owns the slots that Keep tells of, and before that none; else all, before that
	Tolerate   int          // how many nodes may fail at once, where there is a Replicator; 1 where zero
	Limits     rules.Limits // DefaultLimits where zero
	Memory     int64        // budget for carts in bytes; 1 GiB where zero
	// DatabaseLag is how far the store may go back when it fails over. What was saved is retained for so long, within a quarter
	// of Memory or 32 MiB beside that, and is saved again then. Zero: not at all.
	DatabaseLag time.Duration
	// Catalogue returns what the shop sells at present. Who adds a product gets its price, title and image from there,
	// as far as he does not say them himself. Where it is nil, nobody knows.
	Catalogue func() *rules.Catalogue
	// KeepPrices opens checkouts at the prices that the cart has, without consulting the catalog.
	KeepPrices bool
	// LegacyPricing selects the price rules of the first release; see [rules.Editor].
	LegacyPricing bool

	Now       func() time.Time     // what the clock on the wall says; time.Now where nil
	Elapsed   func() time.Duration // how long it is since some moment, whatever becomes of Now; the monotonic clock where nil
	Logger    *slog.Logger
	Scheduler Scheduler // that of the Go runtime where nil
	// Wire returns the greatest version that all nodes of all regions announce at present. Where it is nil, they know all
	// that this one does.
	Wire func() uint64
	// ContextSize is how many bytes the text of a context is kept within, by checkpoints; 1 KiB where zero.
	ContextSize int
	// TicketSecrets returns one secret or more, which no store has and all nodes share. Tickets are signed with the first, and
	// taken under any. Where it is nil they are signed with what is stored of their cart, so whoever reads the store can make them.
	TicketSecrets func() [][]byte
	// CustomerKey returns the key of customers' carts, or why this node is to serve none at present. It is called for each request of
	// a customer. Where it is nil there are only guests.
	CustomerKey func() (*rules.CustomerKey, error)
	// GuestErased is called before a merged cart is erased because its customer is, for what others keep of it. After an error it is called again.
	GuestErased func(ctx context.Context, guest rules.ID) error
}

// Service keeps the carts of one node. Its methods may be called from many goroutines.
type Service struct {
	store      store.Store
	shared     bool
	replicator Replicator
	tolerate   int
	limits     rules.Limits
	catalogue  func() *rules.Catalogue
	log        *slog.Logger
	scheduler  Scheduler

	storeCaps      storeCapabilities
	replicatorCaps replicatorCapabilities

	keepPrices    bool
	legacyPricing bool

	wire          func() uint64
	contextSize   int
	ticketSecrets func() [][]byte

	customers *customer.Manager

	shards        [shards]shard
	committer     *commit.Committer
	counters      counters
	flusher       flusher
	backlog       ages // of the carts of which a store that nodes share lacks something
	losses        losses
	recovery      recovery
	retention     retention
	incomplete    incomplete
	outboundCarts outboundCarts
	lags          lags
	placed        atomic.Bool // it is known which slots are own
	vouched       atomic.Bool // they were sound since this node gained some last
	gains         sched.Signal
	awaiting      atomic.Int64 // requests that wait for a cart that is not here

	budget    int64
	memory    atomic.Int64 // estimate of what resident carts take
	residents atomic.Int64
	awake     atomic.Int64 // those of them that do not rest
	evicting  sync.Mutex
	hand      int    // the shard that is searched next; guarded by evicting
	barren    search // the last that found nothing to evict; guarded by evicting

	clock   *clock.Clock
	renewed int
	tick    atomic.Int64
	purges  purges
	purged  atomic.Bool // this node's own file was, since the index was compared with it
	unsure  unsure      // at the last one
	tasks   *sched.Group

	erasurePager versionPager // for StoredErasures

}

// New returns a Service that runs until Close.
func New(o Options) *Service {
	s := &Service{
		store:      o.Store,
		shared:     o.Shared,
		replicator: o.Replicator,
		tolerate:   cmp.Or(o.Tolerate, 1),
		limits:     cmp.Or(o.Limits, rules.DefaultLimits),
		catalogue:  o.Catalogue,
		log:        o.Logger,
		scheduler:  o.Scheduler,
		budget:     cmp.Or(o.Memory, 1<<30),

		storeCaps:      resolveStore(o.Store),
		replicatorCaps: resolveReplicator(o.Replicator),

		keepPrices:    o.KeepPrices,
		legacyPricing: o.LegacyPricing,

		wire:          o.Wire,
		contextSize:   cmp.Or(o.ContextSize, rules.DefaultContextSize),
		ticketSecrets: o.TicketSecrets,
	}
	if s.log == nil {
		s.log = slog.New(slog.DiscardHandler)
	}
	if s.scheduler == nil {
		s.scheduler = sched.Runtime{}
	}
	s.tasks = sched.NewGroup(s.scheduler)
	if s.catalogue == nil {
		s.catalogue = func() *rules.Catalogue { return nil }
	}
	var skew clock.SkewFunc
	if o.Replicator != nil {
		skew = o.Replicator.ClockSkew
	}
	s.clock = clock.New(o.Now, o.Elapsed, skew)
	s.purges.lead = s.clock.Lead()
	s.placed.Store(!o.Placed)
	for i := range s.shards {
		sh := &s.shards[i]
		sh.service = s
		if !o.Placed || o.Replicator == nil {
			sh.own = allOfShard
		}
		sh.carts, sh.loads, sh.fragments = make(map[rules.ID]*resident), make(map[rules.ID]*load), make(map[rules.ID]*fragments)
		sh.followed = make(map[rules.ID]*news)
		if s.replicator != nil {
			sh.visitors = make(map[rules.ID]*resident)
		}
	}
	s.customers = customer.New(customer.Options{
		Carts: customerCarts{s}, Store: s.store, Lister: s.storeCaps.lister, SharedStore: s.shared,
		Clock: s.clock, Tasks: s.tasks, Logger: s.log, Timeout: 2 * loadWait,
		AllKnow: s.AllKnow, Key: o.CustomerKey, GuestErased: o.GuestErased,
	})
	s.committer = commit.New(commit.Options{
		Store: s.store, Scheduler: s.scheduler, Elapsed: s.clock.Elapsed, Size: sizeOfChange, OnCommit: s.counters.countCommit,
	})
	s.scheduler.Go(s.committer.Run)
	s.startRetaining(o.DatabaseLag)
	s.tasks.Go(s.janitor)
	if s.replicator != nil {
		s.flusher.pause = minPause
		s.tasks.Go(s.flushing)
		s.tasks.Go(s.seeding)
	}
	return s
}

// Close commits what was accepted and releases the store. Of what a database lacks and enough nodes hold
// it writes nothing: that is what Flush is for. No other method may be running or be called afterwards.
func (s *Service) Close(ctx context.Context) error {
	s.tasks.Stop()
	err := errors.Join(s.committer.Close(ctx), s.store.Close())
	for i := range s.shards {
		s.shards[i].close()
	}
	return err
}

// Failed returns a channel that is closed when the store failed for good: from then on nothing is
// acknowledged, and the process has to be started again. Err then tells why.
func (s *Service) Failed() <-chan struct{} { return s.committer.Failed() }

// Err returns why Failed is closed.
func (s *Service) Err() error { return s.committer.Err() }

// Ready returns why the service cannot acknowledge writes at present, or nil.
func (s *Service) Ready() error {
	switch {
	case s.Err() != nil:
		return s.Err()
	case s.reachable(), s.regionsReachable():
		return nil
	case !s.acknowledges():
		return errAlone
	}
	return s.committer.Unavailable()
}

var errAlone = errors.New("cart: too few nodes are there to hold a write")

// Stalled returns why the store takes no commit at present, or nil. The node may be ready all the same.
func (s *Service) Stalled() error { return s.committer.Unavailable() }

// Limits returns the limits that commands have to keep.
func (s *Service) Limits() rules.Limits { return s.limits }

// AllKnow reports whether all nodes of all regions know a version: see [Options.Wire].
func (s *Service) AllKnow(wire uint64) bool { return s.wire == nil || s.wire() >= wire }
