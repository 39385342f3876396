//go:build release && linux

package distant

import (
	"context"
	cryptorand "crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"time"

	"cartd/api/client"
	bank "cartd/api/shop"
	"cartd/internal/base/retry"
	"cartd/internal/testutil"
	"cartd/test/internal/harness"
)

const (
	cartLines = 20
	// maxPause limits the random pause before each purchase and each retry.
	maxPause = 3 * time.Second
)

// order is a sale that a node has acknowledged.
type order struct {
	began     time.Time
	seller    *harness.LinkedRegion
	cart      string // URL path
	checkout  string // id
	payment   string // the provider's page; empty if the back end completed the checkout
	unitsLeft int64  // in the cart after the sale
}

// purchase has the ways in which a buyer gets an order.
type purchase struct {
	random      *rand.Rand
	provider    *harness.Provider
	home, other *harness.LinkedRegion
}

// pay buys a new cart in the home region, through the payment endpoint.
func (p purchase) pay(ctx context.Context) (order, error) {
	o, _, err := p.begin(ctx)
	if err != nil {
		return o, err
	}

	// A node may cancel a page before the buyer has paid. The buyer then asks for another.
	for !p.provider.Move(o.payment, bank.PaymentOpen, bank.PaymentPaid) {
		result, err := p.awaitResult(ctx, "/v1/checkouts/"+o.checkout+"/pay", harness.PayByCard, "action-required")
		if err != nil {
			return o, err
		}
		o.payment = *result.URL
	}

	_, err = p.awaitResult(ctx, "/v1/checkouts/"+o.checkout+"/settle", "", "completed")
	return o, err
}

// completeInBothRegions opens a checkout of one cart in each region, and completes both at once. Exactly one must succeed.
func (p purchase) completeInBothRegions(ctx context.Context) (order, error) {
	first, cart, err := p.begin(ctx)
	if err != nil {
		return order{}, err
	}

	// Without another line, the other region would return the same checkout.
	cart, err = p.post(ctx, p.home, first.cart+"/line-items", harness.PricedLine("EXTRA"), contextOf(cart)...)
	if err != nil {
		return order{}, err
	}
	first.unitsLeft = 1
	opened, err := p.post(ctx, p.other, first.cart+"/checkout", "", contextOf(cart)...)
	if err != nil {
		return order{}, err
	}
	rivals := []order{first, {began: first.began, seller: p.other, cart: first.cart, checkout: opened.Cart.ID}}

	statuses, errs := make([]int, len(rivals)), make([]error, len(rivals))
	var completing sync.WaitGroup
	for i, o := range rivals {
		completing.Go(func() {
			if o.seller.Name == "near" { // it would otherwise always win
				retry.Sleep(ctx, testutil.Duration(p.random, 3*lossy.RoundTrip))
			}
			r, err := p.post(ctx, o.seller, harness.CompletionPath(o.checkout), "{}")
			statuses[i], errs[i] = r.Status, err
		})
	}
	completing.Wait()

	winner := slices.Index(statuses, http.StatusOK)
	if winner < 0 || statuses[1-winner] != http.StatusConflict {
		err := fmt.Errorf("completing two checkouts of %s: got %v, want one 200 and one 409", first.cart, statuses)
		return order{}, errors.Join(err, errors.Join(errs...))
	}
	return rivals[winner], nil
}

// begin creates a cart in the home region, and opens its checkout.
func (p purchase) begin(ctx context.Context) (o order, cart harness.Response, err error) {
	p.pause(ctx)
	o = order{began: time.Now(), seller: p.home}
	cart, err = p.post(ctx, p.home, "/v1/carts", harness.PricedCart(p.random, cartLines))
	if err != nil {
		return o, cart, err
	}
	o.cart = "/v1/carts/" + cart.Cart.ID

	opened, err := p.post(ctx, p.home, o.cart+"/checkout", "", contextOf(cart)...)
	o.checkout = opened.Cart.ID
	return o, cart, err
}

// awaitResult repeats a step of a payment until it reports the wanted status.
func (p purchase) awaitResult(ctx context.Context, path, body, want string) (result client.PaymentResult, err error) {
	for {
		r, err := p.post(ctx, p.home, path, body)
		if err == nil {
			err = json.Unmarshal(r.Body, &result)
		}
		if err != nil || string(result.Status) == want {
			return result, err
		}
		if !p.pause(ctx) {
			return result, fmt.Errorf("POST %s: got %s, want the status %s", path, r.Body, want)
		}
	}
}

// post sends a request to any node of a region, and retries with the same idempotency key after a 503. It returns an error unless
// the last response is a success.
func (p purchase) post(ctx context.Context, to *harness.LinkedRegion, path, body string, headers ...string) (harness.Response, error) {
	headers = append(headers, "Idempotency-Key", cryptorand.Text())
	for {
		r, err := to.AnyNode(p.random).Call("POST", path, body, headers...)
		if err != nil || r.Status < http.StatusMultipleChoices {
			return r, errors.Join(err, ctx.Err())
		}
		if r.Status != http.StatusServiceUnavailable || !p.pause(ctx) {
			return r, fmt.Errorf("POST %s in the %s region: %d %s", path, to.Name, r.Status, r.Body)
		}
	}
}

// pause waits for a random time, and reports whether ctx is still active.
func (p purchase) pause(ctx context.Context) bool {
	return retry.Sleep(ctx, testutil.Duration(p.random, maxPause))
}

func contextOf(r harness.Response) []string {
	return []string{"Cart-Context", r.Header.Get("Cart-Context")}
}
