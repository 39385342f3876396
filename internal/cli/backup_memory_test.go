package cli

import (
	"math"
	"runtime/debug"
	"testing"
)

func TestCopyingLimitsTheHeapUnlessTheOperatorHas(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(-1))

	for before, want := range map[int64]int64{math.MaxInt64: copyingHeap, 8 << 30: 8 << 30} {
		debug.SetMemoryLimit(before)
		undo := limitHeapForCopying()
		during := debug.SetMemoryLimit(-1)
		undo()

		if after := debug.SetMemoryLimit(-1); during != want || after != before {
			t.Errorf("got the limits %d and then %d, want %d and %d", during, after, want, before)
		}
	}
}
