package cart

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"time"

	"cartd/cart/internal/audit"
	"cartd/cart/internal/clock"
	"cartd/cart/internal/commit"
	"cartd/cart/internal/customer"
	"cartd/cart/internal/pull"
	"cartd/cart/internal/sched"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// Scheduler starts and blocks all goroutines of a [Service]. It has the methods Go, Yield, Wait, After and WithTimeout.
// The default uses the Go runtime; a deterministic simulation supplies its own.
type Scheduler = sched.Scheduler

// Options configure a [Service]. Only Store is required.
type Options struct {
	Store store.Store
	// Shared reports that other nodes write to Store too, and that it outlives each of them. In a cluster, only a
	// commit to a shared store makes a write safe. Standalone nodes coordinate through it if it is a
	// [store.LeaseStore].
	Shared     bool
	Replicator Replicator   // nil for a standalone node
	Placed     bool         // own no slots until the first call to [Service.Keep], instead of all
	Tolerate   int          // how many nodes of a cluster may fail at once; 1 if zero
	Limits     rules.Limits // [rules.DefaultLimits] if zero
	Memory     int64        // the budget for carts in bytes; 1 GiB if zero
	// DatabaseLag is how much the store may lose in a failover. Saved changes are retained for this long, and saved
	// again after a failover. They may use a quarter of Memory, or at least 32 MiB, in addition to it. Zero disables
	// retention.
	DatabaseLag time.Duration
	// FullIndex ignores the store's change log. A node of a cluster then indexes and scans all stored carts of its slots, as
	// it does with a store that has none. A standalone node then does not compare its carts with a restored store.
	FullIndex bool
	// AuditRate is how many stored carts the daily audit checks in a second; [DefaultAuditRate] if zero. If it is
	// negative, the audit runs only after [Service.StartAudit]. Only a [store.Bookmarker] is audited.
	AuditRate int
	// Catalogue returns the current catalog, which supplies the price, title and image of an added product unless the
	// caller sets them. It may be nil.
	Catalogue func() *rules.Catalogue
	// LiveCatalog, if not nil, is used instead of Catalogue.
	LiveCatalog LiveCatalog
	// ShopScope, if not nil, confines the shop's endpoints to some products, as a sample shop needs. A SKU outside the
	// scope is treated as if there were no LiveCatalog, and a cart without a line in it as if there were no quote
	// endpoint.
	ShopScope func(sku string) bool
	// KeepPrices makes quotes and checkouts use the prices that the cart has, without consulting the catalog.
	KeepPrices bool
	// LegacyPricing selects the earlier price rules; see [rules.Editor].
	LegacyPricing bool

	Now       func() time.Time     // the wall clock; [time.Now] if nil
	Elapsed   func() time.Duration // monotonic time since any fixed moment; the system's if nil
	Logger    *slog.Logger
	Scheduler Scheduler // the Go runtime if nil
	// Wire returns the highest wire version that every node of every region currently supports. If it is nil, all nodes
	// are assumed to support this node's version.
	Wire func() uint64
	// ContextSize is the size in bytes above which an encoded context is shortened with checkpoints. It is 1 KiB if
	// zero.
	ContextSize int
	// TicketSecrets returns one or more secrets that all nodes share and no store contains. Tickets are signed with the
	// first and verified with any. If it is nil, tickets are signed with the cart's stored token hash, so read access
	// to the store suffices to forge them.
	TicketSecrets func() [][]byte
	// CustomerKey returns the key for deriving customers' cart ids, or the reason that this node currently serves no
	// customers. It is called for every customer request. If it is nil, there are only guests.
	CustomerKey func() (*rules.CustomerKey, error)
	// GuestErased is called before a merged guest cart is erased with its customer, so that related data can be erased
	// too. After an error, it is called again later. It may be nil.
	GuestErased func(ctx context.Context, guest rules.ID) error
	// ForgettingGuests is called before a customer's cart drops the ids of guest carts that were merged into it months
	// ago, so that their data elsewhere can be linked to the customer. The cart keeps those that it returns, and all of
	// them after an error. If it is nil, carts never drop their old replicas, and grow with each login. It is also called
	// before an expired customer cart is emptied for the purge, which an error postpones.
	ForgettingGuests func(ctx context.Context, customerCart *crdt.State, guests []rules.ID) (keep []rules.ID, _ error)
}

// Service keeps the carts of one node. It is safe for concurrent use.
type Service struct {
	// Configuration.
	mode          mode
	tolerate      int
	limits        rules.Limits
	pricing       pricing
	wire          func() uint64
	caughtUp      func() bool // see [rules.Editor.CaughtUp]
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
	sharing   sharing
	committer *commit.Committer
	flusher   flusher
	indexer   indexer
	retention retention
	regions   regions
	janitor   janitor
	purger    purger
	customers *customer.Manager
	auditor   *audit.Auditor
	puller    *pull.Puller // nil unless the store and the replicator support change logs
	counters  counters
	tasks     *sched.Group
}

// New starts a Service. It runs until [Service.Close].
func New(o Options) *Service {
	s := &Service{
		mode:          modeOf(o),
		tolerate:      cmp.Or(o.Tolerate, 1),
		limits:        cmp.Or(o.Limits, rules.DefaultLimits),
		pricing:       newPricing(o),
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
	if o.FullIndex {
		s.storeCaps.log = nil
	}
	s.caughtUp = customerCarts{s}.CaughtUp
	s.initParts(o)

	if s.writesLog() {
		s.storeCaps.log.EnableLog()
		s.tasks.Go(s.trimLog)
	}
	s.sharing.start()
	s.scheduler.Go(s.committer.Run)
	s.retention.start(o.DatabaseLag)
	s.tasks.Go(s.janitor.run)
	if s.storeCaps.bookmarks != nil {
		s.tasks.Go(s.auditor.Run)
	}
	if s.mode.clustered() {
		s.flusher.pause = minPause
		s.tasks.Go(s.flusher.run)
	}
	if s.mode.clustered() || s.usesLog() {
		s.tasks.Go(s.indexer.run)
	}
	if s.puller != nil {
		s.tasks.Go(s.puller.Run)
	}
	return s
}

// initParts initializes the parts of s without starting them.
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
	s.sharing = sharing{service: s}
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
	s.puller = s.newPuller()
	s.auditor = s.newAuditor(o.AuditRate)
	s.customers = customer.New(customer.Options{
		Carts:        customerCarts{s},
		Store:        s.store,
		Lister:       s.storeCaps.lister,
		Queues:       s.storeCaps.queues,
		Log:          s.storeCaps.log,
		SharedStore:  s.mode.sharesStore(),
		PartialStore: s.mode == clusterLocal,
		Clock:        s.clock,
		Tasks:        s.tasks,
		Logger:       s.log,
		Timeout:      2 * loadWait,
		AllKnow:      s.AllKnow,
		Upgraded:     s.upgraded,
		Key:          o.CustomerKey,
		GuestErased:  o.GuestErased,

		ForgettingGuests: o.ForgettingGuests,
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

// Close commits the queued changes and closes the store. With a shared database, it does not save changes that peers
// have made safe; call [Service.Flush] first for that. No other method may run concurrently or be called afterward.
func (s *Service) Close(ctx context.Context) error {
	s.tasks.Stop()
	err := s.committer.Close(ctx)
	s.sharing.release(ctx)
	err = errors.Join(err, s.store.Close())
	for i := range s.shards {
		s.shards[i].close()
	}
	return err
}

// Failed returns a channel that is closed when the store has failed permanently. The Service then acknowledges no more
// writes, and the process must be restarted.
func (s *Service) Failed() <-chan struct{} { return s.committer.Failed() }

// Err returns the error that closed [Service.Failed], or nil.
func (s *Service) Err() error { return s.committer.Err() }

// Ready returns nil if the Service can currently acknowledge writes, and otherwise the reason that it cannot.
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

var errNoQuorum = errors.New("cart: too few peers are reachable for a write quorum")

// Stalled returns the reason that commits currently fail, or nil. A stalled node may still be ready, if peers can hold
// its writes.
func (s *Service) Stalled() error { return s.committer.Unavailable() }

// Limits returns the limits that commands must respect.
func (s *Service) Limits() rules.Limits { return s.limits }

// AllKnow reports whether every node of every region supports a wire version; see [Options.Wire].
func (s *Service) AllKnow(wire uint64) bool { return s.wire == nil || s.wire() >= wire }
