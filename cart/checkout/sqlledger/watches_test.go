package sqlledger_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/checkout/ledgertest"
	"cartd/cart/checkout/sqlledger"
	"cartd/cart/rules"
)

const quiet = checkout.MinWatchInterval

// watched opens an offer, and starts a watched attempt with the reference "pay 1".
func (s shop) watched(o ledgertest.Offer) ledgertest.Offer {
	s.Helper()
	o.Sale.Watched, o.Sale.FieldsHash = true, "hash"
	s.Open(o)
	s.startWatched(o)
	return o
}

// startWatched starts an offer's next attempt, with its number in the reference.
func (s shop) startWatched(o ledgertest.Offer) {
	s.Helper()
	attempt := s.StartPayment(o).Head.Attempts.Started
	_, err := s.l.SetWatchedReference(s.Context(), o.Row.ID, attempt, fmt.Sprint("pay ", attempt), o.Sale.Now)
	s.Check(err)
}

// retryWatched fails an offer's latest attempt, and starts the next.
func (s shop) retryWatched(o ledgertest.Offer) {
	s.Helper()
	s.FailPayment(o, s.Get(o).Attempts.Started)
	s.startWatched(o)
}

// sellLatest completes an offer with its latest attempt.
func (s shop) sellLatest(o ledgertest.Offer) checkout.Head {
	s.Helper()
	o.Sale.Attempt = s.Get(o).Attempts.Started
	head, _ := s.Sell(o)
	return head
}

// leaseWatches leases all watches that are due, in the order of their attempts.
func (s shop) leaseWatches(now time.Time) []checkout.WatchLease {
	s.Helper()
	leases, err := s.l.LeaseWatches(s.Context(), now, 100)
	s.Check(err)
	slices.SortFunc(leases, func(a, b checkout.WatchLease) int { return a.Attempt - b.Attempt })
	return leases
}

func (s shop) endWatch(lease checkout.WatchLease) (refunded bool) {
	s.Helper()
	refunded, err := s.l.EndWatch(s.Context(), lease)
	s.Check(err)
	return refunded
}

// endWatches ends all watches that are due, and counts the refunds that this closes.
func (s shop) endWatches(now time.Time) (refunds int) {
	s.Helper()
	for _, lease := range s.leaseWatches(now) {
		if s.endWatch(lease) {
			refunds++
		}
	}
	return refunds
}

func (s shop) restart(o ledgertest.Offer, now time.Time, attempts ...int) {
	s.Helper()
	s.Check(s.l.RestartWatches(s.Context(), o.Row.ID, attempts, now))
}

// wantWatches compares the stored watches of an offer, even if its checkout is gone.
func (s shop) wantWatches(when string, o ledgertest.Offer, want ...string) {
	s.Helper()
	var got []string
	for _, r := range s.query(sqlledger.Args{"id": o.Row.ID[:]}, `SELECT reference || CASE WHEN due_at IS NULL THEN '' ELSE ', live' END ||
		CASE WHEN fields_hash = '' THEN '' ELSE ', hash' END || CASE WHEN erased THEN ', erased' ELSE '' END
		FROM cartd_ledger_watches WHERE checkout = @id ORDER BY attempt`) {
		got = append(got, r[0].(string))
	}
	s.Equal("watches "+when, got, want)
}

// refund records the refund of an attempt, and returns "owed", "withheld" or "none".
func (s shop) refund(o ledgertest.Offer, attempt int) string {
	s.Helper()
	r, owed, err := s.l.RecordRefund(s.Context(), o.Row.ID, attempt, o.Sale.Now)
	s.Check(err)
	switch {
	case !owed:
		return "none"
	case r.Withheld:
		return "withheld"
	}
	return "owed"
}

func (s shop) watchStats() checkout.WatchStats {
	s.Helper()
	stats, err := s.l.Stats(s.Context())
	s.Check(err)
	return stats.Watches
}

func TestWatchStartsWithItsAttempt(t *testing.T) {
	onBoth(t, func(t *testing.T, open, _ func(*testing.T) shop) {
		s := open(t)
		o := s.Reserve(ledgertest.Fresh("")) // a back end's attempt
		o.Sale.Watched, o.Sale.FieldsHash = true, "hash"
		s.StartPayment(o)
		s.wantWatches("while the back end's attempt is pending", o)
		s.FailPayment(o, 1)
		s.StartPayment(o)
		want := checkout.Watch{Attempt: 2, StartedAt: o.Sale.Now, Live: true, FieldsHash: "hash"}
		s.Equal("watches", s.Get(o).Watches, []checkout.Watch{want})

		want.Reference = " pay 2 é "
		head, err := s.l.SetWatchedReference(t.Context(), o.Row.ID, 2, want.Reference, o.Sale.Now)
		s.Check(err)
		s.Equal("the attempt's reference", head.Attempts.Reference, want.Reference)
		o.Sale.FieldsHash = "other"
		s.StartPayment(o)
		s.Equal("watches after a repeat", s.Get(o).Watches, []checkout.Watch{want})

		rival := o.Rival()
		rival.Sale.Watched = true
		s.WantBlocked(rival, o, 2)
		s.wantWatches("of a rejected attempt", rival)
	})
}

func TestLateReferenceResumesItsWatch(t *testing.T) {
	onBoth(t, func(t *testing.T, open, _ func(*testing.T) shop) {
		s, o := open(t), ledgertest.Fresh("")
		o.Sale.Watched = true
		s.Reserve(o)
		s.FailPayment(o, 1)
		s.endWatches(o.Sale.Now.Add(quiet))
		s.startWatched(o)
		head, err := s.l.SetWatchedReference(t.Context(), o.Row.ID, 1, "late", o.Sale.Now)
		s.Check(err)
		s.Equal("the reference of the latest attempt", head.Attempts.Reference, "pay 2")
		s.wantWatches("with both references", o, "late, live", "pay 2, live")
	})
}

func TestScheduleOfAWatch(t *testing.T) {
	onBoth(t, func(t *testing.T, open, _ func(*testing.T) shop) {
		s, o := open(t), ledgertest.Fresh("")
		o.Sale.Now = o.Row.CreatedAt
		s.watched(o)
		wantChecks := func(seconds ...time.Duration) {
			t.Helper()
			for _, second := range seconds {
				at := o.Sale.Now.Add(second * time.Second)
				for i, now := range []time.Time{at.Add(-time.Millisecond), at} {
					due, err := s.l.Due(t.Context(), now, checkout.ID{}, 1)
					s.Check(err)
					s.Equal(fmt.Sprint("due and leased after ", now.Sub(o.Sale.Now)), []any{due.Watches, len(s.leaseWatches(now))}, []any{i == 1, i})
				}
			}
		}
		wantChecks(15, 30, 60, 120, 240, 480, 960, 1560, 2160, 2760, 3360)
		wantChecks(3600, 3615, 3630, 3660, 3720) // the interval starts over at the expiry
		s.FailPayment(o, 1)
		s.restart(o, o.Sale.Now.Add(3730*time.Second), 1)
		wantChecks(3745, 3760, 3790, 3850)
	})
}

func TestLeasesDoNotOverlap(t *testing.T) {
	onBoth(t, func(t *testing.T, open, _ func(*testing.T) shop) {
		s := open(t)
		const watches, nodes = 13, 4
		var oldest ledgertest.Offer
		for i := range watches {
			o := ledgertest.Fresh("")
			o.Sale.Now = o.Sale.Now.Add(-time.Duration(i) * time.Minute)
			oldest = s.watched(o)
		}
		now := time.Now().Add(time.Minute)
		first, err := s.l.LeaseWatches(t.Context(), now, 1)
		s.Check(err)
		s.Equal("the most overdue watch", first[0].Checkout, oldest.Row.ID)

		var leased [nodes][]checkout.WatchLease
		var all sync.WaitGroup
		for i := range leased {
			all.Go(func() {
				var err error
				leased[i], err = s.l.LeaseWatches(t.Context(), now, (watches-1)/nodes)
				s.Check(err)
			})
		}
		all.Wait()
		distinct := make(map[checkout.ID]bool)
		for _, lease := range slices.Concat(append(leased[:], first)...) {
			distinct[lease.Checkout] = true
		}
		s.Equal("distinct leases", len(distinct), watches)
		s.Equal("leases that remain", len(s.leaseWatches(now)), 0)
	})
}

func TestOnlyTheLatestLeaseEndsAWatch(t *testing.T) {
	onBoth(t, func(t *testing.T, open, _ func(*testing.T) shop) {
		s := open(t)
		for name, change := range map[string]func(o ledgertest.Offer, lease checkout.WatchLease){
			"another lease": func(_ ledgertest.Offer, lease checkout.WatchLease) { s.leaseWatches(lease.Until) },
			"a restart":     func(o ledgertest.Offer, lease checkout.WatchLease) { s.restart(o, lease.Until.Add(-quiet), 1) }, // with the same due time
			"a refund":      func(o ledgertest.Offer, _ checkout.WatchLease) { s.refund(o, 1) },
		} {
			o := s.watched(ledgertest.Fresh(""))
			s.FailPayment(o, 1)
			lease := s.leaseWatches(o.Sale.Now.Add(quiet))[0]
			change(o, lease)
			s.Equal("refunded", s.endWatch(lease), false)
			s.wantWatches("after "+name, o, "pay 1, live, hash")
			s.endWatches(o.Row.ExpiresAt)
			s.wantWatches("after the next check", o, "pay 1")
		}
		s.Equal("statistics", s.watchStats(), checkout.WatchStats{})
	})
}

func TestSaleEndsItsWatch(t *testing.T) {
	onBoth(t, func(t *testing.T, open, _ func(*testing.T) shop) {
		s := open(t)
		o := s.watched(ledgertest.Fresh(""))
		s.FailPayment(o, 1)
		s.endWatches(o.Sale.Now.Add(quiet))
		s.startWatched(o)
		s.retryWatched(o)
		o.Sale.Attempt = 2
		s.Sell(o)
		s.wantWatches("after the sale", o, "pay 1", "pay 2", "pay 3, live, hash")
		s.Equal("watches that are due at once", len(s.leaseWatches(o.Sale.Now)), 1)
		o.Sale.Attempt = 3
		s.Sell(o)
		s.Equal("watches that a second sale makes due", len(s.leaseWatches(o.Sale.Now)), 0)

		s.restart(o, o.Sale.Now, 1, 2, 3)
		s.Equal("refunds", []string{s.refund(o, 1), s.refund(o, 2), s.refund(o, 3), s.refund(o, 4)}, []string{"owed", "none", "owed", "none"})
		s.wantWatches("after a restart", o, "pay 1, live", "pay 2", "pay 3, live, hash")

		byBackEnd := s.watched(ledgertest.Fresh(""))
		s.FailPayment(byBackEnd, 1)
		s.Sell(byBackEnd)
		s.wantWatches("after a sale that names no attempt", byBackEnd, "pay 1, live, hash")

		byOlderRelease := s.watched(ledgertest.Fresh(""))
		s.query(sqlledger.Args{"id": byOlderRelease.Row.ID[:]}, "UPDATE cartd_ledger_checkouts SET state = 'completed' WHERE id = @id")
		s.Equal("refund after a sale by a release without attempts", s.refund(byOlderRelease, 1), "none")
	})
}

func TestOpenRefunds(t *testing.T) {
	onBoth(t, func(t *testing.T, open, _ func(*testing.T) shop) {
		s := open(t)
		lost, owed := s.watched(ledgertest.Fresh("")), s.watched(ledgertest.Fresh(""))
		s.Cancel(owed)
		s.endWatches(owed.Sale.Now.Add(quiet))
		s.watched(ledgertest.Fresh(""))
		s.query(sqlledger.Args{"id": lost.Row.ID[:]}, "DELETE FROM cartd_ledger_checkouts WHERE id = @id")
		lost.Sale.Now = owed.Sale.Now.Add(-time.Hour)
		s.Equal("refunds", []string{s.refund(lost, 1), s.refund(owed, 1)}, []string{"withheld", "owed"})
		_, _, err := s.l.RecordRefund(t.Context(), owed.Row.ID, 1, owed.Sale.Now.Add(time.Hour))
		s.Check(err)

		want := []checkout.Refund{
			{Checkout: lost.Row.ID, Attempt: 1, Reference: "pay 1", Since: lost.Sale.Now, Withheld: true},
			{Checkout: owed.Row.ID, Attempt: 1, Reference: "pay 1", Since: owed.Sale.Now},
		}
		for limit := 1; limit <= 2; limit++ {
			got, err := s.l.OpenRefunds(t.Context(), limit)
			s.Check(err)
			s.Equal("open refunds", got, want[:limit])
		}
		s.Equal("statistics", s.watchStats(), checkout.WatchStats{Live: 3, Refunds: 1, OldestRefund: owed.Sale.Now, OldestUnaccepted: owed.Sale.Now, Withheld: 1})
		s.Equal("closed refunds", s.endWatches(owed.Row.ExpiresAt), 1)
		s.Equal("statistics at the end", s.watchStats(), checkout.WatchStats{})
	})
}

func TestRefundIsWithheldAfterALoss(t *testing.T) {
	onBoth(t, func(t *testing.T, one, other func(*testing.T) shop) {
		for name, lose := range map[string]func(s shop){
			"restore":       func(s shop) { s.join(other(t)) },
			"accepted loss": func(s shop) { s.accept() },
			"interrupted restore": func(s shop) {
				backup := other(t)
				backup.Buy(ledgertest.Fresh(""))
				ctx, interrupt := context.WithCancel(t.Context())
				defer interrupt()
				if _, err := s.l.Join(ctx, backup.l, func(sqlledger.JoinProgress) { interrupt() }); err == nil {
					t.Error("the restore has ended")
				}
			},
		} {
			s := one(t)
			cancelled := func(started time.Time) ledgertest.Offer {
				o := ledgertest.Fresh("")
				o.Sale.Now = started
				s.Cancel(s.watched(o))
				return o
			}
			older := cancelled(time.Now().Add(-time.Minute))
			lose(s)
			newer := cancelled(time.Now().Add(time.Minute))
			s.Equal("refunds after the "+name, []string{s.refund(older, 1), s.refund(newer, 1)}, []string{"withheld", "owed"})

			s.l.Expect(sqlledger.Fingerprint{ID: "another ledger", Latest: time.Now().Add(time.Hour).UnixMilli()})
			s.Equal("refund while checkouts are missing", s.refund(newer, 1), "withheld")

			unaudited := sqlledger.Share(s.l, sqlledger.Options{Audited: true})
			_, _, err := unaudited.RecordRefund(t.Context(), newer.Row.ID, 1, time.Now())
			s.Equal("refund before the first audit", err, checkout.ErrIncomplete)
		}
	})
}

func TestErasureOfWatches(t *testing.T) {
	onBoth(t, func(t *testing.T, open, _ func(*testing.T) shop) {
		s := open(t)
		unsold := s.watched(ledgertest.Fresh("ann"))
		s.FailPayment(unsold, 1)
		s.endWatches(unsold.Sale.Now.Add(quiet))
		s.startWatched(unsold)
		s.FailPayment(unsold, 2)
		pending, sold := s.watched(ledgertest.Fresh("ann")), s.watched(ledgertest.Fresh("ann"))
		s.retryWatched(sold)
		s.sellLatest(sold)
		single, kept := s.watched(ledgertest.Fresh("bob")), s.watched(ledgertest.Fresh("bob"))

		s.Erase("ann")
		s.Check(s.l.EraseCheckouts(t.Context(), []checkout.ID{single.Row.ID}, time.Now()))
		s.wantWatches("of a deleted checkout", unsold, "pay 2, live, erased")
		s.wantWatches("of a pending attempt", pending, "pay 1, live")
		s.wantWatches("of a sale", sold, "pay 1, live", "pay 2")
		s.wantWatches("of a single erased checkout", single, "pay 1, live")
		s.wantWatches("of another customer", kept, "pay 1, live, hash")

		s.Equal("refund of a deleted checkout", s.refund(unsold, 2), "owed")
		s.endWatches(kept.Row.ExpiresAt)
		s.wantWatches("of a deleted checkout at the end", unsold)
	})
}

func TestErasureDuringTheEndOfAWatch(t *testing.T) {
	onBoth(t, func(t *testing.T, open, _ func(*testing.T) shop) {
		s := open(t)
		for range 20 {
			o := s.watched(ledgertest.Fresh(""))
			s.FailPayment(o, 1)
			lease := s.leaseWatches(o.Sale.Now.Add(quiet))[0]
			var erasure sync.WaitGroup
			erasure.Go(func() { s.Check(s.l.EraseGuests(t.Context(), []rules.ID{o.Row.Cart}, time.Now())) })
			s.endWatch(lease)
			erasure.Wait()
			s.wantWatches("after both", o)
		}
	})
}

func TestPurgeOfWatches(t *testing.T) {
	onBoth(t, func(t *testing.T, open, _ func(*testing.T) shop) {
		s := open(t)
		old, soldLate := s.watched(ledgertest.Fresh("")), s.watched(ledgertest.Fresh(""))
		s.sellLatest(old)
		soldLate.Sale.Now = soldLate.Sale.Now.Add(24 * time.Hour)
		s.sellLatest(soldLate)
		s.purgeAll(time.Now().Add(checkout.Retention + time.Hour))
		s.wantWatches("of a purged checkout", old)
		s.wantWatches("of a checkout that remains", soldLate, "pay 1")
	})
}

func TestJoinOfWatches(t *testing.T) {
	onBoth(t, func(t *testing.T, one, other func(*testing.T) shop) {
		live, backup := one(t), other(t)
		pending := ledgertest.Fresh("")
		pending.Sale.Watched, pending.Sale.FieldsHash = true, "hash"
		live.Reserve(pending)
		sold, erased := live.watched(ledgertest.Fresh("")), live.watched(ledgertest.Fresh("ann"))
		live.FailPayment(erased, 1)
		backup.join(live)
		backup.Equal("watches that are due at once", len(backup.leaseWatches(erased.Sale.Now)), 3)

		live.startWatched(pending) // adds the reference
		live.sellLatest(sold)
		live.Erase("ann")
		live.join(backup)
		backup.join(live)
		live.wantWatches("that keep their hash", pending, "pay 1, live, hash")
		backup.wantWatches("that gain a reference", pending, "pay 1, live")
		for _, s := range []shop{live, backup} {
			s.wantWatches("of a deleted checkout", erased, "pay 1, live, erased")
			s.Equal("refund of a sale", s.refund(sold, 1), "none")
		}

		live.endWatches(erased.Row.ExpiresAt)
		live.wantWatches("that have ended", erased)
		moved := one(t)
		moved.join(live)
		moved.wantWatches("that had ended before the move", sold, "pay 1")
		moved.join(backup)
		moved.wantWatches("without a checkout", erased, "pay 1, live, erased")
	})
}

func TestJoinLeavesNoWatchOfAnErasedCheckout(t *testing.T) {
	onBoth(t, func(t *testing.T, one, other func(*testing.T) shop) {
		live, backup := one(t), other(t)
		o := backup.watched(ledgertest.Fresh("ann"))
		backup.FailPayment(o, 1)
		backup.endWatches(o.Sale.Now.Add(quiet))
		live.Erase("", o.Row.Cart)
		live.join(backup)
		live.wantWatches("after the join", o)
		_, err := live.l.SetWatchedReference(t.Context(), o.Row.ID, 1, "late", time.Now())
		live.Equal("a late reference is not found", errors.Is(err, checkout.ErrNotFound), true)
	})
}
