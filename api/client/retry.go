package client

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	mathrand "math/rand/v2"
	"net/http"
	"net/http/httptrace"
	"strings"
	"sync/atomic"
	"time"
)

const (
	// defaultRetryTimeout is how long a request is retried if it has no deadline and Patience is zero.
	defaultRetryTimeout = 10 * time.Second
	// The delay between attempts doubles from minBackoff to maxBackoff. It is jittered so that clients that failed
	// together do not retry together.
	minBackoff, maxBackoff = 50 * time.Millisecond, 2 * time.Second
	// overloadJitter is the range of the jitter after an overloaded node's Retry-After. Such a node refuses many clients
	// at once, and the first backoffs are too short to spread them.
	overloadJitter = time.Second
)

// A sender sends one request of a [Session] or a [BackEnd], and retries it.
type sender struct {
	http     HttpRequestDoer // may be nil
	patience time.Duration
	route    route
}

// send retries r until it gets a definite response or the retry timeout expires. All attempts of a write have the same idempotency
// key. If the error is a [*Problem], the response that carried it may be returned too.
func (s sender) send(r *http.Request) (*http.Response, []byte, error) {
	if r.Method != http.MethodGet && !creates(r) {
		setDefault(r.Header, "Idempotency-Key", rand.Text())
	}
	retryCtx, cancel := s.retryContext(r.Context())
	defer cancel()

	var previous error    // error of the previous attempt
	maybeApplied := false // whether an earlier attempt may have taken effect
	for backoff := minBackoff; ; backoff = min(2*backoff, maxBackoff) {
		attempt, wasResent := noticeResends(s.route.address(r))
		response, body, err := s.exchange(attempt)
		if err == nil {
			return response, body, checkSelection(r, body)
		}

		maybeApplied = maybeApplied || wasResent(response)
		problem := ProblemTypeOf(err)
		hasUntriedNode := blamesNode(r, response) && s.route.moveOn()
		delay, hasRetryAfter := retryAfter(response)
		temporary := hasRetryAfter || isTransient(response, err)
		switch {
		case maybeApplied && erases(r) && problem == ProblemCartNotFound:
			return &http.Response{
				Status: "204 No Content", StatusCode: http.StatusNoContent, Header: response.Header, Body: http.NoBody, Request: r,
			}, nil, nil
		case !temporary && problem != "":
			return response, nil, err
		case r.Context().Err() != nil && previous != nil:
			return nil, nil, fmt.Errorf("%w; previous error: %w", err, previous)
		case !temporary, !repeatable(r):
			return response, nil, err
		case pays(r) && problem == ProblemCheckoutUnavailable:
			// If the shop cannot create payments, each repeat would use up one of the checkout's attempts.
			return response, nil, err
		case hasUntriedNode && problem != ProblemOverloaded && r.Context().Err() == nil:
			// Try the next node immediately, even if an unresponsive node has used up the retry timeout. An overload is excluded,
			// because immediate retries would multiply the load.
		case !outlasts(retryCtx, delay):
			return response, nil, err
		case !sleep(retryCtx, delay+jitter(backoff, problem)):
			if cause := context.Cause(r.Context()); cause != nil {
				return nil, nil, fmt.Errorf("%w; previous error: %w", cause, err)
			}
			return response, nil, err
		}

		if err := rewind(r); err != nil {
			return nil, nil, err
		}
		previous = err
		maybeApplied = maybeApplied || problem == "" || problem == ProblemNotDurable
	}
}

// noticeResends returns r with a trace, and a function that reports whether net/http has sent it more than once. It does so by
// itself if a reused connection breaks. Only the result of an erasure depends on that, so no other request is traced.
func noticeResends(r *http.Request) (_ *http.Request, wasResent func(*http.Response) bool) {
	if !erases(r) {
		return r, func(*http.Response) bool { return false }
	}

	var sent atomic.Int64
	trace := &httptrace.ClientTrace{WroteHeaders: func() { sent.Add(1) }}
	return r.WithContext(httptrace.WithClientTrace(r.Context(), trace)), func(response *http.Response) bool {
		return sent.Load() > 1+redirectsBefore(response)
	}
}

// redirectsBefore returns how many redirects have led to a response, which may be nil.
func redirectsBefore(response *http.Response) (n int64) {
	for response != nil && response.Request != nil && response.Request.Response != nil {
		response = response.Request.Response
		n++
	}
	return n
}

// blamesNode reports whether a failed attempt at r may succeed on another node. response is nil if no response arrived.
func blamesNode(r *http.Request, response *http.Response) bool {
	if response == nil {
		return !errors.Is(r.Context().Err(), context.Canceled)
	}
	return response.StatusCode >= http.StatusInternalServerError
}

// jitter returns the random part of the delay after an attempt that failed with the given type of problem.
func jitter(backoff time.Duration, problem string) time.Duration {
	if problem == ProblemOverloaded {
		return mathrand.N(overloadJitter)
	}
	return backoff/2 + mathrand.N(backoff/2)
}

// retryContext returns a context that is done when send should stop retrying.
func (s sender) retryContext(ctx context.Context) (context.Context, context.CancelFunc) {
	if _, ends := ctx.Deadline(); s.patience == 0 && ends {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, cmp.Or(s.patience, defaultRetryTimeout))
}

// creates reports whether r creates a cart.
func creates(r *http.Request) bool {
	return r.Method == http.MethodPost && strings.HasSuffix(r.URL.Path, "/v1/carts")
}

// pays reports whether r starts or continues a payment through the shop's payment endpoint.
func pays(r *http.Request) bool {
	return r.Method == http.MethodPost && strings.HasSuffix(r.URL.Path, "/pay")
}

// erases reports whether r erases a cart.
func erases(r *http.Request) bool {
	_, id, found := strings.Cut(r.URL.Path, "/v1/carts/")
	return r.Method == http.MethodDelete && found && !strings.Contains(id, "/")
}

// repeatable reports whether r's body can be sent again.
func repeatable(r *http.Request) bool {
	return r.Body == nil || r.Body == http.NoBody || r.GetBody != nil
}

// rewind resets the body of a repeatable request for the next attempt.
func rewind(r *http.Request) (err error) {
	if r.GetBody != nil {
		r.Body, err = r.GetBody()
	}
	return err
}

// outlasts reports whether ctx's deadline is more than d away. ctx must have a deadline.
func outlasts(ctx context.Context, d time.Duration) bool {
	deadline, _ := ctx.Deadline()
	return time.Until(deadline) > d
}

// sleep waits for d. It returns false if ctx is done first.
func sleep(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-ctx.Done():
		return false
	}
}
