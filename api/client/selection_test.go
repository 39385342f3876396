package client

import (
	"errors"
	"testing"
)

func TestSelectionMustBeRepeated(t *testing.T) {
	for repeated, want := range map[string]error{
		`{"line_item_ids":["b","a"]}`:     nil,
		`{"line_item_ids":["a"]}`:         ErrSelectionIgnored,
		`{"line_item_ids":["a","b","c"]}`: ErrSelectionIgnored,
		`{}`:                              ErrSelectionIgnored,
	} {
		headers := header("Content-Type", "application/json")
		quoted := reply{200, `{"quote":` + repeated + `}`, headers}
		server := &scriptedServer{list: []reply{quoted, quoted, {201, repeated, headers}}}
		plain := clientOf(t, server)
		withSession := clientOf(t, &Session{HTTP: server})
		for _, carts := range []*ClientWithResponses{plain, withSession} {
			if _, err := carts.QuoteCartWithResponse(t.Context(), "x", SelectLines("a", "b", "a")); !errors.Is(err, want) {
				t.Errorf("quote with %s: got %v, want %v", repeated, err, want)
			}
		}
		_, err := withSession.OpenCheckoutWithResponse(t.Context(), "x", ExpectQuote(Quote{LineItemIDs: []string{"a", "b"}}))
		if !errors.Is(err, want) {
			t.Errorf("checkout with %s: got %v, want %v", repeated, err, want)
		}
	}
}

func TestEmptySelectionIsSent(t *testing.T) {
	server := &scriptedServer{list: []reply{{200, `{}`, nil}}}
	carts := clientOf(t, &Session{HTTP: server})
	_, quoteErr := carts.QuoteCartWithResponse(t.Context(), "x", SelectLines())
	_, openErr := carts.OpenCheckoutWithResponse(t.Context(), "x", Opening(CheckoutCreate{LineItemIDs: []string{}}))
	for i, err := range []error{quoteErr, openErr} {
		if sent := server.got[i].body; sent != `{"line_item_ids":[]}` || !errors.Is(err, ErrSelectionIgnored) {
			t.Errorf("sent %s, and got %v", sent, err)
		}
	}
}

func clientOf(t *testing.T, doer HttpRequestDoer) *ClientWithResponses {
	t.Helper()
	carts, err := NewClientWithResponses("http://cartd.test", WithHTTPClient(doer))
	if err != nil {
		t.Fatal(err)
	}
	return carts
}
