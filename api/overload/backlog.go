package overload

import (
	"math"
	"time"
)

const (
	// minQueue is the number of waiting requests that is never overload. A batch job with 64 connections slows down by itself,
	// however much its requests cost. The scheduler can serve a connection twice before a probe.
	minQueue = 150
	// grace is how long a backlog may last before it is sustained. Half a second at twice the capacity takes a second to serve.
	grace = 1250 * time.Millisecond
	// A backlog is draining while it is below this share of its recent peak. The peak decays to the same share each second.
	drainingRatio = 0.8
	// A stall of the process counts as a pause from minPause. It extends the grace by twice its length, up to maxPauseGrace.
	minPause      = 250 * time.Millisecond
	maxPauseGrace = 10 * time.Second
	// calmPeriod is how long a sustained backlog must be gone until it is over.
	calmPeriod = 500 * time.Millisecond
)

// backlog distinguishes sustained overload from bursts and pauses. The zero value has no backlog.
type backlog struct {
	present   bool
	seenAt    time.Time // when it was last present
	peak      float64
	graceEnds time.Time
	since     time.Time // when it became sustained; zero unless it is
}

func (b *backlog) sustained() bool { return !b.since.IsZero() }

// observe applies a sample. waiting is the length of the queue, and target the longest normal delay of a probe.
func (b *backlog) observe(s sample, waiting int, target time.Duration) {
	congested := s.delay > target && s.ahead > minQueue
	wasPresent := b.present
	b.present = congested || waiting > minQueue

	pause := s.late
	if !b.present {
		pause += s.delay // few requests were ahead, so the process did not run
	}
	if pause >= minPause {
		b.extendGrace(s.at.Add(min(2*pause, maxPauseGrace)))
	}

	switch {
	case !b.present:
		if s.at.Sub(b.seenAt) >= calmPeriod {
			b.since = time.Time{}
		}
		return
	case b.sustained():
	case !wasPresent:
		b.peak = 0
		b.extendGrace(s.at.Add(grace))
	case b.isStanding(s, waiting):
		b.since = s.at
	}
	b.seenAt = s.at
}

func (b *backlog) extendGrace(until time.Time) {
	if until.After(b.graceEnds) {
		b.graceEnds = until
	}
}

// isStanding tracks the peak, and reports whether the backlog has outlasted the grace period without draining.
func (b *backlog) isStanding(s sample, waiting int) bool {
	size := float64(s.ahead) + float64(waiting)
	decay := math.Pow(drainingRatio, s.at.Sub(b.seenAt).Seconds())
	b.peak = max(b.peak*decay, size)
	return s.at.After(b.graceEnds) && size >= drainingRatio*b.peak
}
