package webhook

import (
	"errors"
	"net/http"
	"strconv"
	"time"
)

// pauses lie between the ten tries of an event.
var retryDelays = [...]time.Duration{
	5 * time.Second, 5 * time.Minute, 30 * time.Minute,
	2 * time.Hour, 5 * time.Hour, 10 * time.Hour, 14 * time.Hour, 20 * time.Hour, 24 * time.Hour,
}

// maxRetryAfter keeps a mistaken header from putting an event off for good.
const maxRetryAfter = 7 * 24 * time.Hour

// refusal is an answer other than 2xx.
type statusError struct {
	status     int
	retryAfter string
}

func (r statusError) Error() string { return "status " + strconv.Itoa(r.status) }

// unwanted reports whether the receiver has rejected an event for good.
func isGone(failure error) bool {
	response, _ := errors.AsType[statusError](failure)
	return response.status == http.StatusGone
}

// pause returns how long the receiver wants to be left alone.
func (r statusError) delay(now time.Time) time.Duration {
	if at, err := http.ParseTime(r.retryAfter); err == nil {
		return min(at.Sub(now), maxRetryAfter)
	}
	seconds, _ := strconv.ParseUint(r.retryAfter, 10, 32) // 0 for what is no number, the greatest for too great a one
	return min(time.Duration(seconds)*time.Second, maxRetryAfter)
}

// nextTry returns when an event is due that has failed so many times, or the zero time to give it up.
func nextAttempt(tries int, failure error, now time.Time) time.Time {
	response, _ := errors.AsType[statusError](failure)
	if tries > len(retryDelays) {
		return time.Time{}
	}
	return now.Add(max(retryDelays[tries-1], response.delay(now)))
}
