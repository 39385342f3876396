package replication

import (
	"errors"
	"testing"
	"time"

	"cartd/internal/testutil/property"

	"pgregory.net/rapid"
)

func TestRegionStatesJoin(t *testing.T) {
	states := rapid.Custom(func(r *rapid.T) regionState {
		return regionState{rapid.Uint64Max(2).Draw(r, "turn"), rapid.Bool().Draw(r, "reached"), slotSet{rapid.Uint64().Draw(r, "filled")}}
	})
	join := func(a, b regionState) regionState {
		a.join(&b)
		return a
	}
	property.Check(t, func(r *rapid.T) {
		a, b, c := states.Draw(r, "a"), states.Draw(r, "b"), states.Draw(r, "c")
		if join(a, b) != join(b, a) || join(a, a) != a || join(join(a, b), c) != join(a, join(b, c)) {
			r.Fatal("join is not commutative, idempotent and associative")
		}
		it := (&advert{region: "us", state: a}).item()
		if w, err := decodeAdvert(&it); err != nil || w.state != a {
			r.Fatalf("state did not survive encoding: %v", err)
		}
	})
}

// start adds nodes to a region and brings up all local links and bridge links.
func (s *testCluster) start(region string, nodes int) {
	for range nodes {
		s.add(memberIn(region, uint64(len(s.nodes)+1)))
	}
	s.syncMembers()
	s.connect()
	s.linkBridges()
}

// destroy kills all nodes of a region.
func (s *testCluster) destroy(region string) {
	for _, a := range s.in(region) {
		s.kill(a)
	}
	s.linkBridges()
	s.run(time.Second)
}

// restart replaces the nodes of a region one at a time.
func (s *testCluster) restart(region string) {
	for _, a := range s.in(region) {
		s.kill(a)
		s.start(region, 1)
		s.run(time.Second)
	}
}

func expectMissed(t *testing.T, s *testCluster, when string, want ...string) {
	t.Helper()
	for _, a := range s.live() {
		var missed []string
		for _, r := range a.Status().Regions {
			if !r.Reachable {
				missed = append(missed, r.Region)
			}
		}
		expect(t, "unreachable regions at "+a.name+" "+when, missed, want)
		expect(t, "rejections at "+a.name+" "+when, a.rejections(), 0)
	}
}

func TestOnlyOperatorForgetsRegion(t *testing.T) {
	s := connectedRegions(t, 2, "eu us ap")
	for name, want := range map[string]error{"us": ErrReachable, "eu": ErrUnknownRegion, "mars": ErrUnknownRegion} {
		if err := s.nodes[0].Forget(name); !errors.Is(err, want) {
			t.Errorf("%s: %v", name, err)
		}
	}
	s.destroy("us")
	s.run(2 * forgetAfter)
	s.restart("eu")
	expectMissed(t, s, "after a rolling restart", "us")

	for range 2 {
		expect(t, "forgetting", s.in("eu")[0].Forget("us"), nil)
		s.run(time.Second)
		expectMissed(t, s, "when it is forgotten")
	}
	s.restart("ap")
	for _, a := range s.live() { // the WAN pool is slow to detect dead nodes, so it still lists a bridge of us
		a.SetBridges(true, []Member{memberIn("us", 3)})
		expect(t, "forgotten", a.Status().Forgotten, []string{"us"})
	}
	expectMissed(t, s, "after another rolling restart")

	s.start("us", 1)
	s.run(time.Second)
	s.destroy("us")
	expectMissed(t, s, "after it returned and was lost again", "us")
}

func TestForgottenRegionThatWasCutOffComesBack(t *testing.T) {
	s := connectedRegions(t, 3, "eu us")
	s.cutRegions()
	s.run(time.Second)
	expect(t, "forgetting", s.nonBridge().Forget("us"), nil)
	s.in("us")[0].cross(cartID(1))
	s.in("eu")[0].cross(cartID(2))
	s.run(time.Second)
	s.linkBridges()
	s.run(5 * time.Second)
	s.expectEqual(2)
	for _, a := range s.live() {
		expect(t, "regions", len(a.Status().Regions), 1)
		expect(t, "filling", len(a.Filling()), 0)
	}
}
