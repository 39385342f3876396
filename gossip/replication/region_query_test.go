package replication

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"cartd/internal/testutil/property"
)

// A dropped query holds up the pull for queryTimeout. So a node that can reach a region must get its answer, in whatever
// order the links come up, the nodes tick and the frames arrive.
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
