package overload

import (
	"math"
	"time"
)

const (
	// shortQueue is the length to which early refusals cut the queue. It exceeds minQueue, so that the backlog stays present.
	shortQueue = 2 * minQueue
	// minEarlyDelay is the shortest maximum delay with early refusals. A client cannot be asked to wait for less.
	minEarlyDelay = time.Second
	// Early refusals end once most requests have been served for settlingPeriod, in which the refused clients have returned. At
	// the latest, they end earlyPeriod after the last frequent failures. That covers a crowd's retries and the recovery.
	settlingPeriod = 20 * time.Second
	earlyPeriod    = 2 * time.Minute
)

// Two allowances limit the early refusals. Clients that come back at once could otherwise use up all of the processors' time.
const (
	// earlyPerFailure is how much a window with frequent failures raises the allowed rate, as a multiple of their rate.
	earlyPerFailure = 2
	// earlyPerConnection is the number that each new connection allows. Closed-loop clients slow down by themselves,
	// and cause no early refusals if they reuse their connections.
	earlyPerConnection = 5
	// earlyBurst is how long an unused allowance is kept. It covers the gaps between the probes of a slow node.
	earlyBurst = 2 * time.Second
)

// Early refusals are suspended if they displace admissions and the queue stays long. Its clients then come back sooner for being
// refused, as those of a job do.
const (
	// lengthTolerance is the share by which a steady queue's length varies.
	lengthTolerance = 0.2
	// minSteadyWindows exceeds one, because a growing crowd can offset the early refusals for a window.
	minSteadyWindows = 2
	// minAdmittedShare is the share of the earlier admissions below which early refusals do harm.
	minAdmittedShare = 0.75
	// longQueue is the length from which early refusals have not done their work.
	longQueue = 2 * shortQueue
)

// A client that is refused early normally waits for the rest of the maximum delay, so it returns no later than from a full queue.
// A longer wait can exceed its patience, although another node would serve it. That is accepted only at a saturated node,
// which is close to leaving its connections unread until their clients time out.
const (
	// saturatedRefusals is the number of refusals per admission from which a node is saturated.
	saturatedRefusals = 25
	// The wait grows by waitGrowth after each saturated window, up to maxWait maximum delays. After any other window it shrinks by
	// waitDecay. With the default delay, it thus exceeds 8 s only while the node stays saturated. The Go client has 10 s.
	waitGrowth, maxWait, waitDecay = 1.6, 4, 0.4
)

// earlyRefusals decides when requests are refused before they are overdue, to wait in their clients instead of in the queue.
// Only overdue requests start a period of early refusals, or extend it. The zero value refuses none.
type earlyRefusals struct {
	window window

	rate      float64 // refusals that are allowed per second
	raisedAt  time.Time
	refusedAt time.Time
	neededAt  time.Time     // the end of the last window in which most requests were refused
	wait      time.Duration // of a refused request, in the queue and in its client together

	steadyWindows  int   // in a row
	fullLength     int   // the queue's peak in the window that last raised the rate
	admittedBefore int64 // in the window before the early refusals began or resumed

	allowedByRate, allowedByConnections float64
}

// window counts events for as long as the maximum delay. The first window begins with an overdue request.
type window struct {
	began                    time.Time // zero unless the window is open
	firstLength, peakLength  int       // of the queue
	admitted, early, overdue int64     // requests
	connections              connections
}

// connections counts new connections.
type connections struct {
	all       int64
	overLimit int64 // had to wait for the connection limit, or displaced an unused connection
}

// allow reports whether a request may be refused early, and if so counts it.
func (e *earlyRefusals) allow(now time.Time) bool {
	if e.allowedByRate < 1 || e.allowedByConnections < 1 {
		return false
	}

	e.allowedByRate--
	e.allowedByConnections--
	e.window.early++
	e.refusedAt = now
	return true
}

// countOverdue records the refusal of a request that has waited from since until now. length is that of the queue.
func (e *earlyRefusals) countOverdue(since, now time.Time, length int) {
	if since.Before(e.raisedAt) {
		return // it does not show that the current rate is too low
	}

	if e.window.began.IsZero() {
		e.window = window{began: now, firstLength: length}
	}
	e.window.overdue++
}

// observe applies a sample that has arrived gap after the previous one. length is that of the queue.
func (e *earlyRefusals) observe(s sample, length int, gap, maxDelay time.Duration) {
	if e.window.began.IsZero() {
		return
	}

	e.window.peakLength = max(e.window.peakLength, length)
	e.window.admitted += s.admitted
	e.window.connections.all += s.connections.all
	e.window.connections.overLimit += s.connections.overLimit
	if s.at.Sub(e.window.began) >= maxDelay {
		e.closeWindow(s.at, length, maxDelay)
	}

	burst := e.rate * earlyBurst.Seconds()
	e.allowedByRate = min(e.allowedByRate+e.rate*gap.Seconds(), burst)
	e.allowedByConnections = min(e.allowedByConnections+earlyPerConnection*float64(s.connections.all), burst)
}

// closeWindow starts, adjusts, suspends or ends the early refusals.
func (e *earlyRefusals) closeWindow(now time.Time, length int, maxDelay time.Duration) {
	w := e.window
	if w.isSteady(length) {
		e.steadyWindows++
	} else {
		e.steadyWindows = 0
	}

	// A node without free connections cannot queue all of its clients, so only some of those that fail are overdue.
	failures := w.overdue + w.connections.overLimit
	frequent := w.overdue > 0 && failures >= w.admitted // a job that is slightly too large has fewer
	refusals := w.overdue + w.early
	hasNewConnections := earlyPerConnection*w.connections.all >= refusals

	switch {
	case e.isFutile(length):
		e.rate = 0
		e.neededAt = now // keeps the suspension until earlyPeriod ends
	case frequent && hasNewConnections && maxDelay >= minEarlyDelay:
		e.raise(now, failures)
		e.neededAt = now
	case refusals > w.admitted:
		e.neededAt = now
	}

	if now.Sub(e.neededAt) >= settlingPeriod || now.Sub(e.raisedAt) >= earlyPeriod {
		*e = earlyRefusals{}
		return
	}

	change := waitDecay
	if refusals > saturatedRefusals*w.admitted {
		change = waitGrowth
	}
	wait := change * float64(max(e.wait, maxDelay))
	e.wait = time.Duration(clamp(wait, float64(maxDelay), float64(maxWait*maxDelay)))

	e.window = window{began: now, firstLength: length}
}

// raise allows more early refusals after a window with the given number of failures.
func (e *earlyRefusals) raise(now time.Time, failures int64) {
	w := e.window
	if e.rate == 0 {
		e.admittedBefore = w.admitted
	}

	e.rate += earlyPerFailure * float64(failures) / now.Sub(w.began).Seconds()
	e.raisedAt = now
	e.fullLength = w.peakLength
}

// isFutile reports whether early refusals are to be suspended, or stay so, after a window that ends with the given length.
func (e *earlyRefusals) isFutile(length int) bool {
	w := e.window
	if e.raisedAt.IsZero() || length < longQueue || w.isCapped(length) {
		return false
	}

	if e.rate == 0 {
		return isNear(w.peakLength, e.fullLength) // a job fills the queue as before, and a crowd grows or shrinks
	}

	admitsFewer := float64(w.admitted) < minAdmittedShare*float64(e.admittedBefore)
	return admitsFewer && e.steadyWindows >= minSteadyWindows
}

// isSteady reports whether the queue is about as long as when the window began, without being capped.
func (w window) isSteady(length int) bool {
	return isNear(length, w.firstLength) && !w.isCapped(length)
}

// isCapped reports whether a limit holds the queue's length down. Other clients then take the places of those that were refused.
func (w window) isCapped(length int) bool {
	return w.connections.overLimit > 0 || isNear(length, maxWaiting)
}

func isNear(length, reference int) bool {
	return math.Abs(float64(length-reference)) < lengthTolerance*float64(reference)
}
