package cart

import (
	"slices"
	"sync/atomic"
)

// recovery tracks whether a database that may have been rolled back has regained all of this node's changes. Operators
// must not stop the node before then. Only the indexer's loop uses the fields other than recovered.
type recovery struct {
	recovered atomic.Int64 // the incarnation that is known to have all changes; 0 before the first comparison

	compared    int64       // the incarnation of the last full comparison
	refreshing  []*resident // carts that differed in that comparison and are still being refreshed
	refreshedAt int64       // when the last of those refreshes ended, in elapsed nanoseconds
}

// rewoundIncarnation stands for an incarnation that no comparison has covered.
const rewoundIncarnation = -1

// noteRewind starts a recovery after the change log has shown that the store lost commits. The incarnation does not
// change if the store was restored under its open connections.
func (x *indexer) noteRewind() {
	x.recovery.compared = rewoundIncarnation
	x.recovery.recovered.Store(rewoundIncarnation)
}

// noteComparison records a full comparison of the given incarnation, and the carts that differed. A new incarnation starts a
// recovery.
func (x *indexer) noteComparison(incarnation int64, differed []*resident) {
	c := &x.recovery
	if !c.recovered.CompareAndSwap(0, incarnation) && incarnation != c.compared {
		c.refreshing, c.refreshedAt = differed, x.service.clock.Elapsed()
	}
	c.compared = incarnation
}

// advanceRecovery ends a recovery once all carts that differed have been refreshed and saved.
func (x *indexer) advanceRecovery() {
	c := &x.recovery
	if len(c.refreshing) > 0 {
		c.refreshing = slices.DeleteFunc(c.refreshing, (*resident).isCurrent)
		c.refreshedAt = x.service.clock.Elapsed()
	}
	flushed := x.service.flusher.backlog.upTo(c.refreshedAt).Carts == 0 // always true unless saves are deferred
	if len(c.refreshing) == 0 && flushed && x.service.storedUpTo(c.refreshedAt) {
		c.refreshing = nil
		c.recovered.Store(c.compared)
	}
}

func (x *indexer) recovering() bool {
	outdated := func(incarnation int64) bool {
		return incarnation != 0 && incarnation != x.service.storeCaps.Incarnation()
	}
	return outdated(x.recovery.recovered.Load()) || outdated(x.service.retention.resaved.Load())
}
