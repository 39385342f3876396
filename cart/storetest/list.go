package storetest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
	"cartd/internal/testutil"
)

var kinds = []rules.Kind{rules.GuestCart, rules.CustomerCart, rules.MergedCart}

// listAll returns the carts on all pages of a query. It waits while the store is still indexing.
func listAll(tb TB, s store.Store, q store.Query) (all []store.Listed) {
	tb.Helper()
	for begin := time.Now(); ; {
		page, next, err := s.List(context.Background(), q)
		if errors.Is(err, store.ErrUnlisted) && time.Since(begin) < time.Minute {
			continue
		}
		endsEarly := next != nil && len(page) < q.Limit && sizeOf(page) < store.PageBytes
		endsLate := len(page) > q.Limit || len(page) > 0 && sizeOf(page[:len(page)-1]) >= store.PageBytes
		if err != nil || endsEarly || endsLate {
			tb.Fatalf("list %+v: got %d carts, next position %v, error %v", q, len(page), next, err)
		}
		all, q.After = append(all, page...), next
		if next == nil {
			return all
		}
	}
}

func sizeOf(carts []store.Listed) (size int) {
	for _, c := range carts {
		size += c.Size()
	}
	return size
}

// wantListed checks the result of a query against the authors' states.
func wantListed(tb TB, s store.Store, q store.Query, authors []*author) {
	tb.Helper()
	var want []store.Listed
	for _, a := range authors {
		at := a.state.Lifetime.Updated.Time()
		if !a.state.Erased && rules.KindOf(a.state) == q.Kind && at.After(q.UpdatedAfter) && (q.UpdatedBefore.IsZero() || at.Before(q.UpdatedBefore)) {
			want = append(want, store.Listed{ID: a.id, State: a.state})
		}
	}
	slices.SortFunc(want, func(a, b store.Listed) int { return a.Position().Compare(b.Position()) })
	if q.NewestFirst {
		slices.Reverse(want)
	}
	same := func(a, b store.Listed) bool {
		return a.ID == b.ID && bytes.Equal(crdt.AppendState(nil, a.State), crdt.AppendState(nil, b.State))
	}
	if got := listAll(tb, s, q); !slices.EqualFunc(got, want, same) {
		tb.Fatalf("list %+v: got %v, want %v", q, got, want)
	}
}

// list checks queries over carts of all kinds, with several carts per millisecond, while their update times and kinds
// change.
func list(t *testing.T, db Database) {
	s := open(t, db)
	var authors []*author
	check := func() {
		t.Helper()
		for _, kind := range kinds {
			for _, q := range []store.Query{
				{Limit: 1000},
				{Limit: 7},
				{Limit: 10, NewestFirst: true},
				{Limit: 1, UpdatedAfter: start.Add(time.Millisecond), UpdatedBefore: start.Add(3 * time.Millisecond)},
				{Limit: 9, UpdatedAfter: start.Add(time.Millisecond - 1), UpdatedBefore: start.Add(3*time.Millisecond + 1), NewestFirst: true},
			} {
				q.Kind = kind
				wantListed(t, s, q, authors)
			}
		}
	}
	check()
	var changes []store.Change
	for i := range 120 {
		a := newAuthor(rules.NewID(), nil)
		at := start.Add(time.Duration(i%11) * time.Millisecond)
		authors = append(authors, a)
		if i%3 == 0 {
			changes = append(changes, a.beginCustomer(t, at, "apples"))
		} else {
			changes = append(changes, a.beginGuest(t, at, "pears"))
		}
	}
	commit(t, s, changes...)
	check()
	s = reopened(t, db, s)
	check()
	changes = nil
	for i, a := range authors {
		switch later := start.Add(time.Duration(i) * time.Minute); i % 6 {
		case 0:
			changes = append(changes, a.addAt(t, later, "plums"))
		case 1:
			changes = append(changes, deltaOnly(a.change(t, a.editor(later).MarkMerged(a.state, authors[0].id))))
		case 2:
			changes = append(changes, a.erase(t))
		case 4:
			changes = append(changes, deltaOnly(a.addAt(t, later, "figs")))
		}
	}
	commit(t, s, changes...)
	check()
	db.Crash(t)
	s = open(t, db)
	check()
	s = reopened(t, db, s)
	check()
}

// listLarge checks that pages of large carts end early, and that no cart is lost between them.
func listLarge(t *testing.T, db Database) {
	s := open(t, db)
	var authors []*author
	for i := range 8 {
		a := newAuthor(rules.NewID(), nil)
		change := a.beginGuest(t, start.Add(time.Duration(i)*time.Second), "pears")
		for size := 0; i%4 != 0 && size < store.PageBytes/3; size += crdt.MaxString {
			a.addAt(t, start, fmt.Sprintf("%0*d", crdt.MaxString, size))
			change = store.Change{ID: a.id, State: a.state}
		}
		authors = append(authors, a)
		commit(t, s, change)
	}

	s = reopened(t, db, s)
	wantListed(t, s, store.Query{Kind: rules.GuestCart, Limit: 100}, authors)
	wantListed(t, s, store.Query{Kind: rules.GuestCart, Limit: 100, NewestFirst: true}, authors)
}

// listDuringWrites pages through 10,000 carts while every tenth one keeps changing. Each unchanged cart must appear
// exactly once.
func listDuringWrites(t *testing.T, db Database) {
	s := open(t, db)
	carts := 10_000
	if testing.Short() || testutil.Race {
		carts = 1000
	}
	var busy []*author
	var changes []store.Change
	seen := make(map[rules.ID]int)
	for i := range carts {
		a := newAuthor(rules.NewID(), nil)
		changes = append(changes, a.beginGuest(t, start.Add(time.Duration(i/7)*time.Second), "apples"))
		if i%10 == 0 {
			busy = append(busy, a)
		} else {
			seen[a.id] = 0
		}
	}
	commit(t, s, changes...)
	listing, stop := context.WithCancel(t.Context())
	var writer sync.WaitGroup
	defer writer.Wait()
	defer stop()
	writer.Go(func() {
		for i := 0; listing.Err() == nil; i++ {
			a := busy[i*7919%len(busy)]
			at := a.state.Lifetime.Updated.Time().Add(time.Minute)
			some := []store.Change{a.addAt(t, at, "apples"), newAuthor(rules.NewID(), nil).beginGuest(t, start, "pears")}
			if err := s.Commit(t.Context(), some); err != nil {
				t.Errorf("commit: %v", err)
				return
			}
		}
	})
	for _, c := range listAll(t, s, store.Query{Limit: 200, UpdatedBefore: start.Add(time.Hour)}) {
		if _, quiet := seen[c.ID]; quiet {
			seen[c.ID]++
		}
	}
	for id, n := range seen {
		if n != 1 {
			t.Fatalf("%v was listed %d times, want once", id, n)
		}
	}
}
