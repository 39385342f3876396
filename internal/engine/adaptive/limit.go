package adaptive

import (
	"maps"
	"time"
)

const (
	// maxTolerance is the queue delay that the limit allows. A short queue keeps the server's workers busy.
	maxTolerance = 400 * time.Millisecond

	// The first responses may have queued already. Halving the limit now and then reveals faster ones.
	probeEvery   = 6 * time.Second
	safeFor      = 4 * time.Second
	usualFor     = 20 * time.Second
	rebaseAfter  = 8 * time.Second  // of a delay above the tolerance
	releaseAfter = 10 * time.Second // without a call that had to wait
)

// Options configures a [Limit].
type Options struct {
	Min, Max int
	Timeout  time.Duration // after which the caller gives up on a call
}

// Sample describes a call that succeeded or timed out. Other failures say nothing about a queue.
type Sample struct {
	Kind     string // calls of different kinds may differ in cost
	Took     time.Duration
	InFlight int // when the call began, including itself
}

// Limit is the number of calls that may be in flight. It is not safe for concurrent use.
type Limit struct {
	opts   Options
	bases  map[string]time.Duration // by kind
	window window
	delay  time.Duration // of the previous window

	trend     trend
	resumedAt time.Time // when the latest stall ended

	// The calls in flight when there last was no queue. A run of expensive calls must not cut the limit below that.
	safe   int
	safeAt time.Time

	// The mean response time when there last was no queue, if the base is far below it. If cheap calls are rare, most windows
	// have none, and would show a delay at any limit.
	usual   time.Duration
	usualAt time.Time

	limit    int  // 0 unless it applies
	stalled  bool // it applies only because the server has stopped responding
	neededAt time.Time
	probedAt time.Time
	goodAt   time.Time                // when the delay was last tolerable
	fastest  map[string]time.Duration // since goodAt, by kind
}

// New returns a limit of o.Max.
func New(o Options) *Limit {
	return &Limit{opts: o, bases: make(map[string]time.Duration), fastest: make(map[string]time.Duration)}
}

// Value returns the limit, and whether the server's queue has lowered it.
func (l *Limit) Value(now time.Time) (limit int, lowered bool) {
	if l.limit == 0 || now.Sub(l.neededAt) > releaseAfter {
		return l.opts.Max, false
	}
	return l.limit, true
}

// Exhausted notes that a call has to wait, because the limit is reached.
func (l *Limit) Exhausted(now time.Time) {
	// The calls that waited during a stall all start at its end, which says nothing about the server's queue.
	if now.Sub(l.resumedAt) > l.opts.Timeout {
		l.window.exhausted = true
	}
	if _, lowered := l.Value(now); lowered {
		l.neededAt = now
	}
}

// Expected returns how long a call takes without a queue, and with the queue that the limit allows.
func (l *Limit) Expected(kind string) (least, most time.Duration) {
	return l.bases[kind], l.bases[kind] + l.tolerance()
}

// Delayed reports whether the latest responses suggest a queue, even if the limit does not apply yet.
func (l *Limit) Delayed() bool { return l.delay > l.tolerance()/2 }

// tolerance leaves the slowest kind of call a margin before its timeout.
func (l *Limit) tolerance() time.Duration {
	tolerance := maxTolerance
	for _, base := range l.bases {
		tolerance = min(tolerance, (l.opts.Timeout-base)/3)
	}
	return max(tolerance, maxTolerance/4)
}

// Record adds the sample of a call that has just ended.
func (l *Limit) Record(now time.Time, s Sample) {
	w := &l.window
	stale := now.Sub(w.began) > releaseAfter
	if stale {
		*w = newWindow(now)
	}
	if s.Took >= l.opts.Timeout {
		w.timeouts++
	} else {
		l.learn(s)
	}
	w.add(now, s)
	if w.complete(now) {
		l.conclude(now)
		*w = newWindow(now)
	}
}

// learn updates the fastest responses.
func (l *Limit) learn(s Sample) {
	base, known := l.bases[s.Kind]
	if s.Took < base-maxTolerance/4 {
		l.window.improved = true
	}
	lower(l.bases, s.Kind, s.Took)
	lower(l.fastest, s.Kind, s.Took)
	if !known && l.delay > l.tolerance()/3 { // the call has probably queued, so another kind is the better guess
		for _, base := range l.bases {
			lower(l.bases, s.Kind, base)
		}
	}
}

func lower(minima map[string]time.Duration, kind string, d time.Duration) {
	if least, known := minima[kind]; !known || d < least {
		minima[kind] = d
	}
}

// conclude applies the window that has just ended.
func (l *Limit) conclude(now time.Time) {
	w := &l.window
	_, lowered := l.Value(now)
	delay, bias := w.queueDelay(l.bases)
	w.delay = delay
	if lowered { // the bias would leave workers idle; before that, a growing queue also makes the responses vary
		w.delay -= bias
		w.delay = min(w.delay, l.beyondUsual(now))
	}
	l.delay = w.delay
	l.trend.add(now, w, l.tolerance()/3)
	l.updateSafe(now, delay)
	l.updateUsual(now, delay)
	tolerable := w.delay <= l.tolerance() && !w.allTimedOut()
	if tolerable || !lowered {
		l.goodAt = now
		clear(l.fastest)
	}
	switch {
	case !lowered && l.isQueuing():
		recurring := now.Sub(l.neededAt) <= releaseAfter
		l.stalled = w.allTimedOut() && !l.trend.piledUp(w) && !recurring
		l.neededAt = now
		l.probedAt = now
		l.set(max(l.safe, w.inFlightFor(l.tolerance())))
	case !lowered:
	case l.stalled && w.timeouts == 0:
		l.limit = 0
		l.resumedAt = now
		l.trend = trend{}
	case tolerable:
		l.explore(now)
	case now.Sub(l.goodAt) < rebaseAfter:
		l.set(min(l.limit, max(l.safe, w.inFlightFor(l.tolerance()/2))))
	default:
		maps.Copy(l.bases, l.fastest)
		l.goodAt = now
		clear(l.fastest)
	}
}

func (l *Limit) updateSafe(now time.Time, delay time.Duration) {
	w := &l.window
	if w.improved || w.allTimedOut() {
		l.safe = 0
		return
	}
	if now.Sub(l.safeAt) > safeFor {
		l.safe = 0
	}
	if delay <= l.tolerance()/4 {
		l.safe = int(w.meanInFlight())
		l.safeAt = now
	}
}

func (l *Limit) updateUsual(now time.Time, delay time.Duration) {
	w := &l.window
	noQueue := delay <= l.tolerance()/4 && w.timeouts == 0
	if noQueue && w.hasCheapCall() {
		l.usual = w.meanTook()
		l.usualAt = now
	}
}

// sawCheapCall reports whether usual is current. No probe could then find a much lower base.
func (l *Limit) sawCheapCall(now time.Time) bool { return now.Sub(l.usualAt) <= usualFor }

// beyondUsual returns an upper bound for the window's queue delay.
func (l *Limit) beyondUsual(now time.Time) time.Duration {
	mean := l.window.meanTook()
	if !l.sawCheapCall(now) {
		return mean
	}
	return max(0, mean-l.usual)
}

// explore raises the limit after a window with a tolerable delay, unless it is time to look for a lower base.
func (l *Limit) explore(now time.Time) {
	w := &l.window
	noQueue := w.delay <= l.tolerance()/4
	probeDue := now.Sub(l.probedAt) >= probeEvery && !noQueue && !l.sawCheapCall(now)
	switch {
	case w.improved, probeDue:
		l.probedAt = now
		l.set(min(l.limit, int(w.meanInFlight()/2)))
	case w.latestStart.Before(l.probedAt): // the window does not show the effect yet
	case noQueue:
		l.set(max(l.limit, w.inFlightFor(l.tolerance())+1, int(1.5*w.meanInFlight())+1))
	default:
		l.set(max(l.limit, w.inFlightFor(l.tolerance())+1))
	}
}

func (l *Limit) set(limit int) { l.limit = min(max(limit, l.opts.Min), l.opts.Max) }

// isQueuing reports whether the window shows a queue that needs the limit.
func (l *Limit) isQueuing() bool {
	w := &l.window
	if w.allTimedOut() && w.samples >= minSamples {
		return true
	}
	long := w.delay > 2*l.tolerance()
	return long && (l.trend.growing(w) || w.exhausted)
}
