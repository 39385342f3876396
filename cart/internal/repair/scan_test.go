package repair

import (
	"math/rand/v2"
	"testing"

	"cartd/internal/base/slots"
	"cartd/internal/testutil"
)

// The runs of a slotSet cover all its slots, and span exactly the gaps that are within the limit.
func TestRunsOfSlots(t *testing.T) {
	seed := testutil.Seed(t)
	random := rand.New(rand.NewPCG(seed, 0))
	for range 200 {
		density, gap := 1+random.IntN(20), random.IntN(12)
		var set slotSet
		for slot := range slots.Count {
			if random.IntN(density) == 0 {
				set[slot/64] |= 1 << (slot % 64)
			}
		}
		in, end := 0, -1-gap-1
		for from := 0; ; {
			first, last := set.run(from, gap)
			if first == slots.Count {
				break
			}
			if first-end-1 <= gap || !set.has(first) || !set.has(last) {
				t.Fatalf("got a run from %d to %d after one that ended at %d, with a gap limit of %d", first, last, end, gap)
			}
			hole := 0
			for i := first; i <= last; i++ {
				hole++
				if set.has(i) {
					hole = 0
					in++
				}
				if hole > gap {
					t.Fatalf("a run spans too large a gap at slot %d", i)
				}
			}
			from, end = last+1, last
		}
		all := 0
		for i := range slots.Count {
			if set.has(i) {
				all++
			}
		}
		if in != all {
			t.Fatalf("the runs cover %d of %d slots", in, all)
		}
	}
}
