package replication

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"
)

// cutBetween closes all links between two regions.
func (s *testCluster) cutBetween(one, other string) {
	for _, a := range s.in(one) {
		for _, b := range s.in(other) {
			if a.linkedLocked(b.start) != nil {
				s.down(a, b, "cut")
			}
		}
	}
}

func TestRegionThatANeighborReachesIsNotForgotten(t *testing.T) {
	s := connectedRegions(t, 3, "ap eu sa us")
	s.cutBetween("ap", "eu")
	wantRejected := func(neighbors string) {
		t.Helper()
		s.run(time.Second)
		for _, a := range s.in("ap") { // one of them is not a bridge
			err := a.Forget("eu")
			if !errors.Is(err, ErrReachable) || !strings.HasSuffix(err.Error(), " from "+neighbors) {
				t.Fatalf("at %s: got %v, want an error that names %s", a.name, err, neighbors)
			}
		}
	}
	wantRejected("sa, us")
	s.cutBetween("sa", "eu")
	wantRejected("us")

	s.cutBetween("us", "eu")
	s.run(time.Second)
	expect(t, "forgetting a region that no neighbor reaches", s.nonBridge().Forget("eu"), nil)
	s.run(2 * advertiseEvery)
	for _, a := range slices.Concat(s.in("ap"), s.in("sa"), s.in("us")) {
		expect(t, "forgotten at "+a.name, a.Status().Forgotten, []string{"eu"})
	}
}

func TestUnreachableNeighborDoesNotPreventForgetting(t *testing.T) {
	s := connectedRegions(t, 3, "ap eu us")
	s.cutBetween("ap", "eu")
	s.run(time.Second)
	s.cutBetween("ap", "us")
	s.run(time.Second)
	expect(t, "forgetting", s.nonBridge().Forget("eu"), nil)
}

// idleBytes returns how many bytes eu sends to us in a minute, if the given regions exist.
func idleBytes(t *testing.T, regions string) (bytes int) {
	s := connectedRegions(t, 1, regions)
	for _, a := range s.live() {
		expect(t, "announcing", a.Announce("key", strings.Repeat("k", 32)), nil)
	}
	s.run(2 * advertiseEvery)
	s.intercept = func(from, to *testNode, frame []byte) [][]byte {
		if from.self.Region == "eu" && to.self.Region == "us" {
			bytes += len(frame)
		}
		return [][]byte{frame}
	}
	s.run(time.Minute)
	return bytes
}

func TestIdleTrafficOfALinkIsIndependentOfOtherRegions(t *testing.T) {
	two, seven := idleBytes(t, "eu us"), idleBytes(t, "eu us ap sa af me oc")
	if seven > two+two/20 {
		t.Errorf("a link carries %d bytes a minute among seven regions, and %d among two", seven, two)
	}
}

// withLostRegion returns a cluster in which eu and us have lost ap, and have sent all their adverts.
func withLostRegion(t *testing.T) (s *testCluster, eu, us *testNode) {
	s = connectedRegions(t, 1, "eu us ap")
	s.destroy("ap")
	s.run(2 * advertiseEvery)
	return s, s.in("eu")[0], s.in("us")[0]
}

func TestThirdRegionIsAdvertisedAfterAChange(t *testing.T) {
	s, eu, us := withLostRegion(t)
	expect(t, "forgetting", eu.Forget("ap"), nil)
	s.run(time.Second)
	expect(t, "forgotten", us.Status().Forgotten, []string{"ap"})
}

func TestThirdRegionIsAdvertisedOnANewLink(t *testing.T) {
	s, eu, us := withLostRegion(t)
	s.latency = time.Second
	expect(t, "forgetting", eu.Forget("ap"), nil)
	s.run(s.latency / 2)
	s.down(eu, us, "cut") // while the advert is in flight
	expect(t, "forgotten before the new link", len(us.Status().Forgotten), 0)

	s.latency = 0
	s.up(eu, us)
	s.run(time.Second)
	expect(t, "forgotten", us.Status().Forgotten, []string{"ap"})
}

func TestThirdRegionIsAdvertisedAfterAnOverflow(t *testing.T) {
	s, eu, us := withLostRegion(t)
	expect(t, "forgetting", eu.Forget("ap"), nil)
	eu.Tick() // queues the advert
	eu.mu.Lock()
	eu.ensureCapacityLocked(eu.linkedLocked(us.start), 1<<30)
	eu.mu.Unlock()
	s.settle()
	expect(t, "forgotten right after the overflow", len(us.Status().Forgotten), 0)

	s.run(repairEvery + time.Second)
	expect(t, "forgotten", us.Status().Forgotten, []string{"ap"})
	expect(t, "links closed", s.linksClosed, 2) // those of ap
}
