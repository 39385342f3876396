package api

import (
	"net/http"
	"slices"
	"strings"

	"cartd/cart/rules"
)

// addition is something that a request may ask for and that nodes of earlier releases do not know: they would refuse it as a
// mistake, which no client repeats, or not heed what it does.
type addition struct {
	wire uint64                   // the version that members announce from which on they know it
	asks func(*http.Request) bool // by the route, a header, or the body, which has come
	// alone says that only the node that answers has to know it, so that it need not wait for all.
	localOnly bool
}

// additions are all that came after the first release.
var additions = []addition{
	// A client cannot choose the form of its context, and may hold one from before a node was put back.
	{wire: rules.WireCheckpoints, localOnly: true, asks: func(r *http.Request) bool {
		return rules.NamesCheckpoints(r.Header.Get("Cart-Context")) || rules.NamesCheckpoints(r.Header.Get("Last-Event-Id"))
	}},
	{wire: rules.WireRules, localOnly: true, asks: needsNewRules},
	{wire: rules.WireCustomers, asks: func(r *http.Request) bool { return isNewRoute(r) || namesCustomer(r) || namesRegions(r) }},
}

// isNewRoute reports whether the route of a request came with customers and checkouts.
func isNewRoute(r *http.Request) bool {
	switch r.Pattern {
	case myCartRoute, mergeRoute, openRoute, checkoutRoute, completeRoute, cancelRoute:
		return true
	}
	return audienceOf(r) == backOffice
}

func namesRegions(r *http.Request) bool {
	return !isRead(r) && strings.Contains(r.Header.Get("Cart-Durability"), "regions=")
}

// awaitUpgrade refuses for the time being what not all nodes know.
func (s *Server) rejectUntilUpgraded(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if slices.ContainsFunc(additions, func(a addition) bool { return !a.localOnly && a.asks(r) && !s.service.AllKnow(a.wire) }) {
			s.fail(w, r, &problem{kind: upgradePending, detail: "this request uses a feature that some nodes do not support yet, so nothing was changed; retry after the upgrade"})
			return
		}
		next.ServeHTTP(w, r)
	})
}

// Versioned is an owner that a [Forwarder] hands out and that may be of an earlier release.
type Versioned interface {
	// Wire returns the greatest version that it knows.
	Wire() uint64
}

// understands reports whether a request may be passed on to an owner.
func (s *Server) ownerSupports(owner http.RoundTripper, r *http.Request) bool {
	v, ok := owner.(Versioned)
	if ok && v.Wire() < rules.WireCustomers && s.durability.Regions() != 0 && !isRead(r) {
		return false // it cannot be told of this node's default, which holds during an upgrade too
	}
	return !ok || !slices.ContainsFunc(additions, func(a addition) bool { return v.Wire() < a.wire && a.asks(r) })
}
