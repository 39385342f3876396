package api

import (
	"cmp"
	"math"
	"net/http"
	"strconv"
	"strings"
	"time"

	"cartd/api/overload"
)

// Shedder decides which requests an overloaded node refuses. It is for package node.
type Shedder interface {
	// Decide may block while the request waits for its turn.
	Decide(r overload.Request) overload.Decision
}

var errShed = &problem{kind: overloaded, detail: "the node is overloaded, so nothing was read or changed; retry later"}

// shed returns middleware that responds with 503 to the requests that the shedder refuses. It must precede all other guards,
// so that a refusal reads no body, verifies no JWT, and uses up no rate limit.
func (s *Server) shed(shedder Shedder) middleware {
	return func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			x := exchangeOf(w)
			e := endpointOf(r)
			decision := shedder.Decide(overload.Request{
				Priority: e.priorityFor(&x.caller),
				MayWait:  !s.observer.forwarded, // the forwarding node would time out, and try other owners
				Patient:  e.isPatient(&x.caller),
			})
			x.shed = !decision.Admitted
			waited := time.Since(x.began)
			if waited > overload.MaxDelay {
				renewDeadlines(w, r)
			}

			if x.shed {
				s.fail(w, r, refusalWith(decision.Wait))
				return
			}
			x.deferred = waited
			next.ServeHTTP(w, r)
		})
	}
}

// isPatient reports whether the caller may be asked to wait for more than the usual second after a refused request to e.
// Servers and commands with an API key give up on a longer wait, and a buyer waits for a quote.
func (e *endpoint) isPatient(c *caller) bool { return !c.hasKey() && e.pattern != quoteRoute }

// refusalWith returns the problem for a refused request whose client should wait.
func refusalWith(wait time.Duration) *problem {
	if wait <= time.Second {
		return errShed
	}

	seconds := int(math.Ceil(wait.Seconds()))
	return &problem{kind: overloaded, detail: errShed.detail, header: http.Header{"Retry-After": {strconv.Itoa(seconds)}}}
}

// These are left of a node's timeouts after the longest regular wait in the queue.
const bodyTimeAfterPause, responseTimeAfterPause = 5 * time.Second, 25 * time.Second

// renewDeadlines is for a request that was queued while the process was suspended. If a deadline cannot be renewed, as that
// of an HTTP/2 stream that has expired, the read or write reports that.
func renewDeadlines(w http.ResponseWriter, r *http.Request) {
	controller := http.NewResponseController(w)
	_ = controller.SetWriteDeadline(time.Now().Add(responseTimeAfterPause))
	if r.ContentLength != 0 { // without a body, a read deadline would cancel the request's context
		_ = controller.SetReadDeadline(time.Now().Add(bodyTimeAfterPause))
	}
}

// priorityFor returns the priority of the caller's requests to e.
func (e *endpoint) priorityFor(c *caller) overload.Priority {
	ofCheckout := strings.HasPrefix(e.pattern, checkoutRoute)
	hasKey := c.hasKey() || c.dev
	anonymous := !c.hasToken && c.jwt == ""
	usual := overload.Write
	switch {
	case ofCheckout && hasKey:
		return overload.Essential
	case ofCheckout && anonymous: // it can only get a 404
		return overload.Read
	case ofCheckout:
		usual = overload.Opening
	case e.method == http.MethodGet:
		usual = overload.Read
	}
	return cmp.Or(e.priority, usual)
}
