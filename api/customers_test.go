package api

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"cartd/api/client"
	"cartd/cart"
	"cartd/cart/rules"
	"cartd/internal/testutil"
)

// wantUnits fails the test unless the response is a cart with the given total quantity.
func (a response) wantUnits(units int64) response {
	a.t.Helper()
	if a.want(http.StatusOK).cart().TotalQuantity != units {
		a.t.Errorf("want %d units, got %s", units, a.body)
	}
	return a
}

func TestMyCart(t *testing.T) {
	m, ada := openFullShop(t), as("ada")
	blank := m.do("GET", myCart, "", ada...).wantUnits(0).wantContains(`"state":"active","customer_id":"ada","currency":"EUR"`)
	path := cartsPath + blank.cart().ID
	m.do("GET", path, "", ada...).wantUnits(0)
	m.do("GET", "/v1/carts", "", m.admin...).wantContains(`"carts":[]`)

	saw := as("ada", "Cart-Context", blank.header.Get("Cart-Context"), "If-Match", blank.header.Get("ETag"))
	added := m.do("POST", path+lineItemsPath, `{"sku":"A"}`, saw...).wantUnits(1)
	m.do("GET", myCart, "", as("ada", "If-None-Match", blank.header.Get("ETag"))...).wantUnits(1)
	m.do("GET", myCart, "", as("ada", "If-None-Match", added.header.Get("ETag"))...).want(304)
	m.do("GET", myCartRoute+"?currency=USD", "", ada...).wantUnits(0)
	m.do("GET", myCart, "", as("bob", "If-None-Match", blank.header.Get("ETag"))...).wantUnits(0) // a shared browser sends the previous customer's ETag

	const priced = `{"sku":"B","unit_price":{"amount":1,"currency":"EUR"}}`
	m.do("POST", path+lineItemsPath, priced, ada...).wantProblem(422, "validation-failed", "/unit_price")
	m.do("POST", path+lineItemsPath, priced, m.onBehalfOf("ada")...).wantUnits(2)
	development := m.with(func(o *Options) { o.Dev = true })
	development.do("GET", myCart, "", "Cart-Customer", "ada").wantUnits(2)
	development.do("GET", path, "", "Cart-Customer", "bob").want(404)

	m.do("DELETE", path, "", ada...).want(204)
	last := m.do("POST", path+lineItemsPath, `{"sku":"A"}`, ada...).wantUnits(1)
	m.advance(rules.CustomerTimeToLive - time.Hour)
	m.do("GET", myCart, "", ada...).wantUnits(1)
	m.advance(2 * time.Hour)
	m.do("GET", myCart, "", as("ada", "If-None-Match", last.header.Get("ETag"))...).wantUnits(0)

	for _, query := range []string{"", "?currency=", "?currency=eur", "?currency=XXX", "?currency=%FF", "?currency=EUR&currency=USD"} {
		m.do("GET", myCartRoute+query, "", ada...).wantProblem(422, "validation-failed", "/currency")
	}
}

// A 401 for a JWT passes on the verifier's error, which names the failed check, and never echoes the token.
func TestInvalidJWTNamesFailedCheck(t *testing.T) {
	m := openFullShop(t)
	for _, test := range []struct{ name, jwt, check string }{
		{"malformed", "not.a.jwt", "malformed"},
		{"expired", edToken("ada", object{"exp": time.Now().Add(-time.Hour).Unix()}), "expired"},
		{"not yet valid", edToken("ada", object{"nbf": time.Now().Add(time.Hour).Unix()}), "not yet valid"},
		{"wrong issuer", edToken("ada", object{"iss": "another"}), "issuer"},
		{"no issuer", edToken("ada", object{"iss": nil}), "issuer"},
		{"wrong audience", edToken("ada", object{"aud": "another"}), "audience"},
		{"no audience", edToken("ada", object{"aud": nil}), "audience"},
		{"no expiry", edToken("ada", object{"exp": nil}), "(exp)"},
		{"no subject", edToken("", nil), "missing subject"},
		{"long subject", edToken(strings.Repeat("a", 256), nil), "subject"},
		{"too long", edToken("ada", object{"more": strings.Repeat("a", maxJWT)}), "longer than"},
		{"unknown key", token("EdDSA", "unknown", "ada", nil, signEd), "unknown key"},
		{"wrong algorithm", token("EdDSA", "rsa", "ada", nil, signEd), "algorithm"},
		{"wrong signature", token("EdDSA", "ed", "ada", nil, func([]byte) []byte { return signEd(nil) }), "signature"},
	} {
		a := m.do("GET", myCart, "", bearer(test.jwt)...).want(http.StatusUnauthorized)
		if got := a.header.Get("WWW-Authenticate"); !strings.Contains(got, "invalid_token") {
			t.Errorf("%s: WWW-Authenticate is %q, want invalid_token", test.name, got)
		}
		p := a.problem()
		if p.Title != "Invalid JWT" || !strings.Contains(p.Detail, test.check) {
			t.Errorf("%s: got %q: %q, want Invalid JWT with a detail that contains %q", test.name, p.Title, p.Detail, test.check)
		}
		if _, _, err := m.verifier.Verify(t.Context(), test.jwt); len(test.jwt) <= maxJWT && p.Detail != sentence(fmt.Sprint(err)) {
			t.Errorf("%s: got detail %q, want the verifier's error %q", test.name, p.Detail, err)
		}
		for part := range strings.SplitSeq(test.jwt, ".") {
			if len(part) > 8 && strings.Contains(string(a.body), part) {
				t.Errorf("%s: the response echoes the token: %s", test.name, a.body)
			}
		}
	}
	// A credential without three parts could be either a damaged JWT or a damaged API key.
	m.do("GET", myCart, "", bearer("two.parts")...).want(http.StatusUnauthorized).wantContains("malformed")
}

func TestBadCustomers(t *testing.T) {
	m := openFullShop(t)
	m.do("GET", myCart, "", as(strings.Repeat("a", 255))...).want(200)
	for _, name := range []string{strings.Repeat("a", 256), "a\tb", "\xff"} {
		m.do("GET", myCart, "", m.onBehalfOf(name)...).wantProblem(400, "malformed-request", "")
	}
	plain := open(t, dev)
	plain.do("GET", myCart, "", as("ada")...).wantContains("--jwt-issuer").wantProblem(401, "unauthorized", "")
	plain.do("GET", myCart, "", "Cart-Customer", "ada").wantProblem(503, "customers-unavailable", "")
}

func TestMerge(t *testing.T) {
	m := openFullShop(t)
	customerCart, guest := m.customerScene(), m.cartScene()
	add := func(c scene) response {
		return m.do("POST", c.path+lineItemsPath, `{"sku":"A"}`, append(c.credentials, "Idempotency-Key", "queued")...)
	}
	add(guest).wantUnits(2)
	m.do("GET", guest.path, "", as(customerCart.customer, guest.credentials...)...).wantUnits(2)
	report := `"merge_report":{"cart_id":"` + guest.ID + `","line_items":[`
	line := `{"id":"` + guest.LineItems[0].ID + `","sku":"A","had":1,"came":2,"now":3}]`

	dry := m.do("POST", mergeRoute+"?dry_run=true", guest.mergeBody(), customerCart.credentials...).wantUnits(3).wantContains(report + line)
	if h := dry.header; h.Get("Cart-Context")+h.Get("ETag")+h.Get("Cart-Durability") != "" {
		t.Errorf("a dry run returned version or durability headers: %v", h)
	}
	m.do("GET", myCart, "", customerCart.credentials...).wantUnits(1)
	m.do("GET", guest.path, "", guest.credentials...).wantUnits(2)

	merged := m.merge(guest.created, as(customerCart.customer, "Cart-Context", guest.seen)...).wantUnits(3).wantContains(report + line)
	m.merge(guest.created, as(customerCart.customer, "Cart-Context", merged.header.Get("Cart-Context"))...).wantUnits(3).wantContains(report + "]")
	add(customerCart).wantUnits(3)

	for route, operation := range routes() {
		if strings.Contains(route, "{cart_id}") && operation.Responses.Status(410) != nil {
			m.send(guest.request(route, m.credentialsFor(route, guest)...)).wantContains(`"merged_into":"`+customerCart.ID+`"`).wantProblem(410, "cart-merged", "")
		}
	}
	m.do("GET", guest.path, "", as("bob")...).want(404)
	for _, a := range []response{m.merge(guest.created, as("bob")...), m.do("GET", guest.path, "", as("bob", guest.credentials...)...)} {
		a.wantProblem(410, "cart-merged", "")
		if a.problem().MergedInto != nil {
			t.Errorf("merged_into leaked to another customer: %s", a.body)
		}
	}
}

func TestBadMerges(t *testing.T) {
	m, ada := openFullShop(t), as("ada")
	c, erased := m.cartScene(), m.cartScene()
	m.do("DELETE", erased.path, "", erased.credentials...).want(204)
	unknown := m.do("GET", cartsPath+rules.NewID().String(), "").want(404).normalized()
	for _, wrong := range [][2]string{{c.ID, erased.token}, {c.ID, "x"}, {erased.ID, erased.token}, {rules.NewID().String(), c.token}, {"x", c.token}} {
		if a := m.do("POST", mergeRoute, fmt.Sprintf(`{"cart_id":%q,"token":%q}`, wrong[0], wrong[1]), ada...); a.normalized() != unknown {
			t.Errorf("%v: %s", wrong, a.normalized())
		}
	}
	m.do("POST", mergeRoute, `{"cart_context":"`+erased.seen+`",`+c.mergeBody()[1:], ada...).wantProblem(400, "malformed-request", "")
	for query, status := range map[string]int{"dryrun=true": 400, "dry_run=true&dry_run=false": 400, "dry_run=%": 400, "dry_run": 422, "dry_run=1": 422} {
		m.do("POST", mergeRoute+"?"+query, c.mergeBody(), ada...).want(status)
	}
	m.advance(rules.TimeToLive + time.Hour)
	m.merge(c.created, ada...).wantProblem(410, "cart-expired", "")
	m.do("GET", myCart, "", ada...).wantUnits(0)
}

func TestStreamsOfALogin(t *testing.T) {
	m := openFullShop(t)
	server := httptest.NewServer(New(m.options))
	t.Cleanup(server.Close)
	guest, customerCart := m.cartScene(), m.do("GET", myCart, "", as("ada")...).cart().ID
	begin := func(path string, units int64, headers ...string) *events {
		e := follow(t, server.URL+path, headers...)
		e.wantRetry()
		e.want("cart.snapshot", units)
		return e
	}
	ofGuest, byJWT := begin(guest.path+"/events", 1, guest.credentials...), begin(cartsPath+customerCart+"/events", 0, bearer(rsaToken("ada"))...)

	m.merge(guest.created, as("ada")...).want(200)
	if into := ofGuest.want("cart.merged", 0).cart.MergedInto; into == nil || *into != customerCart {
		t.Errorf("merged_into is %v, want the customer's cart", into)
	}
	ofGuest.wantEnd()
	byJWT.want("cart.updated", 1)

	m.trust(edJWK)
	m.do("POST", cartsPath+customerCart+lineItemsPath, `{"sku":"A"}`, as("ada")...).want(200)
	byJWT.wantEnd()

	var made client.Ticket
	unsaved := cartsPath + m.do("GET", myCart, "", as("bob")...).cart().ID
	m.do("POST", unsaved+ticketsPath, "", as("bob")...).want(201).decode(&made)
	byTicket := begin(unsaved+"/events?ticket="+made.Ticket, 0)
	m.do("DELETE", "/v1/customers/bob", "", m.admin...).want(204)
	byTicket.wantEnd()
}

func TestStreamEndsWithItsJWT(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := openFullShop(t)
		c, expires := m.customerScene(), time.Now().Add(7*time.Second).Truncate(time.Second)
		m.handler = New(m.options)
		m.do("GET", c.path+"/events", "", bearer(edToken(c.customer, object{"exp": expires.Unix()}))...).want(200)
		if leeway := time.Since(expires); leeway != time.Minute {
			t.Errorf("the stream ended %v after its token expired, want 1m", leeway)
		}
	})
}

// A ticket lasts no longer than the JWT that requested it, and neither does its stream.
func TestTicketStreamEndsWithItsJWT(t *testing.T) {
	const leeway = time.Minute
	for _, left := range []time.Duration{20 * time.Second, 10 * time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			m := openFullShop(t)
			c := m.customerScene()
			m.handler = New(m.options)
			end := time.Now().Add(left).Truncate(time.Second)
			jwt := edToken(c.customer, object{"exp": end.Add(-leeway).Unix()})

			var ticket client.Ticket
			m.do("POST", c.path+ticketsPath, "", bearer(jwt)...).want(201).decode(&ticket)
			if ticket.ExpiresAt.After(end) {
				t.Errorf("the ticket expires %v after its JWT", ticket.ExpiresAt.Sub(end))
			}
			stream := c.path + "/events?ticket=" + ticket.Ticket
			m.do("GET", stream, "").want(200)
			if late := time.Since(end); late != 0 {
				t.Errorf("the stream ended %v after its JWT, want 0s", late)
			}
			m.do("GET", stream, "").wantProblem(404, "cart-not-found", "")
		})
	}
}

// ownerOfOne is a Forwarder that forwards requests for one cart and handles all others locally.
type ownerOfOne struct {
	id    string
	owner http.RoundTripper
}

func (o ownerOfOne) Forward(id rules.ID, _ bool, try func(Owner) bool) (here bool) {
	return id.String() != o.id || !try(toOwner(o.owner))
}

func (ownerOfOne) MakesCarts() bool { return true }

func TestMyCartIsForwardedWithoutStoreLookup(t *testing.T) {
	m, store := openFullShop(t), new(flakyStore)
	c := m.customerScene()
	entry := openFullShop(t, func(o *Options, co *cart.Options) {
		o.Forwarder = ownerOfOne{c.ID, &handlerOwner{Handler: m.handler}}
		store.Store, co.Store = co.Store, store
	})
	store.down.Store(true)
	entry.do("GET", myCart, "", c.credentials...).wantUnits(1)
}

func TestUnconfiguredOwnersAreSkipped(t *testing.T) {
	m := openFullShop(t)
	c := m.customerScene()
	for name, unfit := range map[string]*shop{
		"no JWT keys":     open(t),
		"no customer key": openFullShop(t, func(_ *Options, o *cart.Options) { o.CustomerKey = nil }).shop,
		"no ledger":       m.with(func(o *Options) { o.Checkouts = nil }),
		"unavailable JWT keys": m.with(func(o *Options) {
			o.Verify = func(context.Context, string) (string, time.Time, error) { return "", time.Time{}, ErrNoKeys }
		}),
	} {
		first := &handlerOwner{Handler: unfit.handler}
		route := "GET " + myCartRoute
		if name == "no ledger" {
			route = "POST " + openRoute
		}
		if a := m.forwardingTo(first).send(c.request(route, c.credentials...)); a.status != 200 || len(first.seen) != 1 {
			t.Errorf("forwarding to an owner with %s: %d %s", name, a.status, a.body)
		}
	}
}

func TestCORSAllowsCustomerHeaders(t *testing.T) {
	const origin, headers = "https://shop.example", "Authorization, Cart-Customer"
	r, w := httptest.NewRequest("OPTIONS", mergeRoute, nil), httptest.NewRecorder()
	setHeaders(r, []string{"Origin", origin, "Access-Control-Request-Method", "POST", "Access-Control-Request-Headers", headers})
	New(Options{Guard: Guard{Origins: []string{origin}}}).ServeHTTP(w, r)
	if got := w.Header().Get("Access-Control-Allow-Headers"); got != headers { // a wildcard would not cover Authorization
		t.Errorf("unexpected Access-Control-Allow-Headers %q", got)
	}
}

func TestCustomerReadAddsNoAllocations(t *testing.T) {
	testutil.SkipUnderRace(t) // it makes sync.Pool drop items
	m := openFullShop(t)
	allocations := func(c scene) float64 {
		r, w := c.request("GET "+cartRoute, c.credentials...), &discardWriter{header: http.Header{}}
		return testing.AllocsPerRun(1000, func() { m.handler.ServeHTTP(w, r) })
	}
	allocations(m.cartScene()) // warm up: the first requests have short IDs, which saves an allocation
	if guest, customer := allocations(m.cartScene()), allocations(m.customerScene()); customer > guest {
		t.Errorf("%v allocations with a JWT, %v with a token", customer, guest)
	}
}

func TestLimitsOfCustomers(t *testing.T) {
	m := openFullShop(t)
	daily := m.with(func(o *Options) { o.Guard.DailyCarts = 1 })
	daily.merge(daily.create(`{"currency":"EUR"}`), as("ada")...).want(200)

	verified := 0
	limited := m.with(func(o *Options) {
		o.Guard = Guard{Rate: 1, Burst: 1}
		o.Verify = func(ctx context.Context, jwt string) (string, time.Time, error) {
			verified++
			return m.verifier.Verify(ctx, jwt)
		}
	})
	responded := 0
	for responded < 100 && limited.do("GET", myCart, "", as("ada")...).status == 200 {
		responded++
	}
	if responded == 100 || verified != responded {
		t.Errorf("%d requests were served and %d tokens verified, want equal counts below 100", responded, verified)
	}
	limited.do("GET", myCart, "", m.onBehalfOf("ada")...).want(200)
}

func TestNoCustomerIsLoggedTracedOrCounted(t *testing.T) {
	var log bytes.Buffer
	m, spans := openFullShop(t), tracetest.NewInMemoryExporter()
	metrics, _ := withMetrics()
	s := m.with(func(o *Options) {
		o.Logged, o.Logger = LogAll, slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelDebug}))
		o.Metrics, o.Tracer, o.Forwarder = metrics, trace.NewTracerProvider(trace.WithSyncer(spans)), nonCreating{owners{unreachable}}
	})
	c := m.customerScene()
	for route := range routes() {
		for _, headers := range [][]string{c.credentials, m.onBehalfOf(c.customer), m.admin} {
			s.send(c.request(route, headers...))
		}
	}
	s.do("GET", "/v1/carts?customer_id="+c.customer, "", m.admin...).want(200)
	s.do("PUT", "/v1/customers/"+c.customer, "", m.admin...).want(405)
	claims := strings.Split(c.credentials[1], ".")[1]
	for name, text := range map[string]string{"log": log.String(), "metrics": metrics.text(), "traces": string(must(json.Marshal(spans.GetSpans())))} {
		if strings.Contains(text, c.customer) || strings.Contains(text, claims) || !strings.Contains(text, customerRoute) {
			t.Errorf("%s: %s", name, text)
		}
	}
}
