package checkout

import (
	"errors"
	"slices"

	"cartd/cart"
	"cartd/cart/rules"
)

// The reasons of a [cart.Error] that are about checkouts.
const (
	NotFound    cart.Reason = "checkout-not-found"
	Conflict    cart.Reason = rules.CheckoutConflict // within a [ConflictError]
	Closed      cart.Reason = "checkout-closed"
	Unavailable cart.Reason = "checkout-unavailable" // it may have taken effect, and can be repeated
)

// ErrNotFound is the answer both for an unknown checkout and for another's.
var ErrNotFound = &cart.Error{Reason: NotFound, Detail: "the checkout does not exist, or these credentials do not give access to it"}

// ConflictError is a refusal of the reason Conflict, with what the caller needs to go on.
type ConflictError struct {
	Err    error
	Cart   *cart.State // at an opening: the cart as it is now
	SoldBy ID          // at a completion: the checkout that came first
}

func (e *ConflictError) Error() string { return e.Err.Error() }

func (e *ConflictError) Unwrap() error { return e.Err }

// refused reports whether err is a refusal for one of the reasons.
func hasReason(err error, reasons ...cart.Reason) bool {
	e, ok := errors.AsType[*cart.Error](err)
	return ok && slices.Contains(reasons, e.Reason)
}
