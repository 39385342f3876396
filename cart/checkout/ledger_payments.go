package checkout

import (
	"context"
	"errors"
	"time"

	"cartd/cart/hold"
	"cartd/cart/rules"
)

// Payments is the part of a [Ledger] that stores payment attempts in [Head.Attempts]. The methods that change an attempt return
// the resulting head, or ErrNotFound.
//
// While a checkout's attempt is [Head.Pending], the checkout holds a reservation of its entries and carts. For any
// other checkout that shares one of them and could otherwise be sold, StartPayment and [Sales.Sell] change nothing and
// return a [*PaymentPendingError]. Sell also sets [Attempts.PaidBy]. [Erasures.Erase] keeps a checkout with a pending
// attempt, without its personal data.
type Payments interface {
	// StartPayment starts the next attempt at s.Now, if the checkout is open, has not reached its expiry time, has no
	// pending attempt, and could be sold with s. It returns [ErrCheckoutErased] if such a checkout has lost its
	// personal data. It may return [ErrNoPayments] or [ErrNoWatchTable].
	StartPayment(ctx context.Context, s Sale) (Reserved, error)

	// SetPaymentReference sets the reference, if attempt is the checkout's latest.
	SetPaymentReference(ctx context.Context, id ID, attempt int, reference string) (Head, error)

	// TryPaymentReference does the work of Get and SetPaymentReference in one round trip, and reports whether it has changed the
	// reference. It changes nothing if the ledger may be incomplete.
	TryPaymentReference(ctx context.Context, id ID, attempt int, reference string) (_ Row, changed bool, _ error)

	// FailPayment marks an attempt as failed and ends its reservation, if it is the latest attempt of an open or expired
	// checkout.
	FailPayment(ctx context.Context, id ID, attempt int) (Head, error)

	// CancelUnlessPending is like [Sales.Cancel], but leaves a checkout with a pending attempt unchanged.
	CancelUnlessPending(ctx context.Context, id ID, now time.Time) (Head, error)

	// BeingPaid returns those of the carts that have a pending attempt, or an open checkout that has not expired at now.
	BeingPaid(ctx context.Context, carts []rules.ID, now time.Time) ([]rules.ID, error)
}

// Watches is the part of a [Ledger] that changes a [Watch] together with its attempt.
//
// If a checkout's pending attempt has a watch, [Sales.Sell] returns a [*PaymentPendingError] for that checkout, unless the sale
// names an attempt. The money of such a sale has come another way, and the shopper could still pay on the provider's page.
type Watches interface {
	// SetWatchedReference is like [Payments.SetPaymentReference], and also stores the reference with the attempt's watch. The
	// watch becomes live even if the attempt has ended, because there is now a payment to cancel. Without such a watch, the error
	// is [ErrNoWatchTable].
	SetWatchedReference(ctx context.Context, id ID, attempt int, reference string, now time.Time) (Head, error)

	// FailUnlessProcessing is like [Payments.FailPayment], but leaves an attempt pending if its payment may have been processing.
	FailUnlessProcessing(ctx context.Context, id ID, attempt int) (Head, error)

	// RestartWatches starts a new quiet period for attempts that have ended, and makes their watches due at its end. It resumes
	// watches that have ended, except that of the attempt that completed the checkout.
	RestartWatches(ctx context.Context, id ID, attempts []int, now time.Time) error
}

// Holds is the part of a [Ledger] that reads holds. Its methods may return [hold.ErrNoTables].
//
// The ledger also enforces [Sale.Holds]. If one does not fit, starting a payment attempt, or completing a checkout that has no
// pending attempt, changes nothing and returns a [*hold.UnavailableError]. A competing sale, a pending payment and a closed
// checkout take precedence over that error.
type Holds interface {
	// CheckHolds returns a [*hold.UnavailableError] unless all holds fit. The pending attempts of the given carts do not count.
	// It neither writes nor locks.
	CheckHolds(ctx context.Context, holds []hold.Hold, carts []rules.ID) error

	// HoldUsage returns the usage of a key, which is zero for an unknown key.
	HoldUsage(ctx context.Context, key hold.Hash) (hold.Usage, error)

	// HoldUsages returns the usage of those keys that a payment or a sale has ever taken, with one read.
	HoldUsages(ctx context.Context, keys []hold.Hash) (map[hold.Hash]hold.Usage, error)
}

// ErrNoPayments is returned by a ledger that is not set up to store payment attempts.
var ErrNoPayments = errors.New("checkout: the ledger has no tables for payment attempts; run cartd migrate as the owner of its tables")

// ErrCheckoutErased is returned by [Payments.StartPayment] for a checkout whose order would have no address.
var ErrCheckoutErased = &rules.Error{
	Reason: Closed,
	Detail: "no payment can start, because the checkout's personal data has been erased; open a new checkout",
}

// Reserved is the result of [Payments.StartPayment].
type Reserved struct {
	Head    Head // the checkout afterward
	Started bool // the call started an attempt
	SoldBy  ID   // the sale that prevented an attempt, or zero
}
