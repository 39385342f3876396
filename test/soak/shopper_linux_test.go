//go:build release

package soak

import (
	"context"
	crand "crypto/rand"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"

	"cartd/internal/base/retry"
	"cartd/internal/testutil"
	"cartd/test/internal/harness"
)

const (
	soakSKUs = "ABCDEFGHIJKL"
	// soakThinkTime is the maximum random delay that a shopper adds to the one second before each click.
	soakThinkTime = 8 * time.Second
	// soakRetryTimeout is how long a request is retried. It must not exceed the time for which nodes recognize a retry.
	soakRetryTimeout = 30 * time.Second
)

// shop runs one shopper's visits until ctx is done. It cycles through the kinds of visit, so that the load is the same
// in every minute.
func (s *soak) shop(ctx context.Context, shopper int) {
	for n := shopper; ctx.Err() == nil; n++ {
		v := &soakVisit{soak: s, ctx: ctx, at: shopper % 3, client: &http.Client{Transport: harness.InsecureClient.Transport.(*http.Transport).Clone()}}
		v.run(n%4, fmt.Sprintf("customer-%d-%d", shopper, n/4))
		if v.err != nil && ctx.Err() == nil {
			s.t.Errorf("shopper %d: %v", shopper, v.err)
			n += 4 // switch to a new customer, because this one's cart is in an unknown state
		}
		s.visits.Add(1)
	}
}

// soakVisit is one browser session in the shop. After the first error, it sends no more requests.
type soakVisit struct {
	*soak
	ctx    context.Context
	client *http.Client
	at     int // index of the current node
	cart   harness.HeldCart
	seen   string // the cart's last seen context
	err    error
}

func (v *soakVisit) run(kind int, customer string) {
	defer v.client.CloseIdleConnections()
	v.cart = harness.HeldByGuest(v.click("POST", "/v1/carts", `{"currency":"EUR"}`))
	defer v.watch()()
	for range 3 {
		v.click("POST", v.cart.Path()+"/line-items", fmt.Sprintf(`{"sku":"%c"}`, soakSKUs[v.random.IntN(len(soakSKUs))]))
	}
	v.click("PATCH", v.cart.Path(), fmt.Sprintf(`{"email":"%s@example.com"}`, customer))
	v.wantUnits(3)
	switch kind {
	case 0: // the guest abandons the cart
	case 1:
		v.checkOut() // the guest never pays
	case 2:
		v.logIn(customer)
		v.complete(v.checkOut())
	case 3: // the customer returns, and leaves the cart to expire
		v.logIn(customer)
		v.request("POST", v.checkOut()+"/cancel", "", v.cart.As...)
		v.wantUnits(3)
	}
}

func (v *soakVisit) wantUnits(n int64) {
	if a := v.click("GET", v.cart.Path(), ""); v.err == nil && a.Cart.TotalQuantity != n {
		v.err = fmt.Errorf("want %d units, got %s", n, a.Body)
	}
}

func (v *soakVisit) logIn(customer string) {
	as := v.merchant.Login(customer, time.Minute)
	a := v.request("POST", harness.MergePath, fmt.Sprintf(`{"cart_id":%q,"token":%q,"cart_context":%q}`, v.cart.ID, v.cart.As[1], v.seen), as...)
	v.cart, v.seen = harness.HeldCart{ID: a.Cart.ID, As: as}, a.Header.Get("Cart-Context")
	v.wantUnits(3)
}

func (v *soakVisit) checkOut() (path string) {
	return "/v1/checkouts/" + v.click("POST", v.cart.Path()+"/checkout", "").Cart.ID
}

func (v *soakVisit) complete(checkout string) {
	v.request("POST", checkout+"/complete", "{}", v.merchant.BackEnd...)
	if v.err == nil {
		v.sales.Add(1)
	}
}

// watch reads the cart's event stream in the background, until the stream ends or stop is called.
func (v *soakVisit) watch() (stop func()) {
	ctx, cancel := context.WithCancel(v.ctx)
	r := v.newRequest(ctx, "GET", v.cart.Path()+"/events", "", v.cart.As)
	var reading sync.WaitGroup
	reading.Go(func() {
		if response, err := v.client.Do(r); err == nil { // may fail if this node is being restarted
			_, _ = io.Copy(io.Discard, response.Body)
			response.Body.Close()
		}
	})
	return func() {
		cancel()
		reading.Wait()
	}
}

// click waits for the think time, and then sends a request with the cart's last seen context.
func (v *soakVisit) click(method, path, body string) harness.Response {
	retry.Sleep(v.ctx, time.Second+testutil.Duration(v.random, soakThinkTime))
	a := v.request(method, path, body, append(v.cart.As, "Cart-Context", v.seen)...)
	if seen := a.Header.Get("Cart-Context"); seen != "" {
		v.seen = seen
	}
	return a
}

// request sends a request, and retries at the next node after a network error or a response with Retry-After.
func (v *soakVisit) request(method, path, body string, headers ...string) harness.Response {
	ctx, cancel := context.WithTimeout(v.ctx, soakRetryTimeout)
	defer cancel()
	headers = append(headers, "Idempotency-Key", crand.Text())
	var lastFailure []byte
	for ; v.err == nil; v.at = (v.at + 1) % 3 {
		a, err := harness.Send(v.client, v.newRequest(ctx, method, path, body, headers))
		switch {
		case ctx.Err() != nil:
			v.err = fmt.Errorf("%s %s timed out; last failure: %s", method, path, lastFailure)
		case err != nil, a.Header.Get("Retry-After") != "":
			lastFailure = fmt.Appendf(nil, "%v %s", err, a.Body)
			retry.Sleep(v.ctx, time.Second)
		case a.Status >= http.StatusMultipleChoices:
			v.err = fmt.Errorf("%s %s: %s", method, path, a.Body)
		default:
			return a
		}
	}
	return harness.Response{}
}

func (v *soakVisit) newRequest(ctx context.Context, method, path, body string, headers []string) *http.Request {
	r, _ := http.NewRequestWithContext(ctx, method, v.Node(v.at).API+path, strings.NewReader(body)) // the arguments are always valid
	if body != "" {
		r.Header.Set("Content-Type", "application/json")
	}
	for i := 0; i < len(headers); i += 2 {
		if headers[i+1] != "" {
			r.Header.Set(headers[i], headers[i+1])
		}
	}
	return r
}
