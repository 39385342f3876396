package postgres

import (
	"testing"

	"cartd/cart"
	"cartd/crdt"
	"cartd/internal/pgtest"
)

// TestScrub: nothing of an erased cart stays in a fragment that came at the same time, nor in a damaged row, whether the
// erasure comes without a state or was left beside the row.
func TestScrub(t *testing.T) {
	t.Parallel()
	url := pgtest.New(t)
	s := open(t, url, Options{})
	erasure := &crdt.Delta{State: crdt.State{Erased: true}}
	raced, hurt, beside, kept := newBasket(), newBasket(), newBasket(), newBasket()
	commit(t, s, raced.add(t, "secret"), hurt.add(t, "secret"), beside.add(t, "secret"))
	execute(t, url, flipByte, hurt.id[:])
	execute(t, url, flipByte, beside.id[:])
	kept.add(t, "lost")
	commit(t, s, cart.Change{ID: raced.id, Delta: erasure}, cart.Change{ID: hurt.id, Delta: erasure}, bare(kept.add(t, "pears")))
	left := []unsettled{{raced.id, raced.add(t, "secret").Delta}, {beside.id, beside.add(t, "secret").Delta}, {beside.id, erasure}}
	if err := s.insertFragments(background, s.writers, left); err != nil {
		t.Fatal(err)
	}
	if err := s.Scrub(background); err != nil {
		t.Fatal(err)
	}
	for _, b := range []*basket{raced, hurt, beside} {
		b.state = &erasure.State
		wantState(t, s, b)
	}
	if n := fragments(t, s); n != 1 {
		t.Errorf("%d fragments are left, not the one that waits", n)
	}
}
