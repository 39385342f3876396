package replication

import (
	"bytes"
	"context"
	"errors"
	"time"

	"cartd/internal/base/slots"
)

// errDown is the answer to a frame for which there is no link.
var errDown = errors.New("gossip: the link is down")

// maxTodo is how many bytes of a peer's questions wait for their job.
const maxTodo = 8 << 20

// Receive takes a frame that a peer sent. It may be called for one frame of a peer at a time. After an
// error the link is to be closed. The frame is not kept.
func (c *Core) Receive(start uint64, frame []byte) error {
	c.mu.Lock()
	p := c.linked(start)
	if p == nil {
		c.mu.Unlock()
		return errDown
	}
	r := newReader(frame)
	link := p.link
	fresh, err := c.takeHeader(p, &r, len(frame))
	c.mu.Unlock()

	for _, held := range p.reading.held {
		held(start)
	}
	clear(p.reading.held)
	if err != nil || !fresh {
		return err
	}
	todo, err := c.takeItems(p, &r)

	c.mu.Lock()
	for _, slot := range p.reading.slots {
		c.keepForOwners(slot)
	}
	for _, id := range p.reading.states {
		c.stateReceived(p, id)
	}
	for _, slot := range p.reading.refusedSlots {
		p.refusedHere(slot)
	}
	if p.link != link {
		c.mu.Unlock()
		return errDown
	}
	if err != nil {
		p.counters.Malformed++
		p.lastErr = err.Error()
		c.mu.Unlock()
		return err
	}
	p.in.take(p.reading.header.seq, p.reading.refusals)
	p.counters.Refused += uint64(len(p.reading.refusals))
	over := c.dispatch(p, todo)
	c.o.Wake(p.start)
	c.mu.Unlock()
	over.call()
	return nil
}

// Receiving tells that bytes of a frame have come from a bridge of another region, and more are to come.
func (c *Core) Receiving(start uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if p := c.linked(start); p != nil {
		p.moved = c.o.Now()
	}
}

// takeHeader takes all of a frame but its items. What is to be called lies in p.reading then. It
// reports whether the frame has items that did not come before. The mutex is held.
func (c *Core) takeHeader(p *peer, r *reader, size int) (fresh bool, err error) {
	h := &p.reading.header
	p.reading.held = p.reading.held[:0]
	h.wire = p.wire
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
	c.takeClock(p, h, now)
	c.takeDraining(p, h)
	c.takeAck(p, h)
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

func (c *Core) takeClock(p *peer, h *header, now time.Time) {
	if h.echo != 0 {
		p.unechoed = time.Time{}
		if h.echo == p.clock {
			p.roundTrip = now.Sub(p.clockAt)
		}
	}
	if h.clock != 0 {
		p.echo = h.clock
		p.wallClock = reading{clock: time.UnixMilli(int64(h.clock)).Add(p.roundTrip / 2), at: now}
		// An earlier version takes its clock for the wrong one itself, where that is in doubt.
		p.clockSet, p.older = h.clockSet || p.wire < 2, int64(min(h.ran, maxRan))-p.ran
		if !p.remoteBridge {
			c.compareClock(p.wallClock, now)
		}
	}
}

// takeDraining notes whether the peer is about to leave.
func (c *Core) takeDraining(p *peer, h *header) {
	if p.draining == h.draining {
		return
	}
	p.draining = h.draining
	if p.remoteBridge {
		return
	}
	c.updatePlacement()
	if p.draining {
		c.lost(p)
	}
}

// takeAck takes what an acknowledgement says of the items that were sent.
func (c *Core) takeAck(p *peer, h *header) {
	if h.ack <= p.out.acked() {
		return
	}
	if p.remoteBridge {
		c.measureLink(p, h.ack)
	}
	p.reading.held, p.reading.refused = p.out.ack(h, p.reading.held, p.reading.refused[:0])
	if !p.stays() {
		p.reading.held = p.reading.held[:0] // what it holds, it takes with it
	}
	for _, r := range p.reading.refused {
		p.counters.RefusedByPeer++
		if p.remoteBridge {
			c.noteLossVia(p)
			continue
		}
		switch {
		case r.kind == kindDelta && r.lacks:
			c.queuePush(p, r.id)
		case r.kind != kindState: // which is left to a later session
			c.needSync(p, "it refused a change")
		}
		p.refusedThere(slots.Of(r.id))
	}
	c.startPushing(p)
	if p.out.waiting() > 0 {
		c.o.Wake(p.start)
	}
}

// takeItems hands the items of a frame on to Carts. What of it was refused lies in p.reading then. It
// returns the items that are left to do.
func (c *Core) takeItems(p *peer, r *reader) (todo []item, err error) {
	p.reading.refusals = p.reading.refusals[:0]
	p.reading.slots, p.reading.states, p.reading.refusedSlots = p.reading.slots[:0], p.reading.states[:0], p.reading.refusedSlots[:0]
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
				p.refuse(index, true)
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
			c.takeAdvert(p, &it)
		case kindCongestion:
			c.takeCongestion(p, &it)
		case kindEnvelope:
			c.takeEnvelope(p, &it)
		case kindDelta, kindState:
			if it.kind == kindState {
				p.reading.states = append(p.reading.states, it.id)
			}
			if held, lacks := c.o.Carts.Deliver(p.start, it.id, it.body); held {
				p.reading.slots = append(p.reading.slots, slots.Of(it.id))
			} else {
				p.refuse(index, lacks)
				if !lacks || it.kind == kindState {
					p.reading.refusedSlots = append(p.reading.refusedSlots, slots.Of(it.id))
				}
			}
		case kindWatermark:
			c.o.Carts.Mark(p.start, it.id, it.body)
		case kindFetch:
			c.recall(p, it.id, it.n)
		default:
			it.body = bytes.Clone(it.body)
			todo = append(todo, it)
		}
	}
	return todo, r.Err()
}

// refuse notes that an item of the frame that is being read is not held.
func (p *peer) refuse(index int, lacks bool) {
	p.reading.refusals = append(p.reading.refusals, refusal{p.reading.header.seq, index, lacks})
}

// dispatch takes the answers to fetches among the items, and gives the others to a job. The mutex is held.
func (c *Core) dispatch(p *peer, items []item) (over answers) {
	size := 0
	rest := items[:0]
	for _, it := range items {
		if it.kind == kindFetched {
			over = c.fetched(p, &it, over)
			continue
		}
		rest = append(rest, it)
		size += itemOverhead + len(it.body)
	}
	if len(rest) == 0 {
		return over
	}
	if p.queued+size > maxTodo {
		p.counters.Overflows++
		p.counters.Dropped += uint64(len(rest))
		c.abandonSessions(p)
		return over
	}
	p.queued += size
	link, queue := p.link, p.start
	if rest[0].kind == kindFetch { // from another region, so alone; it does not wait while states are loaded
		queue = ^p.start
	}
	c.o.Spawn(queue, func(ctx context.Context) {
		for i := range rest {
			if c.isCurrent(p, link) {
				c.takeRepair(ctx, p, &rest[i])
			}
		}
		c.mu.Lock()
		p.queued -= size
		c.mu.Unlock()
	})
	return over
}

// isCurrent reports whether a link is the present one of a peer.
func (c *Core) isCurrent(p *peer, link uint64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return p.link == link
}
