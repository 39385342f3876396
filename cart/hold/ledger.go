package hold

import (
	"errors"

	"cartd/cart/rules"
)

// ErrNoTables is returned by a ledger that is not set up to store holds.
var ErrNoTables = errors.New("the ledger has no tables for holds")

// Usage is the quantity of a key that checkouts have taken.
type Usage struct {
	Sold    int64 // by completed checkouts
	Pending int64 // by pending payment attempts
}

// Fits reports whether h is within its limit, given the usage by other checkouts.
func Fits(h Hold, u Usage) bool { return u.Sold+u.Pending+h.Quantity <= h.Limit }

// Shortage is a hold that does not fit.
type Shortage struct {
	Hold
	Usage
}

// Available returns the quantity that would fit, or nil unless the hold is only about a line. Other quantities may be secret,
// such as the balance of a gift card.
func (s Shortage) Available() *int64 {
	if s.Line == (rules.LineID{}) || s.DiscountCode != "" {
		return nil
	}
	return new(max(s.Limit-s.Sold-s.Pending, 0))
}

// PaymentsPending reports whether the hold would fit if the pending payments failed.
func (s Shortage) PaymentsPending() bool { return Fits(s.Hold, Usage{Sold: s.Sold}) }

// Detail describes the shortage to a shopper, who must see neither the key nor the limit.
func (s Shortage) Detail() string {
	switch available := s.Available(); {
	case s.PaymentsPending() && s.DiscountCode != "":
		return "the code is being used in another payment; try again in a few minutes"
	case s.PaymentsPending():
		return "other shoppers are paying for what is left; try again in a few minutes"
	case s.DiscountCode != "":
		return "the code has been used up"
	case available == nil:
		return "a part of the order is no longer available"
	case *available > 0:
		return "the product is no longer available in this quantity"
	}
	return "the product is sold out"
}

// Unavailable is the reason of an [UnavailableError].
const Unavailable rules.Reason = "hold-unavailable"

// UnavailableError rejects a payment or a sale. It wraps a [rules.Error] with the reason [Unavailable].
type UnavailableError struct {
	Shortages []Shortage // at least one
}

// Cause returns the shortage to report. It prefers a lasting one, because the shopper should not be asked to wait for
// payments if waiting cannot help.
func (e *UnavailableError) Cause() Shortage {
	for _, s := range e.Shortages {
		if !s.PaymentsPending() {
			return s
		}
	}
	return e.Shortages[0]
}

func (e *UnavailableError) Error() string { return e.Unwrap().Error() }

func (e *UnavailableError) Unwrap() error {
	return &rules.Error{Reason: Unavailable, Detail: e.Cause().Detail()}
}
