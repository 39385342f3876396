package replication

import (
	"slices"
	"time"

	"cartd/internal/base/slots"
)

// dropEnvelope counts an item that is dropped. The mutex is held.
func (c *Core) dropEnvelopeLocked(r *region) {
	r.traffic.Dropped++
	r.traffic.LastDropped = c.o.Now()
}

// Cross sends a change of a cart to its owners in the other regions: one that is durable here, or one that this region
// cannot hold. It calls held, if not nil, with the start id of each process there that has told within 5 s that it
// holds the change: once each, after Cross has returned, from any goroutine. What goes on the way to a region that
// cannot be reached, repair finds.
func (c *Core) Cross(id [16]byte, delta []byte, durable bool, held func(holder uint64)) {
	var k *pendingReceipt
	if held != nil {
		k = &pendingReceipt{held: func(holder uint64, _ string) { held(holder) }}
	}
	c.sendToRegions(id, delta, durable, k)
}

// CrossAndConfirm is Cross for a whole, durable cart, but calls held with the region of each process that holds it.
func (c *Core) CrossAndConfirm(id [16]byte, state []byte, held func(region string)) {
	c.sendToRegions(id, state, true, &pendingReceipt{held: func(_ uint64, region string) { held(region) }})
}

// sendToRegions sends a change to all that can be reached, and asks for receipts unless k is nil.
func (c *Core) sendToRegions(id [16]byte, delta []byte, durable bool, k *pendingReceipt) {
	x := envelope{durable: durable, item: item{kind: kindDelta, id: id, body: delta}}
	c.mu.Lock()
	defer c.mu.Unlock()
	if k != nil {
		x.receipt = c.awaitReceiptLocked(k)
	}
	for _, r := range c.regions {
		if r.reachable() {
			c.sendToRegionLocked(r, &x)
		}
	}
}

// sendToRegion sends an envelope of this process to a region. The mutex is held.
func (c *Core) sendToRegionLocked(r *region, x *envelope) {
	x.to, x.from, x.origin = r.hash, regionHash(c.o.Self.Region), c.o.Self.Start
	if !r.reachable() {
		c.dropEnvelopeLocked(r)
		return
	}
	encoded := x.encode()
	r.traffic.Sent++
	r.traffic.BytesOut += uint64(len(encoded))
	c.offerEnvelopeLocked(c.nextHopLocked(x, r.via), x, encoded)
}

// offerEnvelope is offer for an envelope on its way out of this region. The mutex is held.
func (c *Core) offerEnvelopeLocked(via *peer, x *envelope, encoded []byte) {
	switch {
	case !via.remoteBridge:
		c.offerLocked(via, entry{encoded: encoded}, time.Time{})
	case len(encoded) > MaxPayload:
		via.counters.Dropped++
	case c.ensureCapacityLocked(via, len(encoded)):
		via.out.pushEnvelope(x, entry{encoded: encoded, at: c.o.Now()})
		c.wakeLocked(via)
	}
}

// nextHop returns by whom an envelope goes: best, but who waits to be told that something is held, and has a link with this
// node, is told by that. So it does not wait in vain where another bridge of its region hangs. Anything else keeps to one
// route, for the sake of its order. The mutex is held.
func (c *Core) nextHopLocked(x *envelope, best *peer) *peer {
	if x.item.kind == kindReceipt {
		if p := c.linkedLocked(x.process); p != nil && p.remoteBridge {
			return p
		}
	}
	return best
}

// sendRemote sends an item to a process of another region. The mutex is held.
func (c *Core) sendRemoteLocked(p *peer, it item, receipt uint64) {
	// Such an answer would come too late, and fill the route each time that the cart is asked for.
	futile := it.kind == kindFetched && len(it.body) > maxPriorityState && p.slowLink(c.o.Now())
	if p.up && !futile {
		c.sendToRegionLocked(p.region, &envelope{process: p.start, receipt: receipt, durable: true, item: it})
	}
}

// takeEnvelope takes an envelope that a peer sent: for this node, or to be passed on. The mutex is not held.
func (c *Core) handleEnvelope(p *peer, it *item) {
	x, _ := decodeEnvelope(it) // it is valid
	c.mu.Lock()
	r, here := c.relayLocked(p, &x, it)
	if !here {
		c.mu.Unlock()
		return
	}
	r.traffic.Received++
	if x.forOwners() {
		c.mu.Unlock()
		c.deliverRemote(p, r, &x)
		return
	}
	from := c.remoteLocked(r, x.origin)
	if from == nil || !from.up {
		c.dropEnvelopeLocked(r)
		c.mu.Unlock()
		return
	}
	if x.item.kind == kindReceipt {
		held := c.handleReceiptLocked(from, &x.item)
		c.mu.Unlock()
		if held != nil {
			held(x.origin, r.name)
		}
		return
	}
	if x.pullsBase() && from.slowLink(c.o.Now()) {
		c.sendBaseLocked(from, x.item.id)
		c.mu.Unlock()
		return
	}
	x.item.body = slices.Clone(x.item.body)
	finished := c.dispatchLocked(from, []item{x.item})
	c.mu.Unlock()
	finished.notify()
}

// relay finds out whether an envelope is for this node, and from which region, and passes it on to others that it is
// for. It goes from a process to a bridge of its region, from there to one of the other region, and from that to
// whom it is for: nowhere else, so that nothing goes round. The mutex is held.
func (c *Core) relayLocked(p *peer, x *envelope, it *item) (from *region, here bool) {
	own := regionHash(c.o.Self.Region)
	if x.to != own {
		c.relayOutLocked(p, x, it)
		return nil, false
	}
	r := c.regionLocked(x.from)
	switch {
	case r == nil:
		c.rejectedEnvelopes++
		return nil, false
	case p.remoteBridge && regionHash(p.info.Region) != x.from, !p.remoteBridge && x.process != 0 && x.process != c.o.Self.Start:
		r.traffic.Refused++
		return nil, false
	}
	encoded := len(it.body)
	r.traffic.BytesIn += uint64(encoded)
	if !p.remoteBridge || x.process == c.o.Self.Start {
		return r, true
	}
	c.advertiseLocked(c.o.Now()) // if there is news: who does not know yet that it can be reached takes nothing from a region
	if x.process == 0 {
		return r, c.relayToOwnersLocked(r, slots.Of(x.item.id), entry{encoded: it.encode()})
	}
	if to := c.peerLocked(x.process); to != nil && to.up {
		r.traffic.Relayed++
		c.offerLocked(to, entry{encoded: it.encode()}, time.Time{})
	} else {
		c.dropEnvelopeLocked(r)
	}
	return r, false
}

// relayOut passes on an envelope of a peer of this region to another one. The mutex is held.
func (c *Core) relayOutLocked(p *peer, x *envelope, it *item) {
	r := c.regionLocked(x.to)
	switch {
	case r == nil:
		c.rejectedEnvelopes++
	case p.remoteBridge, x.from != regionHash(c.o.Self.Region), x.origin != p.start:
		r.traffic.Refused++
	case r.link() == nil:
		c.dropEnvelopeLocked(r)
	default:
		encoded := it.encode()
		r.traffic.Relayed++
		r.traffic.BytesOut += uint64(len(encoded))
		c.offerEnvelopeLocked(c.nextHopLocked(x, r.link()), x, encoded)
	}
}

// relayToOwners sends what came from a region to the live owners of a slot, and reports whether this node is one. The
// mutex is held.
func (c *Core) relayToOwnersLocked(r *region, slot int, e entry) (own bool) {
	at := &c.placement
	live := 0
	for _, i := range at.of(slot) {
		p := at.sites[i].peer
		switch {
		case p == nil:
			own = true
		case p.available():
			r.traffic.Relayed++
			c.offerLocked(p, e, time.Time{})
		default:
			continue
		}
		live++
	}
	if live == 0 {
		c.dropEnvelopeLocked(r)
	}
	return own
}

// arrive hands on to Carts what came from another region, and answers. A state, which was for this process alone, goes
// to the other owners. The mutex is not held.
func (c *Core) deliverRemote(p *peer, r *region, x *envelope) {
	held, needsState := c.o.Carts.Arrive(r.name, x.durable, x.item.id, x.item.body)
	slot := slots.Of(x.item.id)
	if held {
		p.recv.slots = append(p.recv.slots, slot)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if from := c.remoteLocked(r, x.origin); from != nil && x.item.kind == kindState {
		c.stateReceivedLocked(from, x.item.id)
	}
	if held && x.item.kind == kindState {
		c.noteCartFilledLocked(x.item.id)
	}
	if held && x.process != 0 {
		on := *x
		on.process, on.receipt = 0, 0
		c.relayToOwnersLocked(r, slot, entry{encoded: on.encode()})
	}
	if x.receipt != 0 {
		reply := item{kind: kindReceipt, n: x.receipt, m: flag(held && !c.draining)}
		c.sendToRegionLocked(r, &envelope{process: x.origin, durable: true, item: reply})
	}
	if needsState {
		reply := item{kind: kindPull, id: x.item.id}
		c.sendToRegionLocked(r, &envelope{process: x.origin, item: reply})
	}
}
