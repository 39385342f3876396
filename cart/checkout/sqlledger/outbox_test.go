package sqlledger_test

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/checkout/ledgertest"
	"cartd/cart/checkout/sqlledger"
)

func (s shop) lease(now time.Time, limit int) []sqlledger.Event {
	s.Helper()
	events, err := s.l.Lease(s.Context(), now, now.Add(time.Minute), limit, limit)
	s.Check(err)
	return events
}

func (s shop) undelivered() []sqlledger.Event {
	s.Helper()
	events, err := s.l.Undelivered(s.Context())
	s.Check(err)
	return events
}

// dueEvents leases the events that are due after the given time from now, and returns their types and payloads, sorted.
func (s shop) dueEvents(after time.Duration) (all []string) {
	s.Helper()
	for _, e := range s.lease(time.Now().Add(after), 100) {
		data, err := e.Data(func(c *checkout.Checkout) []byte {
			return fmt.Appendf(nil, "%s %s order=%t email=%t", c.Customer, c.State, c.OrderID != "", c.Email != nil)
		})
		s.Check(err)
		all = append(all, fmt.Sprintf("%s %s", e.Type, data))
	}
	slices.Sort(all)
	return all
}

func TestEvents(t *testing.T) {
	onBoth(t, func(t *testing.T, open, _ func(*testing.T) shop) {
		s := open(t)
		sold, cancelled, left := s.Buy(ledgertest.Fresh("ann")), ledgertest.Fresh("ann"), ledgertest.Fresh("ann")
		s.Refuse(ledgertest.NewOffer("ann", ledgertest.NewCart(), sold.Sale.Keys...), sold)
		s.Open(ledgertest.Fresh("bob"))
		s.Open(cancelled)
		repeat := func() {
			s.Sell(sold)
			s.Cancel(sold)
			s.Cancel(cancelled)
			s.Abandon(left)
			_, err := s.l.Expire(t.Context(), time.Now().Add(time.Hour), 9)
			s.Check(err)
		}
		repeat()
		s.Equal("events", s.dueEvents(2*time.Hour), []string{
			`cart.abandoned {"customer_id":"ann"}`,
			"checkout.cancelled ann cancelled order=false email=true",
			"checkout.completed ann completed order=true email=true",
			"checkout.expired bob expired order=false email=true",
			"checkout.opened ann open order=false email=true",
			"checkout.opened ann open order=false email=true",
			"checkout.opened ann open order=false email=true",
			"checkout.opened bob open order=false email=true",
		})
		for _, e := range s.undelivered() {
			s.Check(s.l.Settle(t.Context(), []sqlledger.Outcome{{ID: e.ID, Delivered: true}}))
		}
		repeat()
		s.Equal("events from calls that changed nothing", len(s.undelivered()), 0)

		s.Buy(ledgertest.Fresh("eve"))
		s.Open(ledgertest.Fresh("eve"))
		s.Abandon(ledgertest.Fresh("eve"))
		s.Erase("eve")
		s.Equal("rows after an erasure", len(s.undelivered()), 2)
		s.Equal("events after it", s.dueEvents(time.Hour), []string{
			"checkout.completed  completed order=true email=false", "checkout.opened  open order=false email=false",
		})
	})
}

func TestLeases(t *testing.T) {
	onBoth(t, func(t *testing.T, open, _ func(*testing.T) shop) {
		s, o := open(t), ledgertest.Fresh("")
		s.Open(o)
		now := o.Row.CreatedAt
		leases := make([][]sqlledger.Event, 4)
		var nodes sync.WaitGroup
		for i := range leases {
			nodes.Go(func() { leases[i] = s.lease(now, 9) })
		}
		nodes.Wait()
		first, second := slices.Concat(leases...), s.lease(now.Add(time.Minute), 9)
		if len(first) != 1 || len(second) != 1 {
			t.Fatalf("got lease %v and, after it expired, %v; want one event each", first, second)
		}
		id := first[0].ID
		giveUp := func(e sqlledger.Event) sqlledger.Stats {
			s.Check(s.l.Settle(t.Context(), []sqlledger.Outcome{{ID: id, Lease: e.Due, Progress: sqlledger.Progress{Tries: 10, Failure: "a\x00\xff"}}}))
			result, err := s.l.Stats(t.Context())
			s.Check(err)
			return result
		}
		s.Equal("after settling an expired lease", giveUp(first[0]), sqlledger.Stats{Unsent: 1, OldestUnsent: now})
		s.Equal("after settling the current lease", giveUp(second[0]), sqlledger.Stats{GivenUp: 1})
		s.Equal("leased though given up", len(s.lease(now.Add(time.Hour), 9)), 0)

		s.Check(s.l.Resend(t.Context(), id, now))
		s.Equal("progress", s.undelivered()[0].Progress, sqlledger.Progress{Failure: "a\ufffd\ufffd", Due: now})
		s.Check(s.l.Settle(t.Context(), []sqlledger.Outcome{{ID: id, Delivered: true}}))
		s.Check(s.l.Resend(t.Context(), id, now))
		s.Equal("resent after its delivery", s.lease(now, 9), first)
		for _, unknown := range []string{"", "x", "checkout_completed_" + o.Row.ID.String()} {
			s.Equal("resending "+unknown, s.l.Resend(t.Context(), unknown, now), sqlledger.ErrNoEvent)
		}
	})
}

func TestCheckoutEventsAreLeasedFirst(t *testing.T) {
	onBoth(t, func(t *testing.T, open, _ func(*testing.T) shop) {
		s := open(t)
		for range 5 {
			s.Abandon(earlier(ledgertest.Fresh("ann"), time.Hour))
		}
		s.Buy(ledgertest.Fresh(""))
		lease := func(limit, maxAbandoned int) map[bool]int {
			now := time.Now().Add(time.Minute)
			events, err := s.l.Lease(t.Context(), now, now.Add(time.Hour), limit, maxAbandoned)
			s.Check(err)
			abandoned := map[bool]int{}
			for _, e := range events {
				abandoned[e.Type == sqlledger.Abandoned]++
			}
			return abandoned
		}
		s.Equal("first lease", lease(3, 3), map[bool]int{false: 2, true: 1})
		s.Equal("with no quota for abandoned carts", lease(3, 0), map[bool]int{})
		s.Equal("with a quota of 2", lease(3, 2), map[bool]int{true: 2})
	})
}

func TestResendAndDiscardAll(t *testing.T) {
	onBoth(t, func(t *testing.T, open, _ func(*testing.T) shop) {
		s, now := open(t), time.Now().Add(time.Minute)
		s.Abandon(s.Buy(ledgertest.Fresh("ann")))
		events, err := s.l.Lease(t.Context(), now, now.Add(time.Hour), 2, 2)
		s.Check(err)
		for _, e := range events { // give up the checkout's two events
			s.Check(s.l.Settle(t.Context(), []sqlledger.Outcome{{ID: e.ID, Lease: e.Due}}))
		}
		count := func(n int, err error) int { s.Check(err); return n }
		s.Equal("discarded", count(s.l.DiscardAll(t.Context(), sqlledger.EventFilter{Type: sqlledger.Abandoned, GivenUp: true})), 0)
		s.Equal("resent", count(s.l.ResendAll(t.Context(), sqlledger.EventFilter{GivenUp: true}, now)), 2)
		s.Equal("still given up", count(s.l.ResendAll(t.Context(), sqlledger.EventFilter{GivenUp: true}, now)), 0)
		s.Check(s.l.Discard(t.Context(), events[0].ID))
		s.Equal("discarding it again", s.l.Discard(t.Context(), events[0].ID), sqlledger.ErrNoEvent)
		s.Equal("discarded", count(s.l.DiscardAll(t.Context(), sqlledger.EventFilter{})), 2)
		s.Equal("left", len(s.undelivered()), 0)
	})
}

func TestSettleDeletesOnlyTheDeliveredEvent(t *testing.T) {
	onBoth(t, func(t *testing.T, open, _ func(*testing.T) shop) {
		s := open(t)
		o := s.Buy(ledgertest.Fresh(""))

		opened := sqlledger.Outcome{ID: "checkout_opened_" + o.Row.ID.String(), Delivered: true}
		s.Check(s.l.Settle(t.Context(), []sqlledger.Outcome{opened}))
		s.Equal("events that remain", s.eventsOf(o), []sqlledger.EventType{sqlledger.Completed})
	})
}
