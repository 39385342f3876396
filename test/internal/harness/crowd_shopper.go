package harness

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"cartd/internal/base/retry"
)

// shopper is a member of a [Crowd]. Only one goroutine uses it at a time.
type shopper struct {
	crowd *Crowd
	kind  ShopperKind
	name  string   // the customer id
	login []string // the customer's Authorization header; nil for a guest

	guest     HeldCart // zero until a guest cart has been created
	loggingIn bool     // a login was sent, and has not been acknowledged
	loggedIn  bool
	ownID     string // the id of the customer's cart, once a response of this visit has named it
	context   string
	// lines has the SKU of every add that was sent. The value is true if the add was acknowledged.
	lines map[string]bool

	timeout     time.Duration // of each request
	lastRequest time.Duration
}

func (s *shopper) String() string {
	return fmt.Sprintf("%s (guest cart %q, customer's cart %q)", s.kind, s.guest.ID, s.ownID)
}

// step makes one attempt of an operation at a node.
type step func(ctx context.Context, node string) error

// unavailableError is a failure that a client may retry. Any other error of a step is a wrong response.
type unavailableError struct {
	cause      string
	retryAfter time.Duration
}

func (e *unavailableError) Error() string { return e.cause }

// perform attempts an operation until it succeeds, at another node each time.
func (s *shopper) perform(ctx context.Context, nodes []string, attempts int, do step) Operation {
	o := Operation{Kind: s.kind, Began: time.Now()}
	for attempt := 1; ; attempt++ {
		err := do(ctx, s.crowd.nextNode(nodes))
		o.Took = time.Since(o.Began)
		o.LastRequest = s.lastRequest
		o.Retried = attempt > 1
		if err == nil {
			return o
		}
		unavailable, mayRetry := errors.AsType[*unavailableError](err)
		if !mayRetry {
			s.crowd.recordViolation(s, err)
		}
		givesUp := !mayRetry || attempt == attempts
		if givesUp || !retry.Sleep(ctx, unavailable.retryAfter) {
			o.Failure = err.Error()
			return o
		}
	}
}

// prepare makes the earlier visit of a returning shopper.
func (s *shopper) prepare(ctx context.Context, nodes []string, keepsContext bool) error {
	steps := []step{s.add("EARLIER")}
	if s.kind == ErasedCustomer {
		steps = append(steps, s.erase)
	}
	for _, do := range steps {
		if o := s.perform(ctx, nodes, setupAttempts, do); o.Failure != "" {
			return fmt.Errorf("cannot prepare a %v: %s", s, o.Failure)
		}
	}
	s.ownID = ""
	if !keepsContext {
		s.context = ""
	}
	return nil
}

// add returns the step that adds one unit of sku. All its attempts have the same idempotency key.
func (s *shopper) add(sku string) step {
	key := rand.Text()
	line := fmt.Sprintf(`{"sku":%q}`, sku)
	return func(ctx context.Context, node string) error {
		if !s.loggedIn && s.guest.ID == "" {
			return s.create(ctx, node, sku)
		}
		if s.loggedIn && s.ownID == "" {
			if err := s.openOwn(ctx, node); err != nil {
				return err
			}
		}
		cart := s.cart()
		s.lines[sku] = false
		headers := slices.Concat(cart.As, []string{"Idempotency-Key", key, "Cart-Context", s.context})
		a, err := s.request(ctx, http.StatusOK, "POST", node+cart.Path()+"/line-items", line, headers...)
		if err != nil {
			return err
		}
		s.lines[sku] = true
		return s.accept(a)
	}
}

// cart returns the cart that the shopper currently uses.
func (s *shopper) cart() HeldCart {
	if s.loggedIn {
		return HeldCart{s.ownID, s.login}
	}
	return s.guest
}

// create creates a guest cart with one line. The request takes no idempotency key, so a retry creates another cart.
func (s *shopper) create(ctx context.Context, node, sku string) error {
	body := fmt.Sprintf(`{"currency":"EUR","line_items":[{"sku":%q}]}`, sku)
	a, err := s.request(ctx, http.StatusCreated, "POST", node+"/v1/carts", body)
	if err != nil {
		return err
	}
	s.guest = HeldByGuest(a)
	s.lines[sku] = true
	return s.accept(a)
}

// openOwn reads the customer's cart, to learn its id.
func (s *shopper) openOwn(ctx context.Context, node string) error {
	a, err := s.request(ctx, http.StatusOK, "GET", node+OwnCart, "", s.login...)
	if err != nil {
		return err
	}
	s.ownID = a.Cart.ID
	return s.accept(a)
}

// logIn merges the guest cart into the customer's. A merge is idempotent without a key.
func (s *shopper) logIn(ctx context.Context, node string) error {
	s.loggingIn = true
	body := fmt.Sprintf(`{"cart_id":%q,"token":%q,"cart_context":%q}`, s.guest.ID, s.guest.As[1], s.context)
	a, err := s.request(ctx, http.StatusOK, "POST", node+MergePath, body, s.login...)
	if err != nil {
		return err
	}
	s.loggingIn = false
	s.loggedIn = true
	s.ownID = a.Cart.ID
	return s.accept(a)
}

func (s *shopper) erase(ctx context.Context, node string) error {
	s.crowd.erasing.Lock()
	defer s.crowd.erasing.Unlock()
	_, err := s.request(ctx, http.StatusNoContent, "DELETE", node+CustomerPath(s.name), "", s.crowd.merchant.Office...)
	clear(s.lines)
	return err
}

// accept keeps the context of a response, and checks its cart.
func (s *shopper) accept(a Response) error {
	s.context = a.Header.Get("Cart-Context")
	return compareLines(s.lines, a.Quantities())
}

// request sends a request once, and returns an error unless the response has the wanted status. It omits empty headers.
func (s *shopper) request(ctx context.Context, want int, method, url, body string, headers ...string) (Response, error) {
	ctx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	if err != nil {
		return Response{}, err
	}
	r.GetBody = nil // or else the transport could resend a write, which would be a hidden retry
	if body != "" {
		r.Header.Set("Content-Type", "application/json")
	}
	for pair := range slices.Chunk(headers, 2) {
		if pair[1] != "" {
			r.Header.Set(pair[0], pair[1])
		}
	}
	began := time.Now()
	a, err := Send(s.crowd.client, r)
	s.lastRequest = time.Since(began)
	switch {
	case err != nil:
		return a, &unavailableError{"no response", time.Second}
	case a.Status == want:
		return a, nil
	case a.Status == http.StatusServiceUnavailable:
		seconds, _ := strconv.Atoi(a.Header.Get("Retry-After")) // 0 without the header
		cause := fmt.Sprintf("%s: 503 %s: %s", method, a.Problem.Type, a.Problem.Detail)
		return a, &unavailableError{cause, time.Duration(max(1, seconds)) * time.Second}
	}
	return a, fmt.Errorf("%s %s: got %d, want %d: %s", method, url, a.Status, want, a.Body)
}
