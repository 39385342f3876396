package api

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"cartd/api/client"
	"cartd/cart/rules"
	"cartd/internal/testutil"
)

// regions is two nodes that share a ledger, and exchange a cart only when a test says so.
type regions [2]*pricedShop

func openRegions(t *testing.T) regions {
	testutil.SkipUnderRace(t) // the requests are sent one at a time
	east, _ := openPricedShop(t)
	west, _ := openPricedShop(t)
	west.ledger = east.ledger
	west.shop = west.withLedger(east.ledger)
	return regions{east, west}
}

// run runs a subtest, to which the nodes report their failures.
func (r regions) run(t *testing.T, name string, test func(*testing.T)) {
	t.Run(name, func(sub *testing.T) {
		r[0].t, r[1].t = sub, sub
		defer func() { r[0].t, r[1].t = t, t }()
		test(sub)
	})
}

// tick makes the next write later than all earlier ones, at either node.
func (r regions) tick() {
	for _, node := range r {
		node.advance(10 * time.Millisecond)
	}
}

// exchange joins both nodes' copies of d's cart. d's node must have one.
func (r regions) exchange(d device) {
	other := r[1-slices.Index(r[:], d.at)]
	id, _ := rules.ParseID(d.ID)
	replicate(id, d.at.fullShop, other.fullShop)
}

// newCart returns a device at the first node. Its cart has 2 units of A at 100 and the code OLD, and is on both nodes.
func (r regions) newCart(keyed bool) device {
	for _, node := range r {
		node.sell(map[string]int64{"A": 100, "B": 200})
	}

	d := device{at: r[0], keyed: keyed}
	d.created = r[0].create(`{"currency":"EUR","line_items":[{"sku":"A","quantity":2}]}`)
	d.credentials = []string{"Cart-Token", d.token}
	d.seen = d.send("PUT", "/discount-codes/OLD", "").want(200).header.Get("Cart-Context")
	r.exchange(d)
	return d
}

// device is a client that keeps sending the same context, so that its writes are concurrent.
type device struct {
	scene
	at      *pricedShop
	keyed   bool   // each request has a new Idempotency-Key
	key     string // overrides keyed
	batched bool   // quantities change through /operations
}

func (d device) send(method, path, body string) response {
	d.at.t.Helper()
	headers := slices.Clone(d.credentials)
	if d.seen != "" {
		headers = append(headers, "Cart-Context", d.seen)
	}
	if d.key != "" {
		headers = append(headers, "Idempotency-Key", d.key)
	} else if d.keyed {
		headers = append(headers, "Idempotency-Key", rand.Text())
	}
	return d.at.do(method, d.path+path, body, headers...)
}

func (d device) via(node *pricedShop) device {
	d.at = node
	return d
}

func (d device) asBackEnd() device {
	d.credentials = d.at.storefront
	return d
}

func (d device) read() response { return d.send("GET", "", "") }

func (d device) linePath() string { return lineItemsPath + "/" + d.LineItems[0].ID }

// change applies an operation such as "set 5" or "remove" to line A.
func (d device) change(operation string) response {
	kind, n, _ := strings.Cut(operation, " ")
	if d.batched {
		fields := fmt.Sprintf(`"type":%q`, kind)
		if kind != "clear" {
			fields += `,"sku":"A"`
		}
		if n != "" {
			fields += `,"quantity":` + n
		}
		return d.send("POST", "/operations", `{"operations":[{`+fields+`}]}`)
	}

	request := map[string][3]string{
		"add":       {"POST", lineItemsPath, `{"sku":"A","quantity":` + n + `}`},
		"set":       {"PATCH", d.linePath(), `{"quantity":` + n + `}`},
		"decrement": {"PATCH", d.linePath(), `{"quantity_delta":-` + n + `}`},
		"remove":    {"DELETE", d.linePath()},
		"clear":     {"DELETE", lineItemsPath},
	}[kind]
	return d.send(request[0], request[1], request[2])
}

// deviceWrite is one of several concurrent requests.
type deviceWrite func(device) response

func changing(operation string) deviceWrite {
	return func(d device) response { return d.change(operation) }
}

func sending(method, path, body string) deviceWrite {
	return func(d device) response { return d.send(method, path, body) }
}

func patching(body string) deviceWrite { return sending("PATCH", "", body) }

// pricing sets the price of line A as a back end.
func pricing(amount int, adjustable bool) deviceWrite {
	body := fmt.Sprintf(`{"unit_price":%s,"adjustable":%t}`, eur(amount), adjustable)
	return func(d device) response { return d.asBackEnd().send("PATCH", d.linePath(), body) }
}

// addingAt adds a unit of A at a back end's price.
func addingAt(amount int, adjustable bool) deviceWrite {
	body := fmt.Sprintf(`{"sku":"A","unit_price":%s,"adjustable":%t}`, eur(amount), adjustable)
	return func(d device) response { return d.asBackEnd().send("POST", lineItemsPath, body) }
}

// repricing changes the price of A in the node's catalog, and asks for a quote.
func repricing(amount int64) deviceWrite {
	return func(d device) response {
		d.at.sell(map[string]int64{"A": amount})
		return d.send("POST", "/quote", "")
	}
}

// summary describes a cart or a checkout, as in "2A@100 OLD note=x". For an error, it returns the status.
func (a response) summary() string {
	if a.status >= 400 {
		return fmt.Sprint(a.status)
	}

	var c client.Cart
	must(0, json.Unmarshal(a.body, &c))
	var parts []string
	for _, l := range c.LineItems {
		parts = append(parts, fmt.Sprintf("%d%s@%d", l.Quantity, l.SKU, l.UnitPrice.Amount))
		if l.Adjustable != nil && *l.Adjustable {
			parts = append(parts, "adjustable")
		}
	}
	parts = append(parts, slices.Sorted(slices.Values(c.DiscountCodes))...)

	var fields []string
	for name, value := range map[string]*string{"note": c.Note, "email": c.Email, "option": c.ShippingOption} {
		if value != nil {
			fields = append(fields, name+"="+*value)
		}
	}
	for name, value := range c.Metadata {
		fields = append(fields, name+"="+value)
	}
	if c.ShippingAddress != nil {
		fields = append(fields, string(must(json.Marshal(c.ShippingAddress))))
	}
	slices.Sort(fields)

	return strings.Join(append(parts, fields...), " ")
}

// arrivals is the order in which concurrent writes arrive, and the node that each reaches.
type arrivals struct {
	order []int // indexes of the writes
	west  int   // bit i is set if write i reaches the second node
}

// allArrivals returns every order of n writes, with every way to divide them between two nodes. The nodes are alike, so the
// last write always reaches the first node.
func allArrivals(n int) (all []arrivals) {
	orders := [][]int{nil}
	for write := range n {
		var longer [][]int
		for _, order := range orders {
			for i := range write + 1 {
				longer = append(longer, slices.Insert(slices.Clone(order), i, write))
			}
		}
		orders = longer
	}

	for _, order := range orders {
		for west := range 1 << (n - 1) {
			all = append(all, arrivals{order, west})
		}
	}
	return all
}

func (a arrivals) node(write int) int { return a.west >> write & 1 }

func (a arrivals) last() int { return a.order[len(a.order)-1] }

// follows reports whether a write reaches a node that already has the earlier one.
func (a arrivals) follows(write, earlier int) bool {
	return a.node(write) == a.node(earlier) && slices.Index(a.order, write) > slices.Index(a.order, earlier)
}

// eachArrival runs a test with a new cart for all arrivals of n writes, with and without idempotency keys.
func (r regions) eachArrival(t *testing.T, name string, n int, test func(*testing.T, device, arrivals)) {
	for _, a := range allArrivals(n) {
		for _, keyed := range []bool{false, true} {
			r.run(t, fmt.Sprintf("%s/%+v,keyed=%t", name, a, keyed), func(t *testing.T) { test(t, r.newCart(keyed), a) })
		}
	}
}

// deliver sends concurrent writes, and then lets the nodes exchange the cart. It returns each write's response.
func (r regions) deliver(d device, a arrivals, writes ...deviceWrite) []response {
	responses := make([]response, len(writes))
	for _, i := range a.order {
		r.tick()
		responses[i] = writes[i](d.via(r[a.node(i)]))
	}

	r.exchange(d)
	return responses
}

// wantCart checks that both nodes show the same cart, and that its summary is one of want.
func (r regions) wantCart(d device, want ...string) {
	d.at.t.Helper()
	east, west := d.via(r[0]).read().summary(), d.via(r[1]).read().summary()
	if east != west || !slices.Contains(want, east) {
		d.at.t.Errorf("the nodes show %q and %q, want %q", east, west, want)
	}
}
