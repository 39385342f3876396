//go:build release && linux

package bench

import (
	"bufio"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"cartd/api/client"
	"cartd/api/shop"
	"cartd/internal/cartload/driver"
	"cartd/test/internal/harness"
)

const (
	guestTimeout    = 30 * time.Second
	guestRetryPause = 100 * time.Millisecond
)

// linkGuest is a shopper with one cart, who sends each request to a random node of a region.
type linkGuest struct {
	*linkBench
	cart    string // URL path
	context string // the latest Cart-Context
	retries int
}

func (l *linkBench) newGuest(at *harness.LinkedRegion, lines int) (*linkGuest, error) {
	g := &linkGuest{linkBench: l}
	created, err := g.send(at, "POST", "/v1/carts", harness.PricedCart(l.random, lines))
	g.cart = cartPath + created.Cart.ID
	return g, err
}

// send retries a request after a 503, and returns an error unless it succeeds.
func (g *linkGuest) send(to *harness.LinkedRegion, method, path, body string, headers ...string) (harness.Response, error) {
	headers = append(headers, "Idempotency-Key", rand.Text())
	if g.context != "" {
		headers = append(headers, "Cart-Context", g.context)
	}

	deadline := time.Now().Add(guestTimeout)
	for {
		r, err := to.AnyNode(g.random).Call(method, path, body, headers...)
		switch {
		case err != nil:
			return r, err
		case r.Status < http.StatusMultipleChoices:
			g.context = r.Header.Get("Cart-Context")
			return r, nil
		case r.Status != http.StatusServiceUnavailable || time.Now().After(deadline):
			return r, fmt.Errorf("%s %s: %d %s", method, path, r.Status, r.Body)
		}
		g.retries++
		driver.Sleep(guestRetryPause)
	}
}

// add adds a product in the far region.
func (g *linkGuest) add(sku string, headers ...string) error {
	_, err := g.send(g.Far, "POST", g.cart+"/line-items", harness.PricedLine(sku), headers...)
	return err
}

// readNear reads the cart in the near region, which must first receive the guest's writes.
func (g *linkGuest) readNear() error {
	_, err := g.send(g.Near, "GET", g.cart, "")
	return err
}

// watchNear opens the cart's event stream in the near region, and calls use with a function that waits for a product to appear.
func (g *linkGuest) watchNear(use func(await func(sku string) error) error) error {
	ctx, cancel := context.WithTimeout(g.b.Context(), guestTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, "GET", g.Near.AnyNode(g.random).API+g.cart+"/events", nil)
	if err != nil {
		return err
	}
	stream, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer stream.Body.Close()

	lines := bufio.NewScanner(stream.Body)
	return use(func(sku string) error {
		for lines.Scan() {
			if strings.Contains(lines.Text(), sku) {
				return nil
			}
		}
		return errors.Join(fmt.Errorf("the stream of %s (%s) ended without %s", g.cart, stream.Status, sku), lines.Err())
	})
}

// buy opens a checkout in the far region, pays at once and settles.
func (g *linkGuest) buy() error {
	opened, err := g.send(g.Far, "POST", g.cart+"/checkout", "")
	if err != nil {
		return err
	}
	checkout := "/v1/checkouts/" + opened.Cart.ID

	payment, err := g.paymentStep(checkout+"/pay", harness.PayByCard, "action-required")
	if err != nil {
		return err
	}
	g.Provider.Move(*payment.URL, shop.PaymentOpen, shop.PaymentPaid)

	_, err = g.paymentStep(checkout+"/settle", "", "completed")
	return err
}

// paymentStep repeats a request until it reports the wanted status.
func (g *linkGuest) paymentStep(path, body, want string) (result client.PaymentResult, err error) {
	deadline := time.Now().Add(guestTimeout)
	for {
		r, err := g.send(g.Far, "POST", path, body)
		if err == nil {
			err = json.Unmarshal(r.Body, &result)
		}
		if err != nil || string(result.Status) == want {
			return result, err
		}
		if time.Now().After(deadline) {
			return result, fmt.Errorf("POST %s: got %s, want the status %s", path, r.Body, want)
		}
		g.retries++
		driver.Sleep(guestRetryPause)
	}
}
