package replication

import (
	"context"
	"time"
)

// The only sign of a lost envelope is a missing response. On a slow link between regions, however, the envelope may
// merely be queued at a bridge behind earlier states. Only that bridge can see the queue, so it sends congestion
// notices to both regions for as long as the link makes progress. During congestion, repair sessions do not time out,
// states are not considered lost, and a pulled cart is not requested from another remote peer.
const (
	congestedAfter        = 500 * time.Millisecond // delay beyond the target round trip that counts as congestion
	congestionNoticeEvery = 500 * time.Millisecond // minimum interval between congestion notices
	congestionTTL         = time.Second            // how long a link counts as congested after the last notice
	maxCongestion         = 10 * time.Minute       // longest extension of a timeout; congestion may never end, and hides losses
	slowLinkFor           = 5 * time.Second        // how long a link counts as slow after a notice; spans the gaps between repair rounds

	congestedStateWindow = 64 << 10 // replaces stateWindow during congestion
	maxPriorityState     = 32 << 10 // largest cart, in bytes, that may overtake repair on a slow link
	maxBases             = 1024     // most base carts queued for one peer; the rest are left to repair
)

// congestion is a peer's state for handling congested links between regions.
type congestion struct {
	congestedAt time.Time             // time of the last notice about the route to this remote peer or the link to this bridge
	bases       map[[16]byte]struct{} // carts that sendBaseLocked has queued to be sent ahead of repair
}

// congested reports whether the link to or from a remote peer is currently congested.
func (p *peer) congested(now time.Time) bool { return now.Sub(p.congestedAt) < congestionTTL }

// slowLink reports whether the link to or from a remote peer was congested within the last slowLinkFor.
func (p *peer) slowLink(now time.Time) bool { return now.Sub(p.congestedAt) < slowLinkFor }

// waited returns the time from since to now, for use in timeouts on responses from p. Each congestion notice restarts
// the count, until maxCongestion has passed in total.
func (p *peer) waited(since, now time.Time) time.Duration {
	if p.congestedAt.After(since) && now.Sub(since) < maxCongestion {
		since = p.congestedAt
	}
	return now.Sub(since)
}

// measureLinkLocked uses a new acknowledgement from the remote bridge p to update the link's send window and drop
// expired fetch responses. If the backlog is too old, it notifies both regions of congestion. It must run before the
// outbox processes the acknowledgement, which removes the measured frame.
func (c *Core) measureLinkLocked(p *peer, ack uint64) {
	now, o := c.o.Now(), &p.out
	p.progressAt = now
	o.lanes.window.observe(o.frames.at(int(ack-o.acked()-1)), now)
	p.counters.Dropped += uint64(o.dropLateResponses(now))
	congested := o.lag(now) > o.lanes.window.target()+congestedAfter
	noticeDue := now.Sub(p.congestedAt) >= congestionNoticeEvery
	if congested && noticeDue {
		p.congestedAt = now
		c.sendCongestionLocked(p, regionHash(c.o.Self.Region))
		c.noteCongestionLocked(p, regionHash(p.info.Region))
	}
}

// handleCongestion processes a congestion notice from p. A remote bridge may report congestion only for its own region.
func (c *Core) handleCongestion(p *peer, it *item) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if p.remoteBridge && it.n != regionHash(p.info.Region) {
		c.rejectedEnvelopes++
		return
	}
	c.noteCongestionLocked(p, it.n)
}

// noteCongestionLocked marks all processes in the region with the given hash as congested. If via is a remote bridge,
// this node is a bridge and also sends the notice to its own region.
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
	if p.up {
		it := item{kind: kindCongestion, n: region}
		c.offerLocked(p, entry{encoded: it.encode()}, time.Time{})
	}
}

// sendBaseLocked sends a whole cart, ahead of repair traffic, to a remote peer that is missing the base of a delta. The
// cart is loaded in a job.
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
		loaded := err == nil && payload != nil
		if loaded && len(payload) <= maxPriorityState { // otherwise the cart is left to repair
			p.counters.StatesSent++
			c.sendRemoteLocked(p, item{kind: kindState, id: id, body: payload}, 0)
		}
	})
}

const (
	maxQueueing = 150 * time.Millisecond // target for the queueing delay that data in flight adds to the round trip
	minWindow   = 8 << 10                // smallest send window, in bytes
	maxGrowth   = 4                      // largest growth factor per round trip; a link may pass a burst that it cannot sustain
	windowTTL   = 10 * time.Second       // how long a capacity estimate is kept while the window is underused
	limitedFor  = time.Minute            // how long a link counts as bandwidth-limited after a late frame

	// A link's latency can grow, so its base round trip is measured again in every period of measureFor. A queue that
	// never empties looks like higher latency and would grow with every period, so maxRoundTripDrift bounds the
	// increase.
	measureFor        = 30 * time.Second
	maxRoundTripDrift = 300 * time.Millisecond
)

// sendWindow estimates, from the timing of acknowledgements, how many bytes should be in flight on a link to a remote
// region. Any excess would wait in network buffers, where urgent items cannot overtake it. Because the estimate is
// based on delay, links that share a network path together keep its queue short.
type sendWindow struct {
	capacity int // bytes in flight that result in the target round trip
	at       time.Time

	lateAt  time.Time // when a frame last exceeded the target round trip
	limited bool      // lateAt is within the last limitedFor

	// Minimum round trips: over the link's lifetime, in the current period, and in the current and previous periods.
	shortest, current, recent time.Duration
	began                     time.Time // start of the current period
}

// size returns how many bytes may be in flight.
func (g *sendWindow) size() int { return max(minWindow, g.capacity) }

// target returns the desired round trip of a fully used link: its base round trip plus maxQueueing.
func (g *sendWindow) target() time.Duration {
	return min(g.recent, g.shortest+maxRoundTripDrift) + maxQueueing
}

// observe updates the estimate with the frame f, which was acknowledged at now.
func (g *sendWindow) observe(f *frame, now time.Time) {
	trip := max(now.Sub(f.at), time.Microsecond)
	if g.began.IsZero() {
		g.shortest, g.current = trip, trip
	}
	if now.Sub(g.began) >= measureFor {
		g.recent = g.current
		g.current = trip
		g.began = now
	}
	g.shortest = min(g.shortest, trip)
	g.current = min(g.current, trip)
	g.recent = min(g.recent, trip)

	late := trip > g.target()
	if late {
		g.lateAt = now
	}
	g.limited = now.Sub(g.lateAt) < limitedFor
	growth := min(maxGrowth, float64(g.target())/float64(trip))
	estimate := int(float64(f.inFlight) * growth)
	mayShrink := late || now.Sub(g.at) >= windowTTL
	if estimate >= g.capacity || mayShrink {
		g.capacity, g.at = estimate, now
	}
}
