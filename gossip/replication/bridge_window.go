package replication

import "time"

const (
	maxQueueing = 150 * time.Millisecond // that what is in flight is to add to the round trip
	minWindow   = 8 << 10                // bytes that any link is taken to carry
	maxGrowth   = 4                      // of the window in a round trip: a link may let a burst pass that it does not sustain
	windowTTL   = 10 * time.Second       // while less is sent than it allows
	limitedFor  = time.Minute            // after a frame was late

	// A link may become longer, so its round trip is measured anew all the time. A queue that never empties looks the
	// same, and would grow with each measurement: hence the bound.
	measureFor        = 30 * time.Second
	maxRoundTripDrift = 300 * time.Millisecond
)

// sendWindow finds out from acknowledgements how much the link to another region carries. Whatever is sent beyond that
// waits in buffers of the network, where nothing can overtake it. As it goes by delay, links that share a path keep one
// short queue between them.
type sendWindow struct {
	capacity int // bytes that take the target round trip
	at       time.Time

	lateAt  time.Time // when a frame took longer than that
	limited bool      // that is not long ago

	// The shortest round trips: of the link, of the present measurement, and of that and the one before.
	shortest, current, recent time.Duration
	began                     time.Time // the present measurement
}

// size is how many bytes are to be in flight.
func (g *sendWindow) size() int { return max(minWindow, g.capacity) }

// target is the round trip of a link that is full.
func (g *sendWindow) target() time.Duration {
	return min(g.recent, g.shortest+maxRoundTripDrift) + maxQueueing
}

// observe takes a frame that was acknowledged just now.
func (g *sendWindow) observe(f *frame, now time.Time) {
	trip := max(now.Sub(f.at), time.Microsecond)
	if g.began.IsZero() {
		g.shortest, g.current = trip, trip
	}
	if now.Sub(g.began) >= measureFor {
		g.recent, g.current, g.began = g.current, trip, now
	}
	g.shortest, g.current, g.recent = min(g.shortest, trip), min(g.current, trip), min(g.recent, trip)

	late := trip > g.target()
	if late {
		g.lateAt = now
	}
	g.limited = now.Sub(g.lateAt) < limitedFor
	carries := int(float64(f.inFlight) * min(maxGrowth, float64(g.target())/float64(trip)))
	if carries >= g.capacity || late || now.Sub(g.at) >= windowTTL {
		g.capacity, g.at = carries, now
	}
}
