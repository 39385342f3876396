package replay

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"cartd/internal/base/retry"
	"cartd/internal/cartload/cartclient"
	"cartd/internal/cartload/checker"
)

const (
	// maxAnswer caps what is read of one answer, in bytes: a cart of 1,000 lines stays far below.
	maxResponse = 8 << 20
	// maxContextRefusals is how often in a row a request is refused for its Cart-Context before it
	// goes without.
	maxContextRejections = 3
)

// client sends requests to cartd, each until it is acknowledged or refused or its time is up, and
// counts what happened on the way. It may be used by any number of goroutines.
type client struct {
	api      *cartclient.Client
	targets  []string                 // base URLs without a slash at the end
	retryFor time.Duration            // of one request, from its first attempt to the start of its last one
	backoff  retry.Backoff            // copied for each request
	context  bool                     // echo Cart-Context
	ready    func(target string) bool // whether a target is; or nil, and all are taken for it
	stats    *stats

	hops      atomic.Uint64
	responses atomic.Int64 // of any status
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

// refusal is an answer that no retry would change.
type rejection struct {
	kind    string // of the request
	problem string // the name of the problem type, or "status 418" where the answer is no problem
	detail  string
}

func (e *rejection) Error() string {
	s := fmt.Sprintf("%s rejected: %s", e.kind, e.problem)
	if e.detail != "" {
		s += ": " + e.detail
	}
	return s
}

// unacknowledged is the end of a request's time. Whether it took effect is unknown.
type unacknowledged struct {
	kind     string
	attempts int
	last     string // why the last attempt was not the last word
}

func (e *unacknowledged) Error() string {
	return fmt.Sprintf("%s not acknowledged after %d attempts: %s", e.kind, e.attempts, e.last)
}

// errNoAnswer ends a run: while a request was retried nobody was answered, not even by an error, so
// going on would take that long for each cart.
var errNoResponse = errors.New("no target responds")

// request is one command or read, whatever the number of attempts.
type request struct {
	kind   string // create, add, decrement or read
	method string
	path   string
	body   any    // to be sent as JSON, or nil
	key    string // Idempotency-Key, or empty
	target string // base URL, or empty to hop between those of the cart
	into   any    // what to decode an answer into, or nil
}

// do sends a request until it is acknowledged, which is nil, or refused, or retryFor is over, or ctx
// is done.
func (c *client) do(ctx context.Context, h *cartHandle, r request) error {
	var body []byte
	if r.body != nil {
		var err error
		if body, err = json.Marshal(r.body); err != nil {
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
			if contextRejections++; contextRejections == maxContextRejections {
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

// followReadiness has requests go only to targets whose /readyz says yes, as a load balancer would, until the function that it
// returns is called.
func (c *client) followReadiness(ctx context.Context) (stop func()) {
	var nodes []checker.Node
	for _, target := range c.targets {
		nodes = append(nodes, checker.Node{API: func() string { return target }})
	}
	balancer := checker.NewBalancer(nodes)
	c.ready = func(target string) bool { return balancer.Ready(slices.Index(c.targets, target)) }
	ctx, cancel := context.WithCancel(ctx)
	var polling sync.WaitGroup
	polling.Go(func() { balancer.Poll(ctx, c.api.HTTP) })
	return func() {
		cancel()
		polling.Wait()
	}
}

// askAgain is after what time it is looked again whether a target is ready.
const readyPollInterval = 10 * time.Millisecond

// target returns where an attempt goes: to the next one of the targets that are ready. It waits until one is, as long as the
// request has time, and then takes any.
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

// stats is what clients count. It may be used by any number of goroutines.
type stats struct {
	operations      atomic.Int64 // acknowledged adds and decrements
	replayed        atomic.Int64 // acknowledged as executed by an earlier attempt
	unacknowledged  atomic.Int64
	abandonedCarts  atomic.Int64
	droppedContexts atomic.Int64

	mu         sync.Mutex       // guards what follows
	retries    map[string]int64 // by reason
	rejections map[string]int64 // by problem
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
