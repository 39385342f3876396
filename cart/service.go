package cart

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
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

// Service keeps the carts of one node. It is safe for concurrent use.
type Service struct {
	// Configuration.
	mode          mode
	tolerate      int
	limits        rules.Limits
	pricing       pricing
	wire          func() uint64
	contextSize   int
	ticketSecrets func() [][]byte

	// Dependencies.
	store          store.Store
	storeCaps      storeCapabilities
	replicator     Replicator // nil unless mode is clustered
	replicatorCaps replicatorCapabilities
	scheduler      sched.Scheduler
	clock          *clock.Clock
	log            *slog.Logger

	// Parts.
	shards    [shards]shard
	ownership ownership
	memory    memory
	loader    loader
	committer *commit.Committer
	flusher   flusher
	indexer   indexer
	retention retention
	regions   regions
	janitor   janitor
	purger    purger
	customers *customer.Manager
	counters  counters
	tasks     *sched.Group
}

// New starts a Service. It runs until [Service.Close].
func New(o Options) *Service {
	s := &Service{
		mode:          modeOf(o),
		tolerate:      cmp.Or(o.Tolerate, 1),
		limits:        cmp.Or(o.Limits, rules.DefaultLimits),
		pricing:       pricing{o.Catalogue, o.KeepPrices, o.LegacyPricing},
		wire:          o.Wire,
		contextSize:   cmp.Or(o.ContextSize, rules.DefaultContextSize),
		ticketSecrets: o.TicketSecrets,

		store:          o.Store,
		storeCaps:      resolveStore(o.Store),
		replicator:     o.Replicator,
		replicatorCaps: resolveReplicator(o.Replicator),
		scheduler:      o.Scheduler,
		log:            cmp.Or(o.Logger, slog.New(slog.DiscardHandler)),
	}
	if s.scheduler == nil {
		s.scheduler = sched.Runtime{}
	}
	if s.pricing.catalog == nil {
		s.pricing.catalog = func() *rules.Catalogue { return nil }
	}
	s.initParts(o)

	s.scheduler.Go(s.committer.Run)
	s.retention.start(o.DatabaseLag)
	s.tasks.Go(s.janitor.run)
	if s.mode.clustered() {
		s.flusher.pause = minPause
		s.tasks.Go(s.flusher.run)
		s.tasks.Go(s.indexer.run)
	}
	return s
}

// assemble initializes the parts of s without starting them.
func (s *Service) initParts(o Options) {
	var skew clock.SkewFunc
	if s.mode.clustered() {
		skew = s.replicator.ClockSkew
	}
	s.clock = clock.New(o.Now, o.Elapsed, skew)
	s.tasks = sched.NewGroup(s.scheduler)

	for i := range s.shards {
		s.shards[i].init(s, !o.Placed || !s.mode.clustered())
	}
	s.ownership.placed.Store(!o.Placed)
	s.memory = memory{service: s, budget: cmp.Or(o.Memory, 1<<30)}
	s.loader = loader{service: s}
	s.flusher = flusher{service: s}
	s.indexer = indexer{service: s}
	s.retention = retention{service: s}
	s.janitor = janitor{service: s}
	s.purger = purger{service: s, lead: s.clock.Lead()}
	s.committer = commit.New(commit.Options{
		Store:     s.store,
		Scheduler: s.scheduler,
		Elapsed:   s.clock.Elapsed,
		Size:      sizeOfChange,
		OnCommit:  s.counters.countCommit,
	})
	s.customers = customer.New(customer.Options{
		Carts:       customerCarts{s},
		Store:       s.store,
		Lister:      s.storeCaps.lister,
		SharedStore: s.mode.sharesStore(),
		Clock:       s.clock,
		Tasks:       s.tasks,
		Logger:      s.log,
		Timeout:     2 * loadWait,
		AllKnow:     s.AllKnow,
		Key:         o.CustomerKey,
		GuestErased: o.GuestErased,
	})
}

// mode is the kind of deployment that a Service is part of.
type mode uint8

const (
	standaloneLocal  mode = iota // no peers, and a store of its own
	standaloneShared             // no peers, but other nodes may write to the store
	clusterShared                // peers that share one database
	clusterLocal                 // peers that each have a store of their own
)

func modeOf(o Options) mode {
	switch {
	case o.Replicator == nil && o.Shared:
		return standaloneShared
	case o.Replicator == nil:
		return standaloneLocal
	case o.Shared:
		return clusterShared
	}
	return clusterLocal
}

// clustered reports whether there is a [Replicator].
func (m mode) clustered() bool { return m == clusterShared || m == clusterLocal }

// sharesStore reports whether other nodes write to the store.
func (m mode) sharesStore() bool { return m == standaloneShared || m == clusterShared }

// defersSaves reports whether changes are normally saved after they are acknowledged, because peers hold them meanwhile.
func (m mode) defersSaves() bool { return m == clusterShared }

// commitIsSafe reports whether a commit makes a change safe. In a cluster a local store does not count, because it can
// be lost together with its node.
func (m mode) commitIsSafe() bool { return m != clusterLocal }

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
	case s.quorumReachable(), s.regionsReachable():
		return nil
	case !s.mode.commitIsSafe():
		return errNoQuorum
	}
	return s.committer.Unavailable()
}

var errNoQuorum = errors.New("cart: too few nodes are there to hold a write")

// Stalled returns why the store takes no commit at present, or nil. The node may be ready all the same.
func (s *Service) Stalled() error { return s.committer.Unavailable() }

// Limits returns the limits that commands have to keep.
func (s *Service) Limits() rules.Limits { return s.limits }

// AllKnow reports whether all nodes of all regions know a version: see [Options.Wire].
func (s *Service) AllKnow(wire uint64) bool { return s.wire == nil || s.wire() >= wire }
