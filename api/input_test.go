package api

import (
	"slices"
	"testing"
)

const walletAddress = `{"shipping_address":{"line1":"Calle Mayor 1\r\nPiso 4","country":"ic"}}`

func TestAddressAsAWalletSendsIt(t *testing.T) {
	const stored = `"shipping_address":{"line1":"Calle Mayor 1","line2":"Piso 4","country":"IC"}`
	m, c := openPricedShop(t)
	headers := slices.Concat(c.credentials, []string{"Idempotency-Key", "k"})
	m.do("PATCH", c.path, walletAddress, headers...).want(200).wantContains(stored)
	retry := m.do("PATCH", c.path, walletAddress, headers...).want(200).wantContains(stored)
	if retry.header.Get("Idempotent-Replayed") != "true" {
		t.Error("the retry was not replayed")
	}
	c.seen = retry.header.Get("Cart-Context")
	m.open(c).want(201).wantContains(stored)
}

// pricingRequest is a request that gives the product A a price.
type pricingRequest struct{ method, path, body, pointer string }

// pricingRequests returns each kind of request that can price a line of c, with the given fields. pointer is that of
// the object which has them.
func pricingRequests(c scene, fields string) []pricingRequest {
	return []pricingRequest{
		{"POST", c.path + lineItemsPath, `{"sku":"A",` + fields + `}`, ""},
		{"PATCH", c.path + lineItemsPath + "/" + c.LineItems[0].ID, `{` + fields + `}`, ""},
		{"POST", c.path + "/operations", `{"operations":[{"type":"add","sku":"A",` + fields + `}]}`, "/operations/0"},
		{"POST", c.path + "/operations", `{"operations":[{"type":"set","sku":"A","quantity":2,` + fields + `}]}`, "/operations/0"},
		{"POST", cartsRoute, `{"currency":"EUR","line_items":[{"sku":"A",` + fields + `}]}`, "/line_items/0"},
	}
}

func TestHoldPrice(t *testing.T) {
	for flag, want := range map[string]int64{"true": 100, "false": 150, "null": 150} {
		m, c := openPricedShop(t)
		for _, q := range pricingRequests(c, `"unit_price":`+eur(100)+`,"hold_price":`+flag) {
			m.sell(map[string]int64{"A": 100})
			a := m.do(q.method, q.path, q.body, m.storefront...)
			path := c.path
			if q.path == cartsRoute {
				path = a.want(201).header.Get("Location")
			} else {
				a.want(200)
			}
			m.sell(map[string]int64{"A": 150})
			seen := m.do("POST", path+"/quote", "", m.storefront...).want(200).header.Get("Cart-Context")
			opened := m.do("POST", path+"/checkout", "", slices.Concat(m.storefront, []string{"Cart-Context", seen})...)
			if got := opened.wantContains(`"state":"open"`).checkout().LineItems[0].UnitPrice.Amount; got != want {
				t.Errorf("%s: sold at %d, want %d", q.body, got, want)
			}
		}
	}
}

func TestInvalidHoldPrice(t *testing.T) {
	m, c := openPricedShop(t)
	for _, fields := range []string{`"hold_price":true`, `"unit_price":` + eur(100) + `,"hold_price":1`} {
		for _, q := range pricingRequests(c, fields) {
			m.do(q.method, q.path, q.body, m.storefront...).wantProblem(422, "validation-failed", q.pointer+"/hold_price")
		}
	}
	for _, q := range pricingRequests(c, `"hold_price":true,"unit_price":`+eur(100)) {
		m.do(q.method, q.path, q.body, c.credentials...).want(422).wantContains("hold_price requires an API key")
	}
	m.do("PATCH", c.path+lineItemsPath+"/"+c.LineItems[0].ID, `{"quantity":1,"hold_price":false,"adjustable":null}`, m.storefront...).
		wantProblem(422, "validation-failed", "/hold_price")
	m.do("POST", c.path+"/operations", `{"operations":[{"type":"remove","sku":"A","hold_price":true}]}`, m.storefront...).
		wantProblem(422, "validation-failed", "/operations/0")
}
