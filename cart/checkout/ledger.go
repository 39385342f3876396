package checkout

import (
	"context"
	"errors"
	"time"

	"cartd/cart/hold"
	"cartd/cart/rules"
)

// Ledger is the database that stores checkouts and decides between competing sales. Each method makes its changes in
// one transaction, and must return when its context is done.
//
// [ErrNotFound], [ErrErased], [ErrCheckoutErased] and [PaymentPendingError] are definite results. After any other error
// the outcome is unknown: the transaction may have been committed, or may still be. Any checkout, sale or absence that a
// method reports must be as durable as a commit.
//
// If webhooks are enabled, a transaction that inserts a checkout, changes its state or records an abandoned cart also
// writes the corresponding event to an outbox. A transaction that changes nothing writes no event.
type Ledger interface {
	// Survey reads the data needed to open a checkout, from one consistent snapshot: an earlier opening under the same
	// idempotency key, the sales of the given entries, and the carts' next sale numbers.
	Survey(ctx context.Context, q Inquiry) (Findings, error)

	// Insert opens a checkout. If the idempotency key o.Key is known, it returns the earlier result. Otherwise it
	// returns the open checkout with the digest o.Digest or, if there is none, inserts o.Row, and it binds the key to
	// that checkout for [KeyWindow]. If that open checkout has no pending payment and less than half of the lifetime
	// of o.Row left, Insert should extend it to o.Row.ExpiresAt.
	//
	// The current time is o.Row.CreatedAt; an overdue checkout with the same digest is expired first. Insert returns
	// ErrErased for a cart that was passed to Erase.
	Insert(ctx context.Context, o Opening) (Inserted, error)

	// Get returns the checkout with the given id, or ErrNotFound.
	Get(ctx context.Context, id ID) (Row, error)

	// Sell completes an open or expired checkout, and claims all keys and sale numbers in s. If another checkout has
	// claimed any of them, Sell changes nothing and returns that checkout as soldBy. A completed or canceled checkout
	// is left unchanged, with a zero soldBy. Sell returns the resulting head, or ErrNotFound.
	Sell(ctx context.Context, s Sale) (h Head, soldBy ID, err error)

	// Cancel cancels a checkout if it is open or expired. It returns the resulting head, or ErrNotFound.
	Cancel(ctx context.Context, id ID, now time.Time) (Head, error)

	// List returns the checkouts that match q, ordered by [Position].
	List(ctx context.Context, q Query) ([]Row, error)

	// Due returns the pending background work: whether any open checkout has expired by now, and up to limit completed
	// checkouts that are not marked as cleared and have ids greater than after. Every node calls it once per second, so
	// it must be read-only and cheap.
	Due(ctx context.Context, now time.Time, after ID, limit int) (Due, error)

	// MarkCleared records that the entries sold by the given completed checkouts need no longer be removed from their
	// carts, so that Due stops returning those checkouts.
	MarkCleared(ctx context.Context, ids []ID) error

	// Expire marks up to limit open checkouts as expired if their ExpiresAt is not after now. It returns how many it
	// marked.
	Expire(ctx context.Context, now time.Time, limit int) (int, error)

	// Searched returns how far a region's search for abandoned carts has progressed: the latest [Search.Through] passed
	// to Abandon for it, or the zero time.
	Searched(ctx context.Context, region string) (time.Time, error)

	// Abandon records the carts in s as abandoned at s.Now, and returns how many it recorded. It skips erased carts,
	// and carts already recorded at or after their UpdatedAt.
	Abandon(ctx context.Context, s Search) (int, error)

	// Known returns the subset of carts that have a checkout or an outbox event and are not erased.
	Known(ctx context.Context, carts []rules.ID) ([]rules.ID, error)

	// Attribute assigns the checkouts and events of guest carts to a customer. It skips erased carts and rows that
	// already have a customer.
	Attribute(ctx context.Context, customer string, guests []rules.ID) error

	// Erase removes the personal data of the given carts and, if customer is not empty, of that customer. Their
	// checkouts lose Customer, Personal and the digest, and their abandoned-cart events are deleted. A customer's
	// uncompleted checkouts are deleted with their events; those of a deleted guest cart can still be completed. The
	// cart ids are kept, because a disconnected region may still have the carts.
	Erase(ctx context.Context, customer string, carts []rules.ID, now time.Time) error

	// Purge deletes idempotency keys older than [KeyWindow] and all other data older than [Retention], up to limit rows
	// of each kind. It reports whether more may remain. A cart's last sale number is kept while the cart has a
	// checkout; otherwise the numbering would restart while an offer is still open.
	Purge(ctx context.Context, now time.Time, limit int) (more bool, err error)
}

// Inspector is an optional interface of a [Ledger] that reports on uncompleted checkouts. Without it, [Checkout.SoldBy]
// is never set, and an open checkout does not delay the report of an abandoned cart.
type Inspector interface {
	// SoldBy finds the open or expired checkouts among rows that a competing sale prevents from completing. It maps the
	// id of each to the id of that sale's checkout.
	SoldBy(ctx context.Context, rows []Row) (map[ID]ID, error)

	// BeingPaid returns the subset of carts that have an open checkout that has not expired at now.
	BeingPaid(ctx context.Context, carts []rules.ID, now time.Time) ([]rules.ID, error)
}

// GuestEraser is an optional interface of a [Ledger] whose Erase method keeps the uncompleted checkouts of guest carts.
// Without it, [Service.EraseCart] calls Erase.
type GuestEraser interface {
	// EraseGuests erases guest carts that were merged into an erased customer's cart. Unlike Erase, it also deletes
	// their uncompleted checkouts.
	EraseGuests(ctx context.Context, carts []rules.ID, now time.Time) error
}

// SelectiveEraser is an optional interface of a [Ledger] that erases single checkouts, and reports on erasures. Without
// it, checkouts can be erased only through a cart that still exists, or through their customer. A ledger that
// implements it must also honor [Opening.Marker].
type SelectiveEraser interface {
	// EraseCheckouts makes checkouts lose Customer, Personal and the digest. Their carts can still open others.
	EraseCheckouts(ctx context.Context, ids []ID, now time.Time) error

	// EraseOptions replaces the Goods of checkouts with those of rows, for which [Row.OptionsErased] is true.
	EraseOptions(ctx context.Context, rows ...Row) error

	// EraseAbandoned deletes the abandoned-cart events of a cart that have no customer, and reports whether there were
	// any.
	EraseAbandoned(ctx context.Context, cart rules.ID) (bool, error)

	// AnyErased reports whether [Ledger.Erase] has erased one of the carts.
	AnyErased(ctx context.Context, carts []rules.ID) (bool, error)
}

// PaymentLedger is an optional interface of a [Ledger] that stores payment attempts in [Head.Attempts]. Without it, no
// payment can be started. Its methods return the resulting head, or ErrNotFound.
//
// While a checkout's attempt is [Head.Pending], the checkout holds a reservation of its entries and carts. For any
// other checkout that shares one of them and could otherwise be sold, StartPayment and [Ledger.Sell] change nothing and
// return a [*PaymentPendingError]. Sell also sets [Attempts.PaidBy]. [Ledger.Erase] keeps a checkout with a pending
// attempt, without its personal data, and [Inspector.BeingPaid] counts it even after it has expired.
//
// If the pending attempt has a watch, Sell also returns a [*PaymentPendingError] for the checkout itself, unless the sale
// names an attempt. The money of such a sale has come another way, and the shopper could still pay on the provider's page.
type PaymentLedger interface {
	// StartPayment starts the next attempt at s.Now, if the checkout is open, has not reached its expiry time, has no
	// pending attempt, and could be sold with s. It returns [ErrCheckoutErased] if such a checkout has lost its
	// personal data. It may return [ErrNoPayments].
	StartPayment(ctx context.Context, s Sale) (Reserved, error)

	// SetPaymentReference sets the reference, if attempt is the checkout's latest.
	SetPaymentReference(ctx context.Context, id ID, attempt int, reference string) (Head, error)

	// FailPayment marks an attempt as failed and ends its reservation, if it is the latest attempt of an open or expired
	// checkout.
	FailPayment(ctx context.Context, id ID, attempt int) (Head, error)

	// CancelUnlessPending is like [Ledger.Cancel], but leaves a checkout with a pending attempt unchanged.
	CancelUnlessPending(ctx context.Context, id ID, now time.Time) (Head, error)
}

// ErrNoPayments is returned by a ledger that is not set up to store payment attempts.
var ErrNoPayments = errors.New("checkout: the ledger has no tables for payment attempts; run cartd migrate as the owner of its tables")

// ErrIncomplete is returned by a ledger that may have lost a checkout, or the latest change to it.
var ErrIncomplete = errors.New("checkout: the ledger is missing checkouts")

// ErrErased is returned by [Ledger.Insert] for a cart that was erased.
var ErrErased = errors.New("checkout: the cart was erased")

// ErrCheckoutErased is returned by [PaymentLedger.StartPayment] for a checkout whose order would have no address.
var ErrCheckoutErased = &rules.Error{
	Reason: Closed,
	Detail: "no payment can start, because the checkout's personal data has been erased; open a new checkout",
}

// Key identifies a sold cart entry. The ledger lets only one sale claim each key.
type Key = rules.SaleKey

// Turn is a sale number: the position of a sale among the sales of one cart. Each number can be claimed once, so of all
// the cart's checkouts that were opened between two sales, only one can be completed, even if they share no entry.
type Turn struct {
	Cart   rules.ID
	Number int64 // how many sales of the cart precede this one
}

// Hash is the digest of an offer, or of an idempotency key and its cart. The zero Hash means none.
type Hash [16]byte

// Inquiry asks [Ledger.Survey] for an earlier opening under an idempotency key, the sales of some entries, and the next
// sale numbers of some carts.
type Inquiry struct {
	Key   Hash // hash of the idempotency key, or zero
	Keys  []Key
	Carts []rules.ID
	Now   time.Time
}

// Findings is the result of an [Inquiry].
type Findings struct {
	Earlier *Inserted // the earlier opening with the same idempotency key, or nil
	Sales   []Row     // the distinct sales that have claimed any of Inquiry.Keys
	Turns   []Turn    // the next sale number for each of Inquiry.Carts, in order: the highest claimed plus 1, or 0
}

// Opening is a request to [Ledger.Insert] to open a checkout.
type Opening struct {
	Row    Row
	Digest Hash // equal for identical offers
	Key    Hash // hash of the idempotency key, or zero
	// Marker is the erasure marker of a customer's cart, or zero. If it was passed to Erase, the cart counts as erased.
	Marker rules.ID
}

// Inserted is the result of an [Opening].
type Inserted struct {
	Row      Row  // the checkout in its current state
	Created  bool // the opening created the row; a replay repeats the original value
	Replayed bool // the idempotency key was already known
}

// Sale is a request to [Ledger.Sell] to complete a checkout.
type Sale struct {
	ID      ID
	OrderID string
	Keys    []Key  // sorted, without duplicates
	Turns   []Turn // sorted by cart, without duplicates
	Now     time.Time
	Attempt int // the payment attempt that took the money; 0 means the pending one, if any, which must have no watch

	Holds []hold.Hold // sorted by hash; empty unless the ledger is a [hold.Ledger]

	// Watched means that the checkout has watches, or that the attempt that is about to start gets one, with FieldsHash.
	Watched    bool
	FieldsHash string
}

// Reserved is the result of [PaymentLedger.StartPayment].
type Reserved struct {
	Head    Head // the checkout afterward
	Started bool // the call started an attempt
	SoldBy  ID   // the sale that prevented an attempt, or zero
}

// Due describes the pending background work in a ledger.
type Due struct {
	Uncleared []ID // completed checkouts that are not marked as cleared, sorted
	Expiry    bool // at least one open checkout is overdue
	Watches   bool // at least one watch is due
}

// Search is one batch of results from a region's search for abandoned carts.
type Search struct {
	Region  string
	Through time.Time // all carts last written before this time have been examined
	Found   []AbandonedCart
	Now     time.Time
}

// AbandonedCart is a cart that has had no write for [Options.AbandonedAfter].
type AbandonedCart struct {
	Cart      rules.ID
	Customer  string // empty for a guest
	UpdatedAt time.Time
	Body      []byte // the cart as JSON, for the webhook
}

// Priority orders the calls that wait for a busy ledger. Greater values go first.
type Priority int

// The priorities of ledger calls. Work in progress precedes new work, so that an overloaded ledger still completes
// sales.
const (
	PriorityReport     Priority = iota - 2 // lists and statistics, which must never delay a sale
	PriorityOpening                        // the first ledger call when a checkout is opened
	PriorityNormal                         // the default
	PriorityCompletion                     // the shopper has paid
)

type priorityKey struct{}

// WithPriority returns a context whose ledger calls have priority p.
func WithPriority(ctx context.Context, p Priority) context.Context {
	return context.WithValue(ctx, priorityKey{}, p)
}

// PriorityOf returns the priority that [WithPriority] set, or PriorityNormal.
func PriorityOf(ctx context.Context) Priority {
	p, _ := ctx.Value(priorityKey{}).(Priority)
	return p
}
