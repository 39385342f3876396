package api

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/getkin/kin-openapi/openapi3"

	"cartd/api/client"
	"cartd/cart"
	"cartd/cart/checkout"
	"cartd/cart/checkout/payment"
	ledger "cartd/cart/checkout/sqlite"
	"cartd/cart/checkout/sqlledger"
	"cartd/cart/rules"
	"cartd/internal/jwtauth"
)

const myCart = myCartRoute + "?currency=EUR"

// fullShop is a shop with customers, checkouts and API keys. Its clients disconnect from event streams as soon as they
// start.
type fullShop struct {
	*shop
	storefront, admin, support, spare []string // Authorization headers for API keys
	revokeSpare                       func()
	verifier                          *jwtauth.Verifier
	ledger                            checkout.Ledger
	passed                            atomic.Int64 // total time skipped by advance
}

func openFullShop(t testing.TB, configure ...func(*Options, *cart.Options)) *fullShop {
	t.Helper()
	keys, withKeys, exchange := withAPIKeys(t, "storefront", "admin", "admin,storefront", "support")
	m := &fullShop{storefront: bearer(keys[0]), admin: bearer(keys[1]), spare: bearer(keys[2]), support: bearer(keys[3])}
	m.revokeSpare = func() {
		exchange(must(ParseKeys(KeyLine(keys[0], Storefront, "") + "\n" + KeyLine(keys[1], Admin, "") + "\n" + KeyLine(keys[3], Support, ""))))
	}
	m.verifier = jwtauth.New(jwtauth.Provider{Issuer: "login", Audiences: []string{"cartd"}, Keys: new(jwtauth.KeySet)})
	m.trust(edJWK, rsaJWK("rsa"))
	sales := must(ledger.Open(t.Context(), emptyLedger.tempDir(t), sqlledger.Options{}))
	t.Cleanup(func() { _ = sales.Close() })
	began, key := time.Now(), &rules.CustomerKey{1}
	m.shop = open(t, slices.Insert(configure, 0, withKeys, longTimeout, func(o *Options, co *cart.Options) {
		o.Verify = m.verifier.Verify
		co.CustomerKey = func() (*rules.CustomerKey, error) { return key, nil }
		co.TicketSecrets = func() [][]byte { return [][]byte{[]byte("secret")} }
		co.Elapsed = func() time.Duration { return time.Since(began) + time.Duration(m.passed.Load()) }
		co.Now = func() time.Time { return began.Add(co.Elapsed()) }
	})...)
	m.ledger = sales
	m.shop = m.withLedger(sales).with(withAgents(nil))
	return m
}

func (m *fullShop) advance(d time.Duration) { m.passed.Add(int64(d)) }

// trust replaces the keys with which JWTs are verified.
func (m *fullShop) trust(keys ...object) {
	m.verifier.SetKeys("login", must(jwtauth.ParseKeySet(must(json.Marshal(object{"keys": keys})))))
}

// with returns another node that shares s's carts but has modified options.
func (s *shop) with(change func(*Options)) *shop {
	other := *s
	other.options.Metrics = nil
	change(&other.options)
	other.handler = closingStreams(New(other.options))
	return &other
}

func (s *shop) withLedger(l checkout.Ledger) *shop {
	return s.with(func(o *Options) {
		o.Checkouts = checkout.New(checkout.Options{Carts: longTimeoutCarts{s.service}, Ledger: l, Quotes: o.Quotes})
		o.Payments = nil
		if watches, ok := l.(payment.Ledger); ok {
			o.Payments = payment.New(payment.Options{Checkouts: o.Checkouts, Ledger: watches, Endpoint: endpointFunc(staysOpen)})
		}
	})
}

// longTimeoutCarts extends the ledger timeout to a minute, so that tests pass on a busy machine.
type longTimeoutCarts struct{ *cart.Service }

func (c longTimeoutCarts) Scheduler() cart.Scheduler {
	return longTimeoutScheduler{c.Service.Scheduler()}
}

type longTimeoutScheduler struct{ cart.Scheduler }

func (longTimeoutScheduler) WithTimeout(ctx context.Context, _ time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, time.Minute)
}

// forwardingTo returns a node that forwards requests to the given owners.
func (s *shop) forwardingTo(all ...http.RoundTripper) *shop {
	other := s.with(func(o *Options) { o.Forwarder = owners(all) })
	other.handler = New(other.options) // no closingStreams here: the owner ends the stream
	return other
}

func (m *fullShop) onBehalfOf(customer string) []string {
	return append(m.storefront, "Cart-Customer", customer)
}

// forShopper returns the headers of a server that acts for a shopper, followed by more.
func (m *fullShop) forShopper(more ...string) []string {
	return slices.Clip(append([]string{"Authorization", strings.Replace(m.storefront[1], "Bearer", "Shopper", 1)}, more...))
}

// credentialsFor returns the headers of the least privileged caller that may use route.
func (m *fullShop) credentialsFor(route string, c scene) []string {
	method, pattern, _ := strings.Cut(route, " ")
	switch endpointOf(&http.Request{Method: method, Pattern: pattern}).audience {
	case staff:
		return m.support
	case backOffice:
		return m.admin
	case storefront, backEnds, anyKey:
		return m.storefront
	case customers:
		return as(c.customer)
	}
	return c.credentials
}

// scene is a fixture with everything that a request can refer to: a cart with one unit of A, an open checkout of that
// cart, and a customer.
type scene struct {
	created
	credentials              []string // headers that grant access to the cart
	seen, checkout, customer string
}

// cartScene returns a scene with a guest cart and no checkout.
func (m *fullShop) cartScene() scene {
	c := scene{created: m.create(`{"currency":"EUR","line_items":[{"sku":"A"}]}`), customer: "customer-" + rand.Text()}
	c.credentials = []string{"Cart-Token", c.token}
	c.seen = m.do("GET", c.path, "", c.credentials...).header.Get("Cart-Context")
	return c
}

func (m *fullShop) guestScene() scene { return m.withCheckout(m.cartScene()) }

// customerScene returns a scene with a customer cart. Its token belongs to the guest cart that was merged into that
// cart.
func (m *fullShop) customerScene() scene {
	c := m.cartScene()
	c.credentials = as(c.customer)
	a := m.merge(c.created, c.credentials...).want(http.StatusOK)
	c.ID, c.seen = a.cart().ID, a.header.Get("Cart-Context")
	c.path = cartsPath + c.ID
	return m.withCheckout(c)
}

func (m *fullShop) withCheckout(c scene) scene {
	m.t.Helper()
	c.checkout = m.send(c.request("POST "+openRoute, c.credentials...)).want(http.StatusCreated).checkout().ID
	return c
}

// priced returns c after a back end has priced its line at 14.00, with a checkout at that price.
func (m *fullShop) priced(c scene) scene {
	m.t.Helper()
	a := m.do("PATCH", c.path+"/line-items/"+c.LineItems[0].ID, `{"unit_price":{"amount":1400,"currency":"EUR"}}`, m.storefront...)
	c.seen = a.want(http.StatusOK).header.Get("Cart-Context")
	return m.withCheckout(c)
}

// paying is like priced, and also starts the first payment attempt.
func (m *fullShop) paying(c scene) scene {
	m.t.Helper()
	c = m.priced(c)
	m.send(c.request("POST "+paymentsRoute, m.storefront...)).want(http.StatusCreated)
	return c
}

// stuck is like paying, and also lets the checkout expire.
func (m *fullShop) stuck(c scene) scene {
	m.t.Helper()
	c = m.paying(c)
	opened := m.send(c.request("GET "+checkoutRoute, m.storefront...)).checkout()
	m.advance(opened.ExpiresAt.Sub(opened.CreatedAt) + time.Minute)
	return c
}

func (a response) checkout() (c client.Checkout) {
	a.t.Helper()
	a.decode(&c)
	return c
}

func (s *shop) merge(guest created, headers ...string) response {
	s.t.Helper()
	return s.do("POST", mergeRoute, guest.mergeBody(), headers...)
}

func (c created) mergeBody() string { return `{"cart_id":"` + c.ID + `","token":"` + c.token + `"}` }

// request returns a valid request for a route such as "GET /v1/carts/{cart_id}". Credentials must be passed in headers.
func (c scene) request(route string, headers ...string) *http.Request {
	body := map[string]string{
		"POST /v1/carts":                                      `{"currency":"EUR"}`,
		"PATCH /v1/carts/{cart_id}":                           `{"note":"x"}`,
		"POST /v1/carts/{cart_id}/line-items":                 `{"sku":"A"}`,
		"PATCH /v1/carts/{cart_id}/line-items/{line_item_id}": `{"quantity":3}`,
		"POST /v1/carts/{cart_id}/operations":                 `{"operations":[{"type":"clear"}]}`,
		"POST /v1/me/cart/merge":                              c.mergeBody(),
		"POST /v1/checkouts/{checkout_id}/complete":           `{"order_id":"A-1"}`,
		"POST " + handoffRoute:                                `{"key":"` + rules.NewToken().String() + `"}`,
		"POST " + restoreRoute:                                `{"code":"expired"}`,
		"POST " + linkRoute:                                   `{"from_customer_id":"former"}`,
		"PATCH " + paymentRoute:                               `{"reference":"pi_1"}`,
	}[route]
	method, pattern, _ := strings.Cut(route, " ")
	path := strings.NewReplacer(
		"{cart_id}", c.ID, "{line_item_id}", c.LineItems[0].ID, "{code}", "X", "{checkout_id}", c.checkout, "{customer_id}", c.customer,
		"{attempt}", "1",
	).Replace(pattern)
	r := httptest.NewRequest(method, path, strings.NewReader(body))
	switch {
	case body != "":
		r.Header.Set("Content-Type", "application/json")
	case pattern == myCartRoute:
		r.URL.RawQuery = "currency=EUR"
	case pattern == guestsRoute:
		r.URL.RawQuery = "email=nobody@shop.example"
	case pattern == availabilityRoute:
		r.URL.RawQuery = "currency=EUR&sku=A"
	case pattern == holdsRoute:
		r.URL.RawQuery = "key=sku:A"
	case pattern == openRoute:
		r.Header.Set("Cart-Context", c.seen)
	}
	setHeaders(r, headers)
	return r
}

// routes returns the operations in the OpenAPI document, keyed by method and path.
func routes() map[string]*openapi3.Operation {
	all := make(map[string]*openapi3.Operation)
	for path, item := range must(loadDocument()).Paths.Map() {
		for method, operation := range item.Operations() {
			all[method+" "+path] = operation
		}
	}
	return all
}
