//go:build release

package kubernetes

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"cartd/internal/base/retry"
	"cartd/internal/cartload/display"
	"cartd/test/internal/harness"
)

const (
	shopperCount = 3
	shopperRest  = 700 * time.Millisecond // after each request; the worker has little CPU time to spare
	addsPerCart  = 8
	buyerEvery   = 4 // visits

	oneMug = `{"sku":"MUG"}`
)

// shoppers add to carts and buy. They never retry, so that each failure shows.
type shoppers struct {
	t      *testing.T
	url    atomic.Pointer[string] // of the Service
	bearer []string               // the header with the API key
	client *http.Client

	mu       sync.Mutex
	carts    map[string]*adds // by id; without those of buyers
	orders   []string         // the ids of completed checkouts
	requests int
	failures map[string]int64 // by cause
}

// adds counts the units of a cart.
type adds struct{ acknowledged, sent int64 }

func newShoppers(t *testing.T, apiKey string) *shoppers {
	client := &http.Client{Timeout: 15 * time.Second, Transport: &http.Transport{}}
	t.Cleanup(client.CloseIdleConnections)
	return &shoppers{t: t, bearer: []string{"Authorization", "Bearer " + apiKey}, client: client, carts: make(map[string]*adds)}
}

// start sends the shoppers. stop returns a summary of their requests, and fails the test if none has succeeded.
func (s *shoppers) start() (stop func() string) {
	s.requests = 0
	s.failures = make(map[string]int64)

	ctx, cancel := context.WithCancel(s.t.Context())
	var running sync.WaitGroup
	s.t.Cleanup(running.Wait)
	for shopper := range shopperCount {
		running.Go(func() {
			for visit := shopper; ctx.Err() == nil; visit++ {
				s.visit(ctx, visit%buyerEvery == 0)
			}
		})
	}

	return func() string {
		cancel()
		running.Wait()

		failed := display.Sum(s.failures)
		if failed == int64(s.requests) {
			s.t.Error("no request has succeeded")
		}
		return strings.TrimSpace(fmt.Sprintf("%d of %d requests failed %s", failed, s.requests, display.Breakdown(s.failures)))
	}
}

func (s *shoppers) visit(ctx context.Context, buys bool) {
	created, ok := s.post(ctx, "/v1/carts", `{"currency":"EUR","line_items":[`+oneMug+`]}`)
	if !ok {
		return
	}

	if buys {
		s.buy(ctx, created)
		return
	}

	cart := harness.HeldByGuest(created)
	units := &adds{acknowledged: 1, sent: 1}
	s.mu.Lock()
	s.carts[cart.ID] = units
	s.mu.Unlock()

	for units.sent <= addsPerCart && ctx.Err() == nil {
		units.sent++
		if _, ok := s.post(ctx, cart.Path()+"/line-items", oneMug, cart.As...); ok {
			units.acknowledged++
		}
	}
}

func (s *shoppers) buy(ctx context.Context, created harness.Response) {
	cart := harness.HeldByGuest(created)
	opened, ok := s.post(ctx, cart.Path()+"/checkout", "", append(cart.As, "Cart-Context", created.Header.Get("Cart-Context"))...)
	if !ok {
		return
	}

	if _, ok := s.post(ctx, harness.CompletionPath(opened.Cart.ID), "{}", s.bearer...); ok {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.orders = append(s.orders, opened.Cart.ID)
	}
}

// post makes one attempt, counts its outcome, and rests. ctx only ends the rest.
func (s *shoppers) post(ctx context.Context, path, body string, headers ...string) (a harness.Response, ok bool) {
	defer retry.Sleep(ctx, shopperRest)
	a, err := s.send("POST", path, body, headers...)

	s.mu.Lock()
	defer s.mu.Unlock()
	s.requests++
	switch {
	case err != nil:
		s.failures["no response"]++
	case a.Status >= http.StatusMultipleChoices:
		s.failures[fmt.Sprint(a.Status, " ", strings.TrimPrefix(a.Problem.Type, "/problems/"))]++
	default:
		return a, true
	}
	return a, false
}

// send sends a request to the Service. headers alternates names and values.
func (s *shoppers) send(method, path, body string, headers ...string) (harness.Response, error) {
	request, err := http.NewRequestWithContext(s.t.Context(), method, *s.url.Load()+path, strings.NewReader(body))
	if err != nil {
		return harness.Response{}, err
	}

	if body != "" {
		request.Header.Set("Content-Type", "application/json")
	}
	for pair := range slices.Chunk(headers, 2) {
		request.Header.Set(pair[0], pair[1])
	}
	return harness.Send(s.client, request)
}

// insist repeats a request while it gets no response or 503.
func (s *shoppers) insist(method, path, body string, headers ...string) (a harness.Response) {
	s.t.Helper()
	harness.Eventually(s.t, func() (err error) {
		a, err = s.send(method, path, body, headers...)
		if a.Status == http.StatusServiceUnavailable {
			return fmt.Errorf("%s %s: %s", method, path, a.Body)
		}
		return err
	})
	return a
}

// forget excludes a cart from the audits.
func (s *shoppers) forget(id string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.carts, id)
}

// audit fails the test if an acknowledged write or order is missing, and returns a summary. The shoppers must have stopped.
func (s *shoppers) audit() string {
	var writes int64
	for id, units := range s.carts {
		writes += units.acknowledged
		a := s.insist("GET", "/v1/carts/"+id, "", s.bearer...)
		if got := a.Cart.TotalQuantity; got < units.acknowledged || got > units.sent {
			s.t.Errorf("cart %s: got %d units with status %d, want %d to %d", id, got, a.Status, units.acknowledged, units.sent)
		}
	}

	for _, id := range s.orders {
		a := s.insist("GET", "/v1/checkouts/"+id, "", s.bearer...)
		var checkout struct{ State string }
		if err := json.Unmarshal(a.Body, &checkout); err != nil || checkout.State != "completed" {
			s.t.Errorf("order %s: got %d %s, want a completed checkout", id, a.Status, a.Body)
		}
	}
	return fmt.Sprintf("checked %d writes and %d orders", writes, len(s.orders))
}
