package adaptive

import "time"

const (
	minRises    = 3
	riseTimeout = 10 * time.Second
	// A run of expensive calls also raises the delay. Unlike a queue, it is short, and leaves the calls in flight about the same.
	minTrendSamples = 16
	minPileUp       = 1.5 // factor
	minPiledCalls   = 4
)

// trend recognizes a queue that keeps growing. It starts over whenever the delay is gone or stays the same for long.
type trend struct {
	rises    int
	samples  int
	inFlight float64       // at the start
	level    time.Duration // the delay at its latest change
	at       time.Time     // of the start or the latest rise
}

// add applies a window. Changes of the delay below step are noise.
func (t *trend) add(now time.Time, w *window, step time.Duration) {
	t.samples += w.samples
	switch {
	case w.delay < step, now.Sub(t.at) > riseTimeout:
		*t = trend{inFlight: w.meanInFlight(), level: w.delay, at: now}
	case w.delay < t.level-step:
		t.rises = max(0, t.rises-1)
		t.level = w.delay
	case w.delay >= t.level+step:
		t.rises++
		t.level = w.delay
		t.at = now
	}
}

// growing reports whether the queue has been growing up to the latest window.
func (t *trend) growing(latest *window) bool {
	return t.rises >= minRises && t.samples >= minTrendSamples && t.piledUp(latest)
}

func (t *trend) piledUp(latest *window) bool {
	return latest.meanInFlight() >= minPileUp*t.inFlight+minPiledCalls
}
