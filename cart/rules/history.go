package rules

import (
	"slices"
	"time"

	"cartd/crdt"
)

// A customer's cart lives for as long as the customer shops, so it must drop its removed lines. An ordinary write does
// that, with [crdt.Event.Prune].
//
// Pruning never affects quantities, but a concurrent write may lose a line's price, title, image and metadata: an add
// relies on the registers of the line that its author saw. A cart is therefore pruned only by a node that has the writes
// of all regions, and after a pause in which an add that was concurrent with the last removal has arrived. Only a cart
// that is running out of room does not wait for the pause.
//
// An old backup, region or device cannot bring back a dropped line: the version vector still cancels its units, and the
// horizon its registers. A concurrent add keeps its units, but may move to the top of the cart. A login keeps the
// registers of an older guest line, because the merge dates them at the line's floor.

const (
	// keepRemoved is how long after its last add or change a removed line is kept, so that a device that was offline
	// can still name it by its id.
	keepRemoved = 30 * 24 * time.Hour
	// pruneEvery is the interval at which old history is dropped. It batches that work, whose delta names all other lines.
	pruneEvery = 7 * 24 * time.Hour
	// prunePause is how long a cart must have gone without a write before it is pruned.
	prunePause = 10 * time.Minute
)

// mayDropHistory reports whether this node has the writes of all regions.
func (by Editor) mayDropHistory() bool {
	return by.CaughtUp != nil && by.CaughtUp()
}

// dropLines makes the event's delta d drop the removed lines of the customer cart s that are due. If the cart has used
// half of its room for lines or text, the older half of them is due. lastWrite is the time of the previous write.
func (by Editor) dropLines(s *State, event crdt.Event, d *crdt.Delta, lastWrite crdt.Timestamp) {
	if _, ok := CustomerOf(s); !ok {
		return
	}
	ago := func(age time.Duration) crdt.Timestamp { return crdt.TimestampAt(by.Now.Add(by.Now.Doubt - age)) }
	crowded := len(s.Lines) > by.Limits.maxLifetimeLines(s)/2 || s.Weight().Text > by.Limits.maxText(s)/2
	if !crowded && lastWrite > ago(prunePause) {
		return
	}
	var written []crdt.Timestamp
	for _, l := range s.Lines {
		if len(l.Counter) == 0 {
			written = append(written, l.Newest())
		}
	}
	if len(written) == 0 {
		return
	}
	due := crowded || slices.Min(written) <= ago(keepRemoved+pruneEvery)
	if !due || !by.mayDropHistory() {
		return
	}
	before := ago(keepRemoved)
	if crowded {
		slices.Sort(written)
		before = max(before, written[len(written)/2]+1)
	}
	event.Prune(s, d, before)
}
