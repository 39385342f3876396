package sqlledger_test

import (
	"slices"
	"testing"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/checkout/ledgertest"
	"cartd/cart/checkout/sqlledger"
)

func (s shop) join(from shop) sqlledger.Joined {
	s.Helper()
	joined, err := s.l.Join(s.Context(), from.l, nil)
	s.Check(err)
	return joined
}

func TestJoinMovesAll(t *testing.T) {
	onBoth(t, func(t *testing.T, one, other func(*testing.T) shop) {
		into, from := one(t), other(t)
		const sales = 51 // more than a page of events
		var sold ledgertest.Offer
		for range sales {
			sold = from.Buy(ledgertest.Fresh("ann"))
		}
		from.Check(from.l.MarkCleared(t.Context(), []checkout.ID{sold.Row.ID}))
		open := ledgertest.Fresh("bob")
		open.Key = ledgertest.NewID()
		from.Open(open)
		from.Abandon(open)

		into.Equal("joined", into.join(from), sqlledger.Joined{Checkouts: sales + 1})
		into.Equal("joined again", into.join(from), sqlledger.Joined{})
		into.Equal("sale", into.Get(sold), from.Get(sold))
		into.Equal("events", into.undelivered(), from.undelivered())
		result, err := into.l.Stats(t.Context())
		into.Check(err)
		into.Equal("carts to clear, because their backup may be older", result.Uncleared, int64(sales))
		into.Refuse(sold.Rival(), sold)
		into.Refuse(ledgertest.NewOffer("", sold.Sale.Turns[0], ledgertest.NewID()), sold)
		into.Equal("abandoned again", into.Abandon(open), false)
		into.Equal("replayed", into.Open(open).Replayed, true)
		open.Key, open.Row.ID = checkout.Hash{}, ledgertest.NewID()
		into.Equal("the same offer is new", into.Open(open).Created, false)
	})
}

func TestJoinKeepsSalesAndErasures(t *testing.T) {
	onBoth(t, func(t *testing.T, one, other func(*testing.T) shop) {
		into, from := one(t), other(t)
		here, there, twice := into.Buy(ledgertest.Fresh("")), from.Buy(ledgertest.Fresh("")), from.Buy(ledgertest.Fresh(""))
		from.Open(here)
		into.Open(there)
		into.Buy(twice.Rival())

		ann, bob, unpaid := from.Buy(ledgertest.Fresh("ann")), into.Buy(ledgertest.Fresh("bob")), ledgertest.Fresh("ann")
		from.Open(unpaid)
		from.Abandon(unpaid)
		into.Erase("ann", ann.Row.Cart, unpaid.Row.Cart)
		from.Erase("bob", bob.Row.Cart)

		into.Equal("joined", into.join(from), sqlledger.Joined{Checkouts: 3, SoldTwice: []checkout.ID{twice.Row.ID}})
		for _, o := range []ledgertest.Offer{here, there, twice} {
			into.Equal("order", into.Get(o).OrderID, o.Sale.OrderID)
		}
		into.WantAnonymous(ann)
		into.WantAnonymous(bob)
		into.Equal("the customer's open checkout", into.Get(unpaid), checkout.Row{})
		into.Equal("events of the erased cart were restored", slices.ContainsFunc(into.undelivered(), func(e sqlledger.Event) bool { return e.Cart == unpaid.Row.Cart }), false)
	})
}

// Each ledger numbers the sales of a cart from 0, so returning customers have the same sale numbers in both.
func TestJoinOfLedgersWithReturningCustomers(t *testing.T) {
	onBoth(t, func(t *testing.T, one, other func(*testing.T) shop) {
		for name, intoOld := range map[string]bool{"into the interim ledger": false, "into the old ledger": true} {
			t.Run(name, func(t *testing.T) {
				old, interim := one(t), other(t)
				ada, bob := ledgertest.NewCart(), ledgertest.NewCart()
				offer := func(turn checkout.Turn) ledgertest.Offer { return ledgertest.NewOffer("", turn, ledgertest.NewID()) }
				old.Buy(earlier(offer(ada), time.Hour))
				old.Buy(earlier(offer(bob), time.Hour))
				beaten := earlier(offer(ada), time.Minute)
				interim.Open(beaten)
				today := interim.Buy(offer(ada))
				paying, secondTab := offer(bob), offer(bob)
				interim.Open(paying)
				interim.Open(secondTab)

				into, from := interim, old
				if intoOld {
					into, from = old, interim
				}
				for range 2 {
					into.Equal("sold twice", into.join(from).SoldTwice, []checkout.ID(nil))
				}
				into.Equal("rivals", into.soldBy(beaten, paying), map[checkout.ID]checkout.ID{beaten.Row.ID: today.Row.ID})
				head, _ := into.Sell(paying)
				into.Equal("state of the paid checkout", head.State, checkout.Completed)
				into.Refuse(secondTab, paying)
				into.Refuse(beaten, today)
			})
		}
	})
}

// Unless a join has added checkouts, a claimed sale number is a conflict regardless of timestamps.
func TestTurnsIgnoreClocks(t *testing.T) {
	s, turn := onSQLite(t), ledgertest.NewCart()
	sold := s.Buy(earlier(ledgertest.NewOffer("", turn, ledgertest.NewID()), time.Minute))
	backup, second := onSQLite(t), ledgertest.NewOffer("", turn, ledgertest.NewID())
	s.Open(second)
	backup.Buy(sold)
	s.join(backup) // adds nothing
	s.Refuse(second, sold)
}

func TestJoinReportsProgress(t *testing.T) {
	into, from := onSQLite(t), onSQLite(t)
	from.Buy(ledgertest.Fresh(""))
	from.Open(ledgertest.Fresh(""))
	var last sqlledger.JoinProgress
	_, err := into.l.Join(t.Context(), from.l, func(p sqlledger.JoinProgress) { last = p })
	into.Check(err)
	into.Equal("checkouts, and whether other rows were counted", []any{last.Checkouts, last.OtherRows > 0}, []any{2, true})
}
