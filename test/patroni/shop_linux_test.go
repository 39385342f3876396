//go:build release

package patroni

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	mathrand "math/rand/v2"
	"net/http"
	"sync"
	"testing"
	"time"

	"cartd/api/client"
	"cartd/internal/base/retry"
	"cartd/internal/testutil"
	"cartd/test/internal/harness"
)

const (
	shoppers = 3
	payers   = 6
	// backlog is how many purchases wait for a payer. They let payers complete checkouts while none can be opened.
	backlog = 12
	// pause precedes each payment and each retry. It keeps the load small enough to run beside other tests.
	pause = 400 * time.Millisecond
)

// purchase is two open checkouts of one cart. They offer some of the same units, so at most one may ever be completed.
type purchase [2]string

// shop is a storefront that follows the API guide: it retries at any node until it has a definite response.
type shop struct {
	t       *testing.T
	nodes   *harness.Cluster
	history *history
	random  *mathrand.Rand
	stop    func() // returns when the shop has stopped; requests in flight are not retried
}

func openShop(t *testing.T, nodes *harness.Cluster, h *history) *shop {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	s := &shop{t: t, nodes: nodes, history: h, random: testutil.Rand(t), stop: func() { cancel(); running.Wait() }}
	t.Cleanup(s.stop)
	unpaid := make(chan purchase, backlog)
	for range shoppers {
		running.Go(func() {
			for p, ok := s.prepare(ctx); ok; p, ok = s.prepare(ctx) {
				select {
				case unpaid <- p:
				case <-ctx.Done():
				}
			}
		})
	}
	for range payers {
		running.Go(func() {
			for s.sleep(ctx) {
				select {
				case p := <-unpaid:
					s.pay(ctx, p)
				case <-ctx.Done():
				}
			}
		})
	}
	return s
}

// prepare creates a cart and opens a checkout, then adds a unit and opens another.
func (s *shop) prepare(ctx context.Context) (p purchase, ok bool) {
	cart, ok := s.post(ctx, "/v1/carts", harness.TwoTees)
	if !ok {
		return p, false
	}
	path := "/v1/carts/" + cart.Cart.ID
	p[0], ok = s.open(ctx, path, cart)
	if !ok {
		return p, false
	}
	cart, ok = s.post(ctx, path+"/line-items", harness.OneTee, "Cart-Context", cart.Header.Get("Cart-Context"))
	if !ok {
		return p, false
	}
	p[1], ok = s.open(ctx, path, cart)
	if !ok {
		return p, false
	}
	s.history.addPurchase(p)
	return p, true
}

func (s *shop) open(ctx context.Context, cartPath string, seen harness.Response) (id string, ok bool) {
	r, ok := s.post(ctx, cartPath+"/checkout", "", "Cart-Context", seen.Header.Get("Cart-Context"))
	if ok {
		s.history.addCheckout(r.Cart.ID)
	}
	return r.Cart.ID, ok
}

// post retries a request under one idempotency key, and reports whether it succeeded before ctx ended.
func (s *shop) post(ctx context.Context, path, body string, headers ...string) (harness.Response, bool) {
	headers = append(headers, "Idempotency-Key", rand.Text())
	for ctx.Err() == nil {
		r, definite := s.try("POST", path, body, headers...)
		if !definite {
			s.sleep(ctx)
			continue
		}
		if r.Status >= 300 {
			s.history.violate("unexpected responses", "POST %s: %d %s", path, r.Status, r.Body)
		}
		return r, r.Status < 300
	}
	return harness.Response{}, false
}

// pay completes both checkouts at once. For every other purchase, each needs a payment attempt first.
func (s *shop) pay(ctx context.Context, p purchase) {
	var both sync.WaitGroup
	withAttempts := s.random.IntN(2) == 0
	for _, id := range p {
		both.Go(func() {
			if withAttempts && !s.startPayment(ctx, id) {
				return
			}
			for !s.complete(id) && s.sleep(ctx) {
				s.read(id) // a back end may also learn the outcome this way
			}
		})
	}
	both.Wait()
}

// startPayment reports whether the checkout has a pending attempt, and not its rival.
func (s *shop) startPayment(ctx context.Context, id string) bool {
	for {
		switch r, definite := s.try("POST", "/v1/checkouts/"+id+"/payments", ""); {
		case definite && r.Status < 300:
			s.history.addPayment(id)
			return true
		case definite:
			if r.Status != http.StatusConflict {
				s.history.violate("unexpected responses", "paying for %s: %d %s", id, r.Status, r.Body)
			}
			return false
		case !s.sleep(ctx):
			return false
		}
	}
}

// complete tries once to complete a checkout, records the outcome, and reports whether it was definite.
func (s *shop) complete(id string) bool {
	r, definite := s.try("POST", harness.CompletionPath(id), fmt.Sprintf(`{"order_id":%q}`, id))
	switch {
	case !definite:
	case r.Status == http.StatusOK:
		s.history.addSale(id, "200 from complete")
	case r.Status == http.StatusConflict && s.history.hasPayment(id):
		s.history.violate("checkouts with a pending attempt were refused", "%s: %s", id, r.Body)
	case r.Status == http.StatusConflict && r.Problem.SoldBy != nil:
		s.history.addSale(*r.Problem.SoldBy, "sold_by in a 409")
	case r.Status == http.StatusNotFound:
		s.history.violate(notFound, "completing %s", id)
	default:
		s.history.violate("unexpected responses", "completing %s: %d %s", id, r.Status, r.Body)
	}
	return definite
}

// read tries once to read a checkout, and records the outcome. The state is empty unless the response was 200.
func (s *shop) read(id string) (state client.CheckoutState, definite bool) {
	paid := s.history.hasPayment(id)
	r, definite := s.try("GET", "/v1/checkouts/"+id, "")
	var c client.Checkout
	switch {
	case !definite:
	case r.Status == http.StatusNotFound:
		s.history.violate(notFound, "reading %s", id)
	case r.Status != http.StatusOK || json.Unmarshal(r.Body, &c) != nil:
		s.history.violate("unexpected responses", "reading %s: %d %s", id, r.Status, r.Body)
	case c.Payment == nil && paid:
		s.history.violate("acknowledged attempts were lost", "%s: %s", id, r.Body)
	case c.State == completed:
		s.history.addSale(id, "a read")
	}
	return c.State, definite
}

// try sends a request to a random node. No node is ever stopped, so a missing response is a violation.
func (s *shop) try(method, path, body string, headers ...string) (r harness.Response, definite bool) {
	r, err := s.nodes.Node(s.random.IntN(len(s.nodes.Nodes))).Call(method, path, body, headers...)
	if err != nil {
		s.history.violate("requests without a response", "%s %s: %v", method, path, err)
	}
	return r, err == nil && r.Status != http.StatusServiceUnavailable
}

// sleep waits for about one pause, and reports whether ctx is still active.
func (s *shop) sleep(ctx context.Context) bool {
	return retry.Sleep(ctx, pause/2+testutil.Duration(s.random, pause))
}

// awaitSales waits until checkouts that are opened from now on have been sold, which takes every step of a purchase.
func (s *shop) awaitSales() {
	s.t.Helper()
	const want = 10
	opened := len(s.history.purchasesFrom(0)) + shoppers // each shopper may have begun another
	harness.Await(s.t, "new purchases are sold", func() bool { return s.history.soldFrom(opened) >= want })
}

// audit checks the history against the ledger. The shop must have stopped.
func (s *shop) audit() {
	h := s.history
	for _, id := range h.allCheckouts() {
		var state client.CheckoutState
		reports := h.reportsOf(id)
		harness.Await(s.t, "a checkout is read", func() (definite bool) {
			state, definite = s.read(id)
			return definite
		})
		if state == completed {
			continue
		}
		for _, r := range reports {
			kind := "acknowledged sales were lost"
			if r.source == webhook {
				kind = "checkout.completed webhooks were sent for lost sales"
			}
			h.violate(kind, "%s is %q after %v", id, state, r)
		}
	}
	for _, p := range h.purchasesFrom(0) {
		for i, id := range p {
			if rival := p[1-i]; len(h.reportsOf(id)) > 0 {
				harness.Await(s.t, "a second sale is attempted", func() bool { return s.complete(rival) })
				if len(h.reportsOf(rival)) > 0 {
					h.violate("carts had units sold twice", "%s by %v, and %s by %v", id, h.reportsOf(id), rival, h.reportsOf(rival))
				}
				break
			}
		}
	}
}
