package node

import (
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/checkout/ledgertest"
	fileledger "cartd/cart/checkout/sqlite"
	"cartd/cart/checkout/sqlledger"
)

func TestOnlyPaidOrdersCountAsLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		l, err := fileledger.Open(ctx, t.TempDir(), sqlledger.Options{Webhooks: true})
		mustSucceed(t, err)
		defer l.Close()
		shop := ledgertest.Shop{TB: t, Ledger: l}

		wantLate := func(when string, sendsWebhooks bool, want int64) {
			t.Helper()
			s := &sales{ledger: l}
			s.count(ctx, sendsWebhooks)
			if got := s.lateOrders.Load(); got != want {
				t.Errorf("%s: %d orders are late, want %d", when, got, want)
			}
		}

		shop.Buy(ledgertest.Fresh(""))
		synctest.Sleep(9 * time.Minute)
		wantLate("after 9 minutes", true, 0)
		synctest.Sleep(2 * time.Minute)
		wantLate("after 11 minutes", true, 1)
		wantLate("with webhooks turned off", false, 0)

		_, err = l.DiscardAll(ctx, sqlledger.EventFilter{Type: sqlledger.Completed})
		mustSucceed(t, err)
		wantLate("with only the opening left", true, 0)

		shop.Buy(ledgertest.Fresh(""))
		events, err := l.Lease(ctx, time.Now().Add(time.Minute), time.Now().Add(time.Hour), 10, 10)
		mustSucceed(t, err)
		for _, e := range events {
			mustSucceed(t, l.Settle(ctx, []sqlledger.Outcome{{ID: e.ID, Lease: e.Due}}))
		}
		wantLate("after giving up on a new order and two openings", true, 1)
	})
}
