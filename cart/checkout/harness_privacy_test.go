package checkout_test

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/privacy"
	"cartd/cart/rules"
)

// These methods implement checkout.Owners and checkout.Erasures for the in-memory ledger.

func (l ledger) Known(ctx context.Context, carts []rules.ID) ([]rules.ID, error) {
	return transact(ctx, l, "Known", func() (known []rules.ID, _ error) {
		for _, id := range carts {
			hasCheckout := slices.ContainsFunc(l.rows, func(r row) bool { return r.Cart == id })
			hasReminder := slices.ContainsFunc(l.reminders, func(c checkout.AbandonedCart) bool { return c.Cart == id })
			hasData := hasCheckout || hasReminder
			if hasData && !l.isErased(id) {
				known = append(known, id)
			}
		}
		return known, nil
	})
}

func (l ledger) Attribute(ctx context.Context, customer string, guests []rules.ID) error {
	return l.send(ctx, "Attribute", func() {
		for i, r := range l.rows {
			if slices.Contains(guests, r.Cart) && !l.isErased(r.Cart) && !l.isErased(rules.ID(r.ID)) {
				l.rows[i].Customer = cmp.Or(r.Customer, customer)
			}
		}
		for i, c := range l.reminders {
			if slices.Contains(guests, c.Cart) {
				l.reminders[i].Customer = cmp.Or(c.Customer, customer)
			}
		}
	})
}

func (l ledger) RecordMerge(ctx context.Context, from, into string, now time.Time) error {
	return l.send(ctx, "RecordMerge", func() {
		merge := privacy.Merge{ID: rules.NewID(), From: from, Into: into, At: now}
		for i, latest := range slices.Backward(l.merges) {
			if latest.From != from {
				continue
			}
			if latest.Into == into {
				merge.ID = latest.ID
				l.merges = slices.Delete(l.merges, i, i+1)
			}
			break
		}
		l.merges = append(l.merges, merge)
	})
}

func (l ledger) Merges(ctx context.Context, customer string) ([]privacy.Merge, error) {
	return transact(ctx, l, "Merges", func() (merges []privacy.Merge, _ error) {
		for _, m := range l.merges {
			if m.From == customer || m.Into == customer {
				merges = append(merges, m)
			}
		}
		return merges, nil
	})
}

func (l ledger) Reminders(ctx context.Context, email string) ([]privacy.Reminder, error) {
	return transact(ctx, l, "Reminders", func() (found []privacy.Reminder, _ error) {
		for _, c := range l.reminders {
			var body struct {
				Email     string
				UpdatedAt time.Time `json:"updated_at"`
			}
			if json.Unmarshal(c.Body, &body) == nil && c.Customer == "" && privacy.SpellingsOf(email).Has(body.Email) {
				id := fmt.Sprint(c.Cart, c.UpdatedAt.UnixMilli())
				found = append(found, privacy.Reminder{ID: id, Cart: c.Cart, UpdatedAt: body.UpdatedAt})
			}
		}
		return found, nil
	})
}

func (l ledger) ReminderBody(ctx context.Context, id string) ([]byte, error) {
	return transact(ctx, l, "ReminderBody", func() ([]byte, error) {
		for _, c := range l.reminders {
			if c.Customer == "" && fmt.Sprint(c.Cart, c.UpdatedAt.UnixMilli()) == id {
				return c.Body, nil
			}
		}
		return nil, nil
	})
}

func (t *tables) isErased(id rules.ID) bool { return slices.Contains(t.erased, id) }

// isDeleted reports whether a cart is erased, or waits for its erasure.
func (t *tables) isDeleted(id rules.ID) bool {
	return t.isErased(id) || slices.Contains(t.deferred, id)
}

// unsoldPolicy says what an erasure does with the uncompleted checkouts of guests.
type unsoldPolicy bool

const keepUnsold, deleteUnsold unsoldPolicy = false, true

// erase erases the carts, checkouts and merges that have the given ids.
func (t *tables) erase(ids []rules.ID, policy unsoldPolicy) {
	t.erased = append(t.erased, ids...)
	t.rows = slices.DeleteFunc(t.rows, func(r row) bool {
		deletable := policy == deleteUnsold || r.Customer != ""
		return slices.Contains(ids, r.Cart) && deletable && r.State != checkout.Completed && !r.isReserved()
	})
	for i := range t.rows {
		if r := &t.rows[i]; slices.Contains(ids, r.Cart) || slices.Contains(ids, rules.ID(r.ID)) {
			r.Customer, r.Personal, r.digest = "", nil, checkout.Hash{}
		}
	}

	t.deferred = slices.DeleteFunc(t.deferred, t.isErased)
	t.reminders = slices.DeleteFunc(t.reminders, func(c checkout.AbandonedCart) bool { return t.isDeleted(c.Cart) })
	t.merges = slices.DeleteFunc(t.merges, func(m privacy.Merge) bool { return t.isErased(m.ID) })
}

// cartsOf returns the carts that have a checkout or a reminder of a customer.
func (t *tables) cartsOf(customer string) (carts []rules.ID) {
	for _, r := range t.rows {
		if r.Customer == customer {
			carts = append(carts, r.Cart)
		}
	}
	for _, c := range t.reminders {
		if c.Customer == customer {
			carts = append(carts, c.Cart)
		}
	}
	return carts
}

func (l ledger) Erase(ctx context.Context, customer string, carts []rules.ID, _ time.Time) error {
	return l.send(ctx, "Erase", func() {
		if customer == "" {
			l.erase(carts, keepUnsold)
			return
		}
		l.erase(append(l.cartsOf(customer), carts...), deleteUnsold)
	})
}

func (l ledger) EraseGuests(ctx context.Context, carts []rules.ID, _ time.Time) error {
	return l.send(ctx, "EraseGuests", func() { l.erase(carts, deleteUnsold) })
}

// isNeeded reports whether the shop still needs the personal data of a guest's checkout.
func (t *tables) isNeeded(r row, now time.Time) bool {
	isPayable := r.State == checkout.Open && !r.overdue(now)
	needed := r.Pending(now) || isPayable || t.isUndelivered(r.ID)
	return r.Customer == "" && needed
}

func (t *tables) eraseDeleted(carts []rules.ID, now time.Time) (deferred []rules.ID) {
	var unneeded []rules.ID
	for _, id := range carts {
		needed := slices.ContainsFunc(t.rows, func(r row) bool { return r.Cart == id && t.isNeeded(r, now) })
		if !needed || t.isErased(id) {
			unneeded = append(unneeded, id)
			continue
		}

		deferred = append(deferred, id)
		if !t.isDeleted(id) {
			t.deferred = append(t.deferred, id)
		}
	}
	t.erase(unneeded, keepUnsold)
	return deferred
}

func (l ledger) EraseDeleted(ctx context.Context, carts []rules.ID, now time.Time) ([]rules.ID, error) {
	return transact(ctx, l, "EraseDeleted", func() ([]rules.ID, error) { return l.eraseDeleted(carts, now), nil })
}

func (l ledger) CancelUnpaid(ctx context.Context, ids []checkout.ID, now time.Time) ([]checkout.Head, error) {
	return transact(ctx, l, "CancelUnpaid", func() (heads []checkout.Head, _ error) {
		for _, id := range ids {
			r := l.row(id)
			if r == nil {
				continue
			}
			if r.undecided() && !r.Pending(now) {
				l.change(r, checkout.Cancelled)
			}
			heads = append(heads, r.Head)
		}
		return heads, nil
	})
}

func (l ledger) EraseCheckouts(ctx context.Context, ids []checkout.ID, _ time.Time) error {
	return l.send(ctx, "EraseCheckouts", func() {
		for _, id := range ids {
			l.erase([]rules.ID{rules.ID(id)}, keepUnsold)
		}
	})
}

func (l ledger) EraseOptions(ctx context.Context, rows ...checkout.Row) error {
	return l.send(ctx, "EraseOptions", func() {
		for _, erased := range rows {
			if r := l.row(erased.ID); r != nil {
				r.Goods = erased.Goods
			}
		}
	})
}

func (l ledger) EraseAbandoned(ctx context.Context, cart rules.ID) (bool, error) {
	return transact(ctx, l, "EraseAbandoned", func() (bool, error) {
		before := len(l.reminders)
		l.reminders = slices.DeleteFunc(l.reminders, func(c checkout.AbandonedCart) bool { return c.Cart == cart && c.Customer == "" })
		return len(l.reminders) < before, nil
	})
}

func (l ledger) AnyErased(ctx context.Context, carts []rules.ID) (bool, error) {
	return transact(ctx, l, "AnyErased", func() (bool, error) { return slices.ContainsFunc(carts, l.isErased), nil })
}
