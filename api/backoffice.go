package api

import (
	"context"
	"errors"
	"net/http"
	"strconv"

	"cartd/cart"
	"cartd/cart/rules"
	"cartd/cart/store"
)

// officeDeadline returns the context for a back office request. These requests touch many carts, so they get three
// times the timeout of a write.
func (s *Server) officeDeadline(r *http.Request) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(r.Context()), 3*s.timeoutOf(r))
}

// listCarts returns a page of carts.
func (s *Server) listCarts(w http.ResponseWriter, r *http.Request) {
	search, err := searchOf(r)
	unsearched := s.service.RegionsBehind()
	var page cart.Page
	if err == nil {
		ctx, cancel := s.officeDeadline(r)
		defer cancel()
		page, err = s.service.List(ctx, search)
	}
	if errors.Is(err, cart.ErrCursor) {
		err = errCursor
	}
	if err != nil {
		s.fail(w, r, err)
		return
	}
	reportUnsearched(w, unsearched)
	b := appendList([]byte(`{"carts":`), page.Carts, s.appendFound)
	b = appendNonEmpty(append(b, `,"next_cursor":`...), page.Next)
	writeJSON(w, r, http.StatusOK, append(b, '}'))
}

func searchOf(r *http.Request) (cart.Search, error) {
	q := parseQuery(r, "customer_id", "email", "state", "updated_before", "updated_after", "cursor", "limit")
	search := cart.Search{
		Customer:      q.customer(),
		Email:         q.email(),
		Stage:         cart.Stage(q.oneOf("state", "active", "merged", "expired")),
		UpdatedBefore: q.time("updated_before"),
		UpdatedAfter:  q.time("updated_after"),
		Cursor:        q.Get("cursor"),
		Limit:         q.limit(),
	}
	return search, q.finish()
}

// explainCart returns the entries that make up each quantity in a cart.
func (s *Server) explainCart(w http.ResponseWriter, r *http.Request, cartID string) {
	q, err := s.request(w, r, cartID)
	var state *rules.State
	if err == nil {
		state, err = s.service.Inspect(context.WithoutCancel(r.Context()), q.Cart, q.Access, q.Context)
	}
	if err != nil {
		s.fail(w, r, err)
		return
	}
	b := s.appendListed([]byte(`{"cart":`), store.Listed{ID: q.Cart, State: state})
	b = appendList(append(b, `,"line_items":`...), rules.Explain(state), appendExplainedLine)
	writeJSON(w, r, http.StatusOK, append(b, '}'))
}

func (s *Server) appendListed(b []byte, c store.Listed) []byte {
	return s.appendFound(b, cart.Found{ID: c.ID, State: c.State, Stage: s.service.StageOf(c.State)})
}

// appendFound appends the JSON of a stored cart, which may be active, merged or expired.
func (s *Server) appendFound(b []byte, c cart.Found) []byte {
	var v rules.View
	v.Read(c.ID, c.State, s.service.Limits())
	b = appendCartFields(append(b, '{'), &v, nil, c.Stage)
	if into, ok := rules.MergedInto(c.State); ok {
		b = appendID(append(b, `,"merged_into":`...), into)
	}
	return append(b, '}')
}

func appendExplainedLine(b []byte, l rules.ExplainedLine) []byte {
	b = appendID(append(b, `{"id":`...), l.ID)
	b = appendString(append(b, `,"sku":`...), l.SKU)
	b = strconv.AppendInt(append(b, `,"quantity":`...), l.Quantity, 10)
	b = appendString(append(b, `,"sentence":`...), l.Sentence)
	b = appendList(append(b, `,"entries":`...), l.Entries, appendExplainedEntry)
	return append(b, '}')
}

func appendExplainedEntry(b []byte, e rules.ExplainedEntry) []byte {
	kind := "add"
	if e.Set {
		kind = "set"
	}
	b = appendString(append(b, `{"kind":`...), kind)
	b = strconv.AppendInt(append(b, `,"quantity":`...), e.Quantity, 10)
	b = appendTimeOrNull(append(b, `,"at":`...), e.At)
	b = strconv.AppendBool(append(b, `,"counts":`...), e.WhyNot == "")
	b = appendNonEmpty(append(b, `,"why_not":`...), e.WhyNot)
	b = appendID(append(b, `,"from_cart":`...), e.From)
	return append(b, '}')
}
