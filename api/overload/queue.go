package overload

import "time"

// Limits on waiting requests that apply even during a burst. A request must have time left to send its body.
const (
	maxWaiting = 20_000
	// MaxDelay is the longest wait in any case, apart from one pause of the process.
	MaxDelay = 5 * time.Second
	// longPause is the time between two probes from which the process is taken to have been suspended.
	longPause = 2 * time.Second
)

const (
	// maxTarget is the delay of a probe that the size of a batch aims for. Purchases wait that long for each of their steps.
	maxTarget = 30 * time.Millisecond
	minBatch  = 8
	// refusalsPerRelease paces the refusals. Clients that retry at once could otherwise use up all of the processors' time.
	refusalsPerRelease = 8
	// saturatedDelay is the delay of a probe from which openings may be refused.
	saturatedDelay = 250 * time.Millisecond
)

// The time between two probes. A node without a backlog needs few.
const calmInterval, busyInterval = 100 * time.Millisecond, 10 * time.Millisecond

// queue holds reads and writes while there is a backlog, and releases a batch of them after each probe. It is deterministic, and not
// safe for concurrent use.
type queue struct {
	maxDelay time.Duration
	backlog  backlog
	early    earlyRefusals
	waiters  []waiter // oldest first
	batch    float64
	probedAt time.Time // when the latest probe arrived

	// These describe the time since the latest probe.
	probeDelay time.Duration
	waited     time.Duration // by the last request that was released
	refusing   bool          // a request had waited too long, or was refused early
	bypassed   int           // reads and writes that were admitted without waiting
}

type waiter struct {
	priority Priority
	since    time.Time
	patient  bool // see [Request]
	excused  bool // since was moved past a pause
	decide   func(Decision)
}

// Decision says whether a request may proceed.
type Decision struct {
	Admitted bool
	// Wait is how long the client of a refused request should wait, in place of a wait in the queue. It is usually zero.
	Wait time.Duration
}

var admission, refusal = Decision{Admitted: true}, Decision{}

func (q *queue) target() time.Duration { return min(q.maxDelay, maxTarget) }

// interval returns the time until the next probe.
func (q *queue) interval() time.Duration {
	if q.backlog.present || q.backlog.sustained() {
		return busyInterval
	}
	return calmInterval
}

// add queues a read or a write, or decides on it at once.
func (q *queue) add(w waiter) {
	switch {
	case !q.backlog.present:
		w.decide(admission)
	case len(q.waiters) >= maxWaiting:
		w.decide(refusal)
	default:
		q.waiters = append(q.waiters, w)
		q.shorten(w.since)
	}
}

// shorten refuses requests early, as far as that is allowed. It takes the oldest, which would be overdue next. Refusing the newest
// would shorten no wait if their clients came back at once.
func (q *queue) shorten(now time.Time) {
	for q.backlog.sustained() && len(q.waiters) > shortQueue && q.early.allow(now) {
		w := q.waiters[0]
		q.waiters = q.waiters[1:]

		if !w.patient {
			w.decide(refusal)
			continue
		}

		waited := now.Sub(w.since)
		w.decide(Decision{Wait: max(q.early.wait-waited, 0)})
	}
}

// bypass reports whether a request that does not wait is admitted. Reads and writes get as many places as the queue does, and
// further ones unless requests have waited too long. Openings are refused only if the smallest batch brings no relief.
func (q *queue) bypass(p Priority) bool {
	if p == Essential || !q.backlog.sustained() {
		return true
	}
	saturated := q.probeDelay > saturatedDelay
	if p == Opening {
		return !saturated || q.batch > minBatch
	}
	q.bypassed++
	tooSlow := q.refusing || q.probeDelay > min(q.maxDelay, saturatedDelay/2)
	return !tooSlow || q.bypassed <= int(q.batch)
}

// observe applies a probe's sample, and releases the next batch.
func (q *queue) observe(s sample) {
	if q.backlog.present {
		growth := clamp(float64(q.target())/float64(s.delay+1), 0.5, 1.5)
		q.batch = clamp(q.batch*growth, minBatch, maxWaiting)
	} else {
		q.batch = minQueue
	}
	gap := s.at.Sub(q.probedAt)
	if gap >= longPause {
		q.excuse(gap, s.at)
	}
	q.early.observe(s, len(q.waiters), gap, q.maxDelay)
	q.refusing = q.early.refusedAt.After(q.probedAt)
	q.probedAt = s.at
	q.backlog.observe(s, len(q.waiters), q.target())
	q.probeDelay = s.delay
	q.waited = 0
	q.bypassed = 0
	if q.backlog.present {
		q.release(int(q.batch), s.at)
	} else {
		q.admitAll()
	}
}

// excuse takes a pause out of the requests' waiting times, because a node without a queue would serve them afterward. Each is
// excused only once, since every probe of a starved node can look like a pause.
func (q *queue) excuse(pause time.Duration, now time.Time) {
	for i := range q.waiters {
		w := &q.waiters[i]
		if !w.excused {
			w.excused = true
			w.since = w.since.Add(min(pause, now.Sub(w.since)))
		}
	}
}

// release admits the n oldest requests that are not overdue, and refuses those before them.
func (q *queue) release(n int, now time.Time) {
	refusals := refusalsPerRelease * n
	// Some reads give way early, so that writes are refused less often. Refusing all reads before any write would keep every
	// shopper from seeing a cart, and serve fewer requests, because reads are cheap.
	earlyReads := n/10 + 1
	var postponed []waiter
	next := 0
	for ; n > 0 && next < len(q.waiters); next++ {
		w := q.waiters[next]
		waited := now.Sub(w.since)
		hasSuccessors := len(q.waiters)-next > max(n, minQueue)
		overdue := q.backlog.sustained() && hasSuccessors && waited > q.maxDelay
		switch {
		case waited >= MaxDelay, overdue && refusals > 0:
			refusals--
			q.refusing = true
			q.early.countOverdue(w, now)
			w.decide(refusal)
		case overdue:
			postponed = append(postponed, w)
		case q.refusing && w.priority == Read && earlyReads > 0:
			earlyReads--
			w.decide(refusal)
		default:
			n--
			q.waited = waited
			w.decide(admission)
		}
	}
	q.waiters = q.waiters[next-len(postponed):]
	copy(q.waiters, postponed)
}

func (q *queue) admitAll() {
	for _, w := range q.waiters {
		w.decide(admission)
	}
	q.waiters = nil
}

func clamp(value, low, high float64) float64 { return min(max(value, low), high) }
