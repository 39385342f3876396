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

// These methods implement checkout.Payments and checkout.Watches for the in-memory ledger.

// isReserved reports whether the row has an attempt that nothing has ended, although it may have lapsed.
func (r *row) isReserved() bool { return r.undecided() && r.Attempts.Failed < r.Attempts.Started }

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
				err = cmp.Or(l.blocker(s), l.shortage(s.Holds, nil))
				if len(r.Personal) == 0 {
					err = checkout.ErrCheckoutErased
				}
				result.Started = err == nil
			}
		}
		if result.Started {
			r.Attempts = checkout.Attempts{Started: r.Attempts.Started + 1, Failed: r.Attempts.Failed, StartedAt: s.Now}
			l.takeHolds(r, s.Holds)
		}
		if result.Started && s.Watched {
			w := checkout.Watch{Attempt: r.Attempts.Started, StartedAt: s.Now, Live: true, FieldsHash: s.FieldsHash}
			r.Watches = append(slices.Clip(r.Watches), w)
			r.checkAt = s.Now.Add(checkout.MinWatchInterval)
		}
		result.Head = r.Head
		return result, err
	})
}

// setReference sets the reference of the latest attempt, and reports whether that is a change.
func (r *row) setReference(attempt int, reference string) bool {
	a := &r.Attempts
	changed := a.Started == attempt && a.Reference != reference
	if changed {
		a.Reference, a.Revision = reference, a.Revision+1
	}
	return changed
}

func (l ledger) SetPaymentReference(ctx context.Context, id checkout.ID, attempt int, reference string) (checkout.Head, error) {
	r, err := l.withRow(ctx, "SetPaymentReference", id, func(r *row) { r.setReference(attempt, reference) })
	return r.Head, err
}

func (l ledger) TryPaymentReference(ctx context.Context, id checkout.ID, attempt int, reference string) (checkout.Row, bool, error) {
	var changed bool
	r, err := l.withRow(ctx, "TryPaymentReference", id, func(r *row) { changed = r.setReference(attempt, reference) })
	return r, changed && err == nil, err
}

func (r *row) fail(attempt int) {
	if r.undecided() && r.Attempts.Started == attempt {
		r.Attempts.Failed = attempt
	}
}

func (l ledger) FailPayment(ctx context.Context, id checkout.ID, attempt int) (checkout.Head, error) {
	r, err := l.withRow(ctx, "FailPayment", id, func(r *row) { r.fail(attempt) })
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

func (l ledger) BeingPaid(ctx context.Context, carts []rules.ID, now time.Time) ([]rules.ID, error) {
	return transact(ctx, l, "BeingPaid", func() (paying []rules.ID, _ error) {
		for _, r := range l.rows {
			if slices.Contains(carts, r.Cart) && (r.State == checkout.Open && !r.overdue(now) || r.Pending(now)) {
				paying = append(paying, r.Cart)
			}
		}
		return paying, nil
	})
}

func (r *row) hasDueWatch(now time.Time) bool {
	return !r.checkAt.After(now) && slices.ContainsFunc(r.Watches, func(w checkout.Watch) bool { return w.Live })
}

// changeWatch changes the watch of an attempt, and schedules the next check. It reports whether there is such a watch.
func (r *row) changeWatch(attempt int, now time.Time, change func(*checkout.Watch)) bool {
	i := slices.IndexFunc(r.Watches, func(w checkout.Watch) bool { return w.Attempt == attempt })
	if i < 0 {
		return false
	}

	r.Watches = slices.Clone(r.Watches) // earlier results share the slice
	change(&r.Watches[i])
	r.checkAt = now.Add(checkout.MinWatchInterval)
	return true
}

func (l ledger) SetWatchedReference(ctx context.Context, id checkout.ID, attempt int, reference string, now time.Time) (checkout.Head, error) {
	var stored bool
	r, err := l.withRow(ctx, "SetWatchedReference", id, func(r *row) {
		r.setReference(attempt, reference)
		stored = r.changeWatch(attempt, now, func(w *checkout.Watch) { w.Reference, w.Live = reference, true })
	})
	if err == nil && !stored {
		err = checkout.ErrNoWatchTable
	}
	return r.Head, err
}

func (l ledger) FailUnlessProcessing(ctx context.Context, id checkout.ID, attempt int) (checkout.Head, error) {
	r, err := l.withRow(ctx, "FailUnlessProcessing", id, func(r *row) {
		if !r.Processing {
			r.fail(attempt)
		}
	})
	return r.Head, err
}

func (l ledger) RestartWatches(ctx context.Context, id checkout.ID, attempts []int, now time.Time) error {
	return l.send(ctx, "RestartWatches", func() {
		for _, attempt := range attempts {
			if r := l.row(id); r != nil && attempt != r.Attempts.PaidBy {
				r.changeWatch(attempt, now, func(w *checkout.Watch) { w.Live = true })
			}
		}
	})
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
