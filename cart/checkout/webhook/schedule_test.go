package webhook

import (
	"net/http"
	"testing"
	"time"
)

func TestRetryAfter(t *testing.T) {
	now := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	for header, want := range map[string]time.Duration{
		"": 5 * time.Second, "1": 5 * time.Second, "-9": 5 * time.Second, "soon": 5 * time.Second,
		"120": 2 * time.Minute, "99999999999999999999999": maxRetryAfter,

		"Tue, 01 Jan 2030 03:00:00 GMT": 3 * time.Hour,
		"Mon, 01 Jan 2029 03:00:00 GMT": 5 * time.Second,
		"Fri, 31 Dec 9999 00:00:00 GMT": maxRetryAfter,
	} {
		if got := nextAttempt(1, statusError{http.StatusTooManyRequests, header}, now).Sub(now); got != want {
			t.Errorf("Retry-After %q: got delay %v, want %v", header, got, want)
		}
	}
}
