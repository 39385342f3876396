package replication

import (
	"context"
	"time"
)

// Nothing tells that a crossing was lost but that its answer does not come. On a narrow way it may just be waiting at a
// bridge, for as long as the states before it take. That bridge alone knows, and says so to both regions while its link moves:
// the way is jammed. Meanwhile no session is given up, no state is taken for lost, and no cart is asked for elsewhere.
const (
	jamAfter  = 500 * time.Millisecond // that a crossing takes beyond the round trip of a full way
	jamEvery  = 500 * time.Millisecond // between two words of it
	jamLasts  = time.Second            // after the last word
	maxJam    = 10 * time.Minute       // that anything is waited for: a jam may never end, and hides what is lost
	narrowFor = 5 * time.Second        // after a jam, since repair comes in rounds

	jamRoom   = 64 << 10 // takes the place of stateRoom in a jam
	maxPrompt = 32 << 10 // bytes of a cart that goes ahead of repair on a narrow way
	maxBases  = 1024     // carts that wait to be sent so to a process; more are left to repair
)

// jam is the part of a peer that is about jams.
type jam struct {
	jammedAt time.Time             // the last word of one: on the way to a remote peer, or on the link with a bridge
	bases    map[[16]byte]struct{} // carts that a job is about to send ahead of repair
}

// jammed reports whether the way to or from a remote peer is.
func (p *peer) jammed(now time.Time) bool { return now.Sub(p.jammedAt) < jamLasts }

// narrow reports whether it was a short while ago.
func (p *peer) narrow(now time.Time) bool { return now.Sub(p.jammedAt) < narrowFor }

// waited returns for how long something that is expected of the peer since a time could have come.
func (p *peer) waited(since, now time.Time) time.Duration {
	if p.jammedAt.After(since) && now.Sub(since) < maxJam {
		since = p.jammedAt
	}
	return now.Sub(since)
}

// gaugeWay takes what a new acknowledgement of a bridge tells of the way, before the outbox does. The mutex is held.
func (c *Core) gaugeWay(p *peer, ack uint64) {
	now, o := c.o.Now(), &p.out
	p.moved = now
	o.lanes.gauge.observe(o.frames.at(int(ack-o.acked()-1)), now)
	p.counters.Dropped += uint64(o.dropLateAnswers(now))
	if o.lag(now) > o.lanes.gauge.target()+jamAfter && now.Sub(p.jammedAt) >= jamEvery {
		p.jammedAt = now
		c.tellJam(p, regionHash(c.o.Self.Region))
		c.noteJam(p, regionHash(p.who.Region))
	}
}

// takeJam takes a peer's word of a jam. The mutex is not held.
func (c *Core) takeJam(p *peer, it *item) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if p.abroad && it.n != regionHash(p.who.Region) {
		c.refusedCrossings++
		return
	}
	c.noteJam(p, it.n)
}

// noteJam notes that the way to a region by a peer is jammed. A bridge tells its region. The mutex is held.
func (c *Core) noteJam(via *peer, region uint64) {
	r := c.region(region)
	if r == nil {
		return
	}
	for _, p := range r.remotes {
		p.jammedAt = c.o.Now()
	}
	if via.abroad {
		for _, p := range c.peers {
			c.tellJam(p, region)
		}
	}
}

func (c *Core) tellJam(p *peer, region uint64) {
	if p.up && p.wire >= 2 {
		it := item{kind: kindJam, n: region}
		c.offer(p, entry{encoded: it.encode()}, time.Time{})
	}
}

// sendBase sends a remote peer a cart of which it lacks what a change builds on, ahead of repair. The mutex is held.
func (c *Core) sendBase(p *peer, id [16]byte) {
	if _, found := p.bases[id]; found || len(p.bases) == maxBases {
		return
	}
	if p.bases == nil {
		p.bases = make(map[[16]byte]struct{})
	}
	p.bases[id] = struct{}{}
	c.o.Spawn(^p.start, func(ctx context.Context) {
		c.mu.Lock()
		delete(p.bases, id)
		c.mu.Unlock()
		payload, err := c.o.Carts.Durable(ctx, id)
		c.mu.Lock()
		defer c.mu.Unlock()
		if err == nil && payload != nil && len(payload) <= maxPrompt { // else repair finds it
			p.counters.StatesSent++
			c.sendRemote(p, item{kind: kindState, id: id, body: payload}, 0)
		}
	})
}
