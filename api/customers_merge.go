package api

import (
	"net/http"
	"net/url"

	"github.com/go-chi/chi/v5"

	"cartd/cart"
	"cartd/cart/rules"
)

// mergeCustomer merges the carts of one customer into those of the customer in r's path.
func (s *Server) mergeCustomer(w http.ResponseWriter, r *http.Request) {
	merged, err := s.performCustomerMerge(w, r)
	if err != nil {
		s.fail(w, r, err)
		return
	}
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
	into := chi.URLParam(r, "customer_id")
	if into == "" {
		return nil, &problem{kind: notFound, detail: "no endpoint matches this path; see /openapi.yaml"}
	}
	if decoded, err := url.PathUnescape(into); err == nil && r.URL.RawPath != "" { // otherwise the router saw the decoded path
		into = decoded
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
	if p.fields([]string{"from_customer_id"}, func(string) { from = p.string() }) && rules.CheckCustomer(from) != nil {
		p.invalidMember("from_customer_id", "the field from_customer_id must be a valid customer ID")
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
	return s.service.MergeCustomer(ctx, from, into, want)
}
