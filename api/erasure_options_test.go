package api

import (
	"context"
	"path"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/checkout/sqlledger"
)

// wantOptions checks what an erasure reports about line options. kept has the paths of checkouts.
func (a response) wantOptions(erased int, kept ...string) {
	a.t.Helper()
	if got := a.header.Get("Cart-Options-Erased"); got != strconv.Itoa(erased) {
		a.t.Errorf("Cart-Options-Erased: got %q, want %d", got, erased)
	}

	var want []string
	for _, location := range kept {
		want = append(want, path.Base(location))
	}
	got := strings.Fields(strings.ReplaceAll(a.header.Get("Cart-Options-Kept"), ",", ""))
	slices.Sort(want)
	slices.Sort(got)
	if !slices.Equal(got, want) {
		a.t.Errorf("Cart-Options-Kept: got %v, want %v", got, want)
	}
}

func TestErasureOfTheLineOptionsOfAnOrder(t *testing.T) {
	for _, test := range []struct {
		name, query, body string
		undelivered       bool
		erased, reported  bool
	}{
		{name: "default", erased: true},
		{name: "default before the delivery", undelivered: true, reported: true},
		{name: "true", query: "erase_options=true", erased: true},
		{name: "true before the delivery", query: "erase_options=true", undelivered: true, erased: true},
		{name: "true in the body", body: `{ "erase_options": true }`, undelivered: true, erased: true},
		{name: "false", query: "erase_options=false"},
		{name: "false before the delivery", query: "erase_options=false", undelivered: true},
		{name: "false in the body", body: `{"erase_options":false}`},
		{name: "null in the body", body: `{"erase_options":null}`, erased: true},
	} {
		for _, subject := range []string{"guest", "customer", "checkout"} {
			t.Run(test.name+"/"+subject, func(t *testing.T) {
				m := openFullShop(t)
				if test.undelivered {
					m, _ = openShopWithWebhooks(t)
				}
				c := m.cartScene()
				if subject == "customer" {
					c.path, c.credentials = m.cartOf("ada"), as("ada")
				}
				sale := m.buy(c.path, "zoe@shop.example", c.credentials...)

				var erasure response
				switch subject {
				case "guest":
					erasure = m.do("DELETE", zoe+"&"+test.query, test.body, m.admin...).want(204)
				case "customer":
					erasure = m.do("DELETE", "/v1/customers/ada?"+test.query, test.body, m.admin...).want(204)
				default:
					erasure = m.do("POST", sale+"/erase?"+test.query, test.body, m.admin...).want(200)
				}

				left := m.do("GET", sale, "", m.admin...).want(200).wantNo("zoe@")
				switch {
				case test.erased:
					left.wantNo("For Zed")
					erasure.wantOptions(1)
				case test.reported:
					left.wantContains("For Zed")
					erasure.wantOptions(0, sale)
				default:
					left.wantContains("For Zed")
					erasure.wantOptions(0)
				}
			})
		}
	}
}

// engraved returns a cart of the guest zoe with an engraved mug.
func (m *fullShop) engraved() scene {
	c := m.atOwnPrice("A", "EUR")
	m.do("POST", c.path+lineItemsPath, `{"sku":"MUG","options":{"engraving":"For Zed"},"unit_price":`+eur(900)+`}`, m.storefront...).want(200)
	m.do("PATCH", c.path, `{"email":"zoe@shop.example"}`, c.credentials...).want(200)
	return c
}

// openAgain changes the street of a cart, and returns the path of a new checkout.
func (m *fullShop) openAgain(c scene, street string) string {
	m.t.Helper()
	changed := m.do("PATCH", c.path, `{"shipping_address":{"line1":"`+street+`","country":"GB"}}`, c.credentials...).want(200)
	headers := slices.Concat(c.credentials, []string{"Cart-Context", changed.header.Get("Cart-Context")})
	return m.do("POST", c.path+"/checkout", "", headers...).want(201).header.Get("Location")
}

func TestErasureCancelsAnUnpaidCheckout(t *testing.T) {
	for name, meanwhile := range map[string]func(m *fullShop, c scene, unpaid string){
		"open":    func(*fullShop, scene, string) {},
		"expired": func(m *fullShop, _ scene, _ string) { m.advance(checkout.DefaultTTL + time.Minute) },
		"after a failed attempt": func(m *fullShop, _ scene, unpaid string) {
			m.do("POST", unpaid+"/payments", "", m.storefront...).want(201)
			m.do("POST", unpaid+"/payments/1/fail", "", m.storefront...).want(200)
		},
		"another was sold": func(m *fullShop, c scene, _ string) {
			m.do("POST", m.openAgain(c, "Low Road")+"/complete", "", m.storefront...).want(200)
		},
	} {
		for _, subject := range []string{"guest", "checkout"} {
			for _, query := range []string{"", "erase_options=true", "erase_options=false"} {
				t.Run(name+"/"+subject+"/"+query, func(t *testing.T) {
					m := openFullShop(t)
					c := m.engraved()
					unpaid := m.openAgain(c, "High Road")
					meanwhile(m, c, unpaid)

					var erasure response
					if subject == "guest" {
						erasure = m.do("DELETE", zoe+"&"+query, "", m.admin...).want(204)
					} else {
						erasure = m.do("POST", unpaid+"/erase?"+query, "", m.admin...).want(200)
					}
					if kept := erasure.header.Get("Cart-Options-Kept"); kept != "" {
						t.Errorf("the erasure reports that %s keep their options", kept)
					}

					left := m.do("GET", unpaid, "", m.admin...).wantContains(`"state":"cancelled"`).wantNo("zoe@")
					if query == "erase_options=false" {
						left.wantContains("For Zed")
					} else {
						left.wantNo("For Zed")
					}
					m.do("POST", unpaid+"/complete", "", m.storefront...).want(409)
				})
			}
		}
	}
}

func TestErasureLeavesAPendingPaymentItsOptions(t *testing.T) {
	m := openFullShop(t)
	paying := m.openAgain(m.engraved(), "High Road")
	m.do("POST", paying+"/payments", "", m.storefront...).want(201)

	m.do("POST", paying+"/erase?erase_options=true", "", m.admin...).want(422)
	m.do("GET", paying, "", m.admin...).wantContains("zoe@", "For Zed")
	m.do("POST", paying+"/erase", "", m.admin...).want(200).wantNo("zoe@").wantContains("For Zed", `"state":"open"`).wantOptions(0, paying)

	m.do("POST", paying+"/payments/1/fail", "", m.storefront...).want(200)
	m.do("POST", paying+"/erase", "", m.admin...).want(200).wantNo("For Zed").wantOptions(1)
	m.do("POST", paying+"/erase", "", m.admin...).want(200).wantOptions(0)
}

// A back end may delete the cart as soon as it has created its own order.
func TestDeletedCartCanStillBePaid(t *testing.T) {
	m := openFullShop(t)
	c := m.engraved()
	open := m.openAgain(c, "High Road")
	m.do("DELETE", c.path, "", m.storefront...).want(204)
	m.flushQueues()

	m.do("POST", open+"/payments", "", m.storefront...).want(201)
	m.do("POST", open+"/complete", "", m.storefront...).want(200).wantContains("High Road", "For Zed")
}

// damagedLedger lists checkouts that cannot be decoded.
type damagedLedger struct{ *sqlledger.Ledger }

func (l damagedLedger) List(ctx context.Context, q checkout.Query) ([]checkout.Row, bool, error) {
	rows, more, err := l.Ledger.List(ctx, q)
	for i := range rows {
		rows[i].Goods = []byte("damaged")
	}
	return rows, more, err
}

func TestDamagedCheckoutDoesNotPreventAnErasure(t *testing.T) {
	m := openFullShop(t)
	sale := m.buy(m.cartOf("ada"), "ada@shop.example", as("ada")...)

	damaged := m.withLedger(damagedLedger{m.ledger.(*sqlledger.Ledger)})
	damaged.do("DELETE", "/v1/customers/ada", "", m.admin...).want(204).wantOptions(0, sale)
	m.do("GET", sale, "", m.admin...).want(200).wantNo("ada@")
}
