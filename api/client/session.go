package client

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	mathrand "math/rand/v2"
	"net/http"
	"strings"
	"time"
)

const (
	// defaultPatience is that of a Session that names none, for a request without a deadline.
	defaultRetryTimeout = 10 * time.Second
	// Rests between attempts, which double from the first to the longest. A part of each is drawn, so that clients that failed
	// together do not come back together.
	minBackoff, maxBackoff = 50 * time.Millisecond, 2 * time.Second
)

// Session sends the requests of one client about one cart: that which it creates, that whose Token it has, or a customer's.
// The zero value is ready for use, by one goroutine at a time. To go on with a cart later, keep Token and Context.
type Session struct {
	// HTTP sends the requests; http.DefaultClient where nil. For redirects see [CheckRedirect].
	HTTP HttpRequestDoer
	// Token opens the cart. It is that of the cart created last.
	Token string
	// Context is the Cart-Context of the last answer, or of the last cart of Follow: what this client has seen. A node that has
	// not seen it refuses with context-unavailable. Where that does not end, a client that forgets Context reads what the node has.
	Context string
	// Patience is how long a request is sent again. Where it is zero, that is until the deadline of its context, or for 10 s
	// if that has none. The end of the context always ends it.
	Patience time.Duration
	// JWT logs a customer in; replace it before it expires. [Session.Merge] brings along what she chose as a guest.
	JWT string
	// Customer names her instead, for a back end that sends its API key.
	Customer string
}

// Do sends a request until a node has answered it, and returns a refusal as a *Problem. It goes on past lost connections, and
// past what load balancers say while no node is there, and comes back when the answer says, if that is in time. A request
// whose body cannot be read again, for want of GetBody, is sent once. Of a command that got no other answer than an error it
// is unknown whether it took effect.
func (s *Session) Do(r *http.Request) (*http.Response, error) {
	s.setCustomerHeaders(r.Header)
	if !creates(r) && !s.previewsCustomerCart(r) {
		setDefault(r.Header, "Cart-Token", s.Token)
		setDefault(r.Header, "Cart-Context", s.Context)
		if r.Header.Get("Cart-Context") == "" {
			r.Header.Del("Prefer") // no node could tell whether the changed lines are all that the copy lacks
		}
		if r.Method != http.MethodGet {
			setDefault(r.Header, "Idempotency-Key", rand.Text())
		}
	}
	retryCtx, cancel := s.retryContext(r.Context())
	defer cancel()
	var previous error    // what the attempt before met
	maybeApplied := false // whether one may have taken effect
	for backoff := minBackoff; ; backoff = min(2*backoff, maxBackoff) {
		response, body, err := s.exchange(r)
		switch {
		case err == nil:
			return response, s.updateFrom(r, response, body)
		case includesCart(err), problemName(err) == "customer-erased": // her next cart is another one, and this answer has no context
			s.Context = response.Header.Get("Cart-Context")
			return nil, err
		case maybeApplied && erases(r) && problemName(err) == "cart-not-found":
			return &http.Response{
				Status: "204 No Content", StatusCode: http.StatusNoContent, Header: response.Header, Body: http.NoBody, Request: r,
			}, nil
		case r.Context().Err() != nil && previous != nil:
			return nil, fmt.Errorf("%w; previous error: %w", err, previous)
		}
		delay, hasRetryAfter := retryAfter(response)
		if !hasRetryAfter && !isTransient(response, err) || !outlasts(retryCtx, delay) || !repeatable(r) {
			return nil, err
		}
		if !sleep(retryCtx, delay+backoff/2+mathrand.N(backoff/2)) {
			if cause := context.Cause(r.Context()); cause != nil {
				return nil, fmt.Errorf("%w; previous error: %w", cause, err)
			}
			return nil, err
		}
		if err := rewind(r); err != nil {
			return nil, err
		}
		problem := problemName(err)
		previous, maybeApplied = err, maybeApplied || problem == "" || problem == "not-durable"
	}
}

// patient returns a context that lasts as long as a request is sent again.
func (s *Session) retryContext(ctx context.Context) (context.Context, context.CancelFunc) {
	timeout := s.Patience
	if _, ends := ctx.Deadline(); timeout == 0 && ends {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, cmp.Or(timeout, defaultRetryTimeout))
}

// showsCart reports whether a refusal comes with the cart as it is now.
func includesCart(err error) bool {
	p, ok := errors.AsType[*Problem](err)
	return ok && p.Cart != nil
}

// creates reports whether a request is to create a cart.
func creates(r *http.Request) bool {
	return r.Method == http.MethodPost && strings.HasSuffix(r.URL.Path, "/v1/carts")
}

// erases reports whether a request is to erase a cart.
func erases(r *http.Request) bool {
	_, id, found := strings.Cut(r.URL.Path, "/v1/carts/")
	return r.Method == http.MethodDelete && found && !strings.Contains(id, "/")
}

// learn keeps what an answer says about the cart.
func (s *Session) updateFrom(r *http.Request, response *http.Response, body []byte) error {
	switch {
	case s.previewsCustomerCart(r):
		return nil
	case merges(r) && r.URL.Query().Get("dry_run") != "true":
		s.Token = ""
	case creates(r):
		var c CreatedCart
		if err := json.Unmarshal(body, &c); err != nil {
			return err
		}
		if c.Token == "" {
			return errors.New("the response to creating a cart has no token")
		}
		s.Token, s.Context = c.Token, ""
	}
	// A cart may be shown without one. The one before would keep a removal from what was shown since.
	if seen := response.Header.Get("Cart-Context"); seen != "" || response.StatusCode == http.StatusOK && response.Header.Get("ETag") != "" {
		s.Context = seen
	}
	return nil
}

// repeatable reports whether the body of a request can be had again.
func repeatable(r *http.Request) bool {
	return r.Body == nil || r.Body == http.NoBody || r.GetBody != nil
}

// rewind makes a repeatable request ready to be sent again.
func rewind(r *http.Request) (err error) {
	if r.GetBody != nil {
		r.Body, err = r.GetBody()
	}
	return err
}

// lasts reports whether ctx, which has a deadline, is to last for longer than d.
func outlasts(ctx context.Context, d time.Duration) bool {
	deadline, _ := ctx.Deadline()
	return time.Until(deadline) > d
}

// sleep waits, and reports whether ctx lasted as long.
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

// set sets a header that the request does not have yet, to a value that there is.
func setDefault(h http.Header, name, value string) {
	if value != "" && h.Get(name) == "" {
		h.Set(name, value)
	}
}

// Header sets a header of one request.
func Header(name, value string) RequestEditorFn {
	return func(_ context.Context, r *http.Request) error {
		r.Header.Set(name, value)
		return nil
	}
}
