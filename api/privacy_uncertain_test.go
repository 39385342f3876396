package api

import (
	"slices"
	"strings"
	"testing"
	"time"

	"cartd/api/client"
)

func TestSharedCartWithoutAnEmailIsUncertain(t *testing.T) {
	m, log := openRecordedShop(t)
	c := m.guestAt("alice@shop.example", "Alice Road")
	for _, email := range []string{"alice@shop.example", "zoe@shop.example"} {
		m.buy(c.path, email, c.credentials...)
		m.advance(time.Second)
	}
	m.do("PATCH", c.path, `{"email":null,"shipping_address":{"line1":"New Road","country":"DE"}}`, c.credentials...).want(200)

	m.do("GET", zoe, "", m.admin...).wantOmits("New Road").wantContains(`"uncertain_cart_ids":["` + c.ID + `"]`)
	log.take()
	if named := m.do("DELETE", zoe, "", m.admin...).want(204).header.Get(uncertainHeader); !strings.Contains(named, c.ID) {
		t.Errorf("the erasure names %q as uncertain, want %s", named, c.ID)
	}
	if lines := log.take(); len(lines) != 1 || !slices.Contains(lines[0].Uncertain, c.ID) {
		t.Errorf("got the record %+v, want %s as uncertain", lines, c.ID)
	}
	m.do("GET", c.path, "", m.admin...).wantContains("New Road")
}

// openWithDetails changes the details of a guest's cart, and returns the id of a new checkout.
func (m *fullShop) openWithDetails(c scene, details string) string {
	m.t.Helper()
	m.advance(time.Second)
	m.do("PATCH", c.path, details, c.credentials...).want(200)
	c.seen = m.do("POST", c.path+lineItemsPath, `{"sku":"A","unit_price":`+eur(100)+`}`, m.storefront...).want(200).header.Get("Cart-Context")
	id := m.withCheckout(c).checkout
	m.advance(time.Second)
	return id
}

func TestErasureOfAnEarlierCheckout(t *testing.T) {
	const (
		home  = `{"line1":"Home Road","country":"DE"}`
		other = `{"line1":"Other Road","country":"DE"}`
	)
	for name, test := range map[string]struct {
		details string
		calls   []string
		want    string
	}{
		"no email":            {`{"shipping_address":` + home + `}`, nil, "erased"},
		"a typo in the email": {`{"email":"zoe@shpo.example","shipping_address":` + home + `}`, nil, "erased"},
		"canceled":            {`{"shipping_address":` + home + `}`, []string{"/cancel"}, "erased"},
		"a billing address":   {`{"billing_address":` + home + `}`, nil, "erased"},

		"another address":       {`{"shipping_address":` + other + `}`, nil, "uncertain"},
		"no address":            {`{"email":"max@shop.example"}`, nil, "uncertain"},
		"a failed payment":      {`{"shipping_address":` + home + `}`, []string{"/payments", "/payments/1/fail"}, "uncertain"},
		"an order":              {`{"shipping_address":` + home + `}`, []string{"/complete"}, "uncertain"},
		"another guest's order": {`{"email":"max@shop.example","shipping_address":` + home + `}`, []string{"/complete"}, "kept"},
	} {
		t.Run(name, func(t *testing.T) {
			m := openFullShop(t)
			c := m.cartScene()
			first := m.openWithDetails(c, test.details)
			for _, call := range test.calls {
				if a := m.do("POST", checkoutsRoute+"/"+first+call, "", m.storefront...); a.status >= 300 {
					t.Fatalf("%s: %s", call, a.body)
				}
			}
			second := m.openWithDetails(c, `{"email":"zoe@shop.example","billing_address":null,"shipping_address":`+home+`}`)

			var export struct {
				Checkouts   []client.Checkout
				Uncertain   []string `json:"uncertain_checkout_ids"`
				SameAddress []string `json:"same_address_checkout_ids"`
			}
			m.do("GET", zoe, "", m.admin...).want(200).decode(&export)
			if len(export.Checkouts) != 1 || export.Checkouts[0].ID != second {
				t.Errorf("got the checkouts %+v, want only %s", export.Checkouts, second)
			}
			named := m.do("DELETE", zoe, "", m.admin...).want(204).header.Get(uncertainHeader)
			after := m.do("GET", checkoutsRoute+"/"+first, "", m.admin...).want(200).checkout()
			isErased := after.ShippingAddress == nil && after.BillingAddress == nil && after.Email == nil

			got := [...]bool{isErased, slices.Contains(export.SameAddress, first), slices.Contains(export.Uncertain, first), strings.Contains(named, first)}
			erased, uncertain := test.want == "erased", test.want == "uncertain"
			if want := [...]bool{erased, erased, uncertain, uncertain}; got != want {
				t.Errorf("erased, previewed as such, previewed as uncertain, named as uncertain: got %v, want %v", got, want)
			}
		})
	}
}

// The next guest has kept the address in the cart. Her unpaid checkout is erased, but her cart is neither shown nor changed.
func TestLaterGuestAtTheSameAddressKeepsHerCart(t *testing.T) {
	m := openFullShop(t)
	c := m.guestAt("zoe@shop.example", "Home Road")
	m.buy(c.path, "zoe@shop.example", c.credentials...)
	later := m.openWithDetails(c, `{"email":null,"note":"A surprise"}`)

	m.do("GET", zoe, "", m.admin...).wantOmits("A surprise").wantContains(`"same_address_checkout_ids":["`+later+`"]`, `"uncertain_cart_ids":["`+c.ID+`"]`)
	m.do("DELETE", zoe, "", m.admin...).want(204)
	m.do("GET", checkoutsRoute+"/"+later, "", m.admin...).wantOmits("Home Road")
	m.do("GET", c.path, "", m.admin...).wantContains("A surprise").wantOmits("Home Road")
}

func TestSameAddressDoesNotClaimACartWithoutAnEmail(t *testing.T) {
	m := openFullShop(t)
	c := m.cartScene()
	m.do("POST", c.path+lineItemsPath, `{"sku":"RING","options":{"engraving":"For Max"}}`, c.credentials...).want(200)
	earlier := m.openWithDetails(c, `{"shipping_address":{"line1":"Home Road","country":"DE"}}`)
	c.seen = m.do("PATCH", c.path, `{"email":"zoe@shop.example"}`, c.credentials...).want(200).header.Get("Cart-Context")
	sale := m.openWith(c, `{"line_item_ids":["`+c.LineItems[0].ID+`"]}`, c.credentials...).want(201).header.Get("Location")
	m.do("POST", sale+"/complete", "", m.storefront...).want(200)
	m.do("PATCH", c.path, `{"email":null}`, c.credentials...).want(200)

	m.do("GET", zoe, "", m.admin...).wantOmits("For Max").wantContains(`"same_address_checkout_ids":["` + earlier + `"]`)
	m.do("DELETE", zoe, "", m.admin...).want(204)
	m.do("GET", c.path, "", m.admin...).want(200)
}
