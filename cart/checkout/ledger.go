package checkout

import (
	"context"
	"errors"
	"time"

	"cartd/cart"
	"cartd/cart/rules"
)

// Ledger is the one place where sales are decided. Each method is one transaction, and returns when its context ends.
//
// [ErrNotFound] and [ErrErased] are answers. Any other error is none: the transaction may have been committed, or still may be.
// A checkout, a sale or an absence that a method returns is as durable as a commit.
//
// Where webhooks are wanted, the transaction that inserts a row, changes its state or notes an abandoned cart also writes that
// event into an outbox. One that changes nothing writes none.
type Ledger interface {
	// Survey reads what an opening has to know, all as of one moment.
	Survey(ctx context.Context, q Inquiry) (Findings, error)

	// Insert returns the opening that o.Key names, if there is one. Else it returns the row that has o.Digest and is open, or
	// inserts o.Row; and has the key name that for [KeyWindow]. The present time is o.Row.CreatedAt: a row with the digest whose
	// time is over is expired first. It returns ErrErased for a cart that Erase was told of.
	Insert(ctx context.Context, o Opening) (Inserted, error)

	// Get returns a row, or ErrNotFound.
	Get(ctx context.Context, id ID) (Row, error)

	// Sell completes a checkout that is open or expired, and takes all keys and turns of the sale. Where another checkout has
	// taken one, it changes nothing and returns that as soldBy. A checkout that is completed or cancelled stays as it is, and
	// soldBy is zero. It returns the head as it is afterwards, or ErrNotFound.
	Sell(ctx context.Context, s Sale) (h Head, soldBy ID, err error)

	// Cancel cancels a checkout if it is open or expired. It returns the head as it is afterwards, or ErrNotFound.
	Cancel(ctx context.Context, id ID, now time.Time) (Head, error)

	// List returns the rows that a query asks for, in the order of their positions.
	List(ctx context.Context, q Query) ([]Row, error)

	// Due tells what there is to do, with up to limit uncleared checkouts whose ids are greater than after. Every node asks
	// each second, so it must only read, and little.
	Due(ctx context.Context, now time.Time, after ID, limit int) (Due, error)

	// MarkCleared notes that the carts of completed checkouts were cleared.
	MarkCleared(ctx context.Context, ids []ID) error

	// Expire lets up to limit open checkouts expire whose ExpiresAt is not after now, and returns how many did.
	Expire(ctx context.Context, now time.Time, limit int) (int, error)

	// Searched returns the greatest Through that Abandon was told for a region, or the zero time.
	Searched(ctx context.Context, region string) (time.Time, error)

	// Abandon notes carts as abandoned at s.Now, and returns how many. It passes over a cart that Erase was told of, and one
	// that was noted at or after its UpdatedAt.
	Abandon(ctx context.Context, s Search) (int, error)

	// Known returns those of some carts that have a checkout or an event, and that Erase was not told of.
	Known(ctx context.Context, carts []cart.ID) ([]cart.ID, error)

	// Attribute makes the checkouts and events of guests' carts a customer's, unless they are somebody's or the cart is erased.
	Attribute(ctx context.Context, customer string, guests []cart.ID) error

	// Erase removes the personal data of a customer, unless that is empty, and of carts. Their checkouts lose Customer, Personal
	// and digest, and the events of their abandoned carts are deleted. A customer's uncompleted checkouts are deleted with their
	// events; those of a deleted guest cart can still be completed. The ids of the carts are kept, because a disconnected region
	// may still have them.
	Erase(ctx context.Context, customer string, carts []cart.ID, now time.Time) error

	// Purge deletes idempotency keys that are older than [KeyWindow], and all else that is older than [Retention]: up to limit
	// of each kind. It reports whether there may be more. The last turn of a cart stays while that cart has a checkout, or its
	// numbers would begin anew beside an offer that is open.
	Purge(ctx context.Context, now time.Time, limit int) (more bool, err error)
}

// Inspector is implemented by a Ledger that can report the prospects of open checkouts. Without it, [Checkout.SoldBy] is never
// set, and an open checkout does not delay the report of an abandoned cart.
type Inspector interface {
	// SoldBy returns, for each of the uncompleted rows that can no longer be completed, the completed checkout that prevents it.
	SoldBy(ctx context.Context, rows []Row) (map[ID]ID, error)

	// BeingPaid returns those of the carts that have an open checkout that has not expired by now.
	BeingPaid(ctx context.Context, carts []cart.ID, now time.Time) ([]cart.ID, error)
}

// GuestEraser is implemented by a Ledger whose Erase keeps the uncompleted checkouts of guest carts.
type GuestEraser interface {
	// EraseGuests is like Erase for guest carts that were merged into an erased customer's, so it deletes those checkouts too.
	EraseGuests(ctx context.Context, carts []cart.ID, now time.Time) error
}

// ErrIncomplete is returned by a ledger that may have lost a checkout, or the latest change to it.
var ErrIncomplete = errors.New("checkout: the ledger is missing checkouts")

// ErrErased is how a ledger refuses a checkout of a cart that was erased.
var ErrErased = errors.New("checkout: the cart was erased")

// Key names an entry that is sold.
type Key = rules.SaleKey

// Turn is the place of a sale among those of a cart. Each is taken once, so of all offers from before a sale one alone is
// completed, even where they have no entry in common.
type Turn struct {
	Cart   cart.ID
	Number int64 // of the sales before it
}

// Hash stands for an offer, or for an idempotency key together with its cart. Zero is none.
type Hash [16]byte

// Inquiry is what an opening asks.
type Inquiry struct {
	Key   Hash // the idempotency key
	Keys  []Key
	Carts []cart.ID
	Now   time.Time
}

// Findings answer an Inquiry.
type Findings struct {
	Earlier *Inserted // the opening that the key names, or nil
	Sales   []Row     // that have taken any of the keys, each once
	Turns   []Turn    // the next one of each cart, in their order: one more than the greatest that is taken, or 0
}

// Opening is a checkout that is to be opened.
type Opening struct {
	Row    Row
	Digest Hash // equal for the same offer
	Key    Hash // the idempotency key
}

// Inserted is the outcome of an Opening.
type Inserted struct {
	Row      Row  // as it is now
	Created  bool // the opening made the row; in a replay, the first one under the key did
	Replayed bool // the key was known
}

// Sale is a checkout that is to be completed.
type Sale struct {
	ID      ID
	OrderID string
	Keys    []Key  // sorted, each once
	Turns   []Turn // sorted by cart, each once
	Now     time.Time
}

// Query asks for checkouts. A filter that is zero lets all pass.
type Query struct {
	Cart     cart.ID
	Customer string
	State    State
	After    *Position
	Limit    int // 1 or more
}

// Position is the place of a checkout in a list: the oldest first, then by id.
type Position struct {
	Created int64 // Unix milliseconds
	ID      ID
}

// Due is what there is to do in a ledger.
type Due struct {
	Uncleared []ID // completed, and not marked as cleared; sorted
	Expiry    bool // Expire would find something
}

// Search is a part of a region's search for abandoned carts.
type Search struct {
	Region  string
	Through time.Time // all carts that were last written before then have been looked at
	Found   []AbandonedCart
	Now     time.Time
}

// AbandonedCart is a cart that nobody has written to for long.
type AbandonedCart struct {
	Cart      cart.ID
	Customer  string // empty for a guest
	UpdatedAt time.Time
	Body      []byte // the cart as its event shows it
}
