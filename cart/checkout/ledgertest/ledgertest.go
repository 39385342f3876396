// Package ledgertest provides conformance tests for implementations of checkout.Ledger. Every ledger must pass [Run].
package ledgertest

import (
	"bytes"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/rules"
)

// Run runs the conformance tests. On each call, open must return an empty ledger that has webhooks enabled.
func Run(t *testing.T, open func(*testing.T) checkout.Ledger) {
	RunWithoutAdditions(t, open)
	run(t, open, map[string]func(Shop){
		"Attempts": attempts, "Reservation": reservation, "AttemptNeedsAnOpenCheckout": attemptNeedsAnOpenCheckout,
		"CancelWhilePending": cancelWhilePending, "LatePayment": latePayment, "TryReference": tryReference,
		"RacingPayments": racingPayments, "RacingCancellation": racingCancellation,
		"SaleDuringManagedAttempt": saleDuringManagedAttempt, "Watches": watches,
		"Holds": holds, "OpeningWithHolds": openingWithHolds, "SellOut": sellOut,
		"EraseWhilePending": eraseWhilePending, "AttemptAfterErasure": attemptAfterErasure, "EraseDeleted": eraseDeleted, "Merges": merges,
		"CancelUnpaid": cancelUnpaid,
	})
}

// RunWithoutAdditions runs the part of [Run] that a ledger must pass even before cartd migrate has added its later tables.
func RunWithoutAdditions(t *testing.T, open func(*testing.T) checkout.Ledger) {
	run(t, open, map[string]func(Shop){
		"Opening": opening, "IdempotencyKey": idempotencyKey, "Sale": sale, "LargeSale": largeSale, "Cancel": cancel, "SoldBy": soldBy,
		"List": list, "ListFilters": listFilters, "ListLarge": listLarge, "OfCarts": ofCarts, "GetAll": getAll,
		"UndeliveredOrders": undeliveredOrders,
		"Known":             known, "Attribute": attribute, "Reminders": reminders,
		"Erase": erase, "ErasureMarker": erasureMarker, "EraseGuests": eraseGuests, "EraseCheckouts": eraseCheckouts,
		"Due": due, "Abandon": abandon, "Purge": purge,
		"RacingOpenings": racingOpenings, "RacingSales": racingSales, "RacingErasure": racingErasure,
	})
}

func run(t *testing.T, open func(*testing.T) checkout.Ledger, tests map[string]func(Shop)) {
	for name, test := range tests {
		t.Run(name, func(t *testing.T) { test(Shop{t, open(t)}) })
	}
}

func opening(s Shop) {
	o := Fresh("zoë")
	_, errGet := s.Ledger.Get(s.Context(), o.Row.ID)
	_, _, errSell := s.Ledger.Sell(s.Context(), o.Sale)
	_, errCancel := s.Ledger.Cancel(s.Context(), o.Row.ID, o.Sale.Now)
	for _, err := range []error{errGet, errSell, errCancel} {
		s.Equal("not found", errors.Is(err, checkout.ErrNotFound), true)
	}
	s.Equal("first opening", s.Open(o), checkout.Inserted{Row: o.Row, Created: true})
	s.Equal("row", s.Get(o), o.Row)
	s.Equal("the same offer", s.Open(o.again(time.Minute)), checkout.Inserted{Row: o.Row})
	late := o.again(checkout.DefaultTTL)
	s.Equal("the same offer after expiry", s.Open(late), checkout.Inserted{Row: late.Row, Created: true})
	s.Equal("state of the first", s.Get(o).State, checkout.Expired)
	head, _ := s.Sell(o)
	s.Equal("state after a late payment", head.State, checkout.Completed)
}

func idempotencyKey(s Shop) {
	o := Fresh("")
	tab := o.again(0)
	o.Key, tab.Key = NewID(), NewID()
	s.Equal("an unknown key is found", s.survey(o).Earlier != nil, false)
	s.Open(o)
	s.Open(tab)
	s.Cancel(o)
	replay := checkout.Inserted{Row: s.Get(o), Created: true, Replayed: true}
	retry := o.again(checkout.KeyWindow - time.Second)
	s.Equal("survey", s.survey(retry).Earlier, &replay)
	s.Equal("replay", s.Open(retry), replay)
	s.Equal("row of the retry", s.Get(retry), checkout.Row{})
	replay.Created = false
	s.Equal("replay in the second tab", s.Open(tab), replay)

	late := o.again(checkout.KeyWindow + time.Second)
	s.Equal("an old key is found", s.survey(late).Earlier != nil, false)
	s.Equal("opening under an old key", s.Open(late), checkout.Inserted{Row: late.Row, Created: true})
	s.Equal("its replay", s.Open(late.again(0)), checkout.Inserted{Row: late.Row, Created: true, Replayed: true})
}

func sale(s Shop) {
	_, err := s.Ledger.Survey(s.Context(), checkout.Inquiry{Now: time.Now()})
	s.Check(err)
	o := Fresh("")
	s.Equal("sale numbers before the sale", s.survey(o).Turns, o.Sale.Turns)
	s.Buy(o)
	want, next := o.Row, checkout.Turn{Cart: o.Row.Cart, Number: 1}
	want.State, want.OrderID, want.CompletedAt = checkout.Completed, o.Sale.OrderID, o.Sale.Now
	s.Equal("findings", s.survey(o), checkout.Findings{Sales: []checkout.Row{want}, Turns: []checkout.Turn{next}})

	o.Sale.OrderID = "another"
	head, soldBy := s.Sell(o)
	s.Equal("second completion", []any{head, soldBy}, []any{want.Head, checkout.ID{}})

	spare, other := NewID(), NewCart()
	s.Refuse(NewOffer("", other, spare, o.Sale.Keys[1]), o)
	s.Refuse(NewOffer("", o.Sale.Turns[0], spare), o)
	s.Buy(NewOffer("", other, spare)) // the rejected sales claimed nothing
	s.Buy(NewOffer("", next, NewID()))
}

func largeSale(s Shop) {
	keys := make([]checkout.Key, 2000)
	for i := range keys {
		keys[i] = NewID()
	}
	o := s.Buy(NewOffer("", NewCart(), keys...))
	s.Equal("sales", len(s.survey(o).Sales), 1)
	s.Refuse(NewOffer("", NewCart(), o.Sale.Keys[len(keys)-1]), o)
}

func cancel(s Shop) {
	o := Fresh("")
	s.Open(o)
	s.Equal("cancelled", s.Cancel(o), checkout.Cancelled)
	s.Equal("canceled twice", s.Cancel(o), checkout.Cancelled)
	s.Sell(o)
	again := s.Buy(o.again(0))
	head, soldBy := s.Sell(o)
	s.Equal("completing a canceled checkout", []any{head.State, soldBy}, []any{checkout.Cancelled, checkout.ID{}})
	s.Equal("canceling a sale", s.Cancel(again), checkout.Completed)
}

func due(s Shop) {
	ask := func(now time.Time, after checkout.ID) checkout.Due {
		d, err := s.Ledger.Due(s.Context(), now, after, 2)
		s.Check(err)
		return d
	}
	var sold []checkout.ID
	for range 3 {
		s.Open(Fresh(""))
		sold = append(sold, s.Buy(Fresh("")).Row.ID)
	}
	slices.SortFunc(sold, func(a, b checkout.ID) int { return bytes.Compare(a[:], b[:]) })
	later := time.Now().Add(checkout.DefaultTTL)
	s.Open(Fresh("").again(time.Minute))
	s.Equal("due now", ask(time.Now(), checkout.ID{}), checkout.Due{Uncleared: sold[:2]})
	s.Equal("due later", ask(later, sold[1]), checkout.Due{Uncleared: sold[2:], Expiry: true})
	s.Check(s.Ledger.MarkCleared(s.Context(), sold[1:]))
	for _, want := range []int{2, 1, 0} {
		n, err := s.Ledger.Expire(s.Context(), later, 2)
		s.Check(err)
		s.Equal("expired", n, want)
	}
	s.Equal("due at the end", ask(later, checkout.ID{}), checkout.Due{Uncleared: sold[:1]})
}

func abandon(s Shop) {
	o := Fresh("ann")
	written := o.again(time.Hour)
	s.Equal("newly abandoned", []bool{s.Abandon(o), s.Abandon(o), s.Abandon(written), s.Abandon(o)}, []bool{true, false, true, false})
	for region, want := range map[string]time.Time{"eu": written.Row.CreatedAt, "us": {}} {
		through, err := s.Ledger.Searched(s.Context(), region)
		s.Check(err)
		s.Equal("searched in "+region, through.UTC(), want)
	}
}

func purge(s Shop) {
	purgeAfter := func(d time.Duration) {
		for more, err := true, error(nil); more; s.Check(err) {
			more, err = s.Ledger.Purge(s.Context(), time.Now().Add(d), 1)
		}
	}
	once, regular := s.Buy(Fresh("")), s.Buy(Fresh(""))
	next := NewOffer("", checkout.Turn{Cart: regular.Row.Cart, Number: 1}, NewID()).again(checkout.Retention)
	s.Open(next)
	purgeAfter(checkout.Retention - time.Hour)
	s.Equal("sales within the year", len(s.survey(once).Sales), 1)
	purgeAfter(checkout.Retention + time.Minute)
	s.Equal("rows after the year", []checkout.Row{s.Get(once), s.Get(regular), s.Get(next)}, []checkout.Row{{}, {}, next.Row})
	s.Equal("sale number of a cart with a checkout", s.survey(next).Turns, next.Sale.Turns)
	s.Buy(once.again(checkout.Retention))
}

const rounds, racers = 5, 6

func race(f func(i int)) {
	var all sync.WaitGroup
	for i := range racers {
		all.Go(func() { f(i) })
	}
	all.Wait()
}

func racingOpenings(s Shop) {
	for round := range 2 * rounds {
		o, key := Fresh(""), NewID()
		var ids [racers]checkout.ID
		race(func(i int) {
			mine := o.again(0)
			if round%2 == 0 {
				mine.Key, mine.Digest = key, NewID()
			}
			ids[i] = s.Open(mine).Row.ID
		})
		rows, _, err := s.Ledger.List(s.Context(), checkout.Query{Cart: o.Row.Cart, Limit: racers})
		s.Check(err)
		s.Equal("rows and distinct returned ids", []int{len(rows), len(slices.Compact(ids[:]))}, []int{1, 1})
	}
}

// racingSales concurrently completes three offers, twice each. Any two of the offers share an entry, so only one may
// win.
func racingSales(s Shop) {
	for range rounds {
		a, b, c := NewID(), NewID(), NewID()
		offers := []Offer{NewOffer("", NewCart(), a, b), NewOffer("", NewCart(), b, c), NewOffer("", NewCart(), c, a)}
		for _, o := range offers {
			s.Open(o)
		}
		var winners [racers]checkout.ID
		var completed atomic.Int32
		race(func(i int) {
			var head checkout.Head
			head, winners[i] = s.Sell(offers[i/2])
			if head.State == checkout.Completed {
				s.Equal("soldBy of the winner", winners[i], checkout.ID{})
				winners[i] = head.ID
				completed.Add(1)
			}
		})
		s.Equal("completions and winners", []int{int(completed.Load()), len(slices.Compact(winners[:]))}, []int{2, 1})
	}
}

func racingErasure(s Shop) {
	for range rounds {
		var id rules.ID = NewID()
		race(func(i int) {
			if i == racers/2 {
				s.Erase("ann", id)
				return
			}
			o := NewOffer("ann", checkout.Turn{Cart: id}, NewID())
			_, err := s.Ledger.Insert(s.Context(), o.Opening)
			if err == nil {
				_, _, err = s.Ledger.Sell(s.Context(), o.Sale)
			}
			if !errors.Is(err, checkout.ErrErased) && !errors.Is(err, checkout.ErrNotFound) {
				s.Check(err)
			}
		})
		rows, _, err := s.Ledger.List(s.Context(), checkout.Query{Cart: id, Limit: racers})
		s.Check(err)
		for _, row := range rows {
			s.WantAnonymous(Offer{Opening: checkout.Opening{Row: row}})
		}
	}
}
