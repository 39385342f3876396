package overload

import "time"

const (
	// shortQueue is the length to which early refusals cut the queue. It exceeds minQueue, so that the backlog stays present.
	shortQueue = 2 * minQueue
	// minEarlyDelay is the shortest maximum delay with early refusals. A client cannot be asked to wait for less.
	minEarlyDelay = time.Second

	// Failures are frequent from one for every admissionsPerFailure admissions. A job that is slightly too large stays below that.
	admissionsPerFailure = 2
	// Clients that wait for each response slow down by themselves, and keep their connections. Early refusals would only make them
	// send more. They are recognized by more than overduePerConnection overdue requests for each new connection.
	overduePerConnection = 10
	// earlyPerFailure is the rate of early refusals, as a multiple of the rate of those failures. Without a limit, clients that
	// come back at once would use up all of the processors' time.
	earlyPerFailure = 2
	// earlyBurst is how long an unused allowance is kept. It covers the gaps between the probes of a slow node.
	earlyBurst = 2 * time.Second

	// Early refusals end earlyPeriod after the last frequent failures, or once none was needed for earlyIdle.
	earlyPeriod = 2 * time.Minute
	earlyIdle   = 10 * time.Second
)

// A client that is refused early normally waits for the rest of the maximum delay, so it returns no later than from a full queue.
// A longer wait can exceed its patience, although another node would serve it. The wait therefore grows only if refusing takes
// most of the node's time.
const (
	// refusalsPerDelay is the number of refusals per admission for which the wait is one maximum delay.
	refusalsPerDelay = 2.5
	maxWaitFactor    = 3
	// waitDecay is the share of the wait that remains after a window. Clients that return in waves would otherwise shorten it
	// just before the next wave.
	waitDecay = 0.875
)

// earlyRefusals decides when requests are refused before they are overdue, to wait in their clients instead of in the queue.
// Only overdue requests start or prolong that. The zero value refuses none.
type earlyRefusals struct {
	window window

	rate      float64 // refusals that are allowed per second
	allowance float64
	raisedAt  time.Time // when the rate was last raised
	refusedAt time.Time
	wait      time.Duration // of a refused request, in the queue and in its client together
}

// window counts events for as long as the maximum delay. The first window begins with an overdue request.
type window struct {
	began                    time.Time // zero unless the window is open
	admitted, early, overdue int64     // requests
	connections              connections
}

// connections counts new connections.
type connections struct {
	all       int64
	overLimit int64 // arrived while the node had its maximum
}

// allow reports whether a request may be refused early, and if so counts it.
func (e *earlyRefusals) allow(now time.Time) bool {
	if e.allowance < 1 {
		return false
	}

	e.allowance--
	e.window.early++
	e.refusedAt = now
	return true
}

// countOverdue records the refusal of a request that has waited from since until now.
func (e *earlyRefusals) countOverdue(since, now time.Time) {
	if since.Before(e.raisedAt) {
		return // it does not show that the current rate is too low
	}

	if e.window.began.IsZero() {
		e.window.began = now
	}
	e.window.overdue++
}

// observe applies a sample that has arrived gap after the previous one.
func (e *earlyRefusals) observe(s sample, gap, maxDelay time.Duration) {
	if e.window.began.IsZero() {
		return
	}

	e.window.admitted += s.admitted
	e.window.connections.all += s.connections.all
	e.window.connections.overLimit += s.connections.overLimit
	if s.at.Sub(e.window.began) >= maxDelay {
		e.closeWindow(s.at, maxDelay)
	}

	e.allowance = min(e.allowance+e.rate*gap.Seconds(), e.rate*earlyBurst.Seconds())
}

// closeWindow starts, adjusts or ends the early refusals.
func (e *earlyRefusals) closeWindow(now time.Time, maxDelay time.Duration) {
	w := e.window

	// A node without free connections cannot queue all of its clients, so only some of those that fail are overdue.
	failures := w.overdue + w.connections.overLimit
	frequent := w.overdue > 0 && failures*admissionsPerFailure >= w.admitted
	keepArriving := w.connections.all*overduePerConnection >= w.overdue
	expired := now.Sub(e.raisedAt) >= earlyPeriod || now.Sub(e.refusedAt) >= earlyIdle

	switch {
	case frequent && keepArriving && maxDelay >= minEarlyDelay:
		e.rate += earlyPerFailure * float64(failures) / now.Sub(w.began).Seconds()
		e.raisedAt = now
	case expired:
		*e = earlyRefusals{}
		return
	}

	refusalsPerAdmission := float64(w.overdue+w.early) / float64(max(w.admitted, 1))
	factor := clamp(refusalsPerAdmission/refusalsPerDelay, 1, maxWaitFactor)
	e.wait = time.Duration(max(factor*float64(maxDelay), waitDecay*float64(e.wait)))
	e.window = window{began: now}
}
