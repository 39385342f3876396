package sqlledger_test

import (
	"testing"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/checkout/ledgertest"
	"cartd/cart/checkout/sqlledger"
	"cartd/cart/rules"
)

func TestCheckoutOfADeletedCartCanBeCompleted(t *testing.T) {
	onBoth(t, func(t *testing.T, one, other func(*testing.T) shop) {
		live, backup, paying := one(t), other(t), ledgertest.Fresh("")
		backup.Open(paying)
		live.Open(paying)
		live.Abandon(paying)
		live.Erase("", paying.Row.Cart)
		live.join(backup)
		moved := one(t)
		moved.join(live)

		for _, s := range []shop{live, moved} {
			s.Equal("personal data", len(s.Get(paying).Personal), 0)
			_, err := s.l.Insert(t.Context(), ledgertest.NewOffer("", paying.Sale.Turns[0], ledgertest.NewID()).Opening)
			s.Equal("a further opening", err, checkout.ErrErased)
			s.Sell(paying)
			s.WantAnonymous(paying)
			s.Equal("events", s.eventsOf(paying), []sqlledger.EventType{sqlledger.Completed, sqlledger.Opened})
		}
	})
}

func TestErasureOfACustomerDeletesTheCheckoutsOfMergedCarts(t *testing.T) {
	s, asGuest := onSQLite(t), ledgertest.Fresh("")
	s.Open(asGuest)
	s.Erase("ann", asGuest.Row.Cart)
	s.Equal("checkout", s.Get(asGuest), checkout.Row{})

	mergedLate := ledgertest.Fresh("") // merged in a partitioned region
	s.Open(mergedLate)
	s.Check(s.l.EraseGuests(t.Context(), []rules.ID{mergedLate.Row.Cart}, time.Now()))
	s.Equal("checkout of a cart that was erased later", s.Get(mergedLate), checkout.Row{})
}
