package api

import (
	"errors"
	"net/http"
	"testing"

	"cartd/cart/store"
)

func TestZonesInResponses(t *testing.T) {
	s := open(t, dev, shareStore)
	path := s.create(`{"currency":"EUR"}`).path + "/line-items"
	owner := &handlerOwner{Handler: s.handler}
	dead := roundTrip(func(*http.Request) (*http.Response, error) { return nil, errors.New("connection refused") })

	for name, targets := range map[string][]http.RoundTripper{"owner": nil, "forwarded": {owner}, "taken over": {dead}} {
		entry := *s
		entry.handler = New(Options{Service: s.service, Dev: true, Forwarder: owners(targets), Durability: store.Default.InTwoZones()})
		for requested, want := range map[string]string{
			"":                           "database",
			"zones=2":                    "database; zones=2",
			"database;zones=2;regions=1": "database; zones=2; regions=1",
		} {
			var headers []string
			if requested != "" {
				headers = []string{"Cart-Durability", requested}
			}
			a := entry.do("POST", path, `{"sku":"A"}`, headers...).want(http.StatusOK)
			if got := a.header.Get("Cart-Durability"); got != want {
				t.Errorf("%s, %q: got %q, want %q", name, requested, got, want)
			}
		}
	}
	forwardThrough(s, owner).do("POST", path, `{"sku":"A"}`, "Cart-Durability", "zones=2").want(http.StatusOK)
	if len(owner.seen) != 4 {
		t.Errorf("the owner got %d requests, want 4", len(owner.seen))
	}
}
