package api

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"cartd/api/client"
	"cartd/cart"
	"cartd/cart/rules"
)

// guestCartAccess lists the expected status for each route and caller, if the cart is a guest cart. The columns
// "customer" and "other" send the JWTs of two customers; "for-customer" and "for-other" send a storefront key with
// Cart-Customer. The body of a merge always contains the cart's token.
const guestCartAccess = `
route                                                  nobody token other-token ticket other-ticket customer other storefront for-customer for-other admin support bad
GET    /v1/carts/{cart_id}                             404    200   404         404    404          404      404   200        404          404       200   200     401
PATCH  /v1/carts/{cart_id}                             404    200   404         404    404          404      404   200        404          404       403   403     401
DELETE /v1/carts/{cart_id}                             404    204   404         400    400          404      404   204        404          404       204   403     401
POST   /v1/carts/{cart_id}/line-items                  404    200   404         404    404          404      404   200        404          404       403   403     401
DELETE /v1/carts/{cart_id}/line-items                  404    200   404         404    404          404      404   200        404          404       403   403     401
PATCH  /v1/carts/{cart_id}/line-items/{line_item_id}   404    200   404         404    404          404      404   200        404          404       403   403     401
DELETE /v1/carts/{cart_id}/line-items/{line_item_id}   404    200   404         404    404          404      404   200        404          404       403   403     401
PUT    /v1/carts/{cart_id}/discount-codes/{code}       404    200   404         404    404          404      404   200        404          404       403   403     401
DELETE /v1/carts/{cart_id}/discount-codes/{code}       404    200   404         404    404          404      404   200        404          404       403   403     401
POST   /v1/carts/{cart_id}/operations                  404    200   404         404    404          404      404   200        404          404       403   403     401
POST   /v1/carts/{cart_id}/restore                     404    200   404         404    404          404      404   200        404          404       403   403     401
GET    /v1/carts/{cart_id}/events                      404    200   404         200    404          404      404   200        404          404       200   200     401
POST   /v1/carts/{cart_id}/events/tickets              404    201   404         404    404          404      404   201        404          404       201   201     401
GET    /v1/carts/{cart_id}/explanation                 401    401   401         401    401          403      403   403        403          403       200   200     401
GET    /v1/carts/{cart_id}/obstacles                   401    401   401         401    401          403      403   403        403          403       200   200     401
POST   /v1/carts/{cart_id}/quote                       404    200   404         404    404          404      404   200        404          404       403   403     401
POST   /v1/carts/{cart_id}/tokens                      403    403   403         403    403          403      403   201        404          404       403   403     401
POST   /v1/carts/{cart_id}/handoff                     404    404   404         404    404          404      404   404        404          404       403   403     401
POST   /v1/carts/{cart_id}/checkout                    404    200   404         404    404          404      404   200        404          404       403   403     401
GET    /v1/checkouts/{checkout_id}                     404    200   404         404    404          404      404   200        404          404       200   200     401
POST   /v1/checkouts/{checkout_id}/cancel              404    200   404         404    404          404      404   200        404          404       403   403     401
POST   /v1/checkouts/{checkout_id}/complete            403    403   403         403    403          403      403   200        404          404       403   403     401
POST   /v1/checkouts/{checkout_id}/settle              404    200   404         404    404          404      404   200        404          404       403   403     401
POST   /v1/checkouts/{checkout_id}/erase               401    401   401         401    401          403      403   403        403          403       200   403     401
POST   /v1/me/cart/merge                               401    401   401         401    401          200      200   403        200          200       403   403     401
POST   /v1/carts                                       201    201   201         201    201          403      403   201        403          403       403   403     401
GET    /v1/me/cart                                     401    401   401         401    401          200      200   403        200          200       403   403     401
GET    /v1/carts                                       401    401   401         401    401          403      403   403        403          403       200   200     401
GET    /v1/checkouts                                   401    401   401         401    401          403      403   403        403          403       200   200     401
GET    /v1/tasks                                       401    401   401         401    401          403      403   403        403          403       200   200     401
GET    /v1/changes                                     401    401   401         401    401          403      403   403        403          403       200   200     401
GET    /v1/customers/{customer_id}                     401    401   401         401    401          403      403   403        403          403       200   403     401
DELETE /v1/customers/{customer_id}                     401    401   401         401    401          403      403   403        403          403       204   403     401
POST   /v1/customers/{customer_id}/merge               403    403   403         403    403          403      403   200        403          403       403   403     401
GET    /v1/guests                                      401    401   401         401    401          403      403   403        403          403       200   403     401
DELETE /v1/guests                                      401    401   401         401    401          403      403   403        403          403       204   403     401
GET    /v1/holds                                       403    403   403         403    403          403      403   200        200          200       200   403     401
GET    /v1/sales-limits                                403    403   403         403    403          403      403   200        200          200       200   200     401
GET    /v1/availability                                200    200   200         200    200          200      200   200        200          200       200   200     401
GET    /openapi.yaml                                   200    200   200         200    200          200      200   200        200          200       200   200     200
GET    /readyz                                         200    200   200         200    200          200      200   200        200          200       200   200     200
`

// customerCartAccess is like guestCartAccess for a cart that belongs to "customer". The token is that of a guest cart
// that was merged into it.
const customerCartAccess = `
route                                                  nobody token other-token ticket other-ticket customer other storefront for-customer for-other admin support bad
GET    /v1/carts/{cart_id}                             404    404   404         404    404          200      404   200        200          404       200   200     401
PATCH  /v1/carts/{cart_id}                             404    404   404         404    404          200      404   200        200          404       403   403     401
DELETE /v1/carts/{cart_id}                             404    404   404         400    400          204      404   204        204          404       204   403     401
POST   /v1/carts/{cart_id}/line-items                  404    404   404         404    404          200      404   200        200          404       403   403     401
DELETE /v1/carts/{cart_id}/line-items                  404    404   404         404    404          200      404   200        200          404       403   403     401
PATCH  /v1/carts/{cart_id}/line-items/{line_item_id}   404    404   404         404    404          200      404   200        200          404       403   403     401
DELETE /v1/carts/{cart_id}/line-items/{line_item_id}   404    404   404         404    404          200      404   200        200          404       403   403     401
PUT    /v1/carts/{cart_id}/discount-codes/{code}       404    404   404         404    404          200      404   200        200          404       403   403     401
DELETE /v1/carts/{cart_id}/discount-codes/{code}       404    404   404         404    404          200      404   200        200          404       403   403     401
POST   /v1/carts/{cart_id}/operations                  404    404   404         404    404          200      404   200        200          404       403   403     401
POST   /v1/carts/{cart_id}/restore                     404    404   404         404    404          200      404   200        200          404       403   403     401
GET    /v1/carts/{cart_id}/events                      404    404   404         200    404          200      404   200        200          404       200   200     401
POST   /v1/carts/{cart_id}/events/tickets              404    404   404         404    404          201      404   201        201          404       201   201     401
GET    /v1/carts/{cart_id}/explanation                 401    401   401         401    401          403      403   403        403          403       200   200     401
GET    /v1/carts/{cart_id}/obstacles                   401    401   401         401    401          403      403   403        403          403       200   200     401
POST   /v1/carts/{cart_id}/quote                       404    404   404         404    404          200      404   200        200          404       403   403     401
POST   /v1/carts/{cart_id}/tokens                      403    403   403         403    403          403      403   422        422          404       403   403     401
POST   /v1/carts/{cart_id}/handoff                     404    404   404         404    404          404      404   404        404          404       403   403     401
POST   /v1/carts/{cart_id}/checkout                    404    404   404         404    404          200      404   200        200          404       403   403     401
GET    /v1/checkouts/{checkout_id}                     404    404   404         404    404          200      404   200        200          404       200   200     401
POST   /v1/checkouts/{checkout_id}/cancel              404    404   404         404    404          200      404   200        200          404       403   403     401
POST   /v1/checkouts/{checkout_id}/complete            403    403   403         403    403          403      403   200        200          404       403   403     401
POST   /v1/me/cart/merge                               401    401   401         401    401          422      404   403        422          404       403   403     401
`

// paymentAccess is like customerCartAccess for a checkout with a pending payment attempt.
const paymentAccess = `
route                                                      nobody token other-token ticket other-ticket customer other storefront for-customer for-other admin support bad
POST   /v1/checkouts/{checkout_id}/pay                     404    404   404         404    404          409      404   409        409          404       403   403     401
POST   /v1/checkouts/{checkout_id}/settle                  404    404   404         404    404          200      404   200        200          404       403   403     401
POST   /v1/checkouts/{checkout_id}/payments                403    403   403         403    403          403      403   200        200          404       403   403     401
PATCH  /v1/checkouts/{checkout_id}/payments/{attempt}      403    403   403         403    403          403      403   200        200          404       403   403     401
POST   /v1/checkouts/{checkout_id}/payments/{attempt}/fail 403    403   403         403    403          403      403   200        200          404       403   403     401
POST   /v1/checkouts/{checkout_id}/cancel                  404    404   404         404    404          409      404   200        200          404       403   403     401
`

// stuckPaymentAccess is like paymentAccess after the checkout has expired.
const stuckPaymentAccess = `
route                                                      nobody token other-token ticket other-ticket customer other storefront for-customer for-other admin support bad
PATCH  /v1/checkouts/{checkout_id}/payments/{attempt}      403    403   403         403    403          403      403   200        200          404       403   403     401
POST   /v1/checkouts/{checkout_id}/payments/{attempt}/fail 403    403   403         403    403          403      403   200        200          404       200   200     401
POST   /v1/checkouts/{checkout_id}/cancel                  404    404   404         404    404          409      404   200        200          404       403   403     401
POST   /v1/checkouts/{checkout_id}/complete                403    403   403         403    403          403      403   200        200          404       403   403     401
`

// closingStreams is middleware that simulates a client that disconnects as soon as an event stream starts.
func closingStreams(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/events") {
			gone, leave := context.WithCancel(r.Context())
			leave()
			r = r.WithContext(gone)
		}
		next.ServeHTTP(w, r)
	})
}

// credentialSetter adds a caller's credentials to a request.
type credentialSetter func(*http.Request, scene)

func withHeaders(headers ...string) credentialSetter {
	return func(r *http.Request, _ scene) { setHeaders(r, headers) }
}

// callers returns the credentials to try for each column of the access tables.
func (m *fullShop) callers() map[string][]credentialSetter {
	other := m.guestScene()
	ticket := func(r *http.Request, c scene) {
		var made client.Ticket
		m.do("POST", c.path+ticketsPath, "", c.credentials...).want(http.StatusCreated).decode(&made)
		r.URL.RawQuery += "&ticket=" + made.Ticket
	}
	return map[string][]credentialSetter{
		"nobody":       {withHeaders()},
		"token":        {func(r *http.Request, c scene) { r.Header.Set("Cart-Token", c.token) }},
		"other-token":  {withHeaders(other.credentials...)},
		"ticket":       {ticket},
		"other-ticket": {func(r *http.Request, _ scene) { ticket(r, other) }},
		"customer":     {func(r *http.Request, c scene) { setHeaders(r, as(c.customer)) }},
		"other":        {withHeaders(as("other")...)},
		"storefront":   {withHeaders(m.storefront...)},
		"for-customer": {func(r *http.Request, c scene) { setHeaders(r, m.onBehalfOf(c.customer)) }},
		"for-other":    {withHeaders(m.onBehalfOf("other")...)},
		"admin":        {withHeaders(m.admin...)},
		"support":      {withHeaders(m.support...)},
		"bad":          m.badCallers(),
	}
}

// badCallers returns invalid credentials, each combined with a valid Cart-Token that must not rescue the request. Two
// of them are valid at first and then revoked.
func (m *fullShop) badCallers() (all []credentialSetter) {
	byRemovedKey := rsaToken("ada")
	m.do("GET", myCart, "", bearer(byRemovedKey)...).want(http.StatusOK)
	m.do("GET", "/v1/carts", "", m.spare...).want(http.StatusOK)
	m.trust(edJWK, rsaJWK("renamed"))
	m.revokeSpare()
	for _, headers := range [][]string{
		m.spare,
		bearer(byRemovedKey),
		bearer("garbage"),
		bearer(edToken("ada", object{"exp": time.Now().Add(-2 * time.Minute).Unix()})),
		bearer(edToken("ada", object{"aud": "another"})),
		bearer(token("none", "ed", "ada", nil, func([]byte) []byte { return nil })),
		bearer(token("HS256", "renamed", "ada", nil, macByPublicKey)),
	} {
		all = append(all, func(r *http.Request, c scene) { setHeaders(r, append(headers, "Cart-Token", c.token)) })
	}
	return all
}

type accessTable struct {
	text     string
	newScene func() scene
}

// accessTables returns the access tables. Stuck payments come last, because they advance the service's clock past the
// expiry of the JWTs, which limits a ticket.
func (m *fullShop) accessTables() []accessTable {
	return []accessTable{
		{guestCartAccess, m.guestScene},
		{customerCartAccess, m.customerScene},
		{paymentAccess, func() scene { return m.paying(m.customerScene()) }},
		{stuckPaymentAccess, func() scene { return m.stuck(m.customerScene()) }},
	}
}

func TestAccessMatrix(t *testing.T) {
	m := openFullShop(t)
	callers := m.callers()
	another := func(ownerHasDev bool) *shop {
		owner := m.with(func(o *Options) { o.Dev, o.Relayed = ownerHasDev, func(*http.Request) bool { return false } })
		return m.forwardingTo(&handlerOwner{Handler: owner.handler})
	}
	nodes := map[string]*shop{"the owner": m.shop, "another node": another(false), "a node whose owner has Dev": another(true)}
	missing, notFound := routes(), make(map[string]bool)
	for _, table := range m.accessTables() {
		rows, c := strings.Split(strings.TrimSpace(table.text), "\n"), table.newScene()
		head := strings.Fields(rows[0])[1:]
		if !slices.Equal(slices.Sorted(slices.Values(head)), sortedKeys(callers)) {
			t.Fatalf("the table's columns %v do not match the callers", head)
		}
		try := func(route, caller, want string) {
			for place, node := range nodes {
				for i, show := range callers[caller] {
					r := c.request(route)
					show(r, c)
					switch a := node.send(r); {
					case strconv.Itoa(a.status) != want:
						t.Errorf("%s of %s by %s (%d) at %s: got %d, want %s: %s", route, c.credentials[0], caller, i, place, a.status, want, a.body)
					case a.status == http.StatusNotFound:
						forwards := node != m.shop && strings.Contains(route, cartRoute) // whether or not the cart exists
						if marked := a.header.Get("Cart-Forwarded") != ""; marked != forwards {
							t.Errorf("%s by %s at %s: Cart-Forwarded is %t", route, caller, place, marked)
						}
						a.header.Del("Cart-Forwarded")
						notFound[a.normalized()] = true
					case a.status < http.StatusBadRequest && !isRead(r):
						c = table.newScene()
					}
				}
			}
		}
		for _, row := range rows[1:] {
			fields := strings.Fields(row)
			route := fields[0] + " " + fields[1]
			delete(missing, route)
			for i, caller := range head {
				try(route, caller, fields[2+i])
			}
		}
	}
	if len(missing) > 0 {
		t.Errorf("routes missing from the tables: %v", sortedKeys(missing))
	}
	c := m.guestScene()
	c.ID, c.checkout = rules.NewID().String(), rules.NewID().String()
	notFound[m.send(c.request("GET "+cartRoute)).normalized()] = true
	notFound[m.send(c.request("GET "+checkoutRoute)).normalized()] = true
	if len(notFound) != 2 {
		t.Errorf("some 404s differ from those of an unknown cart or checkout: %q", sortedKeys(notFound))
	}
}

// normalized returns the headers and body of a problem response, without the parts that identify the request.
func (a response) normalized() string {
	header := a.header.Clone()
	header.Del("X-Request-Id")
	header.Del("Content-Length")
	return fmt.Sprint(header, strings.Replace(string(a.body), a.problem().Instance, "", 1))
}

// Prices come only from the catalog or from a back end, never from a shopper.
func TestPrices(t *testing.T) {
	keys, option, _ := withAPIKeys(t, "storefront")
	sold := new(rules.Catalogue)
	for currency, amount := range map[string]int64{"EUR": 2500, "USD": 2700} {
		if err := sold.Put("TEE", rules.Details{UnitPrice: &rules.Money{Amount: amount, Currency: currency}, Title: new("Tee")}); err != nil {
			t.Fatal(err)
		}
	}
	s := open(t, option, func(_ *Options, o *cart.Options) { o.Catalogue = func() *rules.Catalogue { return sold } })
	withKey := []string{"Authorization", "Bearer " + keys[0]}
	const own = `{"sku":"TEE","unit_price":{"amount":1,"currency":"EUR"}}`
	for _, endpoint := range []struct{ before, after, pointer string }{
		{`{"currency":"EUR","line_items":[`, `]}`, "/line_items/0"},
		{"", "", ""},
		{`{"operations":[{"type":"add",`, `]}`, "/operations/0"},
		{`{"operations":[{"type":"set","quantity":1,`, `]}`, "/operations/0"},
	} {
		send := func(item string, headers ...string) response {
			t.Helper()
			if strings.Contains(endpoint.before, "operations") {
				item = item[1:] // the prefix already has the opening brace
			}
			body := endpoint.before + item + endpoint.after
			if strings.Contains(endpoint.before, "currency") {
				return s.do("POST", "/v1/carts", body, headers...)
			}
			c := s.create(`{"currency":"EUR"}`)
			if len(headers) == 0 {
				headers = []string{"Cart-Token", c.token}
			}
			if endpoint.before == "" {
				return s.do("POST", c.path+"/line-items", body, headers...)
			}
			return s.do("POST", c.path+"/operations", body, headers...)
		}
		shows := func(a response, text string) {
			t.Helper()
			if a.status >= 300 || !strings.Contains(string(a.body), text) {
				t.Errorf("want %s in the response, got %d %s", text, a.status, a.body)
			}
		}
		shows(send(`{"sku":"TEE"}`), `"title":"Tee","image_url":null,"quantity":1,"unit_price":{"amount":2500,"currency":"EUR"}`)
		send(own).wantProblem(http.StatusUnprocessableEntity, "validation-failed", endpoint.pointer+"/unit_price")
		send(`{"sku":"TEE","title":"x"}`).wantProblem(http.StatusUnprocessableEntity, "validation-failed", endpoint.pointer+"/title")
		send(`{"sku":"MUG"}`).wantProblem(http.StatusUnprocessableEntity, "validation-failed", endpoint.pointer+"/sku")
		shows(send(own, withKey...), `"title":"Tee","image_url":null,"quantity":1,"unit_price":{"amount":1,"currency":"EUR"}`)
		shows(send(`{"sku":"TEE"}`, withKey...), `"unit_price":{"amount":2500,`)
		shows(send(`{"sku":"MUG"}`, withKey...), `"sku":"MUG","options":{},"title":null,"image_url":null,"quantity":1,"unit_price":null`)
	}
	s.do("POST", "/v1/carts", `{"currency":"USD","line_items":[{"sku":"TEE"}]}`).want(http.StatusCreated)
	s.do("POST", "/v1/carts", `{"currency":"GBP","line_items":[{"sku":"TEE"}]}`).wantProblem(http.StatusConflict, "currency-mismatch", "/line_items/0/sku")
}
