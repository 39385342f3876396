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

func TestErasureOfAnOpenCheckoutKeepsItsOptions(t *testing.T) {
	m := openFullShop(t)
	c := m.guestAt("zoe@shop.example", "High Road")
	seen := m.do("POST", c.path+lineItemsPath, `{"sku":"MUG","options":{"engraving":"For Zed"}}`, c.credentials...).header.Get("Cart-Context")
	headers := slices.Concat(c.credentials, []string{"Cart-Context", seen})
	open := m.do("POST", c.path+"/checkout", "", headers...).want(201).header.Get("Location")

	m.do("POST", open+"/erase?erase_options=true", "", m.admin...).want(422)
	m.do("GET", open, "", m.admin...).wantContains("zoe@", "For Zed")

	m.do("POST", open+"/erase", "", m.admin...).want(200).wantNo("zoe@").wantContains("For Zed").wantOptions(0, open)

	m.advance(checkout.DefaultTTL + checkout.LatePayment + time.Hour)
	m.do("POST", open+"/erase", "", m.admin...).want(200).wantNo("For Zed").wantOptions(1)
	m.do("POST", open+"/erase", "", m.admin...).want(200).wantOptions(0)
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
