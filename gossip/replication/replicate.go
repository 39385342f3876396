package replication

import (
	"cmp"
	"slices"
	"time"

	"cartd/internal/base/slots"
)

// Replicate sends a change of a cart to the peers that own it. If fewer than Tolerate of those are live, the
// next-ranked peers get it too, so that a write quorum is still possible.
//
// If held is not nil, it is called with the start id of each peer that acknowledges holding the change. It is called
// once per peer, after Replicate has returned, from any goroutine. It is not called for a draining peer, or for a peer
// that gets the change in another way, such as repair.
func (c *Core) Replicate(id [16]byte, delta []byte, held func(holder uint64)) {
	it := item{kind: kindDelta, id: id, body: delta}
	encoded := it.encode()
	slot := slots.Of(id)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.keepForOwnersLocked(slot)
	c.eachHolderLocked(slot, func(p *peer) { c.offerLocked(p, entry{encoded: encoded, held: held}, time.Time{}) })
}

// eachHolderLocked calls send for each peer that should hold the changes of a slot: all its owners, whether live or
// not, and enough spares to reach Tolerate live peers.
func (c *Core) eachHolderLocked(slot int, send func(*peer)) {
	at := &c.placement
	live := 0
	for _, i := range at.of(slot) {
		p := at.sites[i].peer
		if p == nil {
			continue
		}
		send(p)
		if p.available() {
			live++
		}
	}
	if live >= c.o.Tolerate {
		return
	}
	for _, s := range c.sparesLocked(slot) {
		if live == c.o.Tolerate {
			break
		}
		send(s.peer)
		live++
	}
}

// lateAfter is the longest time that a healthy peer is expected to take to acknowledge a frame.
const lateAfter = 20 * time.Millisecond

// late reports whether an acknowledgement from the peer is overdue.
func (p *peer) late(now time.Time) bool {
	sent, waits := p.out.oldest()
	return waits && now.Sub(sent) >= lateAfter
}

// Spread sends a whole cart to up to Tolerate peers that do not own it, so that they can replace unresponsive owners in
// the write quorum. It chooses them in rank order for the cart's slot, but puts peers with overdue acknowledgements
// last. They keep the cart until its owners have it. held is called as for [Core.Replicate].
func (c *Core) Spread(id [16]byte, state []byte, held func(holder uint64)) {
	it := item{kind: kindDelta, id: id, body: state}
	encoded := it.encode()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.eachSubstituteLocked(slots.Of(id), func(p *peer) { c.offerLocked(p, entry{encoded: encoded, held: held}, time.Time{}) })
}

// eachSubstituteLocked claims a slot, and calls send for each peer that [Core.Spread] chooses for it.
func (c *Core) eachSubstituteLocked(slot int, send func(*peer)) {
	c.claimSlotLocked(slot)
	now := c.o.Now()
	late := func(s site) uint64 { return flag(s.peer.late(now)) }
	spares := c.sparesLocked(slot)
	slices.SortStableFunc(spares, func(a, b site) int { return cmp.Compare(late(a), late(b)) })
	for _, s := range spares[:min(len(spares), c.o.Tolerate)] {
		send(s.peer)
	}
}

// Resend queues a whole cart for the linked peers that [Core.Replicate] would choose and, if spread is set, for those that
// [Core.Spread] would. It always returns true. Nothing reports a failure, so the caller must repeat the call until enough peers
// hold the cart.
//
// Only the id is queued, once for each peer, so repeated calls take no memory. When a peer's link has room, the State method of
// [Carts] provides the payload and the callback for its acknowledgement.
func (c *Core) Resend(id [16]byte, spread bool) (queued bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	queue := func(p *peer) {
		leavesRoomForRepair := p.pushes.len() < maxPushes/2
		if p.up && leavesRoomForRepair {
			c.queueLocked(p, id, pushPending)
		}
	}

	slot := slots.Of(id)
	c.keepForOwnersLocked(slot)
	c.eachHolderLocked(slot, queue)
	if spread {
		c.eachSubstituteLocked(slot, queue)
	}
	return true
}

// Mark sends a cart's watermark to the peers to which [Core.Replicate] sends its changes. The watermark goes out with
// the next frame, and is due after 50 ms at the latest. It replaces an unsent watermark of the same cart.
func (c *Core) Mark(id [16]byte, watermark []byte) {
	it := item{kind: kindWatermark, id: id, body: watermark}
	encoded := it.encode()
	c.mu.Lock()
	defer c.mu.Unlock()
	now := c.o.Now()
	soon := now.Add(batchDelay)
	c.eachHolderLocked(slots.Of(id), func(p *peer) {
		if len(encoded) > maxPiece {
			c.offerLocked(p, entry{encoded: encoded}, soon)
			return
		}
		if !c.ensureCapacityLocked(p, len(encoded)) {
			return
		}
		if wake := p.out.pushWatermark(id, encoded, now, soon); wake {
			c.wakeLocked(p)
		}
	})
}

// Offer sends a change of a cart to the peer with the given start id, whether or not that peer owns the cart. The
// change is dropped if the peer has no link.
func (c *Core) Offer(peer uint64, id [16]byte, delta []byte) {
	it := item{kind: kindDelta, id: id, body: delta}
	encoded := it.encode()
	c.mu.Lock()
	defer c.mu.Unlock()
	if p := c.linkedLocked(peer); p != nil {
		c.offerLocked(p, entry{encoded: encoded}, time.Time{})
	}
}
