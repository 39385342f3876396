package client

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strings"
)

// ErrSelectionIgnored means that a quote or a checkout does not cover exactly the selected lines. Do not take a
// payment for it.
var ErrSelectionIgnored = errors.New("the response does not repeat line_item_ids; a proxy may have dropped the request's body")

// SelectLines returns a [RequestEditorFn] that limits a quote to the lines with the given IDs. To buy them, pass the quote to
// [ExpectQuote]. The server rejects an empty list.
func SelectLines(ids ...string) RequestEditorFn {
	body := QuoteCreate{LineItemIDs: append([]string{}, ids...)} // nil would stand for the whole cart
	return func(_ context.Context, r *http.Request) error { return setBody(r, body) }
}

// checkSelection returns [ErrSelectionIgnored] if r selects lines, and the body of its successful response does not repeat
// them.
func checkSelection(r *http.Request, body []byte) error {
	isQuote := strings.HasSuffix(r.URL.Path, "/quote")
	if !isQuote && !strings.HasSuffix(r.URL.Path, "/checkout") {
		return nil
	}
	var request QuoteCreate
	if !decodeBody(r, &request) || request.LineItemIDs == nil {
		return nil
	}
	var response struct {
		LineItemIDs []string `json:"line_item_ids"`
		Quote       Quote    `json:"quote"`
	}
	if err := json.Unmarshal(body, &response); err != nil {
		return err
	}
	repeated := response.LineItemIDs
	if isQuote {
		repeated = response.Quote.LineItemIDs
	}
	if repeated == nil || !slices.Equal(sortedSet(repeated), sortedSet(request.LineItemIDs)) {
		return ErrSelectionIgnored
	}
	return nil
}

func sortedSet(ids []string) []string { return slices.Compact(slices.Sorted(slices.Values(ids))) }
