package cart

import (
	"slices"
	"sync/atomic"
)

// recovery tells operators when a database that may have gone back in time has again what this node holds: until then the node
// is not to be stopped. All but whole belongs to seeding.
type recovery struct {
	recovered atomic.Int64 // the incarnation of the store that is known to have it; 0 before the first comparison

	compared    int64       // the incarnation that was compared last
	refreshing  []*resident // carts that differed then, and have not been read again
	refreshedAt int64       // when the last of them was, in elapsed nanoseconds
}

// compared notes that all carts were compared with an incarnation of the store, and which differed.
func (x *indexer) noteComparison(incarnation int64, differed []*resident) {
	c := &x.recovery
	if !c.recovered.CompareAndSwap(0, incarnation) && incarnation != c.compared {
		c.refreshing, c.refreshedAt = differed, x.service.clock.Elapsed()
	}
	c.compared = incarnation
}

// followRecovery ends a recovery when all is saved that it found lacking.
func (x *indexer) advanceRecovery() {
	c := &x.recovery
	if len(c.refreshing) > 0 {
		c.refreshing = slices.DeleteFunc(c.refreshing, (*resident).isCurrent)
		c.refreshedAt = x.service.clock.Elapsed()
	}
	if len(c.refreshing) == 0 && x.service.flusher.backlog.upTo(c.refreshedAt).Carts == 0 {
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
