package cli

import (
	"math"
	"runtime/debug"
)

// copyingHeap is Go's soft memory limit in a backup or a restore. With SQLite and the program's code, it fits into 256 MiB.
const copyingHeap = 176 << 20

// limitHeapForCopying sets that limit until undo is called, unless the operator has set GOMEMLIMIT. It matters only for the
// journal of a busy node, which is decoded at once. The collector would otherwise let the heap grow to twice that size.
func limitHeapForCopying() (undo func()) {
	const unlimited = math.MaxInt64
	if current := debug.SetMemoryLimit(-1); current != unlimited {
		return func() {}
	}

	debug.SetMemoryLimit(copyingHeap)
	return func() { debug.SetMemoryLimit(unlimited) }
}
