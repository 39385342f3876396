package postgres

import (
	"errors"
	"testing"
	"time"

	"cartd/cart"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
	"cartd/internal/testutil/pgtest"
)

// TestScrub checks that no data of an erased cart remains in a concurrently written fragment or in a damaged row. The
// erasure is committed as a delta, or is stored as a fragment itself.
func TestScrub(t *testing.T) {
	t.Parallel()
	url := pgtest.New(t)
	s := open(t, url, Options{})
	erasure := &crdt.Delta{State: crdt.State{Erased: true}}
	raced, corrupted, beside, kept := newBasket(), newBasket(), newBasket(), newBasket()
	commit(t, s, raced.add(t, "secret"), corrupted.add(t, "secret"), beside.add(t, "secret"))
	execute(t, url, flipByte, corrupted.id[:])
	execute(t, url, flipByte, beside.id[:])
	kept.add(t, "lost")
	commit(t, s, store.Change{ID: raced.id, Delta: erasure}, store.Change{ID: corrupted.id, Delta: erasure}, deltaOnly(kept.add(t, "pears")))
	left := []newFragment{{raced.id, raced.add(t, "secret").Delta}, {beside.id, beside.add(t, "secret").Delta}, {beside.id, erasure}}
	if err := s.insertFragmentsLocked(background, s.writers, left); err != nil {
		t.Fatal(err)
	}
	if err := s.Scrub(background); err != nil {
		t.Fatal(err)
	}
	for _, b := range []*basket{raced, corrupted, beside} {
		b.state = &erasure.State
		wantState(t, s, b)
	}
	if n := fragments(t, s); n != 1 {
		t.Errorf("got %d fragments, want only the one with a missing base", n)
	}
}

// TestErasedCustomerLeavesNoTrace checks that erasing a customer removes all data of the customer and the merged guest
// carts.
func TestErasedCustomerLeavesNoTrace(t *testing.T) {
	t.Parallel()
	url := pgtest.New(t)
	s := open(t, url, Options{StatementTimeout: time.Minute})
	traces := func() int {
		n, err := pgtest.Count(url, "(SELECT state FROM carts UNION ALL SELECT delta FROM fragments) AS kept WHERE position('secret' IN state) > 0")
		if err != nil {
			t.Fatal(err)
		}
		return n
	}
	service := cart.New(cart.Options{Store: s, CustomerKey: func() (*rules.CustomerKey, error) { return new(rules.CustomerKey), nil }})
	t.Cleanup(func() { _ = service.Close(background) })
	steps := []rules.Step{
		{Command: rules.Add{Line: rules.LineRef{SKU: "secret-sku"}, Quantity: 1}},
		{Command: rules.Update{Email: new(new("secret@example.com"))}},
	}
	for _, currency := range []string{"EUR", "USD"} {
		guest, token, _, err := service.Create(background, cart.Access{}, currency, steps, store.Default)
		if err == nil {
			_, err = service.Merge(background, cart.MergeRequest{Customer: "secret-id", Guest: guest, Token: &token})
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if traces() == 0 {
		t.Fatal("the customer's data is not found before the erasure")
	}
	_, err := service.EraseCustomer(background, "secret-id", store.Default)
	if err := errors.Join(err, s.Scrub(background)); err != nil || traces() > 0 {
		t.Errorf("got %d traces, %v; want none", traces(), err)
	}
}
