package backend

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/trace"

	"cartd/cart"
	"cartd/cart/quote"
	"cartd/cart/rules"
)

// Limits on the calls for each purpose.
const (
	maxQuoteRequests = 64  // in flight
	maxQuoteCalls    = 512 // in flight or waiting
)

// MaxQuoteConcurrency is the largest [Options.QuoteConcurrency].
const MaxQuoteConcurrency = maxQuoteRequests

// Quotes is the client of the shop's quote endpoint. It is safe for concurrent use.
type Quotes struct {
	endpoint *endpoint
	cartJSON func(*rules.View) []byte
	display  *displayQueue
	checkout *slots

	closed       context.Context // done after Close
	close        context.CancelFunc
	mu           sync.Mutex // keeps a call from starting while Close waits
	displayCalls sync.WaitGroup
}

var _ quote.Shop = (*Quotes)(nil)

// NewQuotes returns a client that renders carts with cartJSON. The caller must call [Quotes.Close].
func NewQuotes(o Options, cartJSON func(*rules.View) []byte) *Quotes {
	e := newEndpoint("quote", o, 2*maxQuoteRequests)
	q := &Quotes{
		endpoint: e,
		cartJSON: cartJSON,
		display:  newDisplayQueue(e),
		checkout: newSlots(e, maxQuoteRequests, maxQuoteCalls),
	}
	q.closed, q.close = context.WithCancel(context.Background())
	return q
}

// Close ends the display quotes in flight, and closes the idle connections to the shop.
func (q *Quotes) Close() {
	q.mu.Lock()
	q.close()
	q.mu.Unlock()
	q.displayCalls.Wait()
	q.endpoint.client.CloseIdleConnections()
}

// Stats returns the current statistics.
func (q *Quotes) Stats() Stats {
	stats := q.endpoint.stats()
	stats.Concurrency, stats.LastHeld = q.display.stats()
	return stats
}

// Quote implements [quote.Shop]. If too many requests are in flight, it first waits for a part of the timeout. The quotes of
// an opening, including the one that it shows after a conflict, never wait for those of other requests.
func (q *Quotes) Quote(ctx context.Context, p quote.Purpose, v *rules.View) (quote.Response, error) {
	if p != quote.Checkout && !cart.IsCheckout(ctx) {
		return q.quoteForDisplay(ctx, v)
	}
	if err := q.checkout.acquire(ctx); err != nil {
		return quote.Response{}, err
	}
	defer q.checkout.release()
	return q.call(ctx, p, p, v)
}

// quoteForDisplay lets the call outlive ctx. The shop finishes it anyway, so it still counts as in flight.
func (q *Quotes) quoteForDisplay(ctx context.Context, v *rules.View) (quote.Response, error) {
	permit, err := q.display.acquire(ctx, progressOf(v))
	if err != nil {
		return quote.Response{}, err
	}
	var response quote.Response
	result := make(chan error, 1)
	q.start(func() {
		var err error
		response, err = q.call(trace.ContextWithSpan(q.closed, trace.SpanFromContext(ctx)), quote.Display, quote.Display, v)
		q.display.release(permit, err)
		result <- err
	})
	select {
	case err := <-result:
		return response, err
	case <-ctx.Done():
	}
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return quote.Response{}, q.endpoint.timeoutError()
	}
	return quote.Response{}, ctx.Err()
}

// start runs a call in a goroutine that Close waits for.
func (q *Quotes) start(call func()) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.closed.Err() != nil {
		call() // fails at once
		return
	}
	q.displayCalls.Go(call)
}

// Sample asks for a display quote, which has no side effects in the shop, but validates and returns its holds.
func (q *Quotes) Sample(ctx context.Context, v *rules.View) (quote.Response, error) {
	return q.call(ctx, quote.Display, quote.Checkout, v)
}

// call sends a request with the purpose p, and decodes the response for the purpose decodeAs.
func (q *Quotes) call(ctx context.Context, p, decodeAs quote.Purpose, v *rules.View) (quote.Response, error) {
	var response quote.Response
	request := fmt.Appendf(nil, `{"type":"cart.quote","purpose":%q,"cart":%s}`, p, q.cartJSON(v))
	err := q.endpoint.call(ctx, request, func(body []byte) (failure *Error) {
		response, failure = decodeQuote(body, decodeAs, v, q.endpoint.warn)
		return failure
	}, attribute.String("cartd.purpose", string(p)))
	return response, err
}
