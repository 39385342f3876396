package api

import (
	"context"
	"errors"
	"net/http"
	"strconv"

	"cartd/cart"
	"cartd/cart/checkout"
	"cartd/cart/rules"
	"cartd/cart/store"
)

// officeDeadline returns the context for a back office request. These requests touch many carts, so they get three
// times the timeout of a write.
func (s *Server) officeDeadline(r *http.Request) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(r.Context()), 3*s.timeoutOf(r))
}

// ListCarts returns a page of carts.
func (s *Server) ListCarts(w http.ResponseWriter, r *http.Request) {
	search, err := searchOf(r)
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

// ExplainCart returns the entries that make up each quantity in a cart.
func (s *Server) ExplainCart(w http.ResponseWriter, r *http.Request, cartID CartID) {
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

// ExportCustomer returns all stored data about a customer.
func (s *Server) ExportCustomer(w http.ResponseWriter, r *http.Request, customer CustomerID) {
	ctx, cancel := s.officeDeadline(r)
	defer cancel()
	carts, checkouts, err := s.customerData(ctx, customer)
	if err != nil {
		s.fail(w, r, err)
		return
	}
	noteAffected(w, carts, checkouts)
	b := appendString([]byte(`{"customer_id":`), customer)
	b = s.appendExported(b, carts, removedLines(carts), checkouts)
	writeJSON(w, r, http.StatusOK, append(b, '}'))
}

func (s *Server) customerData(ctx context.Context, customer string) ([]store.Listed, []*checkout.Checkout, error) {
	if err := rules.CheckCustomer(customer); err != nil {
		return nil, nil, err
	}
	if s.checkouts == nil {
		carts, err := s.service.CartsOf(ctx, customer)
		return carts, nil, err
	}
	carts, err := s.checkouts.Privacy().CartsToExport(ctx, customer)
	if err != nil {
		return nil, nil, err
	}
	checkouts, err := s.checkouts.OfCustomer(ctx, customer, carts)
	return carts, checkouts, err
}

// appendExported appends the fields that the exports of customers and guests share.
func (s *Server) appendExported(b []byte, carts []store.Listed, removed []rules.LineView, checkouts []*checkout.Checkout) []byte {
	b = appendList(append(b, `,"carts":`...), carts, s.appendListed)
	b = appendList(append(b, `,"removed_line_items":`...), removed, appendRemoved)
	return appendList(append(b, `,"checkouts":`...), checkouts, appendCheckout)
}

func removedLines(carts []store.Listed) (removed []rules.LineView) {
	for _, c := range carts {
		removed = append(removed, rules.RemovedLines(c.State)...)
	}
	return removed
}

func appendRemoved(b []byte, l rules.LineView) []byte {
	b = appendString(append(b, `{"sku":`...), l.SKU)
	b = appendPairs(append(b, `,"options":`...), l.Options())
	b = appendOptional(append(b, `,"title":`...), l.Title)
	b = appendOptional(append(b, `,"image_url":`...), l.ImageURL)
	return append(appendPairs(append(b, `,"metadata":`...), l.Metadata()), '}')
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
