package api

import (
	"context"
	"errors"
	"io"
	"slices"
	"testing"
	"time"

	"cartd/api/client"
	"cartd/cart/checkout"
	"cartd/cart/checkout/payment"
	"cartd/cart/hold"
	"cartd/cart/quote"
	"cartd/cart/rules"
)

// wantObstacles checks the codes of a cart's obstacles, and that asking for them leaves the cart as it was.
func (m *fullShop) wantObstacles(c scene, codes ...string) (found client.Obstacles) {
	m.t.Helper()
	before := m.do("GET", c.path+"/explanation", "", m.support...).want(200)
	m.do("GET", c.path+"/obstacles", "", m.support...).want(200).wantOmits("private_metadata").decode(&found)
	m.do("GET", c.path+"/explanation", "", m.support...).wantContains(string(before.body))
	var got []string
	for _, message := range found.Messages {
		got = append(got, message.Code)
	}
	if !slices.Equal(got, codes) {
		m.t.Fatalf("got %+v, want the codes %v", found.Messages, codes)
	}
	return found
}

func TestObstaclesOfTheCart(t *testing.T) {
	m, c := openPricedShop(t)
	m.wantObstacles(c)
	m.sell(map[string]int64{"B": 200})
	m.wantObstacles(c, "not_for_sale")
	m.do("DELETE", c.path+lineItemsPath, "", c.credentials...).want(200)
	m.wantObstacles(c, "cart_empty")

	m.sell(map[string]int64{"A": 100})
	merged := m.cartScene()
	m.merge(merged.created, as("ada")...).want(200)
	m.wantObstacles(merged, "cart_merged")
	old := m.cartScene()
	m.advance(time.Until(old.ExpiresAt) + time.Minute)
	m.wantObstacles(old, "cart_expired")
	m.do("GET", cartsPath+rules.NewID().String()+"/obstacles", "", m.support...).wantProblem(404, "cart-not-found", "")
}

func TestObstaclesUseNewPricesWithoutWritingThem(t *testing.T) {
	m, guest := openPricedShop(t)
	customer := m.customerScene()
	m.sell(map[string]int64{"A": 40})
	m.quoteWith(func(v *rules.View) (r quote.Response, _ error) {
		if v.Subtotal < 50 {
			r.Messages = []quote.Message{{Code: "minimum_order", Severity: quote.Error, Detail: "order more"}}
		}
		return r, nil
	})
	for _, c := range []scene{guest, customer} {
		found := m.wantObstacles(c, "price_changed", "minimum_order")
		wantSubtotal(t, *found.Messages[0].Now, 40)
		wantSubtotal(t, m.do("GET", c.path, "", c.credentials...).cart().Subtotal, 100)
	}
	m.quoteWith(func(*rules.View) (quote.Response, error) { return quote.Response{}, errors.New("down") })
	m.wantObstacles(guest, "price_changed", "pricing_unavailable")
}

func TestObstaclesOfPaymentsAndLimits(t *testing.T) {
	m, late := openPricedShop(t)
	m.limit(1)
	first := m.cartScene()
	first.checkout = m.openWith(first, `{"private_metadata":{"risk":"low"}}`, m.storefront...).want(201).checkout().ID
	m.wantObstacles(first)
	m.wantObstacles(late)

	m.pay(first).want(201)
	if own := m.wantObstacles(first, "payment_in_progress"); own.PendingCheckouts[0].ID != first.checkout {
		t.Errorf("got %+v, want the checkout %s", own.PendingCheckouts, first.checkout)
	}
	if held := m.wantObstacles(late, "hold_unavailable").Messages[0]; !*held.PaymentsPending || *held.LineItemID != late.LineItems[0].ID {
		t.Errorf("got %+v, want a line that other payments hold", held)
	}

	// The guest's payment also blocks the customer's cart after a login.
	customer := scene{created: created{path: cartsPath + m.merge(first.created, as("ada")...).want(200).cart().ID}}
	m.advance(checkout.DefaultTTL + time.Minute)
	m.wantObstacles(customer, "payment_in_progress")

	m.complete(first, "").want(200)
	if sold := m.wantObstacles(late, "hold_unavailable").Messages[0]; *sold.PaymentsPending || *sold.Available != 0 {
		t.Errorf("got %+v, want a line that is sold out", sold)
	}
	m.wantUsage("sku:A", 1, 0)
}

// singleUseShop is a quote endpoint that lets one sale use a code.
type singleUseShop struct{ checkouts int }

func (s *singleUseShop) Quote(ctx context.Context, p quote.Purpose, v *rules.View) (quote.Response, error) {
	if p == quote.Display {
		return quote.Response{}, nil
	}
	s.checkouts++
	return s.Sample(ctx, v)
}

func (*singleUseShop) Sample(context.Context, *rules.View) (quote.Response, error) {
	return quote.Response{Holds: []hold.Hold{{Key: "code:ONCE", Quantity: 1, Limit: 1, DiscountCode: "ONCE"}}}, nil
}

func TestObstaclesOfTheShopsHolds(t *testing.T) {
	m, first := openPricedShop(t)
	endpoint := new(singleUseShop)
	m.shop = m.with(func(o *Options) {
		o.Quotes = quote.New(quote.Options{Carts: m.service, Shop: endpoint, Timeout: time.Minute})
	}).withLedger(m.ledger)
	first.checkout = m.openWith(first, "{}", m.storefront...).want(201).checkout().ID
	m.complete(first, "").want(200)
	if used := m.wantObstacles(m.cartScene(), "hold_unavailable").Messages[0]; *used.DiscountCode != "ONCE" {
		t.Errorf("got %+v, want the code", used)
	}
	if endpoint.checkouts != 1 {
		t.Errorf("the shop was asked for %d checkouts, want 1", endpoint.checkouts)
	}
}

func TestObstaclesWithoutTheLedger(t *testing.T) {
	m, c := openPricedShop(t)
	m.sell(map[string]int64{"B": 200})
	must(0, m.ledger.(io.Closer).Close())
	m.wantObstacles(c, "not_for_sale", "checkout_unavailable")
	m.shop = m.with(func(o *Options) { o.Checkouts = nil })
	m.wantObstacles(c, "not_for_sale", "checkout_unavailable")
}

func TestObstaclesSkipMarkedLines(t *testing.T) {
	m, c := openPricedShop(t)
	skipping := func() response { return m.do("GET", c.path+"/obstacles?skip_marked=saved", "", m.support...).want(200) }
	m.do("PATCH", c.path+lineItemsPath+"/"+c.LineItems[0].ID, `{"metadata":{"saved":"true"}}`, c.credentials...).want(200)
	skipping().wantContains("cart_empty")
	m.wantObstacles(c)

	m.do("POST", c.path+lineItemsPath, `{"sku":"B","metadata":{"saved":"false"}}`, c.credentials...).want(200)
	m.sell(map[string]int64{"B": 200})
	skipping().wantContains(`"messages":[]`)
	m.wantObstacles(c, "not_for_sale")

	// The shop is asked about the other lines only, at their new prices.
	m.sell(map[string]int64{"A": 90, "B": 40})
	m.quoteWith(func(v *rules.View) (r quote.Response, _ error) {
		if v.Subtotal == 40 {
			r.Messages = []quote.Message{{Code: "minimum_order", Severity: quote.Error, Detail: "order more"}}
		}
		return r, nil
	})
	skipping().wantContains("price_changed", "minimum_order").wantOmits(c.LineItems[0].ID)
	m.wantObstacles(c, "price_changed", "price_changed")
}

func TestObstaclesOfThePaymentEndpoint(t *testing.T) {
	m := openFullShop(t)
	var failing payment.Action
	endpoint := func(call payment.Call) (payment.Reply, error) {
		if call.Action == failing {
			return payment.Reply{}, errors.New("status 500")
		}
		if call.Action == payment.Create {
			return staysOpen(call)
		}
		return payment.Reply{State: payment.Failed}, nil
	}
	node, otherNode := m.payingWith(endpoint, Guard{}), m.payingWith(endpoint, Guard{})
	obstacles := func(at *shop, c scene) response { return at.do("GET", c.path+"/obstacles", "", m.support...).want(200) }
	const none = `"messages":[]`

	c, bystander := m.priced(m.guestScene()), m.priced(m.guestScene())
	failing = payment.Create
	node.do("POST", c.payPath(), "", c.credentials...).want(503)
	obstacles(node, c).wantContains("payment_unavailable", "status 500")
	obstacles(node, bystander).wantContains("payment_unavailable")
	obstacles(otherNode, c).wantContains("payment_not_created")
	obstacles(otherNode, bystander).wantContains(none)

	// Neither a failure of another action nor a declined card keeps a shopper from paying.
	failing = payment.Status
	node.do("POST", c.payPath(), "", c.credentials...).want(200)
	node.do("POST", c.settlePath(), "", m.storefront...).want(503)
	obstacles(node, bystander).wantContains(none)
	failing = ""
	node.do("POST", c.settlePath(), "", m.storefront...).want(200).wantContains(`"status":"unpaid"`)
	obstacles(node, c).wantContains(none)

	failing = payment.Create
	node.do("POST", c.payPath(), "", c.credentials...).want(503)
	m.advance(16 * time.Minute)
	obstacles(node, bystander).wantContains(none)
	obstacles(node, c).wantContains("payment_not_created")
}

func TestManagedPaymentIsNoObstacle(t *testing.T) {
	m := openFullShop(t)
	c := m.priced(m.guestScene())
	m.payingWith(staysOpen, Guard{}).do("POST", c.payPath(), "", c.credentials...).want(200)
	if got := m.wantObstacles(c, "payment_in_progress").Messages[0].Severity; got != client.SeverityWarning {
		t.Errorf("got the severity %s, want a warning", got)
	}
}
