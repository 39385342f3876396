package replication

import (
	"slices"
	"time"

	"cartd/internal/base/slots"
)

// dropEnvelope counts an item that is dropped. The mutex is held.
func (c *Core) dropEnvelope(r *region) {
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
		x.receipt = c.awaitReceipt(k)
	}
	for _, r := range c.regions {
		if r.reachable() {
			c.sendToRegion(r, &x)
		}
	}
}

// sendToRegion sends an envelope of this process to a region. The mutex is held.
func (c *Core) sendToRegion(r *region, x *envelope) {
	x.to, x.from, x.origin = r.hash, regionHash(c.o.Self.Region), c.o.Self.Start
	if !r.reachable() {
		c.dropEnvelope(r)
		return
	}
	encoded := x.encode()
	r.traffic.Sent++
	r.traffic.BytesOut += uint64(len(encoded))
	c.offerEnvelope(c.nextHop(x, r.via), x, encoded)
}

// offerEnvelope is offer for an envelope on its way out of this region. The mutex is held.
func (c *Core) offerEnvelope(via *peer, x *envelope, encoded []byte) {
	switch {
	case !via.remoteBridge:
		c.offer(via, entry{encoded: encoded}, time.Time{})
	case len(encoded) > MaxPayload:
		via.counters.Dropped++
	case c.makeRoom(via, len(encoded)):
		via.out.pushEnvelope(x, entry{encoded: encoded, at: c.o.Now()})
		c.wake(via)
	}
}

// nextHop returns by whom an envelope goes: best, but who waits to be told that something is held, and has a link with this
// node, is told by that. So it does not wait in vain where another bridge of its region hangs. Anything else keeps to one
// route, for the sake of its order. The mutex is held.
func (c *Core) nextHop(x *envelope, best *peer) *peer {
	if x.item.kind == kindReceipt {
		if p := c.linked(x.process); p != nil && p.remoteBridge {
			return p
		}
	}
	return best
}

// sendRemote sends an item to a process of another region. The mutex is held.
func (c *Core) sendRemote(p *peer, it item, receipt uint64) {
	// Such an answer would come too late, and fill the route each time that the cart is asked for.
	futile := it.kind == kindFetched && len(it.body) > maxPrompt && p.narrow(c.o.Now())
	if p.up && !futile {
		c.sendToRegion(p.region, &envelope{process: p.start, receipt: receipt, durable: true, item: it})
	}
}

// takeEnvelope takes an envelope that a peer sent: for this node, or to be passed on. The mutex is not held.
func (c *Core) takeEnvelope(p *peer, it *item) {
	x, _ := decodeEnvelope(it) // it is valid
	c.mu.Lock()
	r, here := c.relay(p, &x, it)
	if !here {
		c.mu.Unlock()
		return
	}
	r.traffic.Received++
	if x.forOwners() {
		c.mu.Unlock()
		c.arrive(p, r, &x)
		return
	}
	from := c.remote(r, x.origin)
	if from == nil || !from.up {
		c.dropEnvelope(r)
		c.mu.Unlock()
		return
	}
	if x.item.kind == kindReceipt {
		held := c.takeReceipt(from, &x.item)
		c.mu.Unlock()
		if held != nil {
			held(x.origin, r.name)
		}
		return
	}
	if x.pullsBase() && from.narrow(c.o.Now()) {
		c.sendBase(from, x.item.id)
		c.mu.Unlock()
		return
	}
	x.item.body = slices.Clone(x.item.body)
	over := c.dispatch(from, []item{x.item})
	c.mu.Unlock()
	over.call()
}

// relay finds out whether an envelope is for this node, and from which region, and passes it on to others that it is
// for. It goes from a process to a bridge of its region, from there to one of the other region, and from that to
// whom it is for: nowhere else, so that nothing goes round. The mutex is held.
func (c *Core) relay(p *peer, x *envelope, it *item) (from *region, here bool) {
	own := regionHash(c.o.Self.Region)
	if x.to != own {
		c.relayOut(p, x, it)
		return nil, false
	}
	r := c.region(x.from)
	switch {
	case r == nil:
		c.refusedEnvelopes++
		return nil, false
	case p.remoteBridge && regionHash(p.who.Region) != x.from, !p.remoteBridge && x.process != 0 && x.process != c.o.Self.Start:
		r.traffic.Refused++
		return nil, false
	}
	encoded := len(it.body)
	r.traffic.BytesIn += uint64(encoded)
	if !p.remoteBridge || x.process == c.o.Self.Start {
		return r, true
	}
	c.advertise(c.o.Now()) // if there is news: who does not know yet that it can be reached takes nothing from a region
	if x.process == 0 {
		return r, c.relayToOwners(r, slots.Of(x.item.id), entry{encoded: it.encode()})
	}
	if to := c.peer(x.process); to != nil && to.up {
		r.traffic.Relayed++
		c.offer(to, entry{encoded: it.encode()}, time.Time{})
	} else {
		c.dropEnvelope(r)
	}
	return r, false
}

// relayOut passes on an envelope of a peer of this region to another one. The mutex is held.
func (c *Core) relayOut(p *peer, x *envelope, it *item) {
	r := c.region(x.to)
	switch {
	case r == nil:
		c.refusedEnvelopes++
	case p.remoteBridge, x.from != regionHash(c.o.Self.Region), x.origin != p.start:
		r.traffic.Refused++
	case r.link() == nil:
		c.dropEnvelope(r)
	default:
		encoded := it.encode()
		r.traffic.Relayed++
		r.traffic.BytesOut += uint64(len(encoded))
		c.offerEnvelope(c.nextHop(x, r.link()), x, encoded)
	}
}

// relayToOwners sends what came from a region to the live owners of a slot, and reports whether this node is one. The
// mutex is held.
func (c *Core) relayToOwners(r *region, slot int, e entry) (own bool) {
	at := &c.placement
	live := 0
	for _, i := range at.of(slot) {
		p := at.sites[i].peer
		switch {
		case p == nil:
			own = true
		case p.stays():
			r.traffic.Relayed++
			c.offer(p, e, time.Time{})
		default:
			continue
		}
		live++
	}
	if live == 0 {
		c.dropEnvelope(r)
	}
	return own
}

// arrive hands on to Carts what came from another region, and answers. A state, which was for this process alone, goes
// to the other owners. The mutex is not held.
func (c *Core) arrive(p *peer, r *region, x *envelope) {
	held, lacks := c.o.Carts.Arrive(r.name, x.durable, x.item.id, x.item.body)
	slot := slots.Of(x.item.id)
	if held {
		p.reading.slots = append(p.reading.slots, slot)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if from := c.remote(r, x.origin); from != nil && x.item.kind == kindState {
		c.stateReceived(from, x.item.id)
	}
	if held && x.item.kind == kindState {
		c.filledCart(x.item.id)
	}
	if held && x.process != 0 {
		on := *x
		on.process, on.receipt = 0, 0
		c.relayToOwners(r, slot, entry{encoded: on.encode()})
	}
	if x.receipt != 0 {
		reply := item{kind: kindReceipt, n: x.receipt, m: flag(held && !c.draining)}
		c.sendToRegion(r, &envelope{process: x.origin, durable: true, item: reply})
	}
	if lacks {
		reply := item{kind: kindPull, id: x.item.id}
		c.sendToRegion(r, &envelope{process: x.origin, item: reply})
	}
}
