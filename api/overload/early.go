package overload

import "time"

const (
	// shortQueue is the length to which early refusals cut the queue. It exceeds minQueue, so that the backlog stays present.
	shortQueue = 2 * minQueue
	// minEarlyDelay is the shortest maximum delay with early refusals. A client returns up to a second sooner from one than after
	// waiting for the whole delay, which would add too many attempts with a shorter delay.
	minEarlyDelay = 3 * time.Second
	// minGrowth is the factor by which the queue must have grown since failures became frequent. A crowd's retries lengthen the
	// queue. A job of a fixed size does not, and early refusals would only bring its clients back sooner.
	minGrowth = 1.3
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

// A client that is refused early normally waits for the rest of the maximum delay, so it returns about as late as if it were overdue.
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
	window     window
	peakBefore int // the queue's greatest length before failures became frequent

	rate      float64 // refusals that are allowed per second
	raisedAt  time.Time
	refusedAt time.Time
	neededAt  time.Time     // the end of the last window in which most requests were refused
	wait      time.Duration // of a refused request, in the queue and in its client together

	allowedByRate, allowedByConnections float64
}

// window counts events for as long as the maximum delay. The first window begins with an overdue request.
type window struct {
	began                    time.Time // zero unless the window is open
	peak                     int       // the queue's greatest length
	admitted, early, overdue int64     // requests
	overduePatient           int64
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

// countOverdue records the refusal of a request that has waited until now.
func (e *earlyRefusals) countOverdue(w waiter, now time.Time) {
	if w.since.Before(e.raisedAt) {
		return // it does not show that the current rate is too low
	}

	if e.window.began.IsZero() {
		e.window.began = now
	}
	e.window.overdue++
	if w.patient {
		e.window.overduePatient++
	}
}

// observe applies a sample that has arrived gap after the previous one. length is that of the queue.
func (e *earlyRefusals) observe(s sample, length int, gap, maxDelay time.Duration) {
	if e.window.began.IsZero() {
		e.peakBefore = max(e.peakBefore, length)
		if length == 0 {
			e.peakBefore = 0
		}
		return
	}

	e.window.peak = max(e.window.peak, length)
	e.window.admitted += s.admitted
	e.window.connections.all += s.connections.all
	e.window.connections.overLimit += s.connections.overLimit
	if s.at.Sub(e.window.began) >= maxDelay {
		e.closeWindow(s.at, maxDelay)
	}

	burst := e.rate * earlyBurst.Seconds()
	e.allowedByRate = min(e.allowedByRate+e.rate*gap.Seconds(), burst)
	e.allowedByConnections = min(e.allowedByConnections+earlyPerConnection*float64(s.connections.all), burst)
}

// closeWindow starts, adjusts or ends the early refusals.
func (e *earlyRefusals) closeWindow(now time.Time, maxDelay time.Duration) {
	w := e.window

	failures := w.failures()
	frequent := failures > 0 && failures >= w.admitted
	hasNewConnections := earlyPerConnection*w.connections.all >= w.refusals()

	switch {
	case frequent && hasNewConnections && maxDelay >= minEarlyDelay && e.isCrowd(maxDelay):
		e.rate += earlyPerFailure * float64(failures) / now.Sub(w.began).Seconds()
		e.raisedAt = now
		e.neededAt = now
	case w.refusals() > w.admitted:
		e.neededAt = now
	}

	if e.isOver(now) {
		*e = earlyRefusals{peakBefore: w.peak}
		return
	}

	if !frequent {
		e.peakBefore = max(e.peakBefore, w.peak)
	}

	change := waitDecay
	if w.isSaturated() {
		change = waitGrowth
	}
	wait := change * float64(max(e.wait, maxDelay))
	e.wait = time.Duration(clamp(wait, float64(maxDelay), float64(maxWait*maxDelay)))

	e.window = window{began: now}
}

// isCrowd reports whether the window's failures are more than those of a job that is too large.
func (e *earlyRefusals) isCrowd(maxDelay time.Duration) bool {
	hasBegun := e.rate > 0
	hasGrown := float64(e.window.peak) >= minGrowth*float64(e.peakBefore)

	// In these cases the queue cannot grow. A single saturated window proves nothing, because a job's refusals come in waves.
	isAtLimit := e.window.connections.overLimit > 0 || e.window.peak >= maxWaiting
	staysSaturated := e.window.isSaturated() && e.wait > maxDelay

	return hasBegun || hasGrown || isAtLimit || staysSaturated
}

// isOver reports whether no further window is needed.
func (e *earlyRefusals) isOver(now time.Time) bool {
	if e.rate == 0 {
		return e.window.overdue == 0
	}
	return now.Sub(e.neededAt) >= settlingPeriod || now.Sub(e.raisedAt) >= earlyPeriod
}

// failures estimates the failed attempts of patient clients. Other clients would return a second after an early refusal.
func (w window) failures() int64 {
	if w.overdue == 0 {
		return 0
	}

	// A node without free connections cannot queue all of its clients, so only some of those that fail are overdue.
	all := w.overdue + w.connections.overLimit
	return all * w.overduePatient / w.overdue
}

func (w window) refusals() int64 { return w.overdue + w.early }

func (w window) isSaturated() bool { return w.refusals() > saturatedRefusals*w.admitted }
