package adaptive

import (
	"math"
	"time"
)

// A window ends after minWindow if it has minSamples, and otherwise after maxWindow.
const (
	minWindow, maxWindow = 400 * time.Millisecond, 2 * time.Second
	minSamples           = 4
)

// window sums up consecutive samples.
type window struct {
	began       time.Time
	latestStart time.Time // of the call that ended last
	samples     int
	timeouts    int
	inFlight    int
	took        time.Duration
	kinds       map[string]durations
	improved    bool // a response was much faster than its base
	exhausted   bool // a call had to wait

	delay time.Duration // set when it ends
}

type durations struct {
	count      int
	sum, least time.Duration
}

func (d durations) mean() time.Duration { return d.sum / time.Duration(d.count) }

func newWindow(now time.Time) window { return window{began: now, kinds: make(map[string]durations)} }

func (w *window) add(now time.Time, s Sample) {
	w.samples++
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

func (w *window) complete(now time.Time) bool {
	if w.samples >= minSamples {
		return now.Sub(w.began) >= minWindow
	}
	return now.Sub(w.began) >= maxWindow
}

// queueDelay estimates the delay that all calls had in common. It ignores a kind that takes almost no time, because the server
// may answer that without queuing.
//
// If costs vary, even the cheapest of a few calls costs more than the base. bias estimates that part of the delay.
func (w *window) queueDelay(bases map[string]time.Duration) (delay, bias time.Duration) {
	mean := w.meanTook()
	excess := durations{least: math.MaxInt64}
	for kind, d := range w.kinds {
		if d.mean() < mean/10 {
			continue
		}
		excess.count += d.count
		excess.sum += d.sum - time.Duration(d.count)*bases[kind]
		excess.least = min(excess.least, d.least-bases[kind])
	}
	count := time.Duration(excess.count)
	return excess.least, min(excess.least, (excess.sum/count-excess.least)/count)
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
