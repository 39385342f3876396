package replication

import (
	"strconv"
	"strings"
	"testing"
	"time"
)

func expectRegions(o *CoreOptions) { o.ExpectsRegions = true }

// expectHeard checks that every live node has complete announcements. For the topic "key", all nodes except speaker
// must see exactly value, or nothing if value is empty.
func expectHeard(t *testing.T, s *testCluster, when string, speaker *testNode, value string) {
	t.Helper()
	s.run(100 * time.Millisecond)
	for _, a := range s.live() {
		heard, complete := a.Announcements("key")
		expect(t, "complete at "+a.name+" "+when, complete, true)
		if a == speaker || value == "" {
			expect(t, "announcements at "+a.name+" "+when, len(heard), 0)
		} else {
			expect(t, "heard at "+a.name+" "+when, heard, []Announcement{{"key", value, speaker.self.Region, speaker.name, 1}})
		}
	}
}

func TestAnnouncementsReachAllRegions(t *testing.T) {
	s := connectedRegions(t, 3, "eu us")
	a := s.nonBridge()
	for _, b := range s.in("us") {
		expect(t, "announcing", b.Announce("ledger", "7"), nil)
	}
	for _, value := range []string{"first", "\x00\xff", "", "last"} {
		expect(t, "announcing", a.Announce("key", value), nil)
		expectHeard(t, s, "after a change", a, value)
	}
	heard, _ := a.Announcements("ledger")
	expect(t, "identical announcements", heard, []Announcement{{"ledger", "7", "us", "d", 3}})

	s.kill(a)
	expectHeard(t, s, "while it may be restarting", a, "last")
	s.run(replaceAfter)
	expectHeard(t, s, "after it has expired", a, "")

	a = s.in("us")[0]
	expect(t, "announcing", a.Announce("key", "k"), nil)
	s.setState(a, Draining)
	expectHeard(t, s, "while it drains", a, "k")
	s.kill(a)
	expectHeard(t, s, "when it has left", a, "")
}

func TestAnnouncementsOfLostRegionPersist(t *testing.T) {
	for regions, nodes := range map[string]int{"eu us": 2, "eu us ap": 1} { // restarted nodes learn it from a peer, or from a third region
		s := connectedRegions(t, nodes, regions)
		a := s.in("us")[0]
		expect(t, "announcing", a.Announce("key", "k"), nil)
		s.run(time.Second)
		s.destroy("us")
		s.run(2 * forgetAfter)
		s.restart("eu")
		expectHeard(t, s, "after a restart", a, "k")
		expect(t, "forgetting", s.in("eu")[0].Forget("us"), nil)
		expectHeard(t, s, "when it is forgotten", a, "")
	}
}

func TestAnnouncementsAreIncompleteUntilAllWereHeard(t *testing.T) {
	s := connected(t, 0, expectRegions)
	expectComplete := func(when string, want bool) {
		t.Helper()
		s.run(time.Second)
		_, complete := s.nodes[0].Announcements("key")
		expect(t, "complete "+when, complete, want)
	}
	s.start("eu", 1)
	expectComplete("before any region is known", false)
	s.add(memberIn("us", 2))
	s.add(memberIn("us", 3))
	s.syncMembers()
	s.linkBridges()
	expectComplete("before its bridges have heard their peers", false)
	s.connect()
	expectComplete("after its bridges have heard their peers", true)
	s.add(memberIn("eu", 4))
	s.syncMembers()
	expectComplete("with an unlinked member", false)
	s.connect()
	expectComplete("once that member is linked", true)
}

func TestAnnouncementsAreBounded(t *testing.T) {
	s := connected(t, 2)
	a, longest := s.nodes[0], strings.Repeat("x", maxAnnounced)
	expect(t, "long value rejected", a.Announce("key", longest+"x") != nil, true)
	expect(t, "long topic rejected", a.Announce(longest+"x", "v") != nil, true)
	expect(t, "announcing", a.Announce("key", "v"), nil)
	for n := 2; n <= maxTopics+1; n++ {
		expect(t, "rejected", a.Announce(strconv.Itoa(n), "v") != nil, n > maxTopics)
	}
	expect(t, "changing a value", a.Announce("key", longest), nil)
	expectHeard(t, s, "at the bounds", a, longest)
}
