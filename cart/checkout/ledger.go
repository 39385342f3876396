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
	Sales
	Payments
	Watches
	Holds
	Reports
	Owners
	Erasures
	Upkeep
}

// Sales is the part of a [Ledger] that opens, completes and cancels checkouts.
type Sales interface {
	// Survey reads the data needed to open a checkout, from one consistent snapshot: an earlier opening under the same
	// idempotency key, the sales of the given entries, and the carts' next sale numbers.
	Survey(ctx context.Context, q Inquiry) (Findings, error)

	// Insert opens a checkout. If the idempotency key o.Key is known, it returns the earlier result. Otherwise it
	// returns the open checkout with the digest o.Digest or, if there is none, inserts o.Row, and it binds the key to
	// that checkout for [KeyWindow]. If that open checkout has no pending payment and less than half of the lifetime
	// of o.Row left, Insert should extend it to o.Row.ExpiresAt.
	//
	// The current time is o.Row.CreatedAt; an overdue checkout with the same digest is expired first. Insert returns
	// ErrErased for a cart that was passed to [Erasures.Erase].
	//
	// If o.Holds do not pass [Holds.CheckHolds], Insert returns that error, and neither writes nor locks a row.
	Insert(ctx context.Context, o Opening) (Inserted, error)

	// Get returns the checkout with the given id, or ErrNotFound.
	Get(ctx context.Context, id ID) (Row, error)

	// Sell completes an open or expired checkout, and claims all keys and sale numbers in s. If another checkout has
	// claimed any of them, Sell changes nothing and returns that checkout as soldBy. A completed or canceled checkout
	// is left unchanged, with a zero soldBy. Sell returns the resulting head, or ErrNotFound.
	Sell(ctx context.Context, s Sale) (h Head, soldBy ID, err error)

	// Cancel cancels a checkout if it is open or expired. It returns the resulting head, or ErrNotFound.
	Cancel(ctx context.Context, id ID, now time.Time) (Head, error)

	// SoldBy finds the open or expired checkouts among rows that a competing sale prevents from completing. It maps the
	// id of each to the id of that sale's checkout.
	SoldBy(ctx context.Context, rows []Row) (map[ID]ID, error)
}

// Reports is the part of a [Ledger] that lists checkouts and tasks.
type Reports interface {
	// List returns a page of the checkouts that match q, ordered by [Position], and reports whether more follow. A page ends
	// early with the row that reaches [PageBytes], so a short page need not be the last. Only the last can be empty.
	List(ctx context.Context, q Query) (rows []Row, more bool, err error)

	// OfCarts is like List, for the checkouts of several carts. It uses only q.After and q.Limit.
	OfCarts(ctx context.Context, carts []rules.ID, q Query) (rows []Row, more bool, err error)

	// GetAll returns those of the checkouts that exist, in any order. The caller must know that they fit in memory.
	GetAll(ctx context.Context, ids []ID) ([]Row, error)

	// UndeliveredSales returns those of the checkouts whose checkout.completed event is still in the outbox, even if it was
	// given up.
	UndeliveredSales(ctx context.Context, ids []ID) ([]ID, error)

	// Tasks returns a page of the undelivered orders and open refunds, oldest first.
	Tasks(ctx context.Context, q TaskQuery, now time.Time) (TaskPage, error)
}

// PageBytes limits the memory of a page of large checkouts, as measured by [Row.Size]. A ledger may add a few bytes per row.
const PageBytes = 4 << 20

// ErrIncomplete is returned by a ledger that may have lost a checkout, or the latest change to it.
var ErrIncomplete = errors.New("checkout: the ledger is missing checkouts")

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

// Inquiry asks [Sales.Survey] for an earlier opening under an idempotency key, the sales of some entries, and the next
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

// Opening is a request to [Sales.Insert] to open a checkout.
type Opening struct {
	Row    Row
	Digest Hash // equal for identical offers
	Key    Hash // hash of the idempotency key, or zero
	// Marker is the erasure marker of a customer's cart, or zero. If it was passed to Erase, the cart counts as erased.
	Marker rules.ID

	// Holds must fit, without counting the pending attempts of Carts. The opening does not take them.
	Holds []hold.Hold
	Carts []rules.ID
}

// Inserted is the result of an [Opening].
type Inserted struct {
	Row      Row  // the checkout in its current state
	Created  bool // the opening created the row; a replay repeats the original value
	Replayed bool // the idempotency key was already known
}

// Sale is a request to [Sales.Sell] to complete a checkout.
type Sale struct {
	ID      ID
	OrderID string
	Keys    []Key  // sorted, without duplicates
	Turns   []Turn // sorted by cart, without duplicates
	Now     time.Time
	Attempt int // the payment attempt that took the money; 0 means the pending one, if any, which must have no watch

	Holds []hold.Hold // sorted by hash

	// Watched means that the checkout has watches, or that the attempt that is about to start gets one, with FieldsHash.
	Watched    bool
	FieldsHash string
}
