package backend

import (
	"net/http"
	"time"
)

// A series of refusals must outlast a restart of the shop. Successes in between do not end it, but a long gap does.
const (
	minBusyDuration = 20 * time.Second
	maxBusyGap      = 5 * time.Second
)

// busySeries recognizes a shop that keeps refusing requests for lack of capacity.
type busySeries struct {
	first, latest time.Time
	confirmedAt   time.Time // of the latest refusal in a series that had lasted for minBusyDuration
}

// add records the status code of a failed request.
func (s *busySeries) add(now time.Time, code int) {
	if code != http.StatusTooManyRequests && code != http.StatusServiceUnavailable {
		return
	}

	if now.Sub(s.latest) > maxBusyGap {
		s.first = now
	}
	s.latest = now
	if now.Sub(s.first) >= minBusyDuration {
		s.confirmedAt = now
	}
}
