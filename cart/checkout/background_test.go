package checkout_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"cartd/cart"
	"cartd/cart/checkout"
	"cartd/cart/rules"
)

func TestIdleNodesOnlyPoll(t *testing.T) {
	w := newShop(t)
	calls := w.record()
	w.sleep(3500 * time.Millisecond)
	equal(t, "calls of two nodes", calls.String(), strings.Repeat("Due ", 6))
	w.route = only("Due", trip{request: never})
	w.sleep(3 * time.Second)
	equal(t, "the last poll", reason(0, w.eu.Stats().LedgerErr), checkout.Unavailable)
}

func TestCrashBetweenLedgerAndCart(t *testing.T) {
	w := newShop(t)
	h := w.eu.guest(add("A", 1))
	id := w.eu.open(h)
	w.route = only("Sell", trip{response: never})
	w.after(100*time.Millisecond, w.eu.kill)
	equal(t, "completing", reason(w.eu.complete(id)), checkout.Unavailable)
	w.eu.boot()
	w.eu.shows(w.eu.do(h, add("A", 2)), "A=3")
	w.sleep(3 * time.Second)
	w.eu.shows(h, "A=2")
	equal(t, "marked", w.ledger.row(id).cleared, true)
}

func TestCompletionWaitsForEventsInFlight(t *testing.T) {
	w := newShop(t)
	h := w.eu.guest(add("A", 1))
	id := w.eu.open(h)
	w.after(100*time.Millisecond, w.exchange)
	must(w.us.complete(id))
	w.us.shows(h, "")
}

// A lost region leaves more than a batch of sales that cannot be cleared. They must not delay other sales, and are
// eventually given up.
func TestEventsThatNeverArrive(t *testing.T) {
	w := newShop(t)
	partly := w.eu.guest(add("A", 1))
	w.exchange()
	ids := []checkout.ID{w.eu.open(w.eu.do(partly, add("B", 1)))}
	for range 520 {
		ids = append(ids, w.eu.open(w.eu.guest(add("A", 1))))
	}
	w.eu.kill()
	must(w.us.complete(ids[0]))
	w.us.shows(partly, "")
	for _, id := range ids {
		w.ledger.row(id).State, w.ledger.row(id).CompletedAt = checkout.Completed, w.now()
	}
	h := w.us.guest(add("A", 1))
	last := w.ledger.row(w.us.open(h))
	last.State, last.ID = checkout.Completed, checkout.ID(rules.LastID)
	w.sleep(5 * time.Second)
	w.us.shows(h, "")
	w.sleep(5 * time.Second)
	equal(t, "uncleared", w.us.Stats().Uncleared, int64(len(ids)))

	w.skip(rules.RetryWindow)
	w.sleep(10 * time.Second)
	equal(t, "uncleared after two days", w.us.Stats().Uncleared, 0)
	equal(t, "given up", w.us.Stats().NeverCleared, int64(len(ids)))
}

func TestSaleOfACartThatIsGone(t *testing.T) {
	w := newShop(t)
	r := w.eu
	expired, erased := r.guest(add("A", 1)), r.guest(add("A", 1))
	w.skip(rules.TimeToLive - time.Minute)
	seen, ids := r.look(expired), []checkout.ID{r.open(expired), r.open(erased)}
	w.skip(time.Hour)
	must(r.carts.Erase(r.ctx, &cart.Request{Cart: erased.cart, Access: erased.access})) // bypasses the ledger, which does not learn of the erasure
	for _, id := range ids {
		must(r.complete(id))
		w.sleep(time.Second)
		equal(t, "marked", w.ledger.row(id).cleared, true)
	}
	equal(t, "opening", reason(r.Open(r.ctx, seen)), rules.Expired)
	equal(t, "state read with the expired cart's token", must(r.Get(r.ctx, ids[0], expired.access)).State, checkout.Completed)
}

func TestExpiry(t *testing.T) {
	w := newShop(t)
	r := w.eu
	h := r.guest(add("A", 1))
	late, tooLate := r.open(h), r.open(r.guest(add("A", 1)))
	w.route = only("Expire", trip{request: never})
	w.skip(time.Hour)
	equal(t, "state before the ledger records the expiry", must(r.Get(r.ctx, late, h.access)).State, checkout.Expired)
	w.route = prompt
	w.sleep(4 * time.Second) // the lost call times out, and the next poll repeats it
	equal(t, "events", w.ledger.countEvents(late, checkout.Expired), 1)
	r.shows(h, "A=1")
	w.skip(checkout.LatePayment - time.Minute)
	must(r.complete(late))
	w.skip(time.Minute)
	equal(t, "after a week", reason(r.complete(tooLate)), checkout.Closed)
	equal(t, "repeated after a week", reason(r.complete(late)), "")
}

func TestPurgeIgnoresClockJump(t *testing.T) {
	w := newShop(t)
	w.sleep(time.Second)
	w.ahead = 2 * checkout.Retention
	w.skip(time.Hour)
	w.sleep(time.Second)
	equal(t, "purged as of", w.ledger.purged.Sub(epoch).Round(time.Minute), time.Hour)
}

func TestShortLivedNodesPurge(t *testing.T) {
	w := newShop(t)
	w.us.kill()
	for range 4 {
		w.sleep(5 * time.Second)
		w.skip(20 * time.Minute)
		w.sleep(2 * time.Minute)
		w.eu.kill()
		w.sleep(5 * time.Second)
		w.eu.boot()
	}
	equal(t, "the ledger was purged", w.ledger.purged.After(epoch), true)
}

// slowExpiry is a ledger that times out when asked to expire more than 10 checkouts.
type slowExpiry struct{ checkout.Ledger }

func (l slowExpiry) Expire(ctx context.Context, now time.Time, limit int) (int, error) {
	if limit > 10 {
		return 0, context.DeadlineExceeded
	}
	return l.Ledger.Expire(ctx, now, limit)
}

func TestExpiryShrinksItsBatch(t *testing.T) {
	w := newShop(t)
	r := w.eu
	r.options.Ledger = slowExpiry{r.options.Ledger}
	s, failures := checkout.New(r.options), 0
	for reason(listOpen(r.ctx, s)) != "" {
		failures++
		if failures > 10 {
			t.Fatal("the batch does not shrink")
		}
	}
}

func listOpen(ctx context.Context, s *checkout.Service) ([]*checkout.Checkout, error) {
	page, _, err := s.List(ctx, checkout.Query{State: checkout.Open})
	return page, err
}
