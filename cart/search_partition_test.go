package cart

import (
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
)

// startPartialPartition returns three regions, of which eu and asia reach only us.
func startPartialPartition(t *testing.T) (eu, us, asia *meshRegion) {
	m, eu, us, asia := startThreeRegions(t, 1)
	m.cut(eu, asia)
	synctest.Sleep(meshSettles)
	return eu, us, asia
}

func TestThirdRegionProvidesCartsAcrossAPartition(t *testing.T) {
	for name, arrive := range map[string]func(c *client, seen *rules.Context){
		"token": func(c *client, _ *rules.Context) { c.want("A=1") },
		"add":   func(c *client, _ *rules.Context) { c.do(addN("B", 1)) },
		"login": func(c *client, _ *rules.Context) { wantLogin(c, "ann", "A=1") },
		"context": func(c *client, seen *rules.Context) {
			if _, err := c.s.Read(c.t.Context(), c.id, Access{Trusted: true}, seen); err != nil {
				c.t.Error(err)
			}
		},
		"access to a checkout": func(c *client, _ *rules.Context) {
			if _, err := c.s.Inspect(c.t.Context(), c.id, c.access(), nil); err != nil {
				c.t.Error(err)
			}
		},
	} {
		inBubble(t, name, func(t *testing.T) {
			eu, us, asia := startPartialPartition(t)
			unsaved := create(t, eu.first(), addN("A", 1))
			synctest.Sleep(meshRoundTrip + 2*outboundDelay)
			for _, c := range []*client{unsaved, coldCart(t, eu, us)} {
				seen := c.contextOf(c.read())
				wantWithin(t, 2*meshRoundTrip, "the request", func() { arrive(c.at(asia.first()), seen) })
				wantErasure(t, asia.first(), "ann")
			}
		})
	}
}

func TestThirdRegionProvidesChangesThatAContextHas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		eu, us, asia := startPartialPartition(t)
		x := newPeerCart(t, time.Now(), 2)
		asia.db.put(x.id, x.states[1])
		c := x.client(t, asia.first())
		c.want("A=1")
		eu.db.put(x.id, x.states[2])
		us.db.put(x.id, x.states[2])

		r := c.request(Request{Context: c.contextOf(x.states[2]), Steps: stepsOf([]rules.Command{addN("B", 1)})})
		if got := linesOf(r.State); got != "A=2 B=1" {
			t.Errorf("got %q, want A=2 B=1", got)
		}
	})
}

// The cart may be beyond the partition, so the responses stay those of a region that cannot ask anywhere.
func TestCartBeyondAFullPartition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		eu, us, asia := startPartialPartition(t)
		eu.mesh.cut(eu, us)
		synctest.Sleep(meshSettles)
		c := create(t, eu.first(), addN("A", 1))
		seen := c.contextOf(c.read())

		c.at(asia.first()).wantError(rules.NotFound, addN("A", 1))
		_, err := asia.first().Read(t.Context(), c.id, c.access(), seen)
		wantReason(t, err, rules.ContextUnavailable)
	})
}

func TestMissWithoutTokenOrContextAsksNoOtherRegion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, eu, us, asia := startThreeRegions(t, 1)
		for _, a := range []Access{{}, {Trusted: true}} {
			_, err := eu.first().Read(t.Context(), rules.NewID(), a, nil)
			wantReason(t, err, rules.NotFound)
		}
		wantTakes(t, 0, func() { wantAddAs(t, eu.first(), "ann", "A", "A=1") })
		if loads := us.db.allLoads() + asia.db.allLoads(); loads > 0 {
			t.Errorf("the other regions have read %d carts, want none", loads)
		}
	})
}
