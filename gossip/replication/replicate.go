package replication

import (
	"cmp"
	"slices"
	"time"

	"cartd/internal/base/slots"
)

// Replicate sends a change of a cart on its way to the peers that own it. Where so few of these are live that
// they are less than may fail at once, others get it in their place. It calls held, if not nil, with the start id of
// each peer that has told that it holds the change: once each, after Replicate has returned, from any goroutine. For
// a peer that does not get the change from here, or that is about to leave, it is not called.
func (c *Core) Replicate(id [16]byte, delta []byte, held func(holder uint64)) {
	it := item{kind: kindDelta, id: id, body: delta}
	encoded := it.encode()
	slot := slots.Of(id)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.keepForOwnersLocked(slot)
	c.eachHolderLocked(slot, func(p *peer) { c.offerLocked(p, entry{encoded: encoded, held: held}, time.Time{}) })
}

// toHolders calls send with each peer that is to hold what is in a slot: its owners, live or not, and as many
// others as it takes to have enough that are live. The mutex is held.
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

// lateAfter is how long a peer that is well takes at most to acknowledge something.
const lateAfter = 20 * time.Millisecond

// Spread sends a whole cart to peers that do not own it, in the place of owners that do not answer: the next ones in the
// order of the slot, and as many as may fail at once. Those that do not answer either come last. They keep it until the
// owners have it. It calls held as Replicate does.
func (c *Core) Spread(id [16]byte, state []byte, held func(holder uint64)) {
	it := item{kind: kindDelta, id: id, body: state}
	encoded := it.encode()
	c.mu.Lock()
	defer c.mu.Unlock()
	now := c.o.Now()
	late := func(s site) uint64 {
		sent, waits := s.peer.out.oldest()
		return flag(waits && now.Sub(sent) >= lateAfter)
	}
	spares := c.sparesLocked(slots.Of(id))
	slices.SortStableFunc(spares, func(a, b site) int { return cmp.Compare(late(a), late(b)) })
	for _, s := range spares[:min(len(spares), c.o.Tolerate)] {
		c.offerLocked(s.peer, entry{encoded: encoded, held: held}, time.Time{})
	}
}

// Mark sends a watermark of a cart to the peers that Replicate sends a change to, with what goes there next, soon at
// the latest. A watermark that was not sent yet is replaced by a later one of its cart.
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
		} else if c.ensureCapacityLocked(p, len(encoded)) && p.out.pushWatermark(id, encoded, now, soon) {
			c.wakeLocked(p)
		}
	})
}

// Offer sends a change of a cart to the peer of a start id, whether that owns the cart or not. Without a link it is lost.
func (c *Core) Offer(peer uint64, id [16]byte, delta []byte) {
	it := item{kind: kindDelta, id: id, body: delta}
	encoded := it.encode()
	c.mu.Lock()
	defer c.mu.Unlock()
	if p := c.linkedLocked(peer); p != nil {
		c.offerLocked(p, entry{encoded: encoded}, time.Time{})
	}
}
