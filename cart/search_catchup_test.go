package cart

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
)

// startCatchingUp returns two regions after a partition, in which eu has erased ann and given bob a cart. us stays behind.
func startCatchingUp(t *testing.T, roundTrip time.Duration) (eu, us *meshRegion) {
	m := newMesh(t)
	eu, us = m.region("eu").start(1), m.region("us").start(2)
	m.connect(eu, us)
	synctest.Sleep(meshSettles)

	m.cut(eu, us)
	wantErasure(t, eu.first(), "ann")
	wantAddAs(t, eu.first(), "bob", "A", "A=1")
	synctest.Sleep(2 * meshLag)

	us.db.pullsFail.Store(true)
	for _, n := range us.nodes {
		m.link(n, eu.nodes[0], roundTrip/2)
	}
	synctest.Sleep(meshSettles)
	if len(us.first().RegionsBehind()) == 0 {
		t.Fatal("us has caught up")
	}
	return eu, us
}

func wantSameCustomerCart(t *testing.T, r *meshRegion, customer string, got rules.ID) {
	t.Helper()
	want, err := r.first().CustomerCart(t.Context(), customer, "EUR")
	if err != nil || got != want {
		t.Errorf("%s got the cart %v, but %s has %v, %v", customer, got, r.name, want, err)
	}
}

// The longer round trip exceeds the wait of one lookup.
func TestCatchingUpAsksOnceForACartAndItsMarker(t *testing.T) {
	for _, roundTrip := range []time.Duration{280 * time.Millisecond, 500 * time.Millisecond} {
		inBubble(t, roundTrip.String(), func(t *testing.T) {
			_, us := startCatchingUp(t, roundTrip)
			wantWithin(t, roundTrip*5/2, "a first add", func() { wantAddAs(t, us.first(), "new", "A", "A=1") })
			wantAddAs(t, us.first(), "bob", "B", "A=1 B=1")
		})
	}
}

func TestCatchingUpRemembersOnlyDefiniteAnswers(t *testing.T) {
	for name, fault := range map[string]func(context.Context, rules.ID) error{
		"error": func(context.Context, rules.ID) error { return store.ErrUnavailable },
		"timeout": func(ctx context.Context, _ rules.ID) error {
			<-ctx.Done()
			return ctx.Err()
		},
	} {
		inBubble(t, name, func(t *testing.T) {
			eu, us := startCatchingUp(t, meshRoundTrip)
			eu.replaceNodes(us) // so that only its database has the marker
			eu.db.hookLoad(fault)
			if _, err := us.first().CustomerCart(t.Context(), "ann", "EUR"); err != nil {
				t.Fatal(err)
			}

			eu.db.hookLoad(nil)
			synctest.Sleep(1200 * time.Millisecond)
			wantSameCustomerCart(t, eu, "ann", wantAddAs(t, us.first(), "ann", "A", "A=1"))
		})
	}
}

func TestCatchingUpSeesChangesAfterADefiniteAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		eu, us := startCatchingUp(t, meshRoundTrip)
		for _, customer := range []string{"erased", "shopping"} {
			if _, err := us.first().CustomerCart(t.Context(), customer, "EUR"); err != nil {
				t.Fatal(err)
			}
		}

		wantErasure(t, eu.first(), "erased")
		wantAddAs(t, eu.first(), "shopping", "A", "A=1")
		synctest.Sleep(meshRoundTrip)

		wantSameCustomerCart(t, eu, "erased", wantAddAs(t, us.first(), "erased", "B", "B=1"))
		wantAddAs(t, us.first(), "shopping", "B", "A=1 B=1")
	})
}
