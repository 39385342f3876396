package api

import (
	"context"
	"net/http"
	"strconv"

	"cartd/api/internal/strictjson"
	"cartd/cart"
	"cartd/cart/rules"
)

// getMyCart returns the calling customer's cart in the requested currency.
func (s *Server) getMyCart(w http.ResponseWriter, r *http.Request) {
	currency, err := currencyOf(r)
	var id rules.ID
	if err == nil {
		id, err = s.service.CustomerCart(context.WithoutCancel(r.Context()), callerOf(w).customer, currency)
	}
	if err != nil {
		s.fail(w, r, err)
		return
	}
	if seen := r.Header.Get("Cart-Context"); seen != "" {
		id = s.service.SeenCart(callerOf(w).customer, currency, id, seen) // the context may belong to an earlier, erased cart
	}
	s.getCart(w, r, id.String())
}

// currencyOf returns the validated currency query parameter of r.
func currencyOf(r *http.Request) (string, error) {
	values := r.URL.Query()["currency"]
	if len(values) != 1 {
		return "", &rules.Error{
			Reason:  rules.Invalid,
			Pointer: "/currency",
			Detail:  "exactly one currency parameter is required, as in ?currency=EUR",
		}
	}
	return values[0], rules.CheckCurrency(strictjson.Truncate(values[0]))
}

// mergeCart merges a guest cart into the calling customer's cart.
func (s *Server) mergeCart(w http.ResponseWriter, r *http.Request) {
	q, err := s.mergeRequest(w, r)
	var result cart.MergeResult
	if err == nil {
		result, err = s.merge(r, q)
	}
	if err != nil {
		s.fail(w, r, err)
		return
	}
	c := scratchPool.Get().(*scratch)
	defer c.release()
	seen := contextFor(r, result.Cart)
	if seen == nil || q.DryRun { // no minimal response: the client has no copy of this cart to update, or must not update it
		result.Before = nil
	}
	s.readView(c, w, r, result.Cart, result.Before, result.State, seen)
	c.body = appendMerged(c.body[:0], &c.view, q.Guest, result.Lines)
	if q.DryRun { // a previewed state is never stored, so it has no context
		writeJSON(w, r, http.StatusOK, c.body)
		return
	}
	out := c.rendering(s.service)
	out.write(w, r, http.StatusOK, result.Reached)
}

// merge performs a login merge. If r's Cart-Context belongs to the customer's cart, the returned state is at least that
// recent. The check follows the merge because the guest cart's currency determines which customer cart is the target.
func (s *Server) merge(r *http.Request, q cart.MergeRequest) (cart.MergeResult, error) {
	ctx, cancel := s.deadline(r)
	defer cancel()
	result, err := s.service.Merge(ctx, q)
	if err != nil || q.DryRun {
		return result, err
	}
	if seen := contextFor(r, result.Cart); !seen.SeenBy(result.State) {
		result.State, err = s.service.Read(ctx, result.Cart, cart.Access{Customer: q.Customer}, seen)
	}
	return result, err
}

// contextFor returns r's Cart-Context if it belongs to the cart id, and nil otherwise. A merge request may carry the
// context of either of its two carts.
func contextFor(r *http.Request, id rules.ID) *rules.Context {
	seen, err := rules.ParseContext(id, r.Header.Get("Cart-Context"))
	if err != nil {
		return nil
	}
	return seen
}

func (s *Server) mergeRequest(w http.ResponseWriter, r *http.Request) (q cart.MergeRequest, err error) {
	parameters := parseQuery(r, "dry_run")
	q.Customer, q.DryRun = callerOf(w).customer, parameters.flag("dry_run")
	if err := parameters.finish(); err != nil {
		return q, err
	}
	p, err := newParser(r)
	if err != nil {
		return q, err
	}
	body := p.merge()
	if err := p.finish(nil, s.service.Limits()); err != nil {
		return q, err
	}
	// A malformed ID or token becomes zero and is handled like a wrong one.
	q.Guest, _ = rules.ParseID(body.CartID)
	token, _ := rules.ParseToken(body.Token)
	q.Token = &token
	if body.CartContext == nil || *body.CartContext == "" {
		q.Context = contextFor(r, q.Guest)
	} else {
		q.Context, err = rules.ParseContext(q.Guest, *body.CartContext)
		if err != nil {
			return q, &problem{kind: malformedRequest, detail: "the cart_context is malformed or belongs to a different cart than cart_id; send the guest cart's Cart-Context unchanged"}
		}
	}
	q.Durability, err = s.durabilityOf(r)
	return q, err
}

// appendMerged appends the JSON of a customer's cart, including the merge report.
func appendMerged(b []byte, v *rules.View, guest rules.ID, lines []rules.MergedLine) []byte {
	b = appendCartFields(append(b, '{'), v, nil, cart.StageActive)
	b = appendID(append(b, `,"merge_report":{"cart_id":`...), guest)
	b = appendList(append(b, `,"line_items":`...), lines, func(b []byte, l rules.MergedLine) []byte {
		b = appendID(append(b, `{"id":`...), l.ID)
		b = appendString(append(b, `,"sku":`...), l.SKU)
		b = strconv.AppendInt(append(b, `,"had":`...), l.Had, 10)
		b = strconv.AppendInt(append(b, `,"came":`...), l.Came, 10)
		b = strconv.AppendInt(append(b, `,"now":`...), l.Now, 10)
		return append(b, '}')
	})
	return append(b, "}}"...)
}

// mergeCustomer merges the carts of one customer into those of the customer in r's path.
func (s *Server) mergeCustomer(w http.ResponseWriter, r *http.Request) {
	unsearched := s.service.RegionsBehind()
	merged, err := s.performCustomerMerge(w, r)
	if err != nil {
		s.fail(w, r, err)
		return
	}

	reportUnsearched(w, unsearched)
	b := appendList([]byte(`{"carts":`), merged, func(b []byte, m cart.CustomerMerge) []byte {
		var v rules.View
		v.Read(m.Cart, m.State, s.service.Limits())
		return appendMerged(b, &v, m.From, m.Lines)
	})
	writeJSON(w, r, http.StatusOK, append(b, '}'))
}

func (s *Server) performCustomerMerge(w http.ResponseWriter, r *http.Request) ([]cart.CustomerMerge, error) {
	if callerOf(w).customer != "" {
		return nil, &problem{kind: notAllowed, detail: "this endpoint reaches two customers, so it must be called without Cart-Customer"}
	}
	into := pathParam(r, "customer_id")
	if into == "" {
		return nil, &problem{kind: notFound, detail: "no endpoint matches this path; see /openapi.yaml"}
	}
	if err := rules.CheckCustomer(into); err != nil {
		return nil, err
	}
	if err := parseQuery(r).finish(); err != nil { // a dry_run must not be ignored
		return nil, err
	}
	p, err := newParser(r)
	if err != nil {
		return nil, err
	}
	var from string
	if p.Fields([]string{"from_customer_id"}, func(string) { from = p.Text() }) && rules.CheckCustomer(from) != nil {
		p.InvalidMember("from_customer_id", "the field from_customer_id must be a valid customer ID")
	}
	if err := p.finish(nil, s.service.Limits()); err != nil {
		return nil, err
	}
	want, err := s.durabilityOf(r)
	if err != nil {
		return nil, err
	}
	ctx, cancel := s.officeDeadline(r)
	defer cancel()
	merged, err := s.service.MergeCustomer(ctx, from, into, want)
	if err != nil || s.checkouts == nil { // a rejected merge must not link the customers
		return merged, err
	}
	saved := s.checkouts.RecordMerge(ctx, from, into)
	if !saved && len(merged) == 0 { // merged carts also record the link
		w.Header().Set("Cart-Link", "unsaved")
	}
	return merged, nil
}
