package replay

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"cartd/internal/base/retry"
	"cartd/internal/cartload/cartclient"
	"cartd/internal/cartload/checker"
)

const (
	// maxResponse limits a response body, in bytes. A cart of 1,000 lines is far smaller.
	maxResponse = 8 << 20
	// maxContextRejections is the number of context-unavailable responses after which a request is sent without its
	// Cart-Context.
	maxContextRejections = 3
)

// client retries each request until it is acknowledged, is rejected or runs out of time, and counts the retries and
// failures. It is safe for concurrent use.
type client struct {
	api      *cartclient.Client
	targets  []string                 // base URLs without a trailing slash
	retryFor time.Duration            // longest time from a request's first attempt to the start of its last
	backoff  retry.Backoff            // copied for each request
	context  bool                     // whether to echo Cart-Context
	ready    func(target string) bool // reports a target's readiness; if nil, all targets count as ready
	stats    *stats

	hops      atomic.Uint64
	responses atomic.Int64 // responses received, with any status
}

func newClient(transport http.RoundTripper, targets []string, timeout, retryFor time.Duration, echo bool) *client {
	return &client{
		api:      &cartclient.Client{HTTP: cartclient.NoRedirects(transport), Timeout: timeout, MaxBody: maxResponse},
		targets:  targets,
		retryFor: retryFor,
		backoff:  retry.Backoff{Min: 25 * time.Millisecond, Max: 2 * time.Second},
		context:  echo,
		stats:    newStats(),
	}
}

// rejection is the error for a response that a retry would not change.
type rejection struct {
	kind    string // kind of request
	problem string // problem type, or text such as "status 418" if the response is not a problem document
	detail  string
}

func (e *rejection) Error() string {
	s := fmt.Sprintf("%s rejected: %s", e.kind, e.problem)
	if e.detail != "" {
		s += ": " + e.detail
	}
	return s
}

// unacknowledged is the error for a request that ran out of time. The request may or may not have been applied.
type unacknowledged struct {
	kind     string
	attempts int
	last     string // why the last attempt failed
}

func (e *unacknowledged) Error() string {
	return fmt.Sprintf("%s not acknowledged after %d attempts: %s", e.kind, e.attempts, e.last)
}

// errNoResponse stops the run. It means that no request got any response during one request's whole retry period, so
// every remaining cart would take that long too.
var errNoResponse = errors.New("no target responds")

// request describes one write or read. It is the same for all attempts.
type request struct {
	kind   string // create, add, decrement, read, quote or checkout
	method string
	path   string
	body   any    // sent as JSON; may be nil
	key    string // Idempotency-Key header, or empty
	target string // base URL; if empty, attempts rotate among the cart's targets
	into   any    // destination for the decoded response; may be nil
}

// do sends a request until it is acknowledged or rejected, retryFor has passed, or ctx ends. It returns nil if the
// request was acknowledged.
func (c *client) do(ctx context.Context, h *cartHandle, r request) error {
	var body []byte
	if r.body != nil {
		var err error
		body, err = json.Marshal(r.body)
		if err != nil {
			return err
		}
	}
	echo, contextRejections := h.context, 0
	answers := c.responses.Load()
	attempts, backoff := 0, c.backoff
	var a outcome
	policy := cartclient.Policy{For: c.retryFor, Delay: func() time.Duration {
		c.stats.retry(a.retryReason)
		return cartclient.Jitter(backoff.Next())
	}}
	err := policy.Do(ctx, func(left time.Duration) cartclient.Decision {
		targets := h.targets
		if r.target != "" {
			targets = []string{r.target}
		}
		target := c.target(ctx, targets, left)
		h.lastTarget = slices.Index(c.targets, target)
		a = c.attempt(ctx, h, r, target, echo, body)
		attempts++
		if a.settled() || ctx.Err() != nil {
			return cartclient.Decision{}
		}
		if r.kind == "create" && a.mayHaveHappened {
			c.stats.abandonedCarts.Add(1)
		}
		if a.retryReason == contextUnavailable && echo != "" {
			contextRejections++
			if contextRejections == maxContextRejections {
				echo = ""
				c.stats.droppedContexts.Add(1)
			}
		}
		return cartclient.Decision{Retry: true, After: a.retryAfter}
	})
	switch {
	case errors.Is(err, cartclient.ErrGaveUp):
		c.stats.unacknowledged.Add(1)
		err := &unacknowledged{kind: r.kind, attempts: attempts, last: a.retryReason + ": " + a.detail}
		if c.responses.Load() == answers {
			return fmt.Errorf("%w: %w", errNoResponse, err)
		}
		return err
	case !a.settled():
		return context.Cause(ctx)
	case a.rejected != nil:
		c.stats.reject(a.rejected.problem)
		return a.rejected
	}
	if r.key != "" {
		c.stats.operations.Add(1)
	}
	if a.replayed {
		c.stats.replayed.Add(1)
	}
	if c.context {
		h.context = a.context
	}
	return nil
}

// followReadiness polls /readyz and restricts requests to ready targets, as a load balancer would. Call stop to end the
// polling.
func (c *client) followReadiness(ctx context.Context) (stop func()) {
	var nodes []checker.Node
	for _, target := range c.targets {
		nodes = append(nodes, checker.Node{API: func() string { return target }})
	}
	balancer := checker.NewBalancer(nodes)
	balancer.Host = c.api.Header.Get("Host")
	c.ready = func(target string) bool { return balancer.Ready(slices.Index(c.targets, target)) }
	ctx, cancel := context.WithCancel(ctx)
	var polling sync.WaitGroup
	polling.Go(func() { balancer.Poll(ctx, c.api.HTTP) })
	return func() {
		cancel()
		polling.Wait()
	}
}

// readyPollInterval is how often a waiting request checks for a ready target.
const readyPollInterval = 10 * time.Millisecond

// target returns the next ready target in round-robin order. If none is ready, it waits for up to timeout and then uses
// any target.
func (c *client) target(ctx context.Context, targets []string, timeout time.Duration) string {
	if c.ready != nil {
		over := time.Now().Add(timeout)
		up := targets
		for {
			up = slices.DeleteFunc(slices.Clone(targets), func(target string) bool { return !c.ready(target) })
			if len(up) > 0 || time.Now().After(over) || !retry.Sleep(ctx, readyPollInterval) {
				break
			}
		}
		if len(up) > 0 {
			targets = up
		}
	}
	if len(targets) == 1 {
		return targets[0]
	}
	return targets[(c.hops.Add(1)-1)%uint64(len(targets))]
}

// stats holds the client's counters. It is safe for concurrent use.
type stats struct {
	operations      atomic.Int64 // acknowledged adds and decrements
	replayed        atomic.Int64 // acknowledged requests that an earlier attempt had already applied
	unacknowledged  atomic.Int64
	abandonedCarts  atomic.Int64
	droppedContexts atomic.Int64

	mu         sync.Mutex       // guards the maps below
	retries    map[string]int64 // keyed by reason
	rejections map[string]int64 // keyed by problem type
}

func newStats() *stats {
	return &stats{retries: map[string]int64{}, rejections: map[string]int64{}}
}

func (s *stats) retry(reason string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.retries[reason]++
}

func (s *stats) reject(problem string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.rejections[problem]++
}

const contextUnavailable = "503 context-unavailable"

// outcome is the classified result of one attempt.
type outcome struct {
	rejected    *rejection // set if the request failed for good
	retryReason string     // short reason to retry; empty if no retry is needed
	detail      string     // longer explanation of retryReason

	retryAfter      time.Duration // delay from the Retry-After header
	mayHaveHappened bool          // the attempt failed, but the server may have applied it
	context         string
	replayed        bool
}

// settled reports whether the request was acknowledged or rejected.
func (o outcome) settled() bool { return o.retryReason == "" }

// attempt sends the request once and classifies the result. An incomplete response counts as no response.
func (c *client) attempt(ctx context.Context, h *cartHandle, r request, target, echo string, body []byte) outcome {
	resp := c.api.Send(ctx, target, cartclient.Request{
		Method: r.method, Path: r.path, Body: string(body), Token: h.token, Context: echo, Key: r.key, DiscardBody: r.into == nil,
	})
	if resp.Status != 0 {
		c.responses.Add(1)
	}
	malformed := func(problem, detail string) outcome {
		return outcome{rejected: &rejection{kind: r.kind, problem: problem, detail: detail}}
	}
	switch {
	case errors.Is(resp.Err, cartclient.ErrInvalidRequest):
		return malformed("malformed request", resp.Err.Error())
	case resp.Success() && resp.IsHTML():
		return malformed("malformed answer", fmt.Sprintf("status %d with an HTML page", resp.Status))
	case resp.Err != nil && !errors.Is(resp.Err, cartclient.ErrTooLarge):
		return outcome{retryReason: cartclient.ErrorClass(resp.Err), detail: resp.Err.Error(), mayHaveHappened: !resp.DialFailed()}
	case !resp.Success():
		return classifyError(r.kind, resp)
	case resp.Err != nil:
		return malformed("malformed answer", resp.Err.Error())
	case r.into != nil:
		if err := json.Unmarshal(resp.Body, r.into); err != nil {
			return malformed("malformed answer", err.Error())
		}
	}
	return outcome{context: resp.Context(), replayed: resp.Replayed()}
}

// classifyError classifies a response whose status is not 2xx as retryable or final.
func classifyError(kind string, resp cartclient.Response) outcome {
	status := strconv.Itoa(resp.Status)
	name, detail := cartclient.ParseProblem(resp.Header, resp.Body)
	if resp.Status == http.StatusTooManyRequests || resp.Status >= 500 || name == "idempotency-in-progress" {
		return outcome{
			retryReason:     strings.TrimSpace(status + " " + name),
			detail:          detail,
			retryAfter:      resp.RetryAfter(),
			mayHaveHappened: resp.Status != http.StatusTooManyRequests,
		}
	}
	if name == "" {
		name = "status " + status
	}
	return outcome{rejected: &rejection{kind: kind, problem: name, detail: detail}}
}
