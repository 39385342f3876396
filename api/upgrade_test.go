package api

import (
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"cartd/cart"
	"cartd/internal/base/wire"
)

// unknownWire is the version of a cluster whose other nodes or regions have not been heard from.
const unknownWire = 1

// versioned is an owner that reports a wire version.
type versioned struct {
	*handlerOwner
	wire uint64
}

func (v versioned) Wire() uint64 { return v.wire }

// The test declares an existing route to be a feature of a future wire version. Its requests must wait for all nodes, and must
// skip older owners.
func TestNewRouteWaitsForAllNodes(t *testing.T) {
	const next = wire.Base + 1
	row := endpointOf(&http.Request{Method: "PUT", Pattern: codeRoute})
	before := row.since
	t.Cleanup(func() { row.since = before })
	row.since = next

	var known atomic.Uint64
	known.Store(wire.Base)
	s := open(t, dev, func(_ *Options, o *cart.Options) { o.Wire = known.Load })
	old, upgraded := versioned{&handlerOwner{Handler: s.handler}, wire.Base}, versioned{&handlerOwner{Handler: s.handler}, next}
	entry, c := forwardThrough(s, old, upgraded), s.create(`{"currency":"EUR"}`)

	entry.do("PUT", c.path+"/discount-codes/X", "").wantProblem(http.StatusServiceUnavailable, "upgrade-pending", "")
	entry.do("PATCH", c.path, `{"email":"a@shop.example"}`).want(http.StatusOK)

	known.Store(next) // as if the old owner had only just rejoined
	entry.do("PUT", c.path+"/discount-codes/X", "").want(http.StatusOK)
	if len(old.seen) != 1 || len(upgraded.seen) != 1 {
		t.Errorf("the old owner got %d requests and the new one %d, want one each", len(old.seen), len(upgraded.seen))
	}
}

func TestNothingIsForwardedToARefusedNode(t *testing.T) {
	s := open(t, dev)
	refused := versioned{&handlerOwner{Handler: s.handler}, wire.Base - 1}
	c := s.create(`{"currency":"EUR"}`)

	forwardThrough(s, refused).do("GET", c.path, "", "Cart-Token", c.token).want(http.StatusOK)
	if len(refused.seen) != 0 {
		t.Errorf("the refused node got %d requests", len(refused.seen))
	}
}

// A region that has not heard from the others lacks their data. It would report an erasure as complete, or a list as empty.
func TestOnlyGuestCartsAreServedUntilTheClusterIsKnown(t *testing.T) {
	ofGuestCarts := []string{
		"POST " + cartsRoute, "GET " + cartRoute, "PATCH " + cartRoute, "DELETE " + cartRoute,
		"POST " + lineItemsRoute, "DELETE " + lineItemsRoute, "PATCH " + lineItemRoute, "DELETE " + lineItemRoute,
		"PUT " + codeRoute, "DELETE " + codeRoute, "POST " + operationsRoute, "GET " + eventsRoute, "POST " + ticketsRoute,
		"POST " + restoreRoute,
	}
	var known atomic.Uint64
	known.Store(wire.Base)
	m := openFullShop(t, func(_ *Options, o *cart.Options) { o.Wire = known.Load })
	c := m.guestScene()
	known.Store(unknownWire)

	for route := range routes() {
		switch {
		case !strings.Contains(route, "/v1/"):
		case slices.Contains(ofGuestCarts, route):
			guest := m.cartScene()
			if a := m.send(guest.request(route, guest.credentials...)); a.status >= 300 {
				t.Errorf("%s: got %d %s", route, a.status, a.body)
			}
		default:
			m.send(c.request(route, m.credentialsFor(route, c)...)).wantProblem(503, "upgrade-pending", "")
		}
	}

	for _, headers := range [][]string{as("ada"), m.onBehalfOf("ada"), m.forShopper(), {"Cart-Durability", "regions=all"}} {
		m.do("PATCH", c.path, `{"note":"x"}`, slices.Concat(headers, c.credentials)...).wantProblem(503, "upgrade-pending", "")
	}
	m.do("PATCH", c.path, `{"note":"x"}`, m.storefront...).want(200)
}
