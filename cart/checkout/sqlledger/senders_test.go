package sqlledger_test

import (
	"testing"
	"time"

	"cartd/cart/checkout/ledgertest"
	"cartd/cart/checkout/sqlledger"
)

func TestEventsAreRecordedWhileAnyProcessSends(t *testing.T) {
	onBoth(t, func(t *testing.T, open, other func(*testing.T) shop) {
		sender := open(t)
		l := sqlledger.Share(sender.l, sqlledger.Options{})
		seller := shop{ledgertest.Shop{TB: t, Ledger: l}, l}
		now := time.Now()
		runFor := func(minutes int, running ...shop) {
			for range minutes {
				now = now.Add(time.Minute)
				for _, s := range running {
					s.Check(sqlledger.Polled{Ledger: s.l}.TrackSenders(t.Context(), now))
				}
			}
		}
		takeEvents := func(s shop) int {
			n, err := s.l.DiscardAll(t.Context(), sqlledger.EventFilter{})
			s.Check(err)
			return n
		}
		wantEvents := func(when string, want int) {
			t.Helper()
			seller.Buy(ledgertest.Fresh(""))
			seller.Equal("events "+when, takeEvents(seller), want)
		}

		runFor(1, seller)
		wantEvents("before any sender", 0)
		runFor(1, sender)
		wantEvents("once a sender has started", 2)
		runFor(70, seller, sender)
		wantEvents("while it runs", 2)

		backup := other(t)
		backup.Buy(ledgertest.Fresh(""))
		takeEvents(backup)
		seller.join(backup)
		seller.Equal("delivered events that a restore repeats", takeEvents(seller), 0)

		runFor(1, seller)
		now = now.Add(24 * time.Hour)
		runFor(1, seller)
		wantEvents("after a long outage of the ledger", 2)
		runFor(50, seller)
		wantEvents("while the sender is down", 2)
		runFor(10, seller)
		wantEvents("an hour after the last sender", 0)
	})
}
