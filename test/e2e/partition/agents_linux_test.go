//go:build e2e

package partition

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"cartd/api/client"
	"cartd/internal/testutil/filetest"
	"cartd/test/internal/harness"
)

const agentCarts = "/ucp/2026-08-25/carts"

var asAgent = []string{"UCP-Agent", `profile="http://127.0.0.1/agent.json"`}

// callAsAgent sends a request of UCP, and returns the cart's id and the whole response.
func callAsAgent(p *harness.Process, method, path string, lines harness.Quantities) (id, body string) {
	p.T.Helper()
	var items []string
	for sku, n := range lines {
		items = append(items, fmt.Sprintf(`{"item":{"id":%q},"quantity":%d}`, sku, n))
	}
	a := p.Must(method, agentCarts+path, `{"line_items":[`+strings.Join(items, ",")+`]}`, asAgent...)
	if a.Cart.ID == "" {
		p.T.Fatalf("%s: %d %s", method, a.Status, a.Body)
	}
	return a.Cart.ID, string(a.Body)
}

func handOff(p *harness.Process, agentID string, claim bool) (harness.HeldCart, harness.Response) {
	p.T.Helper()
	id, key, _ := strings.Cut(strings.TrimPrefix(agentID, "cart_"), ".")
	a := p.Must("POST", "/v1/carts/"+id+"/handoff", fmt.Sprintf(`{"key":%q,"claim":%t}`, key, claim))
	return harness.HeldCart{ID: id, As: []string{"Cart-Token", a.Cart.Token}}, a
}

func TestAgentsAcrossAPartition(t *testing.T) {
	const products = "sku,title,price,currency\nmug,Mug,1.00,EUR\ntea,Tea,1.00,EUR\nteapot,Teapot,1.00,EUR\nspoon,Spoon,1.00,EUR\n"
	w := newTwoRegions(t, "", "", "--products", filetest.New(t, products),
		"--ucp-url", "http://127.0.0.1", "--ucp-cart-url", "http://127.0.0.1/cart#cartd={code}", "--ucp-currency", "EUR")
	eu, us := w.eu.Node(0).Process, w.us.Node(0).Process
	type lines = harness.Quantities
	start := lines{"mug": 2, "tea": 1}
	merges := []struct {
		kind, sku     string
		quantity      int
		request, want lines

		agentID string
		cart    harness.HeldCart
	}{
		{kind: "add", sku: "teapot", quantity: 1, request: lines{"mug": 3, "tea": 1}, want: lines{"mug": 3, "tea": 1, "teapot": 1}},
		{kind: "remove", sku: "tea", request: lines{"mug": 3, "tea": 1}, want: lines{"mug": 3}},
		{kind: "set", sku: "tea", quantity: 5, request: lines{"mug": 3, "tea": 1}, want: lines{"mug": 3, "tea": 5}},
		{kind: "add", sku: "mug", quantity: 1, request: lines{"mug": 5, "tea": 1}, want: lines{"mug": 6, "tea": 1}},
		{kind: "add", sku: "mug", quantity: 1, request: lines{"tea": 1}, want: lines{"mug": 1, "tea": 1}},
		{kind: "set", sku: "mug", quantity: 7, request: lines{"mug": 5, "tea": 1}, want: lines{"mug": 5, "tea": 1}},
		{kind: "remove", sku: "mug", request: lines{"mug": 5, "tea": 1}, want: lines{"mug": 5, "tea": 1}},
		{kind: "decrement", sku: "mug", quantity: 1, request: lines{"mug": 2}, want: lines{"mug": 1}},
		{kind: "add", sku: "spoon", quantity: 1, request: lines{"mug": 2, "tea": 1, "spoon": 2}, want: lines{"mug": 2, "tea": 1, "spoon": 3}},
		{kind: "add", sku: "teapot", quantity: 1, request: lines{}, want: lines{"teapot": 1}},
	}
	for i := range merges {
		m := &merges[i]
		m.agentID, _ = callAsAgent(eu, "POST", "", start)
		m.cart, _ = handOff(eu, m.agentID, true)
		w.awaitCart(m.cart, start)
	}
	link, _ := callAsAgent(eu, "POST", "", start)
	w.awaitAll(func(p *harness.Process) error {
		if _, a := handOff(p, link, false); a.Status != http.StatusOK {
			return fmt.Errorf("the cart has not arrived: %s", a.Body)
		}
		return nil
	})

	w.cut()
	for _, m := range merges {
		us.Operate(m.cart, m.kind, m.sku, m.quantity)
	}
	sender, _ := handOff(us, link, true)
	recipient, _ := handOff(eu, link, true)
	const details = `{"email":"private@shop.example","note":"private","shipping_address":{"name":"private","country":"DE"}}`
	harness.Expect(t, http.StatusOK, eu, "PATCH", recipient.Path(), details, recipient.As...)
	opening := append([]string{"Cart-Context", eu.Must("GET", recipient.Path(), "", recipient.As...).Header.Get("Cart-Context")}, recipient.As...)
	opened := harness.Expect(t, http.StatusCreated, eu, "POST", recipient.Path()+"/checkout", "", opening...)
	order := "/v1/checkouts/" + harness.Decode[client.Checkout](t, opened).ID
	harness.Expect(t, http.StatusNotFound, us, "GET", order, "", sender.As...)
	for i, m := range merges {
		callAsAgent(w.eu.Node(i%len(w.eu.Machines)).Process, "PUT", "/"+m.agentID, m.request)
	}

	w.heal()
	w.awaitAll(func(p *harness.Process) error {
		a := p.Must("GET", sender.Path(), "", sender.As...)
		if strings.Contains(string(a.Body), "private") {
			t.Fatalf("the sender has read %s", a.Body)
		}
		if a.Status != http.StatusNotFound {
			return fmt.Errorf("the sender still gets %d", a.Status)
		}
		return nil
	})
	harness.Expect(t, http.StatusNotFound, us, "GET", order, "", sender.As...)
	if _, body := callAsAgent(us, "GET", "/"+link, nil); strings.Contains(body, "private") {
		t.Errorf("the agent has read %s", body)
	}
	for _, m := range merges {
		w.awaitCart(m.cart, m.want)
	}
}
