package api

import (
	"context"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/getkin/kin-openapi/openapi3"

	"cartd/cart"
)

// whoMay is what each route of the document answers to each caller. The cart is one with a line and a code, and none of
// the callers has seen it before.
const whoMay = `
route                                            nobody  token  another's  storefront  admin  revoked  garbage  ticket  other-ticket
POST   /v1/carts                                 201     201    201        201         403    401      401      201     201
GET    /v1/carts/{cart_id}                       404     200    404        200         200    401      401      404     404
PATCH  /v1/carts/{cart_id}                       404     200    404        200         403    401      401      404     404
DELETE /v1/carts/{cart_id}                       404     204    404        204         204    401      401      404     404
POST   /v1/carts/{cart_id}/line-items            404     200    404        200         403    401      401      404     404
DELETE /v1/carts/{cart_id}/line-items            404     200    404        200         403    401      401      404     404
PATCH  /v1/carts/{cart_id}/line-items/{line}     404     200    404        200         403    401      401      404     404
DELETE /v1/carts/{cart_id}/line-items/{line}     404     200    404        200         403    401      401      404     404
PUT    /v1/carts/{cart_id}/discount-codes/{code} 404     200    404        200         403    401      401      404     404
DELETE /v1/carts/{cart_id}/discount-codes/{code} 404     200    404        200         403    401      401      404     404
POST   /v1/carts/{cart_id}/operations            404     200    404        200         403    401      401      404     404
GET    /v1/carts/{cart_id}/events                404     200    404        200         200    401      401      200     404
POST   /v1/carts/{cart_id}/events/tickets        404     201    404        201         201    401      401      404     404
GET    /openapi.yaml                             200     200    200        200         200    200      200      200     200
GET    /readyz                                   200     200    200        200         200    200      200      200     200
`

// bodiesOf has what is sent to routes that want a body.
var bodiesOf = map[string]string{
	"POST /v1/carts":                              `{"currency":"EUR"}`,
	"PATCH /v1/carts/{cart_id}":                   `{"note":"x"}`,
	"POST /v1/carts/{cart_id}/line-items":         `{"sku":"A"}`,
	"PATCH /v1/carts/{cart_id}/line-items/{line}": `{"quantity":3}`,
	"POST /v1/carts/{cart_id}/operations":         `{"operations":[{"type":"clear"}]}`,
}

// leaving is a client that leaves a stream of events as soon as it has begun.
func leaving(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/events") {
			gone, leave := context.WithCancel(r.Context())
			leave()
			r = r.WithContext(gone)
		}
		next.ServeHTTP(w, r)
	})
}

// callersOf returns how each column of whoMay shows who it is.
func callersOf(s *shop, storefront, admin, revoked string) map[string]func(*http.Request, created) {
	other := s.create(`{"currency":"EUR"}`)
	bearer := func(key string) func(*http.Request, created) {
		return func(r *http.Request, _ created) { r.Header.Set("Authorization", "Bearer "+key) }
	}
	token := func(r *http.Request, c created) { r.Header.Set("Cart-Token", c.token) }
	ticket := func(r *http.Request, c created) {
		var made Ticket
		s.do("POST", c.path+ticketsPath, "", "Cart-Token", c.token).want(http.StatusCreated).decode(&made)
		r.URL.RawQuery = "ticket=" + made.Ticket
	}
	return map[string]func(*http.Request, created){
		"nobody":       func(*http.Request, created) {},
		"token":        token,
		"another's":    func(r *http.Request, _ created) { token(r, other) },
		"storefront":   bearer(storefront),
		"admin":        bearer(admin),
		"revoked":      bearer(revoked),
		"garbage":      bearer("garbage"),
		"ticket":       ticket,
		"other-ticket": func(r *http.Request, _ created) { ticket(r, other) },
	}
}

func TestWhoMay(t *testing.T) {
	keys, option, exchange := keyed(t, "storefront", "admin", "storefront")
	s := open(t, option, func(_ *Options, o *cart.Options) {
		o.TicketSecrets = func() [][]byte { return [][]byte{[]byte("secret")} }
	})
	s.handler = leaving(s.handler)
	remaining, err := ParseKeys(KeyLine(keys[0], Storefront, "") + "\n" + KeyLine(keys[1], Admin, ""))
	if err != nil {
		t.Fatal(err)
	}
	s.do("POST", "/v1/carts", `{"currency":"EUR"}`, "Authorization", "Bearer "+keys[2]).want(http.StatusCreated)
	exchange(remaining)
	callers := callersOf(s, keys[0], keys[1], keys[2])
	another := func(ownerHasDev bool) *shop {
		return open(t, option, func(o *Options, _ *cart.Options) {
			owner := New(Options{Service: s.service, Keys: o.Keys, Dev: ownerHasDev, Relayed: func(*http.Request) bool { return false }})
			o.Forwarder, o.Timeout = owners{&ownerOf{Handler: leaving(owner)}}, time.Minute
		})
	}
	nodes := map[string]*shop{"the owner": s, "another node": another(false), "a node whose owner has Dev": another(true)}
	rows := strings.Split(strings.TrimSpace(whoMay), "\n")
	head := strings.Fields(rows[0])[1:]
	if len(head) != len(callers) {
		t.Fatalf("the table has %v", head)
	}
	missing := routesOf(t)
	for _, row := range rows[1:] {
		fields := strings.Fields(row)
		method, path := fields[0], fields[1]
		if !missing[method+" "+path] {
			t.Errorf("%s %s is not in the document", method, path)
		}
		delete(missing, method+" "+path)
		for i, name := range head {
			for place, node := range nodes {
				c := s.create(`{"currency":"EUR","line_items":[{"sku":"A"}]}`)
				s.do("PUT", c.path+"/discount-codes/X", "", "Cart-Token", c.token).want(http.StatusOK)
				at := strings.NewReplacer("{cart_id}", c.ID, "{line}", c.LineItems[0].ID, "{code}", "X").Replace(path)
				r := httptest.NewRequest(method, at, strings.NewReader(bodiesOf[method+" "+path]))
				r.Header.Set("Content-Type", "application/json")
				callers[name](r, c)
				if a := node.send(r); strconv.Itoa(a.status) != fields[2+i] {
					t.Errorf("%s %s by %s at %s: %d, not %s: %s", method, path, name, place, a.status, fields[2+i], a.body)
				}
			}
		}
	}
	if len(missing) > 0 {
		t.Errorf("the table lacks %v", slices.Sorted(maps.Keys(missing)))
	}
}

// routesOf returns the routes of the document.
func routesOf(t *testing.T) map[string]bool {
	t.Helper()
	doc, err := openapi3.NewLoader().LoadFromData(document)
	if err != nil {
		t.Fatal(err)
	}
	routes := make(map[string]bool)
	for path, item := range doc.Paths.Map() {
		for method := range item.Operations() {
			routes[method+" "+strings.Replace(path, "{line_item_id}", "{line}", 1)] = true
		}
	}
	return routes
}

// Prices come from the shop: its back end, or its catalogue.
func TestPrices(t *testing.T) {
	keys, option, _ := keyed(t, "storefront")
	sold := new(cart.Catalogue)
	for currency, amount := range map[string]int64{"EUR": 2500, "USD": 2700} {
		if err := sold.Put("TEE", cart.Details{UnitPrice: &cart.Money{Amount: amount, Currency: currency}, Title: new("Tee")}); err != nil {
			t.Fatal(err)
		}
	}
	s := open(t, option, func(_ *Options, o *cart.Options) { o.Catalogue = func() *cart.Catalogue { return sold } })
	withKey := []string{"Authorization", "Bearer " + keys[0]}
	const own = `{"sku":"TEE","unit_price":{"amount":1,"currency":"EUR"}}`
	for _, way := range []struct{ before, after, pointer string }{
		{`{"currency":"EUR","line_items":[`, `]}`, "/line_items/0"},
		{"", "", ""},
		{`{"operations":[{"type":"add",`, `]}`, "/operations/0"},
		{`{"operations":[{"type":"set","quantity":1,`, `]}`, "/operations/0"},
	} {
		send := func(item string, headers ...string) answer {
			t.Helper()
			if strings.Contains(way.before, "operations") {
				item = item[1:] // its brace is there
			}
			body := way.before + item + way.after
			if strings.Contains(way.before, "currency") {
				return s.do("POST", "/v1/carts", body, headers...)
			}
			c := s.create(`{"currency":"EUR"}`)
			if len(headers) == 0 {
				headers = []string{"Cart-Token", c.token}
			}
			if way.before == "" {
				return s.do("POST", c.path+"/line-items", body, headers...)
			}
			return s.do("POST", c.path+"/operations", body, headers...)
		}
		shows := func(a answer, text string) {
			t.Helper()
			if a.status >= 300 || !strings.Contains(string(a.body), text) {
				t.Errorf("no %s: %d %s", text, a.status, a.body)
			}
		}
		shows(send(`{"sku":"TEE"}`), `"title":"Tee","image_url":null,"quantity":1,"unit_price":{"amount":2500,"currency":"EUR"}`)
		send(own).wantProblem(http.StatusUnprocessableEntity, "validation-failed", way.pointer+"/unit_price")
		send(`{"sku":"TEE","title":"x"}`).wantProblem(http.StatusUnprocessableEntity, "validation-failed", way.pointer+"/title")
		send(`{"sku":"MUG"}`).wantProblem(http.StatusUnprocessableEntity, "validation-failed", way.pointer+"/sku")
		shows(send(own, withKey...), `"title":"Tee","image_url":null,"quantity":1,"unit_price":{"amount":1,"currency":"EUR"}`)
		shows(send(`{"sku":"TEE"}`, withKey...), `"unit_price":{"amount":2500,`)
		shows(send(`{"sku":"MUG"}`, withKey...), `"sku":"MUG","options":{},"title":null,"image_url":null,"quantity":1,"unit_price":null`)
	}
	s.do("POST", "/v1/carts", `{"currency":"USD","line_items":[{"sku":"TEE"}]}`).want(http.StatusCreated)
	s.do("POST", "/v1/carts", `{"currency":"GBP","line_items":[{"sku":"TEE"}]}`).wantProblem(http.StatusConflict, "currency-mismatch", "/line_items/0/sku")
}
