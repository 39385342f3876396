//go:build release

package upgrade

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"cartd/api"
	"cartd/internal/testutil/pgtest"
	"cartd/internal/testutil/released"
	"cartd/test/internal/harness"
)

// TestUpgradeSelling upgrades a region node by node while shoppers keep writing. Quotes, addresses, totals and payment
// attempts must wait for the last node. The whole region is then rolled back with their data present, and upgraded again.
func TestUpgradeSelling(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name      string
		from      released.Release
		endpoints bool // upgraded nodes start with --catalog-url and --quote-url
	}{
		{"0.1.0", released.First, true},
		{"second release", released.Second, false},
		{"second release, with the shop's endpoints", released.Second, true},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			old, current := test.from.Program(t), currentProgram(t)
			s := newSeller(t, test.from, test.endpoints)
			load := harness.SendShoppers(t, s.Cluster)
			install := func(i int, program string, outdated ...int) {
				t.Helper()
				s.Args = s.args[program]
				s.install(i, program)
				s.awaitOutdated(outdated...)
				for j, n := range s.Nodes {
					if len(outdated) > 0 && !slices.Contains(outdated, j) {
						s.wantPending(n.Process)
					}
				}
				load.Served()
				s.wantNoRejectedPayloads()
			}
			upgrade := func() {
				t.Helper()
				install(0, current, 1, 2)
				install(1, current, 2)
				s.wantUnchanged()
				install(2, current)
			}

			upgrade()
			s.useOldData()
			var orders []order
			for i := range s.Nodes {
				orders = append(orders, s.sell(s.Node(i).Process, s.Node((i+1)%3).Process))
			}

			install(0, old, 0)
			s.useNewData(s.Node(0).Process, &orders[0])
			install(1, old, 0, 1)
			install(2, old, 0, 1, 2)
			s.useNewData(s.Node(1).Process, &orders[1])
			s.eraseWithOldRelease(&orders[2])

			s.prepareOldData()
			upgrade()
			for i, o := range orders {
				s.wantKept(s.Node(i).Process, o)
			}
			s.useOldData()
			load.StopAndAudit()
		})
	}
}

// seller is a shop whose region is being upgraded.
type seller struct {
	mixedRegion
	BackEnd, Office []string // Authorization headers
	t               *testing.T
	args            map[string][]string // of each program
	checkouts       bool                // the old release has customers and checkouts
	endpoints       bool

	// What the old release created.
	cart       harness.HeldCart
	before     harness.Response // the cart as it was then
	open, sold string           // paths of checkouts
	soldOrder  string
}

// mugs adds two units at a back end's price.
const mugs = `{"sku":"MUG","quantity":2,"unit_price":{"amount":1000,"currency":"EUR"}}`

func newSeller(t *testing.T, from released.Release, endpoints bool) *seller {
	m := harness.NewMerchant(t)
	s := &seller{BackEnd: m.BackEnd, Office: m.Office, t: t, checkouts: from != released.First, endpoints: endpoints}
	oldArgs, newArgs := m.Args(), m.Args()
	if !s.checkouts {
		oldArgs = append([]string{"--api-keys-file", m.APIKeys}, withoutDev...)
	}
	if endpoints {
		newArgs = append(newArgs, harness.StartShop(t, 60).Args()...)
	}
	s.mixedRegion = newMixedRegion(t, pgtest.New(t), from.Program(t), oldArgs...)
	s.args = map[string][]string{from.Program(t): s.Args, currentProgram(t): slices.Concat(regionArgs, newArgs)}
	s.prepareOldData()
	return s
}

// prepareOldData makes the old release create a cart and, if it can, an open checkout and a sale.
func (s *seller) prepareOldData() {
	s.t.Helper()
	n := s.Node(0).Process
	fill := func() (harness.HeldCart, harness.Response) {
		c := n.Guest("EUR")
		return c, n.Insist("POST", c.Path()+"/line-items", mugs, s.BackEnd...)
	}
	s.cart, s.before = fill()
	s.open = "/v1/checkouts/AAAAAAAAAAAAAAAAAAAAAQ"
	if s.checkouts {
		unpaid, _ := fill()
		paid, _ := fill()
		s.open, s.sold, s.soldOrder = n.Offer(unpaid), n.Offer(paid), rand.Text()
		n.Insist("POST", s.sold+"/complete", `{"order_id":"`+s.soldOrder+`"}`, s.BackEnd...)
	}
}

func (s *seller) asShopper(c harness.HeldCart) []string {
	return append([]string{"Authorization", strings.Replace(s.BackEnd[1], "Bearer", "Shopper", 1)}, c.As...)
}

// wantPending requires upgrade-pending for each request that uses something new.
func (s *seller) wantPending(n *harness.Process) {
	s.t.Helper()
	type request struct {
		method, path, body string
		as                 []string
	}
	cart, line := s.cart.Path(), s.cart.Path()+"/line-items/"+s.before.Cart.LineItems[0].ID
	seen := []string{"Cart-Context", s.before.Header.Get("Cart-Context")}
	requests := []request{
		{"POST", cart + "/quote", "", s.cart.As},
		{"PATCH", cart, `{"shipping_address":{"country":"DE"}}`, s.cart.As},
		{"PATCH", cart, `{"billing_address":{"country":"DE"}}`, s.cart.As},
		{"PATCH", cart, `{"shipping_option":"express"}`, s.cart.As},
		{"PATCH", line, `{"unit_price":{"amount":1,"currency":"EUR"}}`, s.BackEnd},
		{"POST", cart + "/line-items", `{"sku":"TEE","unit_price":{"amount":1,"currency":"EUR"},"adjustable":true}`, s.BackEnd},
		{"POST", cart + "/tokens", "", s.BackEnd},
		{"GET", cart, "", s.asShopper(s.cart)},
		{"POST", cart + "/checkout", harness.ExpectedTotal(2000), slices.Concat(seen, s.cart.As)},
		{"POST", cart + "/checkout", `{"private_metadata":{"a":"b"}}`, slices.Concat(seen, s.BackEnd)},
		{"POST", s.open + "/payments", "", s.BackEnd},
		{"PATCH", s.open + "/payments/1", `{"reference":"pi_1"}`, s.BackEnd},
		{"POST", s.open + "/payments/1/fail", "", s.BackEnd},
		{"POST", s.open + "/complete", `{"attempt":1}`, s.BackEnd},
	}
	for _, query := range []string{"order_id=1", "customer_id=1", "completed_from=2026-01-01T00:00:00Z", "completed_before=2026-01-01T00:00:00Z", "order=newest"} {
		requests = append(requests, request{"GET", "/v1/checkouts?" + query, "", s.Office})
	}
	if s.endpoints { // even a plain opening, because an old owner would sell without the shop's adjustments
		requests = append(requests, request{"POST", cart + "/checkout", "", slices.Concat(seen, s.BackEnd)})
	} else {
		requests = append(requests, request{"POST", cart + "/checkout", `{"adjustments":[` + shipping + `]}`, slices.Concat(seen, s.BackEnd)})
	}
	for _, r := range requests {
		a := n.Must(r.method, r.path, r.body, r.as...)
		if a.Status != http.StatusServiceUnavailable || a.Problem.Type != "/problems/upgrade-pending" || a.Header.Get("Retry-After") == "" {
			s.t.Errorf("%s %s %s: got %d %s, want 503 upgrade-pending with Retry-After", r.method, r.path, r.body, a.Status, a.Body)
		}
	}
}

// wantUnchanged checks that the rejected requests had no effect, and that the last old node grants nothing to the
// Shopper scheme beyond the shopper's own rights.
func (s *seller) wantUnchanged() {
	s.t.Helper()
	for i, n := range s.Nodes {
		if a := n.Insist("GET", s.cart.Path(), "", s.cart.As...); a.Header.Get("ETag") != s.before.Header.Get("ETag") {
			s.t.Errorf("node %d shows %s, want %s", i, a.Body, s.before.Body)
		}
	}
	if a := s.Node(2).Must("POST", s.cart.Path()+"/line-items", harness.GiftLine, s.asShopper(s.cart)...); a.Status/100 != 4 {
		s.t.Errorf("the old node responded to a shopper's price with %d %s", a.Status, a.Body)
	}
}

var shipping = fmt.Sprintf(`{"type":"shipping","label":"Standard","amount":{"amount":%d,"currency":"EUR"}}`, harness.ShopShipping)

// useOldData quotes the old release's cart, pays its open checkout with an attempt, and finds its sale by the order id.
func (s *seller) useOldData() {
	s.t.Helper()
	n := s.Node(1).Process
	want := int64(2000)
	if !s.checkouts { // version 0.1.0 did not mark a back end's prices, so they follow the catalog
		want = 2 * harness.ShopPrice
	}
	if s.endpoints {
		want += harness.ShopShipping
	}
	if q, _ := n.Quote(s.cart); q.Total == nil || q.Total.Amount != want {
		s.t.Errorf("the old cart's quote is %+v, want a total of %d", q, want)
	}
	if !s.checkouts {
		return
	}
	if a := harness.Expect(s.t, http.StatusCreated, n, "POST", s.open+"/payments", "", s.BackEnd...); harness.Decode[api.PaymentAttempt](s.t, a).Total.Amount != 2000 {
		s.t.Errorf("the attempt for the old checkout is %s, want a total of 2000", a.Body)
	}
	n.Insist("POST", s.open+"/complete", `{"attempt":1}`, s.BackEnd...)
	if found := s.find(n, s.soldOrder); "/v1/checkouts/"+found.ID != s.sold || found.Total == nil || found.Total.Amount != 2000 {
		s.t.Errorf("found %+v, want %s with a total of 2000", found, s.sold)
	}
}

// find returns the only checkout with the given order id.
func (s *seller) find(n *harness.Process, orderID string) api.Checkout {
	s.t.Helper()
	a := n.Insist("GET", "/v1/checkouts?order=newest&completed_from=2026-01-01T00:00:00Z&order_id="+orderID, "", s.Office...)
	found := harness.Decode[api.CheckoutList](s.t, a).Checkouts
	if len(found) != 1 {
		s.t.Fatalf("order %s: want one checkout, got %s", orderID, a.Body)
	}
	return found[0]
}

// order is what this build stored for one shopper.
type order struct {
	id, customer, checkout string
	guest                  harness.HeldCart // a cart with every new register, held by its extra token
	units                  int              // in the guest's cart
	erased                 bool
}

const (
	addressed      = `{"shipping_address":{"name":"Ada Lovelace","country":"DE"},"billing_address":{"country":"GB"},"shipping_option":"standard"}`
	adjustableMugs = `{"sku":"MUG","quantity":2,"unit_price":{"amount":1000,"currency":"EUR"},"adjustable":true}`
	orderTotal     = 2*900 + harness.ShopShipping
)

// sell uses every new feature, alternating between two nodes. The first payment attempt fails.
func (s *seller) sell(a, b *harness.Process) order {
	s.t.Helper()
	o := order{id: rand.Text(), customer: rand.Text(), guest: a.Guest("EUR"), units: 2}
	own := a.CartOf(append([]string{"Cart-Customer", o.customer}, s.asShopper(harness.HeldCart{})...), "EUR")
	var seen []string
	for _, c := range []harness.HeldCart{o.guest, own} {
		as := s.BackEnd
		if c.ID == own.ID {
			as = append([]string{"Cart-Customer", o.customer}, as...)
		}
		line := a.Insist("POST", c.Path()+"/line-items", adjustableMugs, as...).Cart.LineItems[0].ID
		a.Insist("PATCH", c.Path()+"/line-items/"+line, `{"unit_price":{"amount":900,"currency":"EUR"},"adjustable":true}`, as...)
		seen = []string{"Cart-Context", a.Insist("PATCH", c.Path(), addressed, c.As...).Header.Get("Cart-Context")}
	}
	token := harness.Expect(s.t, http.StatusCreated, b, "POST", o.guest.Path()+"/tokens", "", append(s.BackEnd, "Cart-Durability", "database")...)
	o.guest.As = []string{"Cart-Token", harness.Decode[api.IssuedToken](s.t, token).Token}

	_, opening := b.Quote(own, seen...)
	body := harness.ExpectedTotal(orderTotal)
	if !s.endpoints {
		body = strings.Replace(body, "{", `{"adjustments":[`+shipping+`],`, 1)
		opening = append(opening, s.BackEnd...)
	}
	o.checkout = harness.Expect(s.t, http.StatusCreated, a, "POST", own.Path()+"/checkout", body, opening...).Header.Get("Location")
	harness.Expect(s.t, http.StatusCreated, b, "POST", o.checkout+"/payments", "", s.BackEnd...)
	a.Insist("POST", o.checkout+"/payments/1/fail", "", s.BackEnd...)
	harness.Expect(s.t, http.StatusCreated, b, "POST", o.checkout+"/payments", "", s.BackEnd...)
	a.Insist("PATCH", o.checkout+"/payments/2", `{"reference":"pi_2"}`, s.BackEnd...)
	b.Insist("POST", o.checkout+"/complete", `{"attempt":2,"order_id":"`+o.id+`"}`, s.BackEnd...)
	s.wantKept(a, o)
	return o
}

// useNewData makes an old node write to a cart with new registers, and read a sale with a total and attempts.
func (s *seller) useNewData(n *harness.Process, o *order) {
	s.t.Helper()
	o.units++
	if a := n.Insist("POST", o.guest.Path()+"/line-items", harness.OneTee, s.BackEnd...); a.Cart.TotalQuantity != int64(o.units) {
		s.t.Errorf("the old node shows %s, want %d units", a.Body, o.units)
	}
	if s.checkouts {
		if a := n.Insist("GET", o.checkout, "", s.BackEnd...); a.Cart.State != "completed" || a.Cart.Subtotal.Amount != 1800 {
			s.t.Errorf("the old node shows the sale as %s", a.Body)
		}
		n.Insist("GET", "/v1/checkouts", "", s.Office...)
	}
}

// eraseWithOldRelease erases a customer at a node that knows nothing of addresses. They must be gone nonetheless.
func (s *seller) eraseWithOldRelease(o *order) {
	s.t.Helper()
	o.erased = s.checkouts
	if o.erased {
		harness.Expect(s.t, http.StatusNoContent, s.Node(2).Process, "DELETE", harness.CustomerPath(o.customer), "", s.Office...)
	}
}

// wantKept checks the order's sale and its guest's cart at an upgraded node.
func (s *seller) wantKept(n *harness.Process, o order) {
	s.t.Helper()
	c := s.find(n, o.id)
	if c.Total == nil || c.Total.Amount != orderTotal || len(c.Adjustments) != 1 || (c.ShippingAddress == nil) != o.erased || (c.BillingAddress == nil) != o.erased {
		s.t.Errorf("the sale is %+v, want a total of %d, and addresses unless it was erased (%t)", c, orderTotal, o.erased)
	}
	if p := c.Payment; p == nil || p.Attempt != 2 || p.State != api.PaymentStateCompleted || p.Reference == nil || *p.Reference != "pi_2" {
		s.t.Errorf("the payment is %+v, want attempt 2 completed as pi_2", p)
	}
	var a harness.Response
	harness.Await(s.t, "the extra token opens the cart", func() bool {
		a = n.Must("GET", o.guest.Path(), "", o.guest.As...)
		return a.Status == http.StatusOK && a.Cart.TotalQuantity == int64(o.units)
	})
	for _, want := range []string{`"Ada Lovelace"`, `"country":"GB"`, `"shipping_option":"standard"`, `"adjustable":true`, `"amount":900`} {
		if !strings.Contains(string(a.Body), want) {
			s.t.Errorf("the cart lacks %s: %s", want, a.Body)
		}
	}
}
