package cart

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"cartd/cart/internal/audit"
	"cartd/cart/internal/commit"
	"cartd/cart/internal/customer"
	"cartd/cart/internal/failover"
	"cartd/cart/internal/lease"
	"cartd/cart/internal/pull"
	"cartd/cart/internal/purge"
	"cartd/cart/internal/repair"
	"cartd/cart/internal/resident"
	"cartd/cart/internal/sched"
	"cartd/cart/internal/source"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
	"cartd/internal/base/wire"
)

// Scheduler starts and blocks all goroutines of a [Service]. It has the methods Go, Yield, Wait, After and WithTimeout.
// The default uses the Go runtime; a deterministic simulation supplies its own.
type Scheduler = sched.Scheduler

// Options configure a [Service]. Only Store is required.
type Options struct {
	Store store.Store
	// Shared is the same store as Store if other nodes write to it too, and nil if it is local. In a cluster, only a
	// commit to a shared store makes a write safe. Standalone nodes coordinate through it. Carts are loaded and committed
	// only through Store, so a wrapper need not replace both.
	Shared     store.Shared
	Replicator Replicator   // nil for a standalone node
	Placed     bool         // own no slots until the first call to [Service.Keep], instead of all
	Tolerate   int          // how many nodes of a cluster may fail at once; 1 if zero
	Limits     rules.Limits // [rules.DefaultLimits] if zero
	Memory     int64        // the budget for carts in bytes; 1 GiB if zero
	// DatabaseLag is how much the store may lose in a failover. Saved changes are retained for this long, and saved
	// again after a failover. They may use a quarter of Memory, or at least 32 MiB, in addition to it, and changes
	// pulled from other regions a quarter as much again. Zero disables retention.
	DatabaseLag time.Duration
	// FullIndex ignores the store's change log. A node of a cluster then indexes and scans all stored carts of its slots, as
	// it does with a local store. A standalone node then does not compare its carts with a restored store.
	FullIndex bool
	// AuditRate is how many stored carts the daily audit checks in a second; [DefaultAuditRate] if zero. If it is
	// negative, the audit runs only after [Service.StartAudit].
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
	// KeepPrices makes quotes and checkouts use the prices that the cart has. Only the catalog's sales limits apply.
	KeepPrices bool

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
	// first and verified with any. If it is nil, the Service accepts only its own tickets.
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
	limits        rules.Limits
	pricing       pricing
	wire          func() uint64
	caughtUp      func() bool // see [rules.Editor.CaughtUp]
	contextSize   int
	ticketSecrets func() [][]byte

	// The lower layers.
	env       *source.Env
	table     *resident.Table
	committer *commit.Committer
	lease     *lease.Keeper  // nil unless this is a standalone node on a shared store
	watcher   *lease.Watcher // nil unless this is a node of a cluster on such a store

	// The jobs.
	repair    *repair.Job
	purge     *purge.Job
	failover  *failover.Job // nil without [Options.DatabaseLag]
	customers *customer.Manager
	auditor   *audit.Auditor
	puller    *pull.Puller // nil unless the store and the replicator support change logs

	writes   writeCounts
	awaiting atomic.Int64 // requests that are waiting for an unknown cart
	draining atomic.Int32 // calls of Flush in progress; no pulled carts are saved meanwhile, so that the committer drains
}

// New starts a Service. It runs until [Service.Close].
func New(o Options) *Service {
	env := source.NewEnv(source.Options{
		Store:      o.Store,
		Shared:     o.Shared,
		FullIndex:  o.FullIndex,
		Replicator: o.Replicator,
		Tolerate:   o.Tolerate,
		Now:        o.Now,
		Elapsed:    o.Elapsed,
		Scheduler:  o.Scheduler,
		Logger:     o.Logger,
	})
	s := &Service{
		limits:        cmp.Or(o.Limits, rules.DefaultLimits),
		pricing:       newPricing(o),
		wire:          o.Wire,
		contextSize:   cmp.Or(o.ContextSize, rules.DefaultContextSize),
		ticketSecrets: o.TicketSecrets,
		env:           env,
	}
	s.caughtUp = func() bool { return s.knowsCluster() && env.Peers.CaughtUp() }
	if s.ticketSecrets == nil {
		s.ticketSecrets = randomTicketSecrets()
	}

	s.initLease()
	s.customers = s.newCustomers(o)
	s.table = resident.New(env, resident.Options{
		Observer:    s.customers,
		Lease:       s.lease,
		Placed:      o.Placed,
		Memory:      o.Memory,
		DatabaseLag: o.DatabaseLag,
	})
	s.committer = s.table.Committer()
	s.initJobs(o)
	s.start()
	return s
}

// Close commits the queued changes and closes the store. With a shared database, it does not save changes that peers
// have made safe; call [Service.Flush] first for that. No other method may run concurrently or be called afterward.
func (s *Service) Close(ctx context.Context) error {
	s.env.Tasks.Stop()
	err := s.committer.Close(ctx)
	s.releaseLease(ctx)
	err = errors.Join(err, s.env.Store.Close())
	s.table.Close()
	return err
}

// Failed returns a channel that is closed when the store has failed permanently. The Service then acknowledges no more
// writes, and the process must be restarted.
func (s *Service) Failed() <-chan struct{} { return s.committer.Failed() }

// Err returns the error that closed [Service.Failed], or nil.
func (s *Service) Err() error { return s.committer.Err() }

// Ready returns nil if the Service can currently acknowledge writes, and otherwise the reason that it cannot.
func (s *Service) Ready() error { return s.table.Ready() }

// Stalled returns the reason that commits currently fail, or nil. A stalled node may still be ready, if peers can hold
// its writes.
func (s *Service) Stalled() error { return s.committer.Unavailable() }

// Limits returns the limits that commands must respect.
func (s *Service) Limits() rules.Limits { return s.limits }

// AllKnow reports whether every node of every region supports a wire version; see [Options.Wire].
func (s *Service) AllKnow(version uint64) bool { return s.wire == nil || s.wire() >= version }

// knowsCluster reports whether this node has heard from all other nodes and regions; see [wire.Base].
func (s *Service) knowsCluster() bool { return s.AllKnow(wire.Base) }

// Moment returns the current time, corrected by the other nodes' clocks.
func (s *Service) Moment() rules.Moment { return s.env.Clock.Moment() }

// Scheduler returns the scheduler that the Service runs on.
func (s *Service) Scheduler() Scheduler { return s.env.Scheduler }
