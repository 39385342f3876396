package overload

import (
	"math"
	"time"
)

const (
	// minQueue is the number of waiting requests that is never overload. A batch job with 64 connections slows down by itself,
	// however much its requests cost. The scheduler can serve a connection twice before a probe.
	minQueue = 150
	// grace is how long a backlog may last before refusals begin. Half a second at twice the capacity takes a second to serve.
	grace = 1250 * time.Millisecond
	// A backlog is draining while it is below this share of its recent peak. The peak decays to the same share each second.
	drainingRatio = 0.8
	// A stall of the process counts as a pause from minPause. It delays refusals by twice its length, up to maxPauseGrace.
	minPause      = 250 * time.Millisecond
	maxPauseGrace = 10 * time.Second
	// calmPeriod is how long the level must be zero until an overload is over.
	calmPeriod = 500 * time.Millisecond
)

// The time between two probes. A node with a short queue needs few.
const calmInterval, busyInterval = 100 * time.Millisecond, 10 * time.Millisecond

// The gains apply to the relative error, which is -1 for an empty queue and 0 at the target.
const (
	proportionalGain = 0.2
	integralGain     = 0.6                    // per second; from maxLevel, refusals end within 2 s
	maxStep          = 200 * time.Millisecond // the longest time that one sample stands for
)

// At writesLevel, all reads and writes are refused. Above it, openings are too.
const firstLevel, writesLevel, maxLevel = 0.5, 1.0, 1.3

// A backlog is cleared by refusing all of it. If it outlasts maxClearing, its clients retry at once and will not go away, so
// the level drops to stormLevel, at which the server still does useful work.
const maxClearing, stormLevel = 3 * time.Second, 0.75

// The number of deferred requests that are released for each probe.
const minBatch, firstBatch, maxBatch = 8, minQueue, maxWaiting

// sample is the result of one probe.
type sample struct {
	at       time.Time     // when the probe arrived
	delay    time.Duration // how long it waited
	ahead    int64         // requests that reached a handler meanwhile
	late     time.Duration // how much later than planned it was sent
	deferred int           // requests that are waiting to be released
}

type state uint8

const (
	calm       state = iota // all requests are admitted
	deferring               // reads and writes wait for their turn
	overloaded              // a share of requests is refused
)

// controller derives the state from samples. It is deterministic.
type controller struct {
	target   time.Duration
	state    state
	previous sample

	graceEnds time.Time
	batch     float64 // how many deferred requests to release now
	peak      float64 // while deferring: the recent maximum of the backlog

	// pacing means that even refusals go out in batches, because they alone would fill the queue.
	pacing      bool
	pacingSince time.Time

	level     float64   // zero unless overloaded
	integral  float64   // while overloaded
	calmSince time.Time // while overloaded: when the level was last above zero
}

// observe updates the state with the next sample.
func (c *controller) observe(s sample) {
	pressure := min(float64(s.delay)/float64(c.target), float64(s.ahead)/minQueue)
	congested := pressure > 1 || s.deferred > minQueue
	pause := s.late
	if !congested {
		pause += s.delay // few requests were ahead, so the process did not run
	}
	if pause >= minPause {
		c.extendGrace(s.at.Add(min(2*pause, maxPauseGrace)))
	}
	if c.defers() {
		growth := clamp(float64(c.target)/float64(s.delay+1), 0.5, 1.5)
		c.batch = clamp(c.batch*growth, minBatch, maxBatch)
	} else {
		c.batch = firstBatch
	}
	switch {
	case c.state == overloaded:
		c.adjustLevel(s, pressure-1)
	case !congested:
		c.state = calm
	case c.state == calm:
		c.state, c.peak = deferring, 0
		c.extendGrace(s.at.Add(grace))
	case c.isStanding(s):
		c.state, c.integral, c.batch = overloaded, firstLevel, firstBatch
		c.adjustLevel(s, max(pressure-1, 0))
	}
	c.previous = s
}

// interval returns the time until the next probe.
func (c *controller) interval() time.Duration {
	if c.state == calm {
		return calmInterval
	}
	return busyInterval
}

// defers reports whether reads and writes must wait for their turn.
func (c *controller) defers() bool { return c.state == deferring || c.pacing }

func (c *controller) extendGrace(until time.Time) {
	if until.After(c.graceEnds) {
		c.graceEnds = until
	}
}

// isStanding tracks the backlog, and reports whether it has outlasted the grace period without draining.
func (c *controller) isStanding(s sample) bool {
	backlog := float64(s.ahead) + float64(s.deferred)
	decay := math.Pow(drainingRatio, s.at.Sub(c.previous.at).Seconds())
	c.peak = max(c.peak*decay, backlog)
	return s.at.After(c.graceEnds) && backlog >= drainingRatio*c.peak
}

// adjustLevel sets the level for a relative error, and ends the overload once it has stayed zero.
func (c *controller) adjustLevel(s sample, excess float64) {
	// A spike is a large error. Integrating all of it would leave the processors idle afterward.
	step := min(s.at.Sub(c.previous.at), maxStep)
	c.integral = clamp(c.integral+integralGain*step.Seconds()*min(excess, 1), 0, maxLevel)
	// Only the integral reaches openings, so a spike does not turn buyers away.
	level := clamp(c.integral+proportionalGain*excess, 0, max(c.integral, writesLevel))
	saturated := min(level, c.level) >= writesLevel && excess > 0
	if !c.pacing {
		c.pacingSince = s.at
	}
	// Without a margin, the requests of one large batch would end the pacing, and return all at once.
	backlogged := float64(s.deferred) > c.batch/4
	c.level, c.pacing = level, saturated || backlogged
	switch {
	case c.pacing && s.at.Sub(c.pacingSince) < maxClearing:
		c.level = max(c.level, writesLevel)
	case c.pacing:
		c.level = max(c.level, stormLevel)
	}
	switch {
	case c.level > 0:
		c.calmSince = s.at
	case s.at.Sub(c.calmSince) >= calmPeriod:
		c.state = calm
	}
}

func clamp(value, low, high float64) float64 { return min(max(value, low), high) }
