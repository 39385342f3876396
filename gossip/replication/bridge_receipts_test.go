package replication

import (
	"testing"
	"time"
)

func TestRegionsConfirmConcurrentlyInOneRoundTrip(t *testing.T) {
	const carts, oneWay = 100, 40 * time.Millisecond
	s := connectedRegions(t, 1, "eu us ap")
	s.latency = oneWay
	s.in("ap")[0].carts.reject = func(id [16]byte) bool { return id == cartID(0) }
	confirmed := map[string]int{}
	for n := range carts {
		sent, state := s.now, vector{1: 2}
		s.in("eu")[0].CrossAndConfirm(cartID(n), state.encode(), func(region string) {
			confirmed[region]++
			s.expectHeld(s.in(region)[0].start, cartID(n), state)
			if took := s.now.Sub(sent); took > 2*(oneWay+batchDelay) {
				t.Errorf("%s took too long to confirm cart %d: %v", region, n, took)
			}
		})
		s.run(5 * time.Millisecond)
	}
	s.run(time.Second)
	expect(t, "confirmed", confirmed, map[string]int{"us": carts, "ap": carts - 1})
}

func TestRegionsCountUntilForgotten(t *testing.T) {
	expect(t, "alone", connected(t, 1).nodes[0].Regions(), 1)
	expect(t, "before any region is known", connected(t, 1, expectRegions).nodes[0].Regions(), 2)
	s := connectedRegions(t, 1, "eu us ap")
	s.destroy("us")
	expect(t, "with one lost", s.nodes[0].Regions(), 3)
	expect(t, "forgetting", s.nodes[0].Forget("us"), nil)
	expect(t, "with one forgotten", s.nodes[0].Regions(), 2)
}
