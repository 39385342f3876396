package sqlledger_test

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/checkout/ledgertest"
	"cartd/cart/checkout/sqlledger"
	"cartd/cart/hold"
	"cartd/cart/rules"
	"cartd/internal/testutil"
	"cartd/internal/testutil/holdtest"
)

var shoe = holdtest.Of("sku:SHOE")

func (s shop) wantUsage(when, key string, sold, pending int64) {
	s.Helper()
	usage, err := s.l.HoldUsage(s.Context(), hold.HashOf(key))
	s.Check(err)
	s.Equal("usage "+when, usage, hold.Usage{Sold: sold, Pending: pending})
}

// wantRefused opens o, and checks that it can be neither paid nor completed while others have taken the given usage.
func (s shop) wantRefused(o ledgertest.Offer, usage hold.Usage) {
	s.Helper()
	s.Open(o)
	before := s.Get(o).Head
	_, errStart := s.l.StartPayment(s.Context(), o.Sale)
	_, _, errSell := s.l.Sell(s.Context(), o.Sale)
	for _, err := range []error{errStart, errSell, s.l.CheckHolds(s.Context(), o.Sale.Holds, nil)} {
		refusal, ok := errors.AsType[*hold.UnavailableError](err)
		if !ok {
			s.Fatalf("got %v, want a refusal", err)
		}
		s.Equal("usage in the refusal", refusal.Cause().Usage, usage)
	}
	s.Equal("head of a refused checkout", s.Get(o).Head, before)
}

func (s shop) purgeAt(now time.Time) {
	s.Helper()
	for more := true; more; {
		var err error
		more, err = s.l.Purge(s.Context(), now, 2)
		s.Check(err)
	}
}

func TestHoldRule(t *testing.T) {
	onBoth(t, func(t *testing.T, open, _ func(*testing.T) shop) {
		s := open(t)
		s.wantUsage("of an unknown key", "sku:SHOE", 0, 0)
		s.wantRefused(holdtest.Fresh("", shoe(6, 5)), hold.Usage{})

		first := s.Reserve(holdtest.Fresh("", shoe(2, 5)))
		s.Equal("a repeated start", s.StartPayment(first).Started, false)
		direct := s.Buy(holdtest.Fresh("", shoe(2, 5)))
		s.Sell(direct)
		s.wantUsage("after repeated requests", "sku:SHOE", 2, 2)

		late := holdtest.Fresh("", shoe(2, 5))
		s.wantRefused(late, hold.Usage{Sold: 2, Pending: 2})
		s.Check(s.l.CheckHolds(s.Context(), late.Sale.Holds, []rules.ID{first.Row.Cart}))
		s.FailPayment(first, 1)
		s.FailPayment(first, 1)
		s.Equal("an attempt after the release", s.StartPayment(late).Started, true)
		s.wantRefused(first, hold.Usage{Sold: 2, Pending: 2})

		s.Cancel(late)
		s.Cancel(late)
		s.wantUsage("after a cancellation", "sku:SHOE", 2, 0)

		// A checkout with a higher limit takes the key beyond first's, which can still complete.
		s.StartPayment(first)
		s.Buy(holdtest.Fresh("", shoe(6, 10)))
		s.Equal("a repeated start beyond the limit", s.StartPayment(first).Head.Pending(first.Sale.Now), true)
		head, _ := s.Sell(first)
		s.Equal("state of a pending checkout", head.State, checkout.Completed)
		s.Cancel(first)
		s.FailPayment(first, 2)
		s.wantUsage("in the end", "sku:SHOE", 10, 0)
	})
}

func TestRefusalTakesNoOtherHold(t *testing.T) {
	onBoth(t, func(t *testing.T, open, _ func(*testing.T) shop) {
		s := open(t)
		keys := []string{"a", "b", "c"}
		for _, soldOut := range keys {
			var holds []hold.Hold
			for _, key := range keys {
				h := hold.Hold{Key: key, Quantity: 1, Limit: 9}
				if key == soldOut {
					h.Limit = 0
				}
				holds = append(holds, h)
			}
			s.wantRefused(holdtest.Fresh("", holds...), hold.Usage{})
		}
		for _, key := range keys {
			s.wantUsage("of "+key, key, 0, 0)
		}
	})
}

func TestOtherRejectionsPrecedeHolds(t *testing.T) {
	onBoth(t, func(t *testing.T, open, _ func(*testing.T) shop) {
		s := open(t)
		paying := s.Reserve(holdtest.Fresh("", shoe(1, 1)))
		rival := paying.Rival().WithHolds(shoe(1, 1))
		s.WantBlocked(rival, paying, 1)
		s.Sell(paying)
		s.Equal("sold by", s.StartPayment(rival).SoldBy, paying.Row.ID)

		cancelled, overdue := holdtest.Fresh("", shoe(1, 1)), holdtest.Fresh("", shoe(1, 1))
		s.Open(cancelled)
		s.Cancel(cancelled)
		s.Equal("state", s.StartPayment(cancelled).Head.State, checkout.Cancelled)
		s.Open(overdue)
		overdue.Sale.Now = overdue.Row.ExpiresAt
		s.Equal("an overdue checkout starts", s.StartPayment(overdue).Started, false)
	})
}

func TestHoldsOutliveErasureAndPurge(t *testing.T) {
	onBoth(t, func(t *testing.T, open, other func(*testing.T) shop) {
		s := open(t)
		s.Buy(holdtest.Fresh("eve", shoe(1, 9)))
		paying := s.Reserve(holdtest.Fresh("eve", shoe(2, 9)))
		for range 5 {
			s.Reserve(holdtest.Fresh("", shoe(1, 9)))
		}
		s.Erase("eve")
		c, err := s.Get(paying).Checkout()
		s.Check(err)
		s.Equal("holds after an erasure", c.Holds, []hold.Hold{{Hash: hold.HashOf("sku:SHOE"), Quantity: 2, Limit: 9}})
		s.Sell(paying)

		lapses := paying.Row.ExpiresAt.Add(checkout.LatePayment)
		s.purgeAt(lapses.Add(-time.Minute))
		s.wantUsage("while payments may still arrive", "sku:SHOE", 3, 5)
		s.purgeAt(lapses.Add(time.Minute))
		s.wantUsage("after the attempts have lapsed", "sku:SHOE", 3, 0)
		s.purgeAt(lapses.Add(2 * checkout.Retention))
		s.Equal("a purged checkout", s.Get(paying).ID, checkout.ID{})
		s.wantUsage("after the checkouts are gone", "sku:SHOE", 3, 0)

		restored := other(t)
		for range 2 {
			restored.join(s)
			restored.wantUsage("after a restore", "sku:SHOE", 3, 0)
		}
	})
}

func TestJoinOfHolds(t *testing.T) {
	onBoth(t, func(t *testing.T, one, other func(*testing.T) shop) {
		live, backup := one(t), other(t)
		// Each quantity is a power of two, so a sum shows which checkouts count.
		reserve := func(customer string, quantity int64) ledgertest.Offer {
			return live.Reserve(holdtest.Fresh(customer, shoe(quantity, 99)))
		}
		pending, failed, sold, cancelled, erased := reserve("", 1), reserve("", 2), reserve("", 4), reserve("", 8), reserve("eve", 16)
		backup.join(live)
		backup.wantUsage("in the copy", "sku:SHOE", 0, 31)

		live.FailPayment(failed, 1)
		live.Sell(sold)
		live.Cancel(cancelled)
		live.FailPayment(erased, 1)
		live.Erase("eve")
		live.Buy(holdtest.Fresh("", shoe(64, 99)))
		backup.Buy(holdtest.Fresh("", shoe(32, 99)))
		for range 2 {
			live.join(backup)
			backup.join(live)
			live.wantUsage("beyond the limit", "sku:SHOE", 100, 1)
			backup.wantUsage("beyond the limit", "sku:SHOE", 100, 1)
		}
		head, _ := backup.Sell(pending)
		backup.Equal("state of a pending checkout", head.State, checkout.Completed)
		backup.wantRefused(holdtest.Fresh("", shoe(1, 99)), hold.Usage{Sold: 101})
	})
}

func TestConcurrentHoldsInAnyOrder(t *testing.T) {
	onBoth(t, func(t *testing.T, open, _ func(*testing.T) shop) {
		const buyers, rounds, limit = 8, 12, 30
		keys := []string{"a", "b", "c", "d"}
		s := open(t)
		random := testutil.Rand(t)
		var sales atomic.Int64
		var all sync.WaitGroup
		for range buyers {
			all.Go(func() {
				for round := range rounds {
					var holds []hold.Hold
					for _, i := range random.Perm(len(keys)) {
						holds = append(holds, hold.Hold{Key: keys[i], Quantity: 1, Limit: limit})
					}
					o := holdtest.Fresh("", holds...)
					s.Open(o)
					_, err := s.l.StartPayment(s.Context(), o.Sale)
					if _, refused := errors.AsType[*hold.UnavailableError](err); refused {
						continue
					}
					s.Check(err)
					switch round {
					case 0, 2:
						s.FailPayment(o, 1)
					case 1:
						s.Cancel(o)
					default:
						s.Sell(o)
						sales.Add(1)
					}
				}
			})
		}
		all.Wait()
		if n := sales.Load(); n > limit || n <= limit-buyers {
			t.Errorf("%d sales, with a limit of %d", n, limit)
		}
		for _, key := range keys {
			s.wantUsage(fmt.Sprint("of ", key), key, sales.Load(), 0)
		}
	})
}

func TestIncompleteLedgerTakesNoHolds(t *testing.T) {
	onBoth(t, func(t *testing.T, one, other func(*testing.T) shop) {
		for _, remedy := range []string{"restore", "accept"} {
			old, s := other(t), one(t)
			old.Buy(holdtest.Fresh("", shoe(1, 5)))
			paying, next := s.Reserve(holdtest.Fresh("", shoe(1, 5))), holdtest.Fresh("", shoe(1, 5))
			s.Open(next)

			s.l.Expect(old.l.Expected())
			_, errUnaudited := s.l.Insert(t.Context(), holdtest.Fresh("", shoe(1, 5)).CheckedOpening())
			_, errUnauditedStart := s.l.StartPayment(t.Context(), next.Sale)
			s.audit()
			s.l.Expect(sqlledger.Fingerprint{}) // like a node that never knew the old ledger
			errCheck := s.l.CheckHolds(t.Context(), next.Sale.Holds, nil)
			_, errOpen := s.l.Insert(t.Context(), holdtest.Fresh("", shoe(1, 5)).CheckedOpening())
			_, errStart := s.l.StartPayment(t.Context(), next.Sale)
			_, _, errSell := s.l.Sell(t.Context(), next.Sale)
			for step, err := range map[string]error{
				"opening before an audit": errUnaudited, "attempt before an audit": errUnauditedStart,
				"check": errCheck, "opening": errOpen, "attempt": errStart, "sale": errSell,
			} {
				if !errors.Is(err, checkout.ErrIncomplete) {
					t.Errorf("%s: got %v, want ErrIncomplete", step, err)
				}
			}
			s.Buy(ledgertest.Fresh(""))
			s.Equal("a repeated start", s.StartPayment(paying).Started, false)
			s.Sell(paying)
			s.wantUsage("during the loss", "sku:SHOE", 1, 0)

			if remedy == "restore" {
				s.join(old)
			} else {
				s.accept()
			}
			s.Check(s.l.CheckHolds(t.Context(), next.Sale.Holds, nil))
			s.Equal("an attempt after "+remedy, s.StartPayment(next).Started, true)
		}
	})
}
