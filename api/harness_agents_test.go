package api

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"testing"

	"cartd/api/client"
	"cartd/api/ucp"
	"cartd/cart"
	"cartd/cart/quote"
	"cartd/cart/rules"
)

const ucpBase = "/ucp/2026-08-25"

// withAgents serves shopping agents, and publishes catalog if it is not nil.
func withAgents(catalog *rules.Catalogue) func(*Options) {
	return func(o *Options) {
		u := ucp.Options{
			Carts: o.Service, Quotes: cmp.Or(o.Quotes, quote.New(quote.Options{Carts: o.Service})),
			URL: "https://cart.shop.example", CartURL: "https://shop.example/cart#cartd={code}", Currencies: []string{"EUR", "USD"},
		}
		if catalog != nil {
			u.Catalog = func() *rules.Catalogue { return catalog }
		}
		o.Agents = ucp.New(u)
	}
}

// teaShop returns a catalog in which each product costs 5.00.
func teaShop(t testing.TB) *rules.Catalogue {
	c := new(rules.Catalogue)
	quantities := map[string]rules.QuantityRule{"gone": {Max: new(int64(0))}, "rare": {Max: new(int64(2))}}
	for _, sku := range []string{"mug", "tea", "teapot", "spoon", "cup", "gone", "rare", "secret"} {
		d := rules.Details{UnitPrice: &rules.Money{Amount: 500, Currency: "EUR"}, Title: new("Grüne " + sku), ImageURL: new("https://shop.example/?ä|" + sku)}
		if err := c.PutProduct(sku, d, nil, quantities[sku]); err != nil {
			t.Fatal(err)
		}
	}
	c.Unlist("secret")
	return c
}

func openTeaShop(t testing.TB, configure ...func(*Options, *cart.Options)) *fullShop {
	catalog := teaShop(t)
	m := openFullShop(t, append(configure, func(_ *Options, o *cart.Options) { o.Catalogue = func() *rules.Catalogue { return catalog } })...)
	m.shop = m.with(withAgents(catalog))
	return m
}

// openTeaRegions returns two nodes that share only the ledger, like disconnected regions.
func openTeaRegions(t testing.TB) (east, west *fullShop) {
	east, west = openTeaShop(t), openTeaShop(t)
	west.shop = west.withLedger(east.ledger)
	return east, west
}

// replicate joins the copies of a cart at two nodes.
func replicate(id rules.ID, a, b *fullShop) {
	a.t.Helper()
	for _, pair := range [][2]*fullShop{{a, b}, {b, a}} {
		payload, _, err := pair[0].service.State(a.t.Context(), id)
		if err == nil {
			err = pair[1].service.TakeUp(id, payload)
		}
		if err != nil {
			a.t.Fatal(err)
		}
	}
}

// raw sends a request to a route that openapi.yaml does not describe.
func (s *shop) raw(method, path, body string, headers ...string) response {
	r := httptest.NewRequest(method, path, strings.NewReader(body))
	setHeaders(r, []string{"Content-Type", "application/json", "UCP-Agent", `profile="https://agent.example/profile"`})
	setHeaders(r, headers)
	w := httptest.NewRecorder()
	s.handler.ServeHTTP(w, r)
	return response{t: s.t, status: w.Code, header: w.Header(), body: w.Body.Bytes()}
}

// tool calls an MCP tool. arguments is the JSON of those besides meta.
func (s *shop) tool(name, arguments, key string) response {
	meta := fmt.Sprintf(`"meta":{"ucp-agent":{"profile":"https://agent.example/profile"},"idempotency-key":%q}`, key)
	body := fmt.Sprintf(`{"jsonrpc":"2.0","id":7,"method":"tools/call","params":{"name":%q,"arguments":{%s,%s}}}`, name, meta, arguments)
	return s.raw("POST", ucpBase+"/mcp", body)
}

// counts maps SKUs to quantities. Its text form is as in "mug=2 tea=1".
type counts map[string]int

func (c counts) String() string {
	var parts []string
	for _, sku := range slices.Sorted(maps.Keys(c)) {
		parts = append(parts, sku+"="+strconv.Itoa(c[sku]))
	}
	return strings.Join(parts, " ")
}

// linesBody returns the body of a create or an update, given lines such as "mug=2 tea=1".
func linesBody(lines string) string {
	items := []object{}
	for line := range strings.FieldsSeq(lines) {
		sku, quantity, _ := strings.Cut(line, "=")
		items = append(items, object{"item": object{"id": sku}, "quantity": json.Number(quantity)})
	}
	return string(must(json.Marshal(object{"line_items": items})))
}

// shoppingAgent is a client of UCP with one cart.
type shoppingAgent struct {
	at   *shop
	id   string
	last agentCart
}

type agentCart struct {
	ID    string
	Lines []struct {
		ID       string
		Item     struct{ ID string }
		Quantity int
	} `json:"line_items"`
	Messages []struct{ Code, Path string }
}

func (c agentCart) counts() counts {
	all := counts{}
	for _, l := range c.Lines {
		all[l.Item.ID] += l.Quantity
	}
	return all
}

func (s *shop) agent() *shoppingAgent { return &shoppingAgent{at: s} }

func (a *shoppingAgent) ref() ucp.Ref { return ucp.ParseRef(a.id) }
func (a *shoppingAgent) path() string { return ucpBase + "/carts/" + a.id }

func (a *shoppingAgent) see(r response) response {
	a.last = agentCart{}
	r.decode(&a.last)
	return r
}

func (a *shoppingAgent) create(lines string) *shoppingAgent {
	a.at.t.Helper()
	a.see(a.at.raw("POST", ucpBase+"/carts", linesBody(lines)).want(http.StatusCreated))
	a.id = a.last.ID
	return a
}

func (a *shoppingAgent) get() response {
	return a.see(a.at.raw("GET", a.path(), "").want(http.StatusOK))
}

func (a *shoppingAgent) update(lines string, headers ...string) response {
	a.at.t.Helper()
	return a.see(a.at.raw("PUT", a.path(), linesBody(lines), headers...).want(http.StatusOK))
}

func (s *shop) handOff(ref ucp.Ref, claim bool) response {
	s.t.Helper()
	return s.do("POST", cartsPath+ref.Cart.String()+"/handoff", fmt.Sprintf(`{"key":%q,"claim":%t}`, ref.Key, claim))
}

// person is a shopper who has claimed an agent's cart.
type person struct {
	at *fullShop
	created
}

func (m *fullShop) claim(a *shoppingAgent) person {
	m.t.Helper()
	var h client.Handoff
	m.handOff(a.ref(), true).want(http.StatusOK).decode(&h)
	if h.Token == nil {
		m.t.Fatal("the claim got no token")
	}
	c := created{path: cartsPath + a.ref().Cart.String(), token: *h.Token}
	c.ID = a.ref().Cart.String()
	return person{m, c}
}

func (p person) do(method, path, body string, headers ...string) response {
	p.at.t.Helper()
	return p.at.do(method, p.path+path, body, append(headers, "Cart-Token", p.token)...)
}

// operate applies an operation such as add to a line. A removal has no quantity.
func (p person) operate(kind, sku string, quantity int) {
	p.at.t.Helper()
	operation := object{"type": kind, "sku": sku}
	if kind != "remove" {
		operation["quantity"] = quantity
	}
	p.do("POST", "/operations", string(must(json.Marshal(object{"operations": []object{operation}})))).want(http.StatusOK)
}

func (p person) counts() counts {
	all := counts{}
	for _, l := range p.do("GET", "", "").want(http.StatusOK).cart().LineItems {
		all[l.SKU] += l.Quantity
	}
	return all
}

// openCheckout returns the path of a new checkout of the whole cart.
func (p person) openCheckout(headers ...string) string {
	p.at.t.Helper()
	seen := p.do("GET", "", "").header.Get("Cart-Context")
	return checkoutsRoute + "/" + p.do("POST", "/checkout", "", append(headers, "Cart-Context", seen)...).want(http.StatusCreated).checkout().ID
}

func (p person) buy() {
	p.at.t.Helper()
	p.at.do("POST", p.openCheckout()+"/complete", "", p.at.storefront...).want(http.StatusOK)
}
