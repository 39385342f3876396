package checkout_test

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/rules"
)

// These methods make the in-memory ledger a checkout.PaymentLedger.

// blocker returns the error for a sale whose carts or entries another checkout has reserved, or nil.
func (t *tables) blocker(s checkout.Sale) error {
	for _, r := range t.rows {
		if r.ID == s.ID || !r.Pending(s.Now) {
			continue
		}
		held := must(r.Sale())
		sameCart := func(a checkout.Turn) bool {
			return slices.ContainsFunc(s.Turns, func(b checkout.Turn) bool { return a.Cart == b.Cart })
		}
		if slices.ContainsFunc(held.Turns, sameCart) || slices.ContainsFunc(held.Keys, func(k checkout.Key) bool { return slices.Contains(s.Keys, k) }) {
			return &checkout.PaymentPendingError{Checkout: r.ID, Attempt: r.Attempts.Started}
		}
	}
	return nil
}

// managedBlocker returns the error for a sale that names no attempt while a managed one is pending, or nil.
func (r *row) managedBlocker(s checkout.Sale) error {
	managed := slices.ContainsFunc(r.Watches, func(w checkout.Watch) bool { return w.Attempt == r.Attempts.Started })
	if s.Attempt == 0 && managed && r.Pending(s.Now) {
		return &checkout.PaymentPendingError{Checkout: r.ID, Attempt: r.Attempts.Started}
	}
	return nil
}

func (l ledger) StartPayment(ctx context.Context, s checkout.Sale) (checkout.Reserved, error) {
	return transact(ctx, l, "StartPayment", func() (result checkout.Reserved, err error) {
		r := l.row(s.ID)
		if r == nil {
			return result, checkout.ErrNotFound
		}
		if r.State == checkout.Open && !r.overdue(s.Now) && !r.Pending(s.Now) {
			result.SoldBy = cmp.Or(takenBy(l.keys, s.Keys), takenBy(l.turns, s.Turns))
			if result.SoldBy == (checkout.ID{}) {
				err = l.blocker(s)
				if len(r.Personal) == 0 {
					err = checkout.ErrCheckoutErased
				}
				result.Started = err == nil
			}
		}
		if result.Started {
			r.Attempts = checkout.Attempts{Started: r.Attempts.Started + 1, Failed: r.Attempts.Failed, StartedAt: s.Now}
		}
		if result.Started && s.Watched {
			r.Watches = append(slices.Clip(r.Watches), checkout.Watch{Attempt: r.Attempts.Started, StartedAt: s.Now, Live: true})
		}
		result.Head = r.Head
		return result, err
	})
}

func (l ledger) SetPaymentReference(ctx context.Context, id checkout.ID, attempt int, reference string) (checkout.Head, error) {
	r, err := l.withRow(ctx, "SetPaymentReference", id, func(r *row) {
		if a := &r.Attempts; a.Started == attempt && a.Reference != reference {
			a.Reference, a.Revision = reference, a.Revision+1
		}
	})
	return r.Head, err
}

func (l ledger) FailPayment(ctx context.Context, id checkout.ID, attempt int) (checkout.Head, error) {
	r, err := l.withRow(ctx, "FailPayment", id, func(r *row) {
		if r.undecided() && r.Attempts.Started == attempt {
			r.Attempts.Failed = attempt
		}
	})
	return r.Head, err
}

func (l ledger) CancelUnlessPending(ctx context.Context, id checkout.ID, now time.Time) (checkout.Head, error) {
	r, err := l.withRow(ctx, "CancelUnlessPending", id, func(r *row) {
		if r.undecided() && !r.Pending(now) {
			l.change(r, checkout.Cancelled)
		}
	})
	return r.Head, err
}

// pay starts a payment attempt as a back end, and returns it.
func (r *region) pay(id checkout.ID) (*checkout.Payment, error) {
	c, _, err := r.StartPayment(r.ctx, id, backEnd)
	if err != nil {
		return nil, err
	}
	return c.Payment, nil
}

// pricedAB is a catalog that prices the SKUs A and B at 1.00, because a payment needs a total.
var pricedAB = func() *rules.Catalogue {
	c := new(rules.Catalogue)
	for _, sku := range []string{"A", "B"} {
		must(0, c.Put(sku, rules.Details{UnitPrice: &rules.Money{Amount: 100, Currency: "EUR"}}))
	}
	return c
}()

// bothPending returns an error if two checkouts that share a cart or a unit have pending attempts. Quantities must be
// sets of units.
func (t *tables) bothPending(now time.Time) error {
	var pending []*checkout.Checkout
	for _, r := range t.rows {
		if !r.Pending(now) {
			continue
		}
		c := must(r.Checkout())
		for _, other := range pending {
			if c.Cart == other.Cart || c.TotalQuantity&other.TotalQuantity != 0 {
				return fmt.Errorf("both-pending: %b and %b", other.TotalQuantity, c.TotalQuantity)
			}
		}
		pending = append(pending, c)
	}
	return nil
}
