package api

import (
	"context"
	"errors"
	"net/http"
	"strconv"

	"cartd/cart"
	"cartd/cart/checkout"
	"cartd/cart/privacy"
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
	var unsearched []string
	if search.Email != "" {
		unsearched = s.service.RegionsBehind()
	}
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

// exportCustomer returns all stored data about a customer.
func (s *Server) exportCustomer(w http.ResponseWriter, r *http.Request, customer string) {
	ctx, cancel := s.officeDeadline(r)
	defer cancel()
	data, err := s.customerData(ctx, customer)
	if err == nil {
		err = s.findUndelivered(ctx, &data)
	}
	var later []string
	if err == nil {
		later, err = s.laterIDs(ctx, customer)
	}
	if err != nil {
		s.fail(w, r, err)
		return
	}
	reportLaterIDs(w, later)
	noteAffected(w, data.carts, data.checkouts)
	b := appendString([]byte(`{"customer_id":`), customer)
	writeJSON(w, r, http.StatusOK, append(s.appendExported(b, data), '}'))
}

// export holds what the exports of customers and guests share.
type export struct {
	carts       []store.Listed
	checkouts   []*checkout.Checkout
	uncertain   privacy.IDs
	undelivered []rules.ID // of checkouts
}

func (s *Server) customerData(ctx context.Context, customer string) (data export, err error) {
	if err := rules.CheckCustomer(customer); err != nil {
		return data, err
	}
	if s.checkouts != nil {
		data.carts, data.checkouts, data.uncertain, err = s.checkouts.ExportCustomer(ctx, customer)
		return data, err
	}
	carts, err := s.service.CartsOf(ctx, customer)
	data.carts = privacy.WithoutUsedAgain(customer, carts)
	return data, err
}

// findUndelivered finds the orders that the shop has not received, and that an erasure would leave without an address.
func (s *Server) findUndelivered(ctx context.Context, data *export) (err error) {
	var sales []rules.ID
	for _, c := range data.checkouts {
		if c.State == checkout.Completed {
			sales = append(sales, rules.ID(c.ID))
		}
	}
	if len(sales) > 0 {
		data.undelivered, err = s.checkouts.Undelivered(ctx, sales)
	}
	return err
}

func (s *Server) appendExported(b []byte, data export) []byte {
	b = appendList(append(b, `,"carts":`...), data.carts, s.appendListed)
	b = appendList(append(b, `,"removed_line_items":`...), removedLines(data.carts), appendRemoved)
	b = appendList(append(b, `,"checkouts":`...), data.checkouts, appendCheckout)
	b = appendAnyIDs(b, `,"uncertain_checkout_ids":`, data.uncertain.Checkouts)
	b = appendAnyIDs(b, `,"uncertain_cart_ids":`, data.uncertain.Carts)
	return appendAnyIDs(b, `,"undelivered_checkout_ids":`, data.undelivered)
}

// appendAnyIDs appends a field with a list of ids, unless the list is empty.
func appendAnyIDs(b []byte, field string, ids []rules.ID) []byte {
	if len(ids) == 0 {
		return b
	}
	return appendList(append(b, field...), ids, func(b []byte, id rules.ID) []byte { return appendID(b, id) })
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
