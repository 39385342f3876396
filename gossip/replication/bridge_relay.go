package replication

import (
	"slices"
	"time"

	"cartd/internal/base/pack"
	"cartd/internal/base/slots"
)

// dropEnvelopeLocked counts a dropped envelope in r's statistics.
func (c *Core) dropEnvelopeLocked(r *region) {
	r.traffic.Dropped++
	r.traffic.LastDropped = c.o.Now()
}

// Cross sends a change of a cart to its owners in all reachable remote regions. Either the change is durable in this
// region, or durable is false because this region cannot form a write quorum. Unreachable regions get the change later
// through repair.
//
// If held is not nil, it is called with the start id of each remote process that confirms within 5 s that it holds the
// change. It is called once per process, after Cross has returned, from any goroutine.
func (c *Core) Cross(id [16]byte, delta []byte, durable bool, held func(holder uint64)) {
	if !durable { // this node may become the only holder in its region
		c.claimCart(id)
	}
	var k *pendingReceipt
	if held != nil {
		k = &pendingReceipt{held: func(holder uint64, _ string) { held(holder) }}
	}
	c.sendToRegions(envelope{durable: durable, item: item{kind: kindDelta, id: id, body: delta}}, k)
}

// CrossAndConfirm is like [Core.Cross], but sends a whole durable cart and calls held with the region of each process
// that holds it.
func (c *Core) CrossAndConfirm(id [16]byte, state []byte, held func(region string)) {
	k := &pendingReceipt{held: func(_ uint64, region string) { held(region) }}
	c.sendToRegions(envelope{durable: true, item: item{kind: kindDelta, id: id, body: state}}, k)
}

// sendToRegions sends a change to every reachable remote region. If k is not nil, it requests receipts.
func (c *Core) sendToRegions(x envelope, k *pendingReceipt) {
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

// sendToRegionLocked sets this process as the sender of x and sends x to the region r. It drops x if r is unreachable.
func (c *Core) sendToRegionLocked(r *region, x *envelope) {
	x.to = r.hash
	x.from = regionHash(c.o.Self.Region)
	x.origin = c.o.Self.Start
	if !r.reachable() {
		c.dropEnvelopeLocked(r)
		return
	}
	encoded := x.encode()
	r.traffic.Sent++
	r.traffic.BytesOut += uint64(len(encoded))
	c.offerEnvelopeLocked(c.nextHopLocked(x, r.via), x, encoded)
}

// offerEnvelopeLocked queues an outbound envelope for its next hop, via. If via is a remote bridge, the envelope waits
// in a lane. As with offerLocked, a full outbox drops its backlog.
func (c *Core) offerEnvelopeLocked(via *peer, x *envelope, encoded []byte) {
	switch {
	case !via.remoteBridge:
		c.offerLocked(via, entry{encoded: encoded}, time.Time{})
	case len(encoded) > MaxPayload:
		via.counters.Dropped++
	default:
		if x.asksToHold() {
			via.counters.Dropped += uint64(via.out.dropLateHolds(c.o.Now()))
		}
		if !c.ensureCapacityLocked(via, len(encoded)) {
			return
		}
		via.out.pushEnvelope(x, entry{encoded: encoded, at: c.o.Now()})
		c.wakeLocked(via)
	}
}

// nextHopLocked returns the peer through which to send x, which is normally best. A receipt for a remote bridge that is
// linked with this node goes directly to that bridge, so that it arrives even if the other bridge of that region hangs.
// All other envelopes use one route, to stay in order.
func (c *Core) nextHopLocked(x *envelope, best *peer) *peer {
	if x.item.kind == kindReceipt {
		if p := c.linkedLocked(x.process); p != nil && p.remoteBridge {
			return p
		}
	}
	return best
}

// sendRemoteLocked sends an item to the remote process p, if p is reachable. A receipt number other than 0 requests a
// receipt.
func (c *Core) sendRemoteLocked(p *peer, it item, receipt uint64) {
	// On a slow link, a large fetch response would arrive too late, and would clog the link every time the cart is
	// requested.
	futile := it.kind == kindFetched && len(it.body) > maxPriorityState && p.slowLink(c.o.Now())
	if p.up && !futile {
		c.sendToRegionLocked(p.region, &envelope{process: p.start, receipt: receipt, durable: true, item: it})
	}
}

// handleEnvelope processes an envelope received from p. It delivers the envelope on this node, relays it, or both.
func (c *Core) handleEnvelope(p *peer, it *item) {
	x, _ := decodeEnvelope(it) // validated when the frame was read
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
	var finished finishedFetches
	switch {
	case x.pullsBase() && from.slowLink(c.o.Now()):
		c.sendBaseLocked(from, x.item.id)
	case x.pullsBase() && c.usesLog: // a session's pull would get only the unsaved changes
		c.queuePushLocked(from, x.item.id)
	default:
		x.item.body = slices.Clone(x.item.body)
		finished = c.dispatchLocked(from, []item{x.item})
	}
	c.mu.Unlock()
	finished.notify()
}

// relayLocked relays an envelope from p to its other recipients. It returns the source region, and whether this node is
// itself a recipient.
//
// An envelope may travel only from its sender to a bridge of the same region, from there to a bridge of the destination
// region, and from there to its recipients. Any other hop is rejected, which prevents loops.
func (c *Core) relayLocked(p *peer, x *envelope, it *item) (from *region, here bool) {
	own := regionHash(c.o.Self.Region)
	if x.to != own {
		c.relayOutLocked(p, x, it)
		return nil, false
	}
	r := c.regionLocked(x.from)
	if r == nil {
		c.rejectedEnvelopes++
		return nil, false
	}
	wrongSource := p.remoteBridge && regionHash(p.info.Region) != x.from
	wrongRecipient := !p.remoteBridge && x.process != 0 && x.process != c.o.Self.Start
	if wrongSource || wrongRecipient {
		r.traffic.Refused++
		return nil, false
	}
	r.traffic.BytesIn += uint64(len(it.body))
	if !p.remoteBridge || x.process == c.o.Self.Start {
		return r, true
	}
	c.advertiseLocked(c.o.Now()) // send due adverts first: a peer drops envelopes from a region until it has a route there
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

// relayOutLocked relays an envelope from p to a remote region over this bridge's own link. It rejects the envelope
// unless p is in this region and is the original sender.
func (c *Core) relayOutLocked(p *peer, x *envelope, it *item) {
	r := c.regionLocked(x.to)
	fromSender := !p.remoteBridge && x.from == regionHash(c.o.Self.Region) && x.origin == p.start
	switch {
	case r == nil:
		c.rejectedEnvelopes++
	case !fromSender:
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

// relayToOwnersLocked sends an envelope that came from the region r to the other live owners of a slot. It reports
// whether this node is an owner too.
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
		c.noteDropLocked(r, advertiseLoss)
	}
	return own
}

// deliverRemote passes a payload from a remote region to Carts. It sends back a receipt if one was requested, and a
// pull if the payload's base is missing. A state that was addressed to this process alone is also relayed to the cart's
// other owners.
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
	if !held && !needsState {
		c.noteDropLocked(r, keepLossLocal)
	}
	if held && x.item.kind == kindState {
		c.noteCartFilledLocked(x.item.id)
	}

	if held && x.process != 0 {
		toOwners := *x
		toOwners.process, toOwners.receipt = 0, 0
		c.relayToOwnersLocked(r, slot, entry{encoded: toOwners.encode()})
	}

	// The receipt counts toward a write's durability, so a node that is about to stop does not report the change as held.
	if x.receipt != 0 {
		reply := item{kind: kindReceipt, n: x.receipt, m: flag(held && !c.draining)}
		c.sendToRegionLocked(r, &envelope{process: x.origin, durable: true, item: reply})
	}
	if needsState {
		reply := item{kind: kindPull, id: x.item.id}
		c.sendToRegionLocked(r, &envelope{process: x.origin, item: reply})
	}
}

// envelope wraps an item for delivery to a remote region. It is addressed either to one process or to all owners of the
// item's cart.
type envelope struct {
	to      uint64 // regionHash of the destination region
	process uint64 // start id of the recipient, or 0 for all owners of the cart
	from    uint64 // regionHash of the source region
	origin  uint64 // start id of the sender
	receipt uint64 // receipt number that a holder must send back, or 0 for none
	durable bool   // the payload is durable in the source region; see also pullsBase
	item    item   // the wrapped item
}

// relayable reports whether items of kind k may be sent to a remote region in an envelope.
func (k kind) relayable() bool {
	switch k {
	case kindWatermark, kindPart, kindAdvert, kindEnvelope, kindCongestion, kindLoad, kindClaim:
		return false
	}
	return true
}

// encode returns the wire encoding of the envelope. The cart id appears only once, in the outer item.
func (x *envelope) encode() []byte {
	it := x.wrap()
	return it.encode()
}

// wrap converts the envelope to an item of kindEnvelope.
func (x *envelope) wrap() item {
	b := make([]byte, 0, 4*9+1+3*9+len(x.item.body))
	b = pack.AppendUint(b, x.from)
	b = pack.AppendUint(b, x.origin)
	b = pack.AppendUint(b, x.receipt)
	b = pack.AppendBool(b, x.durable)
	b = pack.AppendUint(b, uint64(x.item.kind))
	b = pack.AppendUint(b, x.item.n)
	b = pack.AppendUint(b, x.item.m)
	b = append(b, x.item.body...)
	return item{kind: kindEnvelope, id: x.item.id, n: x.to, m: x.process, body: b}
}

// decodeEnvelope decodes and validates an item of kindEnvelope. The body of the wrapped item aliases it.body.
func decodeEnvelope(it *item) (envelope, error) {
	r := newReader(it.body)
	x := envelope{to: it.n, process: it.m, from: r.Uint(), origin: r.Uint(), receipt: r.Uint(), durable: r.Bool()}
	k := r.Uint()
	if !knownKind(k) || !kind(k).relayable() {
		r.Failf("item kind %d cannot be relayed between regions", k)
	}
	x.item = item{kind: kind(k), id: it.id, n: r.Uint(), m: r.Uint(), body: r.Rest()}
	switch {
	case r.Err() != nil:
	case x.from == x.to:
		r.Failf("envelope has the same source and destination region")
	case x.origin == 0:
		r.Failf("envelope has no sender")
	case x.process == 0 && !x.forOwners():
		r.Failf("item kind %d cannot be addressed to all owners", k)
	case !x.item.hasOnlyOwnFields() || !x.item.valid():
		r.Failf("invalid item in envelope: kind %d, n=%d, m=%d, body of %d bytes", k, x.item.n, x.item.m, len(x.item.body))
	}
	return x, r.Err()
}

// forOwners reports whether the envelope carries a delta or a state. Only these may be addressed to all owners of a
// cart.
func (x *envelope) forOwners() bool { return x.item.kind == kindDelta || x.item.kind == kindState }

// asksToHold reports whether the envelope has a change that is not durable, and whose sender waits for a receipt.
func (x *envelope) asksToHold() bool { return x.item.kind == kindDelta && !x.durable && x.receipt != 0 }

// pullsBase reports whether the envelope requests a cart because the base of a delta is missing. Such a pull has
// durable unset, which distinguishes it from the pulls of a repair session.
func (x *envelope) pullsBase() bool { return x.item.kind == kindPull && !x.durable }

// hasOnlyOwnFields reports whether all fields that the item's kind does not use are zero.
func (it *item) hasOnlyOwnFields() bool {
	var set fields
	if it.id != [16]byte{} {
		set |= hasID
	}
	if it.n != 0 {
		set |= hasN
	}
	if it.m != 0 {
		set |= hasM
	}
	if len(it.body) > 0 {
		set |= hasBody
	}
	return set&^fieldsOf[it.kind] == 0
}
