package checkout

import (
	"time"

	"cartd/cart"
	"cartd/cart/rules"
)

// How long things last.
const (
	DefaultTTL  = time.Hour            // from the opening until a checkout expires
	LatePayment = 7 * 24 * time.Hour   // from then on, in which it can still be completed
	KeyWindow   = rules.RetryWindow    // in which an idempotency key names an opening
	Retention   = 365 * 24 * time.Hour // of all that is in the ledger
)

// MaxOrderID is how many bytes the id of an order may have.
const MaxOrderID = rules.MaxOrderID

// ID names a checkout. It is drawn and spelt like that of a cart.
type ID [16]byte

// ParseID reads the text form of an id.
func ParseID(text string) (ID, error) {
	id, err := rules.ParseID(text)
	return ID(id), err
}

func (id ID) String() string { return rules.ID(id).String() }

// State is what has become of a checkout. Completed and Cancelled are final.
type State string

// The states of a checkout.
const (
	Open      State = "open"
	Completed State = "completed"
	Cancelled State = "cancelled"
	Expired   State = "expired"
)

func (s State) final() bool { return s == Completed || s == Cancelled }

// Head is all of a checkout but what it offers. Times are in UTC, to the millisecond.
type Head struct {
	ID          ID
	Cart        cart.ID
	Customer    string // empty for a guest, and after an erasure
	State       State
	OrderID     string // empty: none
	CreatedAt   time.Time
	ExpiresAt   time.Time
	CompletedAt time.Time // zero unless it is completed
}

// Checkout is an offer, and what has become of it.
type Checkout struct {
	Head
	rules.Offer
	SoldBy ID // of an open or expired checkout that can no longer be completed: the checkout that came first

	claim rules.Claim
	turns []Turn
}
