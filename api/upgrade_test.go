package api

import (
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"cartd/cart"
	"cartd/cart/rules"
)

// versioned is an owner that reports a wire version.
type versioned struct {
	*handlerOwner
	wire uint64
}

func (v versioned) Wire() uint64 { return v.wire }

// The test declares an existing route and field to be features of a future wire version. Requests that use them must
// wait for all nodes, and must skip older owners.
func TestNewFeaturesWaitForAllNodes(t *testing.T) {
	const next = 99
	before := additions
	t.Cleanup(func() { additions = before })
	additions = append(slices.Clip(before),
		addition{wire: next, asks: func(r *http.Request) bool { return r.Pattern == cartRoute+"/discount-codes/{code}" }},
		addition{wire: next, asks: func(r *http.Request) bool {
			body, err := readBody(r)
			return err == nil && strings.Contains(string(body), `"note"`)
		}},
	)
	var known atomic.Uint64
	s := open(t, dev, func(_ *Options, o *cart.Options) { o.Wire = known.Load })
	old, upgraded := versioned{&handlerOwner{Handler: s.handler}, next - 1}, versioned{&handlerOwner{Handler: s.handler}, next}
	entry, c := forwardThrough(s, old, upgraded), s.create(`{"currency":"EUR"}`)
	for i, q := range [][3]string{{"PUT", "/discount-codes/X", ""}, {"PATCH", "", `{"note":"x"}`}} {
		known.Store(next - 1)
		a := entry.do(q[0], c.path+q[1], q[2])
		a.wantProblem(http.StatusServiceUnavailable, "upgrade-pending", "")
		if a.header.Get("Retry-After") == "" {
			t.Error("no Retry-After")
		}
		entry.do("PATCH", c.path, `{"email":"a@shop.example"}`).want(http.StatusOK)

		known.Store(next) // as if the old owner had only just rejoined
		entry.do(q[0], c.path+q[1], q[2]).want(http.StatusOK)
		if len(old.seen) != i+1 || len(upgraded.seen) != i+1 {
			t.Errorf("%v: the old owner got %d requests, the new one %d", q, len(old.seen), len(upgraded.seen))
		}
	}
}

func TestNewRulesAreNotForwardedToFirstRelease(t *testing.T) {
	s := open(t, dev, func(_ *Options, o *cart.Options) { o.Limits = rules.Limits{Lines: 100, Quantity: 1_000_000} })
	c := s.create(`{"currency":"EUR"}`)
	for q, passedOn := range map[[3]string]int{
		{"POST", "/line-items", `{"sku":"Ä","title":" a ","unit_price":{"amount":20000,"currency":"EUR"}}`}: 1,
		{"PATCH", "", `{"note":null,"email":"a@x.test","metadata":{"sku":""}}`}:                             1,
		{"PUT", "/discount-codes/X", ""}: 1,

		{"PUT", "/discount-codes/X%20", ""}:                                                           0,
		{"PATCH", "", `{"email":""}`}:                                                                 0,
		{"PATCH", "", `{"note":"a\r\nb"}`}:                                                            0,
		{"POST", "/line-items", `{"sku":"A "}`}:                                                       0,
		{"POST", "/line-items", `{"sku":"A","title":null}`}:                                           0,
		{"POST", "/line-items", `{"sku":"A","title":"\u200f"}`}:                                       0,
		{"POST", "/line-items", `{"sku":"B","quantity":1000000}`}:                                     0,
		{"POST", "/line-items", `{"sku":"A","options":{"a":"` + strings.Repeat("x", 129) + `"}}`}:     0,
		{"POST", "/operations", `{"operations":[{"type":"set","sku":"A","quantity":0,"title":"a"}]}`}: 0,
	} {
		old := versioned{&handlerOwner{Handler: s.handler}, 1}
		entry := *s
		entry.handler = New(Options{Service: s.service, Dev: true, Forwarder: owners{old}, Timeout: time.Minute})
		entry.do(q[0], c.path+q[1], q[2]).want(http.StatusOK)
		if len(old.seen) != passedOn {
			t.Errorf("%q: unexpectedly forwarded to the old owner %d times", q, len(old.seen))
		}
	}
}

func TestCustomersAndCheckoutsWaitForAllNodes(t *testing.T) {
	var known atomic.Uint64
	known.Store(rules.WireCustomers)
	m := openFullShop(t, func(_ *Options, o *cart.Options) { o.Wire = known.Load })
	c := m.guestScene()
	known.Store(rules.WireCustomers - 1)
	for route, operation := range routes() {
		if slices.Contains([]string{"customers", "checkouts"}, operation.Tags[0]) || route == "GET "+cartsRoute || route == "GET "+explanationRoute {
			m.send(c.request(route, m.credentialsFor(route, c)...)).wantProblem(503, "upgrade-pending", "")
		}
	}
	// An old owner would ignore Cart-Customer and give the API key access to any cart.
	for _, headers := range [][]string{as("ada"), m.onBehalfOf("ada"), {"Cart-Durability", "regions=2"}} {
		m.do("PATCH", c.path, `{"note":"x"}`, append(headers, c.credentials...)...).wantProblem(503, "upgrade-pending", "")
	}
	m.do("PATCH", c.path, `{"note":"x"}`, m.storefront...).want(200)
	m.create(`{"currency":"EUR"}`)
}
