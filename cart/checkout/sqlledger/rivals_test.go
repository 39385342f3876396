package sqlledger_test

import (
	"slices"
	"testing"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/checkout/ledgertest"
	"cartd/cart/checkout/sqlledger"
	"cartd/cart/rules"
)

// earlier moves an offer into the past.
func earlier(o ledgertest.Offer, by time.Duration) ledgertest.Offer {
	o.Row.CreatedAt, o.Row.ExpiresAt, o.Sale.Now = o.Row.CreatedAt.Add(-by), o.Row.ExpiresAt.Add(-by), o.Sale.Now.Add(-by)
	return o
}

func (s shop) soldBy(offers ...ledgertest.Offer) map[checkout.ID]checkout.ID {
	s.Helper()
	var rows []checkout.Row
	for _, o := range offers {
		rows = append(rows, o.Row)
	}
	rivals, err := s.l.SoldBy(s.Context(), rows)
	s.Check(err)
	return rivals
}

// eventsOf returns the sorted types of the undelivered events of an offer's cart.
func (s shop) eventsOf(o ledgertest.Offer) (types []sqlledger.EventType) {
	for _, e := range s.undelivered() {
		if e.Cart == o.Row.Cart {
			types = append(types, e.Type)
		}
	}
	slices.Sort(types)
	return types
}

func TestCheckoutsThatCannotComplete(t *testing.T) {
	onBoth(t, func(t *testing.T, open, _ func(*testing.T) shop) {
		s, sold, payable := open(t), ledgertest.Fresh(""), ledgertest.Fresh("")
		sameEntry, sameTurn := sold.Rival(), ledgertest.NewOffer("", sold.Sale.Turns[0], ledgertest.NewID())
		for _, o := range []ledgertest.Offer{payable, sameEntry, sameTurn} {
			s.Open(o)
		}
		s.Buy(sold)
		s.Equal("rivals", s.soldBy(payable, sameEntry, sameTurn),
			map[checkout.ID]checkout.ID{sameEntry.Row.ID: sold.Row.ID, sameTurn.Row.ID: sold.Row.ID})

		expired, err := s.l.Expire(t.Context(), time.Now().Add(2*checkout.DefaultTTL), 10)
		s.Check(err)
		s.Equal("expired", expired, 3)
		s.Equal("events of the payable checkout", s.eventsOf(payable), []sqlledger.EventType{sqlledger.Expired, sqlledger.Opened})
		s.Equal("events with the same entry", s.eventsOf(sameEntry), []sqlledger.EventType{sqlledger.Opened})
		s.Equal("an expiry with the same turn is sent", slices.Contains(s.eventsOf(sameTurn), sqlledger.Expired), false)
	})
}

func TestBeingPaid(t *testing.T) {
	onBoth(t, func(t *testing.T, open, _ func(*testing.T) shop) {
		s, paying, overdue := open(t), ledgertest.Fresh(""), earlier(ledgertest.Fresh(""), 2*checkout.DefaultTTL)
		s.Open(paying)
		s.Open(overdue)
		sold := s.Buy(ledgertest.Fresh(""))
		found, err := s.l.BeingPaid(t.Context(), []rules.ID{paying.Row.Cart, overdue.Row.Cart, sold.Row.Cart}, time.Now())
		s.Check(err)
		s.Equal("carts", found, []rules.ID{paying.Row.Cart})
	})
}
