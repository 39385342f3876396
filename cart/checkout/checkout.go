package checkout

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"cartd/cart/hold"
	"cartd/cart/quote"
	"cartd/cart/rules"
)

// The lifetimes of checkouts and related data.
const (
	DefaultTTL  = time.Hour            // from opening until a checkout expires
	LatePayment = 7 * 24 * time.Hour   // how long after expiry a checkout can still be completed, unless a managed attempt pays for it
	KeyWindow   = rules.RetryWindow    // how long the idempotency key of an opening is recognized
	Retention   = 365 * 24 * time.Hour // how long the ledger keeps its data
)

// MaxOrderID is the maximum length of an order id, in bytes.
const MaxOrderID = rules.MaxOrderID

// ID identifies a checkout. Like a cart id, it has 128 random bits, and its text form is 22 characters of base64url.
type ID [16]byte

// ParseID parses the text form of a checkout id.
func ParseID(text string) (ID, error) {
	id, err := rules.ParseID(text)
	return ID(id), err
}

func (id ID) String() string { return rules.ID(id).String() }

// State is the stage of a checkout's lifecycle. [Completed] and [Cancelled] are final. An [Expired] checkout can still
// be completed or canceled.
type State string

// The states of a checkout.
const (
	Open      State = "open"
	Completed State = "completed"
	Cancelled State = "cancelled"
	Expired   State = "expired"
)

func (s State) final() bool { return s == Completed || s == Cancelled }

// Head holds the fields of a checkout other than its offer. Times are in UTC, with millisecond precision.
type Head struct {
	ID          ID
	Cart        rules.ID
	Customer    string // empty for a guest or after an erasure
	State       State
	OrderID     string // the shop's optional order id, set at completion
	CreatedAt   time.Time
	ExpiresAt   time.Time
	CompletedAt time.Time // zero unless the checkout is completed
	Attempts    Attempts
	// Processing means that the shop's payment endpoint has answered "processing" for the latest attempt, and that the attempt still has
	// its reservation. It then stays pending for 30 days after the expiry, instead of [LatePayment].
	Processing bool `json:",omitempty"`
}

// Checkout is an offer (a frozen copy of a cart, for payment) together with its id and lifecycle state.
type Checkout struct {
	Head
	rules.Offer
	SoldBy ID // the competing sale that prevents this open or expired checkout from completing, or zero

	ShippingAddress, BillingAddress *rules.Address // nil if absent or erased
	ShippingOption                  *string
	Adjustments                     []quote.Adjustment
	PrivateMetadata                 []rules.Pair // for back ends and webhooks only; erased with the personal data
	Payment                         *Payment     // the attempt that completed the checkout, or else the latest; nil if none
	OtherPayments                   []Payment    // the other attempts that have a reference, oldest first; for back ends only
	Holds                           []hold.Hold  // one for each key, sorted by hash; for back ends only
	Selected                        bool         // the checkout was opened for a selection, and not for the whole cart

	Watches []Watch // see Row.Watches

	earlierAttempts []Payment // see Row.EarlierAttempts
	handoff         string    // the cart's handoff.Claims at the opening
	catalogPriced   []int     // the indexes of the lines that had the catalog's price at the opening
	country         string    // see Checkout.Country; an erasure keeps it
	optionsErased   bool
	erased          bool
	claim           rules.Claim
	turns           []Turn
}

// Erased reports whether the checkout's personal data has been erased.
func (c *Checkout) Erased() bool { return c.erased }

// Country returns the country of the shipping address, or else of the billing address, or "" if there was neither. An erasure
// keeps it, because a shop reports its taxes by country.
func (c *Checkout) Country() string {
	if address := cmp.Or(c.ShippingAddress, c.BillingAddress); address != nil {
		return address.Country
	}
	return c.country
}

// Total returns the amount to charge, in minor units: the subtotal plus the adjustments that are not included in the
// prices. It reports false if a line has no price, or the amount overflows.
func (c *Checkout) Total() (int64, bool) {
	rest := c.Subtotal // it leaves out any line that would make it overflow
	for _, l := range c.Lines {
		if l.Subtotal == nil || *l.Subtotal > rest {
			return 0, false
		}
		rest -= *l.Subtotal
	}
	return quote.Total(c.Subtotal, c.Adjustments)
}

// setHead updates c with a head from the ledger, as of the given time. An open checkout that has reached its expiry
// time is reported as expired even if the ledger has not marked it yet.
func (c *Checkout) setHead(h Head, now time.Time) {
	if h.State == Open && !h.ExpiresAt.After(now) {
		h.State = Expired
	}
	if a := c.Attempts; a.Started > 0 && a.Started < h.Attempts.Started {
		superseded := Payment{Attempt: a.Started, Reference: a.Reference, StartedAt: a.StartedAt}
		c.earlierAttempts = append(slices.Clip(c.earlierAttempts), superseded)
	}
	c.Head = h
	c.setPayments(now)
}

// The reasons of a [rules.Error] that are specific to checkouts.
const (
	NotFound    rules.Reason = "checkout-not-found"
	Conflict    rules.Reason = rules.CheckoutConflict // always wrapped in a [ConflictError]
	Closed      rules.Reason = "checkout-closed"
	Unavailable rules.Reason = "checkout-unavailable" // the request may have taken effect, and is safe to retry

	PaymentInProgress rules.Reason = "payment-pending" // always wrapped in a [PaymentPendingError]
)

// ErrNotFound is returned for a checkout that does not exist or that the caller may not access.
var ErrNotFound = &rules.Error{Reason: NotFound, Detail: "the checkout does not exist, or these credentials do not give access to it"}

// ConflictError wraps an error with the reason [Conflict], and adds the information that the caller needs to recover.
type ConflictError struct {
	Err    error
	Cart   *rules.State // set by [Service.Open]: the current state of the cart
	SoldBy ID           // set by [Service.Complete] and [Service.StartPayment]: the checkout that was completed first
	Quote  *quote.Quote // set by [Service.Open]: the quote for Cart, if there is one
}

func (e *ConflictError) Error() string { return e.Err.Error() }

func (e *ConflictError) Unwrap() error { return e.Err }

// hasReason reports whether err wraps a rules.Error with one of the given reasons.
func hasReason(err error, reasons ...rules.Reason) bool {
	e, ok := errors.AsType[*rules.Error](err)
	return ok && slices.Contains(reasons, e.Reason)
}
