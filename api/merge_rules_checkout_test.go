package api

import (
	"crypto/rand"
	"testing"

	"cartd/cart/quote"
	"cartd/cart/rules"
	"cartd/internal/testutil"
)

// checkoutChange is a row of "Changes during checkout" in docs/merge-rules.md. The results are summaries.
type checkoutChange struct {
	change  deviceWrite
	offered string // the checkout, if the change precedes the opening
	sold    string // the completed checkout, if the change follows the opening
	left    string // the cart after that completion
}

// asSeen is the cart that the shopper saw before each change.
const asSeen = "2A@100 OLD option=store"

// pickUp is a quote with one free shipping option.
var pickUp = quote.Response{ShippingOptions: []quote.ShippingOption{{ID: "store", Label: "Store"}}}

func (r regions) checkoutChanges() map[string]checkoutChange {
	const empty = "option=store"
	inShop := func(change func(*pricedShop)) deviceWrite {
		return func(d device) response {
			change(r[0])
			change(r[1])
			return d.read()
		}
	}
	selling := func(sku string, amount int64, rule rules.QuantityRule) deviceWrite {
		c := new(rules.Catalogue)
		must(0, c.PutProduct(sku, rules.Details{UnitPrice: &rules.Money{Amount: amount, Currency: "EUR"}}, nil, rule))
		return inShop(func(m *pricedShop) { m.catalog.Store(c) })
	}
	quoting := func(q quote.Response) deviceWrite { return inShop(func(m *pricedShop) { m.respondWith(q) }) }
	taxed := pickUp
	taxed.Adjustments = []quote.Adjustment{{Type: quote.Tax, Label: "VAT", Amount: 19}}
	byPost := quote.Response{ShippingOptions: []quote.ShippingOption{{ID: "post", Label: "Post", Amount: 50}}}
	logIn := func(d device) response { return d.at.merge(d.created, as(rand.Text())...) }
	buyMore := func(d device) response {
		d.seen = d.change("add 1").header.Get("Cart-Context")
		return d.complete(d.asBackEnd().send("POST", "/checkout", ""))
	}

	return map[string]checkoutChange{
		"units added":          {changing("add 1"), asSeen, asSeen, "1A@100 " + empty},
		"line added":           {sending("POST", lineItemsPath, `{"sku":"B"}`), asSeen, asSeen, "1B@200 " + empty},
		"code added":           {sending("PUT", "/discount-codes/NEW", ""), asSeen, asSeen, "NEW " + empty},
		"line removed":         {changing("remove"), "409", asSeen, empty},
		"price changed":        {pricing(70, false), "409", asSeen, empty},
		"catalog price":        {selling("A", 120, rules.QuantityRule{}), "409", asSeen, empty},
		"product withdrawn":    {selling("B", 200, rules.QuantityRule{}), "409", asSeen, empty},
		"stock fell":           {selling("A", 100, rules.QuantityRule{Max: new(int64(1))}), "409", asSeen, empty},
		"tax changed":          {quoting(taxed), "409", asSeen, empty},
		"quantity set":         {changing("set 5"), "409", asSeen, "5A@100 " + empty},
		"quantity decremented": {changing("decrement 1"), asSeen, asSeen, empty},
		"code entered again":   {sending("PUT", "/discount-codes/OLD", ""), asSeen, asSeen, "OLD " + empty},
		"code removed":         {sending("DELETE", "/discount-codes/OLD", ""), "2A@100 " + empty, asSeen, empty},
		"note and metadata":    {patching(`{"note":"x","metadata":{"a":"y"}}`), "2A@100 OLD a=y note=x " + empty, asSeen, "a=y note=x " + empty},
		"email changed":        {patching(`{"email":"x@a.de"}`), "2A@100 OLD email=x@a.de " + empty, asSeen, "email=x@a.de " + empty},
		"option withdrawn":     {quoting(byPost), "409", asSeen, empty},
		"cart deleted":         {sending("DELETE", "", ""), "404", asSeen, "404"},
		"guest logs in":        {logIn, "410", asSeen, "410"},
		"another checkout":     {buyMore, "409", "409", empty},
	}
}

func (d device) open(total int) response {
	return d.send("POST", "/checkout", `{"expected_total":`+eur(total)+`}`)
}

func (d device) complete(opened response) response {
	d.path = opened.want(201).header.Get("Location")
	return d.asBackEnd().send("POST", "/complete", "")
}

func (a response) wantSummary(want string) {
	a.t.Helper()
	if got := a.summary(); got != want {
		a.t.Errorf("got %q, want %q: %s", got, want, a.body)
	}
}

// In these tests, write 0 is the change, and write 1 is the opening. The change reaches the other node before the next step.
func TestMergeRulesOfCheckouts(t *testing.T) {
	testutil.SkipUnlessLong(t)
	r := openRegions(t)
	for name, row := range r.checkoutChanges() {
		r.eachArrival(t, name, 2, func(t *testing.T, d device, a arrivals) {
			for _, node := range r {
				node.respondWith(pickUp)
			}
			d.seen = d.send("PATCH", "", `{"shipping_option":"store"}`).want(200).header.Get("Cart-Context")
			r.exchange(d)

			change := func() {
				if changed := row.change(d.via(r[a.node(0)])); changed.status >= 400 {
					t.Fatalf("the change failed: %s", changed.body)
				}
				r.exchange(d)
			}
			if a.last() == 1 {
				change()
				d.open(200).wantSummary(row.offered)
				return
			}

			opened := d.open(200)
			change()
			d.complete(opened).wantSummary(row.sold)
			r.exchange(d)
			r.wantCart(d, row.left)
		})
	}
}

func TestMergeRulesOfReorderedLines(t *testing.T) {
	r := openRegions(t)
	for _, keyed := range []bool{false, true} {
		for _, beforeOpening := range []bool{false, true} {
			d := r.newCart(keyed)
			for _, node := range r {
				node.sell(map[string]int64{"A": 100, "B": 200, "C": 300})
			}
			d.via(r[1]).send("POST", lineItemsPath, `{"sku":"C"}`).want(200)
			r.tick()
			d.send("POST", lineItemsPath, `{"sku":"B"}`).want(200)
			d.seen = d.send("POST", lineItemsPath, `{"sku":"C"}`).want(200).header.Get("Cart-Context")

			if beforeOpening {
				r.exchange(d)
			}
			opened := d.open(700)
			r.exchange(d)

			d.complete(opened).want(200)
			r.exchange(d)
			r.wantCart(d, "1C@300")
		}
	}
}

func TestMergeRulesOfSalesLimits(t *testing.T) {
	r := openRegions(t)
	var limit int64
	r.eachArrival(t, "others took the rest", 2, func(_ *testing.T, d device, a arrivals) {
		other := r.newCart(d.keyed).via(r[a.node(0)])
		limit += 2 // the ledger keeps the earlier runs' sales
		for _, node := range r {
			node.limit(limit)
		}

		if a.last() == 1 {
			other.complete(other.open(200)).want(200)
			d.open(200).want(409)
			return
		}

		opened := d.open(200)
		other.complete(other.open(200)).want(200)
		d.complete(opened).want(409)
	})
}
