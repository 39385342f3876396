package replication

import (
	"time"
)

// offer puts an encoded item into the outbox of a peer, if there is room. The mutex is held.
func (c *Core) offerLocked(p *peer, e entry, due time.Time) {
	if c.ensureCapacityLocked(p, len(e.encoded)) {
		c.sendLocked(p, e, due)
	}
}

// send puts an encoded item into the outbox of a peer, in parts where it is long. The mutex is held.
func (c *Core) sendLocked(p *peer, e entry, due time.Time) {
	e.at = c.o.Now()
	switch {
	case len(e.encoded) > MaxPayload:
		p.counters.Dropped++
	case len(e.encoded) > maxPiece:
		p.out.pushParts(e, due)
		c.wakeLocked(p)
	case p.out.push(e, due):
		c.wakeLocked(p)
	}
}

// makeRoom reports whether there is room for an encoded item of so many bytes, after it has dropped
// what waits where there was none. What repair sends goes without: it bounds itself.
func (c *Core) ensureCapacityLocked(p *peer, encoded int) bool {
	if p.out.hasCapacity(encoded) {
		return true
	}
	p.counters.Overflows++
	p.counters.Dropped += uint64(p.out.dropWaiting())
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

// Next appends the next frame for a peer to b and returns both, or b as it was if there is nothing to
// send. Where again is not 0, it wants to be called after that time even if Wake is not.
func (c *Core) Next(start uint64, b []byte) (frame []byte, again time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.linkedLocked(start)
	if p == nil {
		return b, 0
	}
	now := c.o.Now()
	beat := !now.Before(p.heartbeatAt)
	full, again := p.out.ready(now)
	if !full && !beat && !p.in.ackDue && p.echo == 0 {
		return b, again
	}
	full = p.out.canSend()

	h := header{wire: p.wire, acked: p.out.acked(), echo: p.echo, draining: c.draining}
	h.ack, h.rejections = p.in.acknowledgement()
	if full {
		h.seq = p.out.seq + 1
		p.exchanged = now
	}
	if beat {
		h.clock, h.uptime, h.clockStepped = c.heartbeatLocked(p, now), uint64(p.uptime), c.clockSteppedLocked(now, c.o.Wall())
	}
	p.in.ackDue, p.echo = false, 0

	size := len(b)
	b = appendHeader(b, &h)
	if full {
		before := p.out.sent
		b = p.out.fill(b, now)
		p.counters.ItemsSent += uint64(p.out.sent - before)
	}
	p.counters.FramesSent++
	p.counters.BytesSent += uint64(len(b) - size)
	_, again = p.out.ready(now)
	return b, again
}

// beat returns the clock to be sent.
func (c *Core) heartbeatLocked(p *peer, now time.Time) uint64 {
	p.heartbeatAt = now.Add(heartbeatEvery)
	p.clock = uint64(max(1, c.o.Wall().UnixMilli()))
	p.clockAt = now
	if p.unechoed.IsZero() {
		p.unechoed = now
	}
	return p.clock
}

// sendItem sends an item of repair. The mutex is held.
func (c *Core) sendItemLocked(p *peer, it item) {
	if p.region != nil {
		c.sendRemoteLocked(p, it, 0)
		return
	}
	c.sendLocked(p, entry{encoded: it.encode()}, time.Time{})
}
