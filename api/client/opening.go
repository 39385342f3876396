package client

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"strings"
)

// Opening returns a [RequestEditorFn] that adds a body to a request that opens a checkout.
//
// Nodes of earlier releases ignore the body. Their checkouts have no Total, so check it before you charge.
func Opening(body CheckoutCreate) RequestEditorFn {
	return func(_ context.Context, r *http.Request) error { return setBody(r, body) }
}

// ExpectTotal is an [Opening] that only states the total that the shopper saw.
func ExpectTotal(total Money) RequestEditorFn { return Opening(CheckoutCreate{ExpectedTotal: &total}) }

// ExpectQuote is an [Opening] that states the quote that the shopper saw. The checkout then opens only with that quote's
// selection, total, email, addresses and shipping option.
//
// If a node of an earlier release rejects the quote's ID, a [Session] repeats the request without the ID.
func ExpectQuote(quote Quote) RequestEditorFn {
	return Opening(CheckoutCreate{QuoteID: quote.ID, ExpectedTotal: quote.Total, LineItemIDs: quote.LineItemIDs})
}

// rejectsQuoteID reports whether a node may have rejected r with err only because r opens a checkout with a quote_id.
func rejectsQuoteID(r *http.Request, err error) bool {
	p, ok := errors.AsType[*Problem](err)
	if !ok || !strings.HasSuffix(r.URL.Path, "/checkout") {
		return false
	}
	name := problemName(err)
	unknown := name == "malformed-request" && strings.Contains(p.Detail, `unknown field "quote_id"`)
	return unknown || name == "upgrade-pending"
}

// dropQuoteID removes quote_id from the body of r, and reports whether it did. It leaves a body without expected_total
// alone, because the checkout would then open at any total.
func dropQuoteID(r *http.Request) bool {
	var fields map[string]*json.RawMessage // nil if absent or null
	if !decodeBody(r, &fields) {
		return false
	}
	if fields["quote_id"] == nil || fields["expected_total"] == nil {
		return false
	}
	delete(fields, "quote_id")
	return setBody(r, fields) == nil
}
