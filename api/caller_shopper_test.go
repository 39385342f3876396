package api

import (
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// A server that acts for a shopper gets the statuses of the shopper's own column in the access tables. The nodes run in
// dev mode, which would grant everything to a caller without a key.
func TestShopperSchemeHasTheShoppersRights(t *testing.T) {
	m := openFullShop(t)
	owner := m.with(func(o *Options) { o.Dev, o.Relayed = true, func(*http.Request) bool { return true } })
	nodes := []*shop{owner, m.with(func(o *Options) { o.Dev = true }).forwardingTo(&handlerOwner{Handler: owner.handler})}
	stranger := m.cartScene()
	for _, table := range m.accessTables() {
		rows, c := strings.Split(strings.TrimSpace(table.text), "\n"), table.newScene()
		for _, row := range rows[1:] {
			fields := strings.Fields(row)
			route := fields[0] + " " + fields[1]
			for _, node := range nodes {
				for _, column := range []string{"other-token", "other", "token", "customer"} {
					headers := map[string][]string{
						"token": {"Cart-Token", c.token}, "other-token": stranger.credentials,
						"customer": {"Cart-Customer", c.customer}, "other": {"Cart-Customer", "other"},
					}[column]
					r := c.request(route, m.forShopper(headers...)...)
					a := node.send(r)
					if want := fields[1+slices.Index(strings.Fields(rows[0]), column)]; strconv.Itoa(a.status) != want {
						t.Errorf("%s for %s: got %d, want %s: %s", route, column, a.status, want, a.body)
					}
					if a.status < http.StatusBadRequest && !isRead(r) {
						c = table.newScene()
					}
				}
			}
		}
	}
}

func TestShopperSchemeNeedsAShopperAndAStorefrontKey(t *testing.T) {
	m := openFullShop(t, dev)
	c := m.guestScene()
	for route := range routes() {
		if !strings.Contains(route, "/v1/") {
			continue
		}
		if a := m.send(c.request(route, m.forShopper()...)); route == "POST "+cartsRoute {
			a.want(http.StatusCreated)
		} else {
			a.wantProblem(403, "forbidden", "")
		}
		as := func(key string) []string {
			return append([]string{"Authorization", "shopper " + key}, c.credentials...)
		}
		m.send(c.request(route, as(strings.TrimPrefix(m.admin[1], "Bearer "))...)).wantProblem(403, "forbidden", "")
		for _, invalid := range []string{NewKey(), "undefined", edToken("ada", nil)} {
			m.send(c.request(route, as(invalid)...)).wantProblem(401, "unauthorized", "")
		}
	}
}

func TestShopperSchemeHasTheShoppersRules(t *testing.T) {
	m, c := openPricedShop(t, dev)
	shopper, line := m.forShopper(c.credentials...), c.path+"/line-items/"+c.LineItems[0].ID
	const price = `"unit_price":{"amount":1,"currency":"EUR"}`
	m.do("POST", cartsRoute, `{"currency":"EUR","line_items":[{"sku":"A",`+price+`}]}`, m.forShopper()...).
		wantProblem(422, "validation-failed", "/line_items/0/unit_price")
	m.do("POST", c.path+lineItemsPath, `{"sku":"UNLISTED"}`, shopper...).wantProblem(422, "validation-failed", "/sku")
	m.do("PATCH", line, `{`+price+`}`, shopper...).wantProblem(422, "validation-failed", "/unit_price")
	m.do("PATCH", line, `{`+price+`}`, m.storefront...).want(200)
	m.do("PATCH", line, `{"quantity":2}`, shopper...).want(422)
}

func TestShoppersAreLimitedSeparately(t *testing.T) {
	m := openFullShop(t)
	c, other := m.cartScene(), m.cartScene()
	node := m.with(func(o *Options) { o.Guard = Guard{Rate: 1, Burst: 2, DailyCarts: 1} })
	exhaust := func(path string, status int, headers ...string) {
		t.Helper()
		began, admitted := time.Now(), 0
		a := node.do("GET", path, "", headers...)
		for ; a.status == status && admitted < 100; a = node.do("GET", path, "", headers...) {
			admitted++
		}
		a.wantProblem(429, "rate-limited", "")
		if admitted < 2 || admitted > 2+int(time.Since(began).Seconds()) {
			t.Errorf("%d requests were admitted, want the burst of 2", admitted)
		}
	}
	exhaust(c.path, 200, c.credentials...)                    // the server's own address
	exhaust(c.path, 404, m.forShopper("Cart-Token", "no")...) // someone who knows only the cart's ID
	exhaust(c.path, 200, m.forShopper(c.credentials...)...)
	exhaust(other.path, 200, m.forShopper(other.credentials...)...)
	exhaust(myCart, 200, m.forShopper("Cart-Customer", "ada")...)
	exhaust(myCart, 200, m.forShopper("Cart-Customer", "bob")...)
	for range 5 {
		node.do("POST", cartsRoute, `{"currency":"EUR"}`, m.forShopper()...).want(http.StatusCreated)
	}

	node = m.with(func(o *Options) { o.Guard = Guard{DailyBytes: 1000} })
	note := `{"note":"` + strings.Repeat("x", 500) + `"}`
	node.do("PATCH", c.path, note, m.forShopper(c.credentials...)...).want(200)
	node.do("PATCH", c.path, note, m.forShopper(c.credentials...)...).wantProblem(429, "rate-limited", "")
	node.do("PATCH", other.path, note, m.forShopper(other.credentials...)...).want(200)
}

func TestRevokingAShopperKeyEndsItsStreams(t *testing.T) {
	m := openFullShop(t)
	c, node := m.cartScene(), *m.shop
	node.handler = New(m.options) // keeps streams open
	key := strings.Replace(m.spare[1], "Bearer", "Shopper", 1)
	events := follow(t, node.serve().URL+c.path+"/events", "Authorization", key, "Cart-Token", c.token)
	events.wantRetry()
	events.want("cart.snapshot", 1)
	m.revokeSpare()
	m.do("POST", c.path+lineItemsPath, `{"sku":"A"}`, c.credentials...).want(200)
	events.wantEnd()
}
