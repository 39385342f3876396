package cartclient

import (
	"encoding/json"
	"errors"
	"mime"
	"net"
	"net/http"
	"strconv"
	"strings"
	"syscall"
	"time"

	"cartd/api/client"
)

// Reasons why an attempt got no complete response. They appear as keys in JSON reports, so they must not change.
const (
	ConnectionRefused = "connection refused"
	NoConnection      = "no connection" // connecting failed for another reason
	NoResponse        = "no answer"     // the connection broke before the response was complete
	TimedOut          = "timeout"
)

// Failure classifies the network error in r.Err as one of the reasons above.
func (r Response) Failure() string {
	switch {
	case errors.Is(r.Err, syscall.ECONNREFUSED):
		return ConnectionRefused
	case isTimeout(r.Err):
		return TimedOut
	case !r.Connected:
		return NoConnection
	}
	return NoResponse
}

// ErrorClass is a coarser form of [Response.Failure] for load results. It returns "timeout" or "connection".
func ErrorClass(err error) string {
	if isTimeout(err) {
		return TimedOut
	}
	return "connection"
}

func isTimeout(err error) bool {
	netErr, ok := errors.AsType[net.Error](err)
	return ok && netErr.Timeout()
}

// DialFailed reports whether the attempt failed while dialing, so that the server cannot have seen the request.
func (r Response) DialFailed() bool {
	op, ok := errors.AsType[*net.OpError](r.Err)
	return ok && op.Op == "dial"
}

// Success reports whether the status is 2xx. The body may still be incomplete; check r.Err too.
func (r Response) Success() bool { return r.Status >= 200 && r.Status <= 299 }

// IsHTML reports whether the response is an HTML page. The cart API never sends one, so it came from a proxy or load balancer.
func (r Response) IsHTML() bool { return mediaType(r.Header) == "text/html" }

// Context returns the Cart-Context header.
func (r Response) Context() string { return r.Header.Get("Cart-Context") }

// Replayed reports whether the server had already executed the request under the same idempotency key.
func (r Response) Replayed() bool { return r.Header.Get("Idempotent-Replayed") == "true" }

// RetryAfter returns the delay that the Retry-After header asks for, or 0 if the header is missing or invalid. A date is taken
// relative to the response's Date header, because the server's clock may be wrong.
func (r Response) RetryAfter() time.Duration {
	value := r.Header.Get("Retry-After")
	seconds, err := strconv.ParseUint(value, 10, 33) // 33 bits of seconds are 272 years, which fit in a Duration
	if err == nil || errors.Is(err, strconv.ErrRange) {
		return time.Duration(seconds) * time.Second
	}
	at, err := http.ParseTime(value)
	if err != nil {
		return 0
	}
	now, err := http.ParseTime(r.Header.Get("Date"))
	if err != nil {
		now = time.Now()
	}
	return max(0, at.Sub(now))
}

// ParseProblem returns the type, without the "/problems/" prefix, and the detail of a problem response. Both are empty if the
// response is not a problem document.
func ParseProblem(h http.Header, body []byte) (name, detail string) {
	var p client.Problem
	if mediaType(h) != "application/problem+json" || json.Unmarshal(body, &p) != nil {
		return "", ""
	}
	return strings.TrimPrefix(p.Type, "/problems/"), p.Detail
}

func mediaType(h http.Header) string {
	media, _, _ := mime.ParseMediaType(h.Get("Content-Type")) // empty if the header is invalid
	return media
}
