package backend

import (
	"context"
	"fmt"

	"go.opentelemetry.io/otel/attribute"

	"cartd/cart/quote"
	"cartd/cart/rules"
)

// Limits on the calls for each purpose.
const (
	maxQuoteRequests = 64  // in flight
	maxQuoteCalls    = 512 // in flight or waiting
)

// Quotes is the client of the shop's quote endpoint. It is safe for concurrent use.
type Quotes struct {
	endpoint          *endpoint
	cartJSON          func(*rules.View) []byte
	display, checkout *slots
}

var _ quote.Shop = (*Quotes)(nil)

// NewQuotes returns a client that renders carts with cartJSON. The caller must call [Quotes.Close].
func NewQuotes(o Options, cartJSON func(*rules.View) []byte) *Quotes {
	e := newEndpoint("quote", o, 2*maxQuoteRequests)
	return &Quotes{
		endpoint: e,
		cartJSON: cartJSON,
		display:  newSlots(e, maxQuoteRequests, maxQuoteCalls),
		checkout: newSlots(e, maxQuoteRequests, maxQuoteCalls),
	}
}

// Close closes the idle connections to the shop.
func (q *Quotes) Close() { q.endpoint.client.CloseIdleConnections() }

// Stats returns the current statistics.
func (q *Quotes) Stats() Stats { return q.endpoint.stats() }

// Quote implements [quote.Shop]. If the maximum number of requests is in flight, it first waits up to a quarter of the
// timeout for one of them to end.
func (q *Quotes) Quote(ctx context.Context, p quote.Purpose, v *rules.View) (quote.Response, error) {
	s := q.display
	if p == quote.Checkout {
		s = q.checkout
	}
	if err := s.acquire(ctx); err != nil {
		return quote.Response{}, err
	}
	defer s.release()
	return q.call(ctx, p, p, v)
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
