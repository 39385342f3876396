package purchasetest

import (
	"slices"
	"testing"

	"cartd/cart/checkout"
	"cartd/cart/checkout/ledgertest"
	"cartd/cart/checkout/sqlledger"
	"cartd/cart/hold"
)

// checker compares a ledger with the results of a purchase's calls.
type checker struct {
	ledgertest.Shop
	*Purchase
	ledger *sqlledger.Ledger
	stored checkout.Head // zero if the checkout does not exist
}

// check tests the invariants of a purchase, which hold wherever it has stopped. The ledger must have no events or uncleared
// sales of other purchases.
func (p *Purchase) check(t *testing.T, l *sqlledger.Ledger) {
	c := checker{Shop: ledgertest.Shop{TB: t, Ledger: l}, Purchase: p, ledger: l}
	c.stored = c.Get(p.offer).Head

	c.checkReported()
	c.checkSoldOnce()
	c.checkWebhooks()
	c.checkUsage()
}

func (c checker) isSold() bool { return c.stored.State == checkout.Completed }

// checkReported allows the ledger to be ahead of the reports, because a failed call may have committed.
func (c checker) checkReported() {
	switch {
	case c.reported.State == checkout.Completed && !c.isSold():
		c.Errorf("a reported sale is not stored: the checkout is %q", c.stored.State)
	case c.reported.ID != checkout.ID{} && c.stored.ID != c.reported.ID:
		c.Error("a reported opening is not stored")
	case !c.stored.Attempts.Includes(c.reported.Attempts):
		c.Errorf("a reported attempt is not stored: got %+v, want %+v", c.stored.Attempts, c.reported.Attempts)
	}
}

// checkSoldOnce requires a sale to have claimed all its keys, and any other checkout to have claimed none.
func (c checker) checkSoldOnce() {
	rivals := []checkout.Row{ledgertest.NewOffer("", c.offer.Sale.Turns[0]).Row}
	for _, key := range c.offer.Sale.Keys {
		rivals = append(rivals, ledgertest.NewOffer("", ledgertest.NewCart(), key).Row)
	}

	wantSoldBy := make(map[checkout.ID]checkout.ID)
	var wantUncleared []checkout.ID
	if c.isSold() {
		for _, rival := range rivals {
			wantSoldBy[rival.ID] = c.stored.ID
		}
		wantUncleared = append(wantUncleared, c.stored.ID)
		c.Equal("order", c.stored.OrderID, c.offer.Sale.OrderID)
	}

	soldBy, err := c.ledger.SoldBy(c.Context(), rivals)
	c.Check(err)
	c.Equal("rivals that the sale excludes", soldBy, wantSoldBy)

	due, err := c.ledger.Due(c.Context(), c.offer.Sale.Now, checkout.ID{}, 10)
	c.Check(err)
	c.Equal("sales whose carts must be cleared", due.Uncleared, wantUncleared)
	c.Equal("a second attempt has started", c.stored.Attempts.Started > 1, false)
}

func (c checker) checkWebhooks() {
	var want []sqlledger.EventType
	if c.isSold() {
		want = append(want, sqlledger.Completed)
	}
	if c.stored.State != "" {
		want = append(want, sqlledger.Opened)
	}

	events, err := c.ledger.Undelivered(c.Context())
	c.Check(err)
	var got []sqlledger.EventType
	for _, e := range events {
		got = append(got, e.Type)
	}
	slices.Sort(got)
	c.Equal("webhooks", got, want)
}

// checkUsage also compares the counter with its rows, because the ledger derives Sold from their difference.
func (c checker) checkUsage() {
	var want hold.Usage
	switch {
	case c.isSold():
		want.Sold = quantity
	case c.stored.Pending(c.offer.Sale.Now):
		want.Pending = quantity
	}

	got, err := c.ledger.HoldUsage(c.Context(), c.offer.Sale.Holds[0].Hash)
	c.Check(err)
	c.Equal("usage of the hold", got, want)
}
