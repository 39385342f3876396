package resident

import "cartd/crdt"

// A change is abandoned when the flusher gives up waiting for it. It stays pending, because other nodes may have it and later
// changes build on it. A cart whose oldest pending change is abandoned is blocked, possibly for a whole database outage.
//
// Each pending change keeps a state of the cart. Abandoned ones therefore count against the memory budget, their authors limit
// their number (see capacity.go), and consecutive safe changes from other nodes are folded into one.

func (r *Cart) blockedLocked() bool { return len(r.pending) > 0 && r.pending[0].closed }

// abandonLocked fails the request that waits for the pending change c, and counts c against the memory budget.
func (c *Change) abandonLocked() {
	r := c.resident
	c.size = c.measure()
	r.table.memory.addAbandoned(c.size)

	c.closeLocked()
	r.tendBlockedLocked()
}

// failedWritesLocked returns the number of this node's own abandoned changes, or 0 if r is not blocked.
func (r *Cart) failedWritesLocked() (n int) {
	if !r.blockedLocked() {
		return 0
	}
	for _, c := range r.pending {
		if c.author && c.closed {
			n++
		}
	}
	return n
}

// tendBlockedLocked publishes and folds the safe changes from other nodes, if r is blocked.
func (r *Cart) tendBlockedLocked() {
	if r.blockedLocked() {
		r.overtakeLocked()
		r.foldLocked()
	}
}

func (c *Change) safeFromPeerLocked() bool { return c.safe && !c.author && c.delta != nil }

// supersedesLocked reports whether the state of the change before c is no longer needed. Two safe changes from other nodes become
// durable together. But publishLocked needs the guest carts in the state before a tombstone.
func (c *Change) supersedesLocked(previous *Change) bool {
	return previous.safeFromPeerLocked() && c.safeFromPeerLocked() && !c.delta.Erased
}

// overtakeLocked publishes safe changes from other nodes that follow an abandoned change and do not depend on it.
// Otherwise a change whose author died before confirming it could hide them forever.
func (r *Cart) overtakeLocked() {
	if r.durable == nil {
		return
	}
	for _, c := range r.pending[1:] {
		hiddenPeerChange := c.safeFromPeerLocked() && !c.overtook
		if !hiddenPeerChange || !canJoin(r.durable, spanOf(c.delta)) {
			continue
		}
		state, err := r.durable.Apply(c.delta)
		if err != nil {
			continue // it depends on a pending change
		}
		c.overtook = true
		r.overtaken = true
		r.publishLocked(state)
		r.broadcastLocked()
	}
}

// foldLocked replaces each run of safe changes from other nodes with its last change. They would all become durable at once, and
// the last one's state includes the others.
func (r *Cart) foldLocked() {
	kept := r.pending[:1]
	for _, c := range r.pending[1:] {
		last := len(kept) - 1
		if c.supersedesLocked(kept[last]) {
			c.absorbLocked(kept[last])
			kept = kept[:last]
		}
		kept = append(kept, c)
	}
	clear(r.pending[len(kept):])
	r.pending = kept
}

// absorbLocked makes c stand for the change before it too. Only overtakeLocked still needs their deltas. Folded
// changes that depend on pending ones overtake together, once all their bases are visible.
func (c *Change) absorbLocked(previous *Change) {
	if !previous.overtook {
		// If the later delta is hidden and cannot be merged, it stays hidden until it is durable.
		hidden := previous.delta
		if canMerge(hidden, c.delta) {
			hidden = crdt.Merge(hidden, c.delta)
		}
		c.delta = hidden
		c.overtook = false
	}

	c.verified = c.verified || previous.verified
	previous.retireLocked()
}
