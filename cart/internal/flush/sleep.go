package flush

import "time"

// SleepTime returns how long the loop may sleep, and a channel that is closed if work becomes due earlier.
//
// A wake-up by a write costs more than a timer, so the sleep is short enough that new work is normally due after it: at most
// RoundEvery, and at most HedgeAfter while changes keep arriving.
func (q *Queue[C]) SleepTime() (d time.Duration, wake <-chan struct{}) {
	q.mu.Lock()
	defer q.mu.Unlock()

	now := q.elapsed()
	limit := RoundEvery
	if now-q.watchedAt < int64(HedgeAfter) {
		limit = HedgeAfter
	}
	escalateAt := max(q.nextStepLocked(), now+int64(Tick)) // many pending changes share a wake-up

	q.wakeAt = max(now, min(now+int64(limit), q.roundAt, escalateAt))
	q.wake = make(chan struct{})
	return time.Duration(q.wakeAt - now), q.wake
}

// wakeByLocked ends the loop's sleep if that would last beyond the deadline.
func (q *Queue[C]) wakeByLocked(deadline int64) {
	if q.wake != nil && deadline < q.wakeAt {
		close(q.wake)
		q.wake = nil
	}
}
