package replication

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"cartd/internal/testutil/property"
)

// A dropped query delays the pull. So a node that can reach a region must get its answer, in whatever order the links
// come up, the nodes tick and the frames arrive.
func TestFirstQueryAfterAPartitionIsAnswered(t *testing.T) {
	property.Check(t, func(r *rapid.T) {
		s := logRegions(r, withLog)
		s.cutRegions()
		s.run(time.Second)

		other := map[string]string{"eu": "us", "us": "eu"}
		waiting := s.live()
		var asked, answered []string
		askIfReachable := func(a *testNode) bool {
			region := other[a.self.Region]
			if _, reachable := a.Losses(region); !reachable {
				return false
			}
			asked = append(asked, a.name)
			a.QueryRegion(region, []byte("hello"), func(_ []byte, ok bool) {
				if ok {
					answered = append(answered, a.name)
				}
			})
			return true
		}
		for range 100 {
			a := s.node(rapid.Uint64Range(1, 6).Draw(r, "node"))
			switch rapid.SampledFrom([]string{"link", "tick", "send", "settle"}).Draw(r, "step") {
			case "link":
				b := s.in(other[a.self.Region])[rapid.IntRange(0, 2).Draw(r, "peer")]
				if a.bridge && b.bridge && a.linkedLocked(b.start) == nil {
					s.up(a, b)
				}
			case "tick":
				a.Tick()
			case "send":
				a.work()
				a.write()
				a.deliver()
			case "settle":
				s.settle()
			}
			waiting = slices.DeleteFunc(waiting, askIfReachable)
		}
		s.run(100 * time.Millisecond)

		slices.Sort(asked)
		slices.Sort(answered)
		if !slices.Equal(answered, asked) {
			r.Fatalf("nodes with an answer = %v, want %v", answered, asked)
		}
	})
}

// The two ends of a link notice its failure at different times. So the other region may lose an answer long after this
// one has dealt with the failure.
func TestQueriesEndSoonAfterLinksFail(t *testing.T) {
	property.Check(t, func(r *rapid.T) {
		s := logRegions(r, withLog)
		other := map[string]string{"eu": "us", "us": "eu"}
		linked := func(a, b *testNode) bool { return a.linkedLocked(b.start) != nil }
		relink := func(a, b *testNode) {
			works := linked(a, b) && linked(b, a)
			if a.bridge && b.bridge && !works {
				s.down(a, b, "replaced")
				s.up(a, b)
			}
		}

		pending := 0
		for range 40 {
			a := s.node(rapid.Uint64Range(1, 6).Draw(r, "node"))
			b := s.in(other[a.self.Region])[rapid.IntRange(0, 2).Draw(r, "peer")]
			switch rapid.SampledFrom([]string{"fail", "link", "ask", "run"}).Draw(r, "step") {
			case "fail":
				a.Down(b.start, errBroken)
			case "link":
				relink(a, b)
			case "ask":
				pending++
				a.QueryRegion(b.self.Region, []byte("hello"), func([]byte, bool) { pending-- })
			case "run":
				s.run(20 * time.Millisecond)
			}
		}
		for _, a := range s.in("eu") {
			for _, b := range s.in("us") {
				relink(a, b)
			}
		}
		s.run(2 * time.Second)

		if pending != 0 {
			r.Fatalf("%d queries are still waiting", pending)
		}
	})
}

func TestSlowQueryIsAnsweredOnce(t *testing.T) {
	s := newTestCluster(t, 0, withLog)
	for i, region := range []string{"eu", "us", "us"} {
		s.add(memberIn(region, uint64(i+1)))
	}
	s.syncMembers()
	s.connect()
	s.linkBridges()
	s.run(2 * settleFor)
	asker, recipient := s.nodes[0], s.nodes[1]

	recipient.hangs = true
	var response string
	asker.QueryRegion("us", []byte("hello"), func(b []byte, _ bool) { response = string(b) })
	s.run(queryTimeout / 2)
	queued := slices.DeleteFunc(slices.Clone(recipient.jobs), func(j job) bool { return j.peer != regionHash("eu") })
	expect(t, "probes are queued behind the query", len(queued) > 1, true)
	recipient.hangs = false
	s.run(time.Second)

	expect(t, "response", response, "re: hello")
	expect(t, "reads of the store", recipient.log().requests, 1)
}
