package sqlledger_test

import (
	"bytes"
	"testing"

	"cartd/cart/checkout"
	"cartd/cart/checkout/ledgertest"
	"cartd/cart/checkout/sqlledger"
)

// A join holds one page in memory, and reports its progress after each.
func TestJoinLimitsTheBytesOfAPage(t *testing.T) {
	const rows, rowSize, limit = 8, 1 << 20, 5 << 20
	large := bytes.Repeat([]byte{'x'}, rowSize)

	onBoth(t, func(t *testing.T, one, other func(*testing.T) shop) {
		into, from := one(t), other(t)
		var last ledgertest.Offer
		for range rows {
			last = ledgertest.Fresh("")
			last.Row.Goods = append(last.Row.Goods, large...)
			from.Open(last)
		}

		var before sqlledger.JoinProgress
		joined, err := into.l.Join(t.Context(), from.l, func(p sqlledger.JoinProgress) {
			if size := (p.Checkouts - before.Checkouts) * rowSize; size > limit {
				t.Errorf("a page has %d bytes of checkouts, want at most %d", size, limit)
			}
			before = p
		})
		into.Check(err)
		into.Equal("joined checkouts", joined.Checkouts, rows)
		into.Equal("the goods are whole", bytes.Equal(into.Get(last).Goods, last.Row.Goods), true)
	})
}

func TestJoinLimitsTheBytesOfAPageOfEvents(t *testing.T) {
	const rows, rowSize, limit = 8, 1 << 20, 5 << 20
	large := bytes.Repeat([]byte{'x'}, rowSize)

	onBoth(t, func(t *testing.T, one, other func(*testing.T) shop) {
		into, from := one(t), other(t)
		at := ledgertest.Fresh("").Row.CreatedAt
		for range rows {
			found := []checkout.AbandonedCart{{Cart: ledgertest.NewID(), UpdatedAt: at, Body: large}}
			_, err := from.l.Abandon(t.Context(), checkout.Search{Region: "eu", Through: at, Now: at, Found: found})
			from.Check(err)
		}

		copied := 0
		_, err := into.l.Join(t.Context(), from.l, func(sqlledger.JoinProgress) {
			events := len(into.undelivered())
			if size := (events - copied) * rowSize; size > limit {
				t.Errorf("a page has %d bytes of events, want at most %d", size, limit)
			}
			copied = events
		})
		into.Check(err)
		into.Equal("joined events", copied, rows)
	})
}
