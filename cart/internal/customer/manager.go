package customer

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"cartd/cart/internal/clock"
	"cartd/cart/internal/sched"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// Edit computes the next state of a cart.
type Edit = func(by rules.Editor, from *crdt.State) (rules.Outcome, error)

// Amendment computes a delta for a cart. It returns nil if there is nothing to change.
type Amendment = func(by rules.Editor, from *crdt.State) (*crdt.Delta, error)

// Carts is the part of the cart service that a [Manager] uses. Methods that write return once the write is durable.
type Carts interface {
	// Peek returns the durable state of any cart, or nil if it does not exist. If id may be a cart of customer that was
	// never created, passing the customer lets Peek return nil even while a node does not respond.
	Peek(ctx context.Context, customer string, id rules.ID) (*crdt.State, error)
	// Absent returns some of the ids for which Peek, given their customer, would return nil. It checks them together, and so
	// costs far less. The other ids may or may not exist.
	Absent(ctx context.Context, ids []rules.ID) []rules.ID
	// Inspect returns the durable state of a cart that the customer or the token may access, even if it is merged or
	// expired. The state includes seen.
	Inspect(ctx context.Context, id rules.ID, customer string, token *rules.Token, seen *rules.Context) (*crdt.State, error)
	// Amend changes any cart that is not erased, without an access check. Otherwise it returns [rules.ErrNotFound].
	Amend(ctx context.Context, id rules.ID, want store.Durability, amend Amendment) (*crdt.State, store.Reached, error)
	// WriteAs edits a customer's cart on that customer's behalf, and creates it if necessary.
	WriteAs(ctx context.Context, cart Location, want store.Durability, edit Edit) (*crdt.State, store.Reached, error)
	// CreateTombstone stores a tombstone under id if no such cart exists, and reports whether it did.
	CreateTombstone(ctx context.Context, id rules.ID, want store.Durability) (created bool, _ store.Reached, _ error)
	// Erase replaces a cart of any kind with a tombstone. It succeeds if the cart is missing or already erased.
	Erase(ctx context.Context, id rules.ID, want store.Durability) (store.Reached, error)

	// LoadMerged returns the durable state of a merged cart, or nil if the cart is missing, not merged or due to be
	// purged. It calls loaded exactly once, after the load and before the cart can change again.
	LoadMerged(ctx context.Context, id rules.ID, loaded func()) (*crdt.State, error)

	// Rank returns this node's position among the owners of a cart. It is 0 for the first owner or a standalone node.
	Rank(id rules.ID) int
	// CaughtUp reports whether this node has received the writes of all regions, apart from the most recent ones.
	CaughtUp() bool
	// StoreDown reports whether the shared store is known to be unreachable.
	StoreDown() bool
	// SlotsGained returns a channel that is closed when this node next gains slots, and whether it knows its slots yet.
	SlotsGained() (next <-chan struct{}, placed bool)
	// Logged returns a channel that is closed when this node next finds new entries in the store's change log.
	Logged() <-chan struct{}
}

// Options configure a [Manager].
type Options struct {
	Carts        Carts
	Store        store.Store     // read directly, bypassing the service's memory; carts are written only through Carts
	Log          store.ChangeLog // nil if the store has none; used only to read many carts at once
	SharedStore  bool            // other nodes use the same store
	PartialStore bool            // the store may lack carts that other nodes of the region have saved
	Clock        *clock.Clock
	Tasks        *sched.Group
	Logger       *slog.Logger
	// Timeout limits the repair of one merged cart, and each step of [Manager.Load].
	Timeout time.Duration
	// KnowsCluster reports whether this node has heard from the other nodes and regions, and all of them can replicate with
	// it. Until then, a customer's carts and erasures may be in a place that it does not know.
	KnowsCluster func() bool
	// Key returns the key for deriving cart ids. If it is nil, there are only guests.
	Key func() (*rules.CustomerKey, error)
	// GuestErased, if not nil, is called before a merged cart is erased with its customer. An error postpones the
	// erasure.
	GuestErased func(ctx context.Context, guest rules.ID) error
	// ForgettingGuests is called before a customer cart drops the ids of guest carts, and returns those that it must keep.
	// It is also called before the cart is swept. An error postpones either. If it is nil, nothing is compacted.
	ForgettingGuests func(ctx context.Context, customerCart *crdt.State, guests []rules.ID) (keep []rules.ID, _ error)
}

// Manager manages the carts of customers. It is safe for concurrent use.
type Manager struct {
	o       Options
	keyUsed atomic.Bool
	repairs repairQueue
	queue   queueStatus
}

// New returns a Manager. Its background work runs in o.Tasks, and stops with that group.
func New(o Options) *Manager { return &Manager{o: o} }

// ErrErased is the error for a cart that was erased with its customer.
var ErrErased = &rules.Error{Reason: rules.CustomerErased, Detail: "the cart was erased with its customer"}

var (
	errNoKey = &rules.Error{
		Reason: rules.CustomersUnavailable,
		Detail: "this node has no customer key, so it serves only guests; an operator must give it a valid --customer-key-file",
	}
	errUpgradePending = &rules.Error{
		Reason: rules.UpgradePending,
		Detail: "this node has not heard from all nodes and regions yet, or some of them must be upgraded; nothing was changed, so retry later",
	}
)

// Key returns the key for deriving cart ids, or the reason that this node serves no customers.
func (m *Manager) Key() (*rules.CustomerKey, error) {
	if m.o.Key == nil {
		return nil, errNoKey
	}
	switch key, err := m.o.Key(); {
	case err != nil:
		return nil, &rules.Error{
			Reason: rules.CustomersUnavailable,
			Detail: "this node's key for customer carts is missing, invalid or not yet agreed with the other nodes; " +
				"if this persists, an operator must check --customer-key-file",
			Err: err,
		}
	case key == nil:
		return nil, errNoKey
	default:
		return key, nil
	}
}

// KeyFor is like Key, but also checks that the customer id is valid and that this node knows its cluster.
func (m *Manager) KeyFor(customer string) (*rules.CustomerKey, error) {
	if err := rules.CheckCustomer(customer); err != nil {
		return nil, err
	}
	if !m.o.KnowsCluster() {
		return nil, errUpgradePending
	}
	return m.Key()
}

// NoteKeyUsed records that this process has created a cart or a tombstone under a derived id.
func (m *Manager) NoteKeyUsed() { m.keyUsed.Store(true) }

// KeyUsed reports whether NoteKeyUsed has been called.
func (m *Manager) KeyUsed() bool { return m.keyUsed.Load() }

// leftToFirstOwner reports whether another node does the background work for a stored cart.
func (m *Manager) leftToFirstOwner(id rules.ID) bool {
	return m.o.SharedStore && m.o.Carts.Rank(id) > 0
}

func (m *Manager) scheduler() sched.Scheduler { return m.o.Tasks.Scheduler() }
