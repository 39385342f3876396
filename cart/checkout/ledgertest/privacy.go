package ledgertest

import (
	"crypto/rand"
	"fmt"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/privacy"
	"cartd/cart/rules"
)

func (s Shop) isErased(cart rules.ID) bool {
	s.Helper()
	erased, err := s.Ledger.AnyErased(s.Context(), []rules.ID{NewID(), cart})
	s.Check(err)
	return erased
}

func erase(s Shop) {
	sold, asGuest, other := s.Buy(Fresh("ann")), s.Buy(Fresh("")), s.Buy(Fresh(""))
	open, unknown := Fresh("ann"), Fresh("")
	s.Open(open)
	s.Erase("ann", asGuest.Row.Cart, asGuest.Row.Cart)
	s.Erase("", unknown.Row.Cart)
	s.WantAnonymous(sold)
	s.WantAnonymous(asGuest)
	s.Equal("the customer's open checkout", s.Get(open), checkout.Row{})
	s.Equal("personal data of another cart", s.Get(other).Personal, other.Row.Personal)
	s.Refuse(sold.Rival(), sold)
	_, err := s.Ledger.Insert(s.Context(), unknown.Opening)
	s.Equal("opening of an erased cart", err, checkout.ErrErased)
	s.Equal("an erased cart is abandoned", s.Abandon(unknown), false)
}

func known(s Shop) {
	sold, erased := s.Buy(Fresh("")).Row.Cart, s.Buy(Fresh("")).Row.Cart
	s.Buy(Fresh(""))
	s.Erase("", erased)
	found, err := s.Ledger.Known(s.Context(), []rules.ID{erased, sold, NewID()})
	s.Check(err)
	s.Equal("known carts", found, []rules.ID{sold})
}

func attribute(s Shop) {
	asGuest, erased, bobs, other := s.Buy(Fresh("")), s.Buy(Fresh("")), s.Buy(Fresh("bob")), s.Buy(Fresh(""))
	s.Erase("", erased.Row.Cart)
	s.Check(s.Ledger.Attribute(s.Context(), "ann", []rules.ID{asGuest.Row.Cart, erased.Row.Cart, bobs.Row.Cart}))
	s.Equal("customers of the checkouts", []string{s.Get(asGuest).Customer, s.Get(bobs).Customer, s.Get(other).Customer},
		[]string{"ann", "bob", ""})
	s.WantAnonymous(erased)
	s.Erase("ann")
	s.WantAnonymous(asGuest)
}

func erasureMarker(s Shop) {
	o := Fresh("ann")
	o.Marker = NewID()
	s.Equal("the marker is erased at first", s.isErased(o.Marker), false)

	s.Erase("ann", o.Marker)
	s.Equal("the marker is erased", s.isErased(o.Marker), true)
	_, err := s.Ledger.Insert(s.Context(), o.Opening)
	s.Equal("opening under an erased marker", err, checkout.ErrErased)
}

func eraseGuests(s Shop) {
	sold, open, deleted := s.Buy(Fresh("")), Fresh(""), Fresh("")
	s.Open(open)
	s.Open(deleted)

	s.Erase("", deleted.Row.Cart)
	s.Check(s.Ledger.EraseGuests(s.Context(), []rules.ID{sold.Row.Cart, open.Row.Cart}, time.Now()))
	s.WantAnonymous(sold)
	s.Equal("the guest's open checkout", s.Get(open), checkout.Row{})
	s.Equal("the open checkout of a deleted cart", s.Get(deleted).Head, deleted.Row.Head)
}

func eraseCheckouts(s Shop) {
	sold := s.Buy(Fresh("ann"))
	s.Check(s.Ledger.EraseCheckouts(s.Context(), []checkout.ID{sold.Row.ID}, time.Now()))
	s.Check(s.Ledger.Attribute(s.Context(), "bob", []rules.ID{sold.Row.Cart}))
	s.WantAnonymous(sold)
	s.Buy(NewOffer("ann", checkout.Turn{Cart: sold.Row.Cart, Number: 1}, NewID()))

	sold.Row.Goods = Fresh("").Row.Goods
	s.Check(s.Ledger.EraseOptions(s.Context(), sold.Row, Fresh("").Row))
	s.Equal("goods without options", s.Get(sold).Goods, sold.Row.Goods)
}

func cancelUnpaid(s Shop) {
	open, other := Fresh(""), Fresh("")
	s.Open(open)
	s.Open(other)
	sold, paying, failed := s.Buy(Fresh("")), s.Reserve(Fresh("")), s.Reserve(Fresh(""))
	s.FailPayment(failed, 1)

	want := map[checkout.ID]checkout.State{
		open.Row.ID: checkout.Cancelled, failed.Row.ID: checkout.Cancelled, sold.Row.ID: checkout.Completed, paying.Row.ID: checkout.Open,
	}
	ids := []checkout.ID{open.Row.ID, failed.Row.ID, sold.Row.ID, paying.Row.ID, NewID()}
	heads, err := s.Ledger.CancelUnpaid(s.Context(), ids, open.Sale.Now)
	s.Check(err)

	got := make(map[checkout.ID]checkout.State)
	for _, head := range heads {
		got[head.ID] = head.State
	}
	s.Equal("states", got, want)
	s.Equal("stored state", s.Get(open).State, checkout.Cancelled)
	s.Equal("state of another checkout", s.Get(other).State, checkout.Open)
	s.WantBlocked(paying.Rival(), paying, 1)
}

func eraseDeleted(s Shop) {
	eraseCart := func(o Offer) (deferred bool) {
		carts, err := s.Ledger.EraseDeleted(s.Context(), []rules.ID{o.Row.Cart}, o.Sale.Now)
		s.Check(err)
		s.Equal("the cart is either erased or deferred", s.isErased(o.Row.Cart), len(carts) == 0)
		s.Equal("only a deferred cart has personal data", len(s.Get(o).Personal) > 0, len(carts) > 0)
		return len(carts) > 0
	}

	unpaid := Fresh("")
	s.Open(unpaid)
	s.Equal("deferred for an open checkout", eraseCart(unpaid), true)
	unpaid.Sale.Now = unpaid.Row.ExpiresAt
	s.Equal("deferred after its expiry", eraseCart(unpaid), false)
	s.Equal("deferred for an undelivered order", eraseCart(s.Buy(Fresh(""))), true)

	paying, forgotten := s.Reserve(Fresh("")), s.Reserve(Fresh(""))
	s.Equal("deferred for a pending attempt", eraseCart(paying), true)
	_, err := s.Ledger.Insert(s.Context(), NewOffer("", paying.Sale.Turns[0], NewID()).Opening)
	s.Equal("opening of a deferred cart", err, checkout.ErrErased)
	s.Equal("a deferred cart is abandoned", s.Abandon(paying), false)

	s.FailPayment(paying, 1)
	s.Equal("deferred after a failed attempt", eraseCart(paying), true)
	s.Cancel(paying)
	s.Equal("deferred after the cancellation", eraseCart(paying), false)

	eraseCart(forgotten)
	s.Cancel(forgotten)
	_, err = s.Ledger.Purge(s.Context(), time.Now(), 100)
	s.Check(err)
	s.Equal("the purge has completed an erasure", s.isErased(forgotten.Row.Cart), true)
}

func merges(s Shop) {
	old, ann, bob := rand.Text(), rand.Text(), rand.Text()
	now := time.Now().UTC().Truncate(time.Millisecond)
	mergesOf := func(customer string) []privacy.Merge {
		found, err := s.Ledger.Merges(s.Context(), customer)
		s.Check(err)
		return found
	}

	for i, into := range []string{ann, ann, bob} {
		s.Check(s.Ledger.RecordMerge(s.Context(), old, into, now.Add(time.Duration(i)*time.Second)))
	}
	all := mergesOf(old)
	if len(all) != 2 {
		s.Fatalf("got the merges %+v, want two", all)
	}
	s.Equal("the renewed merge", all[0], privacy.Merge{ID: all[0].ID, From: old, Into: ann, At: now.Add(time.Second)})
	s.Equal("merges into a customer", mergesOf(bob), all[1:])

	s.Erase(ann, all[0].ID)
	s.Equal("merges after an erasure", mergesOf(old), all[1:])
}

func reminders(s Shop) {
	remind := func(customer, email string) rules.ID {
		now := time.Now()
		c := checkout.AbandonedCart{Cart: NewID(), Customer: customer, UpdatedAt: now, Body: fmt.Appendf(nil, `{"email":%q}`, email)}
		_, err := s.Ledger.Abandon(s.Context(), checkout.Search{Region: "eu", Through: now, Now: now, Found: []checkout.AbandonedCart{c}})
		s.Check(err)
		return c.Cart
	}
	remindedCarts := func() (carts []rules.ID) {
		found, err := s.Ledger.Reminders(s.Context(), "ann@example.com")
		s.Check(err)
		for _, r := range found {
			carts = append(carts, r.Cart)
		}
		return carts
	}
	eraseAbandoned := func(cart rules.ID) bool {
		found, err := s.Ledger.EraseAbandoned(s.Context(), cart)
		s.Check(err)
		return found
	}

	guest, customer := remind("", "Ann@example.com"), remind("ann", "ann@example.com")
	remind("", "joann@example.com")
	s.Erase("", remind("", "ann@example.com"))
	s.Check(s.Ledger.Attribute(s.Context(), "ann", []rules.ID{remind("", "ann@example.com")}))
	s.Equal("carts with a guest's reminder", remindedCarts(), []rules.ID{guest})

	found, err := s.Ledger.Reminders(s.Context(), "ann@example.com")
	s.Check(err)
	body := func() string {
		body, err := s.Ledger.ReminderBody(s.Context(), found[0].ID)
		s.Check(err)
		return string(body)
	}
	s.Equal("the reminder's body", body(), `{"email":"Ann@example.com"}`)

	s.Equal("reminders were erased", []bool{eraseAbandoned(customer), eraseAbandoned(guest), eraseAbandoned(guest)}, []bool{false, true, false})
	s.Equal("reminders afterward", len(remindedCarts()), 0)
	s.Equal("the body afterward", body(), "")
}
