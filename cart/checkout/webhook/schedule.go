package webhook

import (
	"errors"
	"net/http"
	"strconv"
	"time"
)

// retryDelays lists the delays between the ten delivery attempts of an event.
var retryDelays = [...]time.Duration{
	5 * time.Second, 5 * time.Minute, 30 * time.Minute,
	2 * time.Hour, 5 * time.Hour, 10 * time.Hour, 14 * time.Hour, 20 * time.Hour, 24 * time.Hour,
}

// maxRetryAfter caps Retry-After, so that a mistaken header cannot postpone an event indefinitely.
const maxRetryAfter = 7 * 24 * time.Hour

// statusError is a response with a status other than 2xx.
type statusError struct {
	status     int
	retryAfter string
}

func (r statusError) Error() string { return "status " + strconv.Itoa(r.status) }

// isGone reports whether the receiver has rejected an event with status 410.
func isGone(failure error) bool {
	response, _ := errors.AsType[statusError](failure)
	return response.status == http.StatusGone
}

// delay returns the wait that the Retry-After header requests, up to maxRetryAfter.
func (r statusError) delay(now time.Time) time.Duration {
	if at, err := http.ParseTime(r.retryAfter); err == nil {
		return min(at.Sub(now), maxRetryAfter)
	}
	seconds, _ := strconv.ParseUint(r.retryAfter, 10, 32) // yields 0 for a non-number and the maximum on overflow
	return min(time.Duration(seconds)*time.Second, maxRetryAfter)
}

// nextAttempt returns when to retry an event that has failed tries times, or the zero time if delivery should be given
// up.
func nextAttempt(tries int, failure error, now time.Time) time.Time {
	response, _ := errors.AsType[statusError](failure)
	if tries > len(retryDelays) {
		return time.Time{}
	}
	return now.Add(max(retryDelays[tries-1], response.delay(now)))
}
