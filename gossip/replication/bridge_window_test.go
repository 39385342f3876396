package replication

import (
	"testing"
	"time"
)

func TestSendWindow(t *testing.T) {
	var g sendWindow
	now := time.Unix(1_700_000_000, 0)
	// keepFull sends a full window per round trip for the duration d, and returns the last round trip. empty is the
	// round trip of the idle path.
	keepFull := func(rate int, empty, d time.Duration) (trip time.Duration) {
		path := slowPath{rate: rate}
		for end := now.Add(d); now.Before(end); {
			f := frame{at: now, inFlight: min(g.size(), maxWindow)}
			trip = max(empty, path.transferTime(f.inFlight))
			now = now.Add(trip)
			g.observe(&f, now)
		}
		return trip.Round(10 * time.Millisecond)
	}
	const empty = 100 * time.Millisecond
	keepFull(1000*megabit, empty, 7*empty)
	expect(t, "fast link is not throttled", g.size() >= maxWindow && !g.limited, true)
	keepFull(1000*megabit, 4*empty, 3*measureFor)
	expect(t, "fast link is not throttled after its latency grew", g.size() >= maxWindow, true)
	g = sendWindow{}
	expect(t, "round trip of a slow link", keepFull(2*megabit, empty, time.Second), empty+maxQueueing)
	expect(t, "round trip after its bandwidth fell", keepFull(megabit/2, empty, 2*time.Second), empty+maxQueueing)
	expect(t, "round trip after an hour", keepFull(megabit/2, empty, time.Hour), empty+maxQueueing+maxRoundTripDrift)
}
