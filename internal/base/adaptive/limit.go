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
	opts      Options
	baselines baselines
	window    window
	delay     time.Duration // of the previous window

	// slowdown is the part of the response time beyond the base that a trial could not reduce. It is no queue.
	slowdown time.Duration
	trial    *trial // nil unless a cut is being tested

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
}

// New returns a limit of o.Max.
func New(o Options) *Limit {
	return &Limit{opts: o, baselines: make(baselines)}
}

// Clone returns a copy that adapts independently.
func (l *Limit) Clone() *Limit {
	c := *l
	c.baselines = maps.Clone(l.baselines)
	c.window = l.window.clone()
	if t := l.trial; t != nil {
		c.trial = &trial{first: t.first, before: t.before.clone(), after: t.after.clone()}
	}
	return &c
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
	least = l.baselines[kind].base + l.slowdown
	return least, least + l.tolerance()
}

// Delayed reports whether the latest responses suggest a queue, even if the limit does not apply yet.
func (l *Limit) Delayed() bool { return l.delay > l.tolerance()/2 }

// tolerance leaves the slowest kind of call a margin before its timeout.
func (l *Limit) tolerance() time.Duration {
	tolerance := maxTolerance
	for _, b := range l.baselines {
		tolerance = min(tolerance, (l.opts.Timeout-b.base-l.slowdown)/3)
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

	timedOut := s.Took >= l.opts.Timeout
	if !timedOut {
		l.learn(s)
	}
	if l.trial != nil {
		l.trial.add(now, s, timedOut)
	}
	w.add(now, s, timedOut)
	if s.Took >= l.baselines.slowestLatest()/50 {
		w.costly++
	}

	if w.complete(now, l.opts.Timeout) {
		l.conclude(now)
		*w = newWindow(now)
	}
}

// learn updates the baseline of the sample's kind.
func (l *Limit) learn(s Sample) {
	b, known := l.baselines[s.Kind]
	if !known {
		l.baselines[s.Kind] = baseline{base: l.firstBase(s), latest: s.Took}
		return
	}

	if s.Took < b.base-max(maxTolerance/4, b.jitter) {
		l.window.improved = true
	}
	b.add(s.Took)
	l.baselines[s.Kind] = b
}

// firstBase returns the base of a new kind.
func (l *Limit) firstBase(s Sample) time.Duration {
	base := s.Took
	if l.delay > l.tolerance()/3 { // the call has probably queued, so another kind is the better guess
		for _, other := range l.baselines {
			base = min(base, other.base)
		}
	}
	return base
}

// conclude applies the window that has just ended.
func (l *Limit) conclude(now time.Time) {
	w := &l.window
	_, lowered := l.Value(now)

	excess := w.excess(l.baselines)
	l.slowdown = min(l.slowdown, excess.mean())
	w.delay = max(0, excess.least-l.slowdown)
	if lowered {
		// If costs vary, even the cheapest of a few calls costs more than the base. That bias would leave workers idle.
		bias := (excess.mean() - excess.least) / time.Duration(excess.count)
		w.delay = max(0, w.delay-bias)
		w.delay = min(w.delay, l.beyondUsual(now))
	}
	l.updateSafe(now, excess.least)
	l.updateUsual(now, excess.least)
	w.lasting = min(w.delay, l.delay)
	l.delay = w.delay
	l.trend.add(now, w, l.tolerance()/3)

	switch {
	case lowered:
		l.adjust(now)
	case l.isQueuing():
		l.begin(now)
	default:
		l.trial = nil
	}
}

// begin makes the limit apply.
func (l *Limit) begin(now time.Time) {
	w := &l.window
	recurring := now.Sub(l.neededAt) <= releaseAfter
	l.stalled = w.allTimedOut() && !l.trend.piledUp(w) && !recurring
	if l.trend.piledUp(w) { // the slowdown may have been the start of this queue
		w.delay += l.slowdown
		l.slowdown = 0
	}

	l.neededAt = now
	l.probedAt = now
	l.set(max(l.safe, w.inFlightFor(l.tolerance())))

	l.trial = newTrial(now, w)
	l.trial.first = true
}

func (l *Limit) end() {
	l.limit = 0
	l.trend = trend{}
}

// adjust changes or ends a limit that applies.
func (l *Limit) adjust(now time.Time) {
	w := &l.window
	if l.stalled && w.timeouts == 0 {
		l.end()
		l.resumedAt = now
		return
	}
	if futile := l.judgeTrial(now); futile {
		return
	}

	tolerable := w.delay <= l.tolerance() && !w.allTimedOut()
	if tolerable {
		l.trial = nil
		l.explore(now)
		return
	}

	if l.trial == nil {
		l.trial = newTrial(now, w)
	}
	l.set(min(l.limit, max(l.safe, w.inFlightFor(l.tolerance()/2))))
}

// judgeTrial applies the verdict of the trial, if there is one. If the first cut was futile, the limit ends at once. After a later
// one, it rises step by step, because the queue that it has shortened before may still be there.
func (l *Limit) judgeTrial(now time.Time) (futile bool) {
	t := l.trial
	if t == nil || l.window.allTimedOut() {
		l.trial = nil
		return false
	}

	v, ok := t.judge(now, l.baselines)
	if !ok {
		return false
	}

	l.trial = nil
	if v.futile {
		l.slowdown = v.excess
	}
	if v.futile && t.first {
		l.end()
	}
	return v.futile
}

// explore raises the limit after a window with a tolerable delay, unless it is time to look for a lower base.
func (l *Limit) explore(now time.Time) {
	w := &l.window
	noQueue := w.delay <= l.tolerance()/4
	mayHideLowerBase := !noQueue && w.delay > w.jitter(l.baselines) && !l.sawCheapCall(now)
	probeDue := now.Sub(l.probedAt) >= probeEvery && mayHideLowerBase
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

	noise := min(3*w.jitter(l.baselines), l.opts.Timeout/2) // the delay that a run of expensive calls can explain
	long := w.delay > 2*l.tolerance() && w.lasting >= noise
	return long && (l.trend.growing(w) || w.exhausted)
}
