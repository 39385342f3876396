package client

import (
	"context"
	"net/http"
)

// Opening returns a [RequestEditorFn] that adds a body to a request that opens a checkout.
func Opening(body CheckoutCreate) RequestEditorFn {
	return func(_ context.Context, r *http.Request) error { return setBody(r, body) }
}

// ExpectTotal is an [Opening] that only states the total that the shopper saw.
func ExpectTotal(total Money) RequestEditorFn { return Opening(CheckoutCreate{ExpectedTotal: &total}) }

// ExpectQuote is an [Opening] that states the quote that the shopper saw. The checkout then opens only with that quote's
// selection, total, email, addresses and shipping option.
func ExpectQuote(quote Quote) RequestEditorFn {
	return Opening(CheckoutCreate{QuoteID: quote.ID, ExpectedTotal: quote.Total, LineItemIDs: quote.LineItemIDs})
}
