package replication

import "time"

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
