package replication

import (
	"time"
)

// offerLocked queues an encoded item for p, subject to the outbox's limit. If the outbox is full, its unsent items are
// dropped first, and e is dropped too if it still does not fit.
func (c *Core) offerLocked(p *peer, e entry, due time.Time) {
	if c.ensureCapacityLocked(p, len(e.encoded)) {
		c.sendLocked(p, e, due)
	}
}

// sendLocked queues an encoded item for p without checking the outbox's limit. It splits an item larger than maxPiece
// into parts, and drops one larger than MaxPayload.
func (c *Core) sendLocked(p *peer, e entry, due time.Time) {
	e.at = c.o.Now()
	switch {
	case len(e.encoded) > MaxPayload:
		p.counters.Dropped++
	case len(e.encoded) > maxPiece:
		p.out.pushParts(e, due)
		c.wakeLocked(p)
	default:
		if wake := p.out.push(e, due); wake {
			c.wakeLocked(p)
		}
	}
}

// ensureCapacityLocked reports whether an item of the given encoded size fits in p's outbox. If the outbox is full, it
// first drops all unsent items and schedules repair to recover them. Repair messages skip this check, because repair
// limits its own traffic.
func (c *Core) ensureCapacityLocked(p *peer, encoded int) bool {
	if p.out.hasCapacity(encoded) {
		return true
	}
	p.counters.Overflows++
	p.counters.Dropped += uint64(p.out.dropWaiting())
	p.claimSent = false
	c.noteLossViaLocked(p)
	if !p.remoteBridge {
		c.abandonSessionsLocked(p)
		c.markNeedsSyncLocked(p, "the outbox for the peer overflowed")
	}
	return p.out.hasCapacity(encoded)
}

func (c *Core) wakeLocked(p *peer) {
	if p.up {
		c.o.Wake(p.start)
	}
}

// Next appends the next frame for the peer with the given start id to b, and returns the extended slice. If there is
// nothing to send, it returns b unchanged. If again is not 0, the caller must call Next after that delay, even without
// a call to Wake.
func (c *Core) Next(start uint64, b []byte) (frame []byte, again time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.linkedLocked(start)
	if p == nil {
		return b, 0
	}
	now := c.o.Now()
	heartbeatDue := !now.Before(p.heartbeatAt)
	headerDue := heartbeatDue || p.in.ackDue || p.echo != 0
	itemsDue, again := p.out.ready(now)
	if !itemsDue && !headerDue {
		return b, again
	}
	hasItems := p.out.canSend() // items that are not due yet share the frame

	h := header{acked: p.out.acked(), echo: p.echo, draining: c.draining}
	h.ack, h.rejections = p.in.acknowledgement()
	if hasItems {
		h.seq = p.out.seq + 1
		p.exchanged = now
	}
	if heartbeatDue {
		h.clock = c.heartbeatLocked(p, now)
		h.uptime = uint64(p.uptime)
		h.clockStepped = c.clockSteppedLocked(now, c.o.Wall())
	}
	p.in.ackDue = false
	p.echo = 0

	size := len(b)
	b = appendHeader(b, &h)
	if hasItems {
		before := p.out.sent
		b = p.out.fill(b, now)
		p.counters.ItemsSent += uint64(p.out.sent - before)
	}
	p.counters.FramesSent++
	p.counters.BytesSent += uint64(len(b) - size)
	_, again = p.out.ready(now)
	return b, again
}

// heartbeatLocked records that a heartbeat is being sent to p, schedules the next one, and returns the clock value for
// the header.
func (c *Core) heartbeatLocked(p *peer, now time.Time) uint64 {
	p.heartbeatAt = now.Add(heartbeatEvery)
	p.clock = uint64(max(1, c.o.Wall().UnixMilli()))
	p.clockAt = now
	if p.unechoed.IsZero() {
		p.unechoed = now
	}
	return p.clock
}

// sendItemLocked sends a repair message or fetch item to p, in an envelope if p is in a remote region.
func (c *Core) sendItemLocked(p *peer, it item) {
	if p.region != nil {
		c.sendRemoteLocked(p, it, 0)
		return
	}
	c.sendLocked(p, entry{encoded: it.encode()}, time.Time{})
}
