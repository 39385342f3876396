package harness

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"math"
	"net/http"
	"strings"
	"time"

	"cartd/internal/base/retry"
)

// Outcome is the result of a [Filler]'s write: one of the constants, or the name of another problem.
type Outcome string

// The outcomes that tests distinguish.
const (
	Acknowledged Outcome = "acknowledged"
	NoResponse   Outcome = "no response"
	OverCapacity Outcome = "cart-unavailable (memory budget)" // the node has no memory for another cart
	NotDurable   Outcome = "not-durable"                      // the write may still take effect
	MemoryFull   Outcome = "not-durable (memory budget)"      // the node has refused an edit, and must not keep it
	TooLate      Outcome = "too late"                         // a browser has retried for longer than maxBrowserWrite
)

const (
	unlimitedAttempts = math.MaxInt
	fillerRetryDelay  = time.Second
)

// create creates a cart in one request. The cart is nil unless the request was acknowledged.
func (f *Filler) create(ctx context.Context, node string, lines, attempts int) (*filledCart, Outcome) {
	skus, items := f.newLines(lines, "")
	a, outcome := f.post(ctx, node+"/v1/carts", `{"currency":"EUR","line_items":`+items+`}`, attempts)
	if outcome != Acknowledged {
		return nil, outcome
	}

	cart := &filledCart{path: "/v1/carts/" + a.Cart.ID, lines: make(map[string]bool)}
	cart.record(skus, outcome)

	f.mu.Lock()
	defer f.mu.Unlock()
	f.carts = append(f.carts, cart)
	return cart, outcome
}

// add adds lines to a cart in one request.
func (f *Filler) add(ctx context.Context, node string, cart *filledCart, lines, attempts int) Outcome {
	skus, operations := f.newLines(lines, `"type":"add",`)
	_, outcome := f.post(ctx, node+cart.path+"/operations", `{"operations":`+operations+`}`, attempts)

	discarded := outcome == MemoryFull && attempts == 1 // an earlier attempt may have been kept
	if !discarded {
		cart.record(skus, outcome)
	}
	return outcome
}

func (c *filledCart) record(skus []string, outcome Outcome) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, sku := range skus {
		c.lines[sku] = outcome == Acknowledged
	}
}

// newLines returns n unused SKUs, and a JSON array with an object for each. The objects begin with fields.
func (f *Filler) newLines(n int, fields string) (skus []string, array string) {
	var objects []string
	for range n {
		sku := fmt.Sprint("PART-", f.skus.Add(1))
		skus = append(skus, sku)

		description := ""
		if f.DescribesLines {
			description = fmt.Sprintf(`,"title":"Brass shelf bracket, 120 mm, %[1]s","image_url":"https://cdn.shop.example/files/products/brackets/%[1]s-front-1024x1024.jpg"`, sku)
		}
		objects = append(objects, fmt.Sprintf(`{%s"sku":%q,"unit_price":{"amount":100,"currency":"EUR"}%s}`, fields, sku, description))
	}
	return skus, "[" + strings.Join(objects, ",") + "]"
}

// post sends a write until it is acknowledged, the attempts are used up or ctx is done, and returns the last result. Any
// error response but 503 fails the test.
func (f *Filler) post(ctx context.Context, url, body string, attempts int) (Response, Outcome) {
	header := http.Header{"Content-Type": {"application/json"}, "Prefer": {"return=minimal"}, "Idempotency-Key": {rand.Text()}}
	for attempt := 1; ; attempt++ {
		a, err := f.send(ctx, "POST", url, body, header)
		outcome := outcomeOf(a, err)

		unexpected := a.Status >= http.StatusMultipleChoices && a.Status != http.StatusServiceUnavailable
		if unexpected {
			f.reportOnce.Do(func() { f.t.Errorf("POST %s: got %d %s, want success or 503", url, a.Status, a.Body) })
		}

		final := outcome == Acknowledged || unexpected || attempt == attempts
		if final || !retry.Sleep(ctx, fillerRetryDelay) {
			return a, outcome
		}
	}
}

func (f *Filler) send(ctx context.Context, method, url, body string, header http.Header) (Response, error) {
	return sendOnce(ctx, f.client, method, url, body, header)
}

func sendOnce(ctx context.Context, client *http.Client, method, url, body string, header http.Header) (Response, error) {
	r, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	if err != nil {
		return Response{}, err
	}
	r.Header = header
	r.GetBody = nil // keeps the transport from making attempts of its own
	return Send(client, r)
}

func outcomeOf(a Response, err error) Outcome {
	problem := Outcome(strings.TrimPrefix(a.Problem.Type, "/problems/"))
	switch {
	case err != nil:
		return NoResponse
	case a.Status < http.StatusMultipleChoices:
		return Acknowledged
	case bytes.Contains(a.Body, []byte("memory budget")):
		return problem + " (memory budget)"
	}
	return problem
}
