package replication

import (
	"bytes"
	"context"
	"errors"
	"time"

	"cartd/internal/base/slots"
)

// errDown is returned by Receive for a frame from a peer whose link is not up.
var errDown = errors.New("gossip: the link is down")

// maxQueuedBytes limits the size of a peer's repair messages and remote fetches that wait to be processed in jobs.
const maxQueuedBytes = 8 << 20

// Receive processes a frame from the peer with the given start id. Calls for the same peer must not overlap. If Receive
// returns an error, the caller must close the link. It does not retain frame.
func (c *Core) Receive(start uint64, frame []byte) error {
	c.mu.Lock()
	p := c.linkedLocked(start)
	if p == nil {
		c.mu.Unlock()
		return errDown
	}
	r := newReader(frame)
	link := p.generation
	fresh, err := c.handleHeaderLocked(p, &r, len(frame))
	c.mu.Unlock()

	// Report the changes that the peer has acknowledged. The callbacks, like the delivery of items below, lock carts.
	// Both must run without c.mu, because a writer holds its cart's lock when it calls Replicate.
	for _, held := range p.recv.held {
		held(start)
	}
	clear(p.recv.held)
	if err != nil || !fresh {
		return err
	}

	// A new link can start in the middle of an earlier item than the one being assembled. If both have the same cart and
	// length, their parts would form a payload that was never sent.
	if p.recv.header.seq == 1 {
		clear(p.recv.assemblies[:])
	}
	todo, err := c.handleItems(p, &r)

	// Account for the delivered items even if the link has since failed, because this node has them either way. Changes
	// in a slot that it does not own must reach the owners, and fetches must find them here until then.
	c.mu.Lock()
	for _, slot := range p.recv.slots {
		c.keepForOwnersLocked(slot)
		c.claimSlotLocked(slot)
	}
	for _, id := range p.recv.states {
		c.stateReceivedLocked(p, id)
	}
	for _, slot := range p.recv.rejectedSlots {
		p.noteRejectedLocally(slot)
	}
	rejectedLocalChange := len(p.recv.rejectedSlots) > 0 && !p.remoteBridge
	if c.usesLog && rejectedLocalChange { // otherwise the current session would count the rejected changes as received
		c.markNeedsSyncLocked(p, "this node rejected a change")
	}

	// Each link numbers its frames anew, so recording this frame on a newer link would acknowledge a different one.
	if p.generation != link {
		c.mu.Unlock()
		return errDown
	}
	if err != nil {
		p.counters.Malformed++
		p.lastErr = err.Error()
		c.mu.Unlock()
		return err
	}

	// Only now may Next acknowledge the frame. The sender counts this node as a holder of every change in it that is not
	// rejected, so the frame's number and its rejections are recorded together.
	p.in.record(p.recv.header.seq, p.recv.rejections)
	p.counters.Refused += uint64(len(p.recv.rejections))
	finished := c.dispatchLocked(p, todo)
	c.o.Wake(p.start)
	c.mu.Unlock()

	finished.notify()
	return nil
}

// Receiving reports that part of a frame has arrived from a remote bridge. This keeps a slow link from being considered
// stale while it transfers a large frame.
func (c *Core) Receiving(start uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if p := c.linkedLocked(start); p != nil {
		p.progressAt = c.o.Now()
	}
}

// handleHeaderLocked decodes and processes a frame's header. It reports whether the frame is the next in sequence, so
// that its items must be processed. It leaves the callbacks of acknowledged items in p.recv.held, for the caller to
// invoke after unlocking.
func (c *Core) handleHeaderLocked(p *peer, r *reader, size int) (fresh bool, err error) {
	h := &p.recv.header
	p.recv.held = p.recv.held[:0]
	r.header(h)
	if r.Err() == nil && h.ack > p.out.seq {
		r.Failf("frame %d is acknowledged, after %d were sent", h.ack, p.out.seq)
	}
	if r.Err() != nil {
		p.counters.Malformed++
		p.lastErr = r.Err().Error()
		return false, r.Err()
	}
	now := c.o.Now()
	p.heard = now
	p.counters.FramesReceived++
	p.counters.BytesReceived += uint64(size)
	p.in.confirm(h.acked)
	c.handleClockLocked(p, h, now)
	c.handleDrainingLocked(p, h)
	c.handleAckLocked(p, h)
	if p.in.ackDue || p.echo != 0 {
		c.o.Wake(p.start)
	}

	switch {
	case h.seq == 0:
		return false, nil
	case h.seq <= p.in.received:
		p.counters.Duplicates++
		p.in.ackDue = true
		c.o.Wake(p.start)
		return false, nil
	case h.seq > p.in.received+1:
		p.counters.Gaps++
		return false, nil
	}
	p.exchanged = now
	return true, nil
}

func (c *Core) handleClockLocked(p *peer, h *header, now time.Time) {
	if h.echo != 0 {
		p.unechoed = time.Time{}
		if h.echo == p.clock {
			p.roundTrip = now.Sub(p.clockAt)
		}
	}
	if h.clock != 0 {
		p.echo = h.clock
		p.wallClock = clockReading{clock: time.UnixMilli(int64(h.clock)).Add(p.roundTrip / 2), at: now}
		p.clockStepped = h.clockStepped
		p.uptimeLead = int64(min(h.uptime, maxUptime)) - p.uptime
		if !p.remoteBridge {
			c.clockRange.include(p.wallClock)
			c.compareClockLocked(p.wallClock, now)
		}
	}
}

// handleDrainingLocked applies the header's draining flag. If it has changed for a peer in this region, placement is
// recomputed.
func (c *Core) handleDrainingLocked(p *peer, h *header) {
	if p.draining == h.draining {
		return
	}
	p.draining = h.draining
	if p.remoteBridge {
		return
	}
	c.updatePlacementLocked()
	if p.draining {
		c.reportLostLocked(p)
	}
}

// handleAckLocked processes a header's acknowledgement. It collects the callbacks of accepted items in p.recv.held, and
// follows up on rejected items by pushing the whole cart or scheduling repair.
func (c *Core) handleAckLocked(p *peer, h *header) {
	if h.ack <= p.out.acked() {
		return
	}
	if p.remoteBridge {
		c.measureLinkLocked(p, h.ack)
	}
	p.recv.held, p.recv.rejected = p.out.ack(h, p.recv.held, p.recv.rejected[:0])
	if !p.available() {
		p.recv.held = p.recv.held[:0] // a draining peer does not count as a holder
	}
	for _, r := range p.recv.rejected {
		p.counters.RefusedByPeer++
		if p.remoteBridge {
			c.noteLossViaLocked(p)
			continue
		}
		switch {
		case r.kind == kindDelta && r.needsState:
			c.queuePushLocked(p, r.id)
		case r.kind != kindState || c.usesLog: // otherwise a rejected state is left to a routine session
			c.markNeedsSyncLocked(p, "the peer rejected a change")
		}
		p.noteRejectedByPeer(slots.Of(r.id))
	}
	c.startPushingLocked(p)
	if p.out.waiting() > 0 {
		c.o.Wake(p.start)
	}
}

// handleItems decodes the items of a frame, passes payloads to Carts and records rejections in p.recv. It returns the
// repair messages and fetch responses, which the caller must pass to dispatchLocked.
func (c *Core) handleItems(p *peer, r *reader) (todo []item, err error) {
	p.recv.rejections = p.recv.rejections[:0]
	p.recv.slots = p.recv.slots[:0]
	p.recv.states = p.recv.states[:0]
	p.recv.rejectedSlots = p.recv.rejectedSlots[:0]
	var it item
	for index := 0; len(r.Rest()) > 0; index++ {
		if index == maxItems {
			r.Failf("more than %d items", maxItems)
			break
		}
		r.item(&it)
		if r.Err() != nil {
			break
		}
		if it.kind == kindPart {
			encoded, last, whole := p.assemblyOf(&it).add(&it)
			if last && !whole {
				p.reject(rejection{index: index, needsState: true})
			}
			if encoded == nil {
				continue
			}
			inner := newReader(encoded)
			inner.item(&it)
			inner.End()
			if it.kind == kindPart {
				inner.Failf("a part of parts")
			}
			if inner.Err() != nil {
				return todo, inner.Err()
			}
		}
		if !it.allowedOnLink(p.remoteBridge) {
			r.Failf("an item of kind %d on a link", it.kind)
			break
		}
		switch it.kind {
		case kindAdvert:
			c.handleAdvert(p, &it)
		case kindCongestion:
			c.handleCongestion(p, &it)
		case kindEnvelope:
			c.handleEnvelope(p, &it)
		case kindDelta, kindState:
			c.handlePayload(p, &it, index)
		case kindWatermark:
			c.o.Carts.Mark(p.start, it.id, it.body)
		case kindFetch:
			c.serveFetch(p, it.id, it.n)
		case kindLoad:
			c.serveWithVerdict(p, it.id, it.n)
		default:
			it.body = bytes.Clone(it.body)
			todo = append(todo, it)
		}
	}
	return todo, r.Err()
}

// handlePayload passes the delta or state at index in the current frame to Carts, and records the outcome in p.recv.
func (c *Core) handlePayload(p *peer, it *item, index int) {
	if it.kind == kindState {
		p.recv.states = append(p.recv.states, it.id)
	}
	held, needsState := c.o.Carts.Deliver(p.start, it.id, it.body)
	if held {
		p.recv.slots = append(p.recv.slots, slots.Of(it.id))
		return
	}
	p.reject(rejection{index: index, needsState: needsState})
	stateFollows := needsState && it.kind == kindDelta
	if !stateFollows {
		p.recv.rejectedSlots = append(p.recv.rejectedSlots, slots.Of(it.id))
	}
}

// reject records the rejection of an item in the current frame.
func (p *peer) reject(r rejection) {
	r.seq = p.recv.header.seq
	p.recv.rejections = append(p.recv.rejections, r)
}

// dispatchLocked processes the fetch responses, answers and claims among items immediately, and queues a job for the other items. If too
// much is already queued, it drops those items and abandons the repair sessions with p. It returns the fetches that
// have ended.
func (c *Core) dispatchLocked(p *peer, items []item) (finished finishedFetches) {
	size := 0
	queued := items[:0]
	for _, it := range items {
		switch it.kind {
		case kindFetched:
			finished = c.handleFetchedLocked(p, &it, finished)
		case kindAnswer:
			c.handleAnswerLocked(p, &it)
		case kindClaim:
			p.setClaim(it.body)
		default:
			queued = append(queued, it)
			size += itemOverhead + len(it.body)
		}
	}
	if len(queued) == 0 {
		return finished
	}
	if p.queued+size > maxQueuedBytes {
		p.counters.Overflows++
		p.counters.Dropped += uint64(len(queued))
		c.abandonSessionsLocked(p)
		return finished
	}
	p.queued += size
	link, queue := p.generation, p.start
	switch queued[0].kind { // items from a remote region are dispatched alone
	case kindFetch: // it must not wait for repair to load states
		queue = ^p.start
	case kindQuery: // it may take long, and must delay neither fetches nor repair
		queue = p.region.hash
	}
	c.o.Spawn(queue, func(ctx context.Context) {
		for i := range queued {
			if c.isCurrent(p, link) {
				c.handleRepair(ctx, p, &queued[i])
			}
		}
		c.mu.Lock()
		p.queued -= size
		c.mu.Unlock()
	})
	return finished
}

// isCurrent reports whether p.generation still equals link, which means that the link has not changed since that value
// was read.
func (c *Core) isCurrent(p *peer, link uint64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return p.generation == link
}

// inbox tracks the frames received from a peer on the current link.
type inbox struct {
	received uint64 // high-water mark: all frames up to this number have been processed
	ackDue   bool   // an acknowledgement must be sent

	// rejections lists the rejected items in ascending order. Each stays until the peer confirms that it received the
	// acknowledgement of the item's frame.
	rejections []rejection
}

// record notes that frame seq, which must be in.received+1, has been processed with the given rejections.
func (in *inbox) record(seq uint64, rejected []rejection) {
	in.received = seq
	in.rejections = append(in.rejections, rejected...)
	in.ackDue = true
}

// confirm drops the rejections of frames up to acked, the highest acknowledgement that the peer has received.
func (in *inbox) confirm(acked uint64) {
	if len(in.rejections) > maxRejections {
		in.ackDue = true // the last acknowledgement could not list all rejections
	}
	n := 0
	for n < len(in.rejections) && in.rejections[n].seq <= acked {
		n++
	}
	in.rejections = in.rejections[n:]
	if len(in.rejections) == 0 {
		in.rejections = nil
	}
}

// acknowledgement returns the frame number to acknowledge and the rejections to send with it. If there are more than
// maxRejections, it acknowledges only the frames whose rejections all fit.
func (in *inbox) acknowledgement() (ack uint64, rejected []rejection) {
	if len(in.rejections) <= maxRejections {
		return in.received, in.rejections
	}
	n := maxRejections
	for in.rejections[n-1].seq == in.rejections[maxRejections].seq {
		n--
	}
	return in.rejections[maxRejections].seq - 1, in.rejections[:n]
}
