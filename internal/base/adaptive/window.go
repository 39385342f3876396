package adaptive

import (
	"maps"
	"math"
	"time"
)

// A window ends after minWindow if it has minSamples costly calls. Otherwise it ends after maxWindow or half of the timeout,
// whichever is longer.
const (
	minWindow, maxWindow = 400 * time.Millisecond, 2 * time.Second
	minSamples           = 4
)

// window sums up consecutive samples.
type window struct {
	began       time.Time
	latestStart time.Time // of the call that ended last
	samples     int
	costly      int // samples that took more than a tiny part of the slowest kind's time
	timeouts    int
	inFlight    int
	took        time.Duration
	kinds       map[string]durations
	improved    bool // a response was much faster than its base
	exhausted   bool // a call had to wait

	// These are set when it ends.
	delay   time.Duration
	lasting time.Duration // the part of delay that the previous window had too
}

type durations struct {
	count      int
	sum, least time.Duration
}

func (d durations) mean() time.Duration { return d.sum / time.Duration(d.count) }

func newWindow(now time.Time) window { return window{began: now, kinds: make(map[string]durations)} }

func (w *window) clone() window {
	c := *w
	c.kinds = maps.Clone(w.kinds)
	return c
}

func (w *window) add(now time.Time, s Sample, timedOut bool) {
	w.samples++
	if timedOut {
		w.timeouts++
	}
	w.latestStart = now.Add(-s.Took)
	w.inFlight += s.InFlight
	w.took += s.Took

	d := w.kinds[s.Kind]
	if d.count == 0 || s.Took < d.least {
		d.least = s.Took
	}
	d.count++
	d.sum += s.Took
	w.kinds[s.Kind] = d
}

func (w *window) complete(now time.Time, timeout time.Duration) bool {
	if w.costly >= minSamples {
		return now.Sub(w.began) >= minWindow
	}
	return now.Sub(w.began) >= max(maxWindow, timeout/2)
}

// isTrivial reports whether calls took almost no time, compared with the window. The server may answer those without queuing.
func (w *window) isTrivial(d durations) bool { return d.mean() < w.meanTook()/10 }

// excess returns by how much the calls exceeded their bases. It ignores trivial kinds.
func (w *window) excess(all baselines) durations {
	excess := durations{least: math.MaxInt64}
	for kind, d := range w.kinds {
		if w.isTrivial(d) {
			continue
		}

		base := all[kind].base
		excess.count += d.count
		excess.sum += d.sum - time.Duration(d.count)*base
		excess.least = min(excess.least, d.least-base)
	}
	return excess
}

// jitter returns the largest jitter of the window's kinds.
func (w *window) jitter(all baselines) (jitter time.Duration) {
	for kind := range w.kinds {
		jitter = max(jitter, all[kind].jitter)
	}
	return jitter
}

// hasCheapCall reports whether a call took almost no time, compared with the others of its kind.
func (w *window) hasCheapCall() bool {
	for _, d := range w.kinds {
		if d.least < d.mean()/10 {
			return true
		}
	}
	return false
}

func (w *window) meanTook() time.Duration { return w.took / time.Duration(w.samples) }

func (w *window) allTimedOut() bool { return w.timeouts == w.samples }

func (w *window) meanInFlight() float64 { return float64(w.inFlight) / float64(w.samples) }

// inFlightFor estimates how many calls in flight would have caused the given queue delay.
func (w *window) inFlightFor(delay time.Duration) int {
	if w.allTimedOut() { // the real delay is unknown
		return int(w.meanInFlight() / 2)
	}
	took := max(w.meanTook(), time.Millisecond)
	wanted := max(took-w.delay, 0) + delay
	return int(w.meanInFlight() * float64(wanted) / float64(took))
}
