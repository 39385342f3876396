package api

import (
	"net/http"
	"strings"

	"cartd/internal/base/wire"
)

// rejectUntilUpgraded is middleware that responds with 503 upgrade-pending until all nodes are known to support a request. A
// node that lacks a feature would reject it with a client error, which clients do not retry, or ignore its effects.
func (s *Server) rejectUntilUpgraded(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if needed := wireOfAll(r); needed > 0 && !s.service.AllKnow(needed) {
			s.fail(w, r, &problem{
				kind:   upgradePending,
				detail: "this request uses a feature that some nodes do not support yet, so nothing was changed; retry after the upgrade",
			})
			return
		}
		next.ServeHTTP(w, r)
	})
}

// wireOfAll returns the wire version that all nodes must support for r, or 0 if a node may serve r before it knows the others.
//
// Until a region has heard from the others, it lacks their customers and cannot count regions. So on any route, a request
// waits for [wire.Base] if it asks for durability in regions, names a customer, or comes from a server that may name one.
func wireOfAll(r *http.Request) uint64 {
	since := endpointOf(r).since
	if namesRegions(r) || namesCustomer(r) || usesShopperScheme(r) {
		return max(since, wire.Base)
	}
	return since
}

func namesRegions(r *http.Request) bool {
	return !isRead(r) && strings.Contains(r.Header.Get("Cart-Durability"), "regions=")
}

// ownerSupports reports whether r can be forwarded to owner. An older owner may have rejoined since r was admitted.
func ownerSupports(owner Owner, r *http.Request) bool {
	e := endpointOf(r)
	return owner.Wire() >= max(e.since, e.ownerSince, wire.Base)
}
