package replication

import (
	"context"
	"time"
)

// The only sign that an envelope was lost is that its answer does not come. But on a narrow link it may just be waiting at a
// bridge, behind the states before it. That bridge alone knows, and tells both regions of the congestion while its link moves.
// Meanwhile no session is given up, no state is taken for lost, and no cart is pulled from elsewhere.
const (
	congestedAfter        = 500 * time.Millisecond // that an envelope takes beyond the round trip of a full link
	congestionNoticeEvery = 500 * time.Millisecond // between two notices of it
	congestionTTL         = time.Second            // after the last notice
	maxCongestion         = 10 * time.Minute       // that anything is waited for: congestion may never end, and hides what is lost
	slowLinkFor           = 5 * time.Second        // after congestion, since repair comes in rounds

	congestedStateWindow = 64 << 10 // takes the place of stateRoom in congestion
	maxPriorityState     = 32 << 10 // bytes of a cart that goes ahead of repair on a narrow link
	maxBases             = 1024     // carts that wait to be sent so to a process; more are left to repair
)

// congestion is the part of a peer that is about congestion.
type congestion struct {
	congestedAt time.Time             // the last notice: on the way to a remote peer, or on the link with a bridge
	bases       map[[16]byte]struct{} // carts that a job is about to send ahead of repair
}

// congested reports whether the link to or from a remote peer is.
func (p *peer) congested(now time.Time) bool { return now.Sub(p.congestedAt) < congestionTTL }

// narrow reports whether it was a short while ago.
func (p *peer) slowLink(now time.Time) bool { return now.Sub(p.congestedAt) < slowLinkFor }

// waited returns for how long something that is expected of the peer since a time could have come.
func (p *peer) waited(since, now time.Time) time.Duration {
	if p.congestedAt.After(since) && now.Sub(since) < maxCongestion {
		since = p.congestedAt
	}
	return now.Sub(since)
}

// measureLink takes what a new acknowledgement of a bridge tells of the link, before the outbox does. The mutex is held.
func (c *Core) measureLinkLocked(p *peer, ack uint64) {
	now, o := c.o.Now(), &p.out
	p.progressAt = now
	o.lanes.window.observe(o.frames.at(int(ack-o.acked()-1)), now)
	p.counters.Dropped += uint64(o.dropLateResponses(now))
	if o.lag(now) > o.lanes.window.target()+congestedAfter && now.Sub(p.congestedAt) >= congestionNoticeEvery {
		p.congestedAt = now
		c.sendCongestionLocked(p, regionHash(c.o.Self.Region))
		c.noteCongestionLocked(p, regionHash(p.info.Region))
	}
}

// takeCongestion takes a peer's notice of congestion. The mutex is not held.
func (c *Core) handleCongestion(p *peer, it *item) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if p.remoteBridge && it.n != regionHash(p.info.Region) {
		c.rejectedEnvelopes++
		return
	}
	c.noteCongestionLocked(p, it.n)
}

// noteCongestion notes that the link to a region by a peer is congested. A bridge tells its region. The mutex is held.
func (c *Core) noteCongestionLocked(via *peer, region uint64) {
	r := c.regionLocked(region)
	if r == nil {
		return
	}
	for _, p := range r.remotes {
		p.congestedAt = c.o.Now()
	}
	if via.remoteBridge {
		for _, p := range c.peers {
			c.sendCongestionLocked(p, region)
		}
	}
}

func (c *Core) sendCongestionLocked(p *peer, region uint64) {
	if p.up && p.wire >= 2 {
		it := item{kind: kindCongestion, n: region}
		c.offerLocked(p, entry{encoded: it.encode()}, time.Time{})
	}
}

// sendBase sends a remote peer a cart of which it lacks what a change builds on, ahead of repair. The mutex is held.
func (c *Core) sendBaseLocked(p *peer, id [16]byte) {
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
		if err == nil && payload != nil && len(payload) <= maxPriorityState { // else repair finds it
			p.counters.StatesSent++
			c.sendRemoteLocked(p, item{kind: kindState, id: id, body: payload}, 0)
		}
	})
}
