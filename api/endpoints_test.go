package api

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"cartd/cart/checkout"
)

// TestAccessMatrix takes its routes from the OpenAPI document, so an undocumented row would escape it.
func TestEachOperationHasOneRow(t *testing.T) {
	doc, err := loadDocument()
	if err != nil {
		t.Fatal(err)
	}
	missing := make(map[route]bool)
	for path, item := range doc.Paths.Map() {
		for method := range item.Operations() {
			missing[route{method, path}] = true
		}
	}
	for _, e := range endpoints {
		to := route{e.method, e.pattern}
		if !missing[to] {
			t.Errorf("%v has two rows, or is not in openapi.yaml", to)
		}
		if e.audience == nobody {
			t.Errorf("%v has no audience", to)
		}
		if e.handle == nil {
			t.Errorf("%v has no handler", to)
		}
		delete(missing, to)
	}
	for to := range missing {
		t.Errorf("%v has no row in endpoints", to)
	}
}

func TestRouteWithoutARowAdmitsNobody(t *testing.T) {
	if new(caller).checkRoute(&http.Request{Method: "GET", Pattern: "/v1/unlisted"}) == nil {
		t.Error("the request was admitted")
	}
}

func TestLedgerTimeoutAppliesToAllCheckoutRoutes(t *testing.T) {
	const timeout = 10 * time.Second
	m := openFullShop(t)
	s := &Server{checkouts: checkout.New(checkout.Options{Carts: m.service, Ledger: m.ledger, Timeout: timeout})}
	for name, operation := range routes() {
		method, pattern, _ := strings.Cut(name, " ")
		usesLedger := operation.Tags[0] == "checkouts" || pattern == holdsRoute
		if got := s.timeoutOf(&http.Request{Method: method, Pattern: pattern}); usesLedger && got < timeout {
			t.Errorf("%s times out after %v", name, got)
		}
	}
}
