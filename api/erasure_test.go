package api

import (
	"bytes"
	"path"
	"slices"
	"testing"
	"time"

	"cartd/cart/rules"
)

// buy sells an engraved mug from a cart, and returns the path of the checkout.
func (m *fullShop) buy(cartPath, email string, credentials ...string) string {
	m.t.Helper()
	m.do("PATCH", cartPath, `{"email":"`+email+`"}`, credentials...).want(200)
	seen := m.do("POST", cartPath+lineItemsPath, `{"sku":"MUG","options":{"engraving":"For Zed"}}`, credentials...).header.Get("Cart-Context")
	sale := m.do("POST", cartPath+"/checkout", "", slices.Concat(credentials, []string{"Cart-Context", seen})...).want(201).header.Get("Location")
	m.do("POST", sale+"/complete", "", m.storefront...).want(200)
	return sale
}

func (m *fullShop) cartOf(customer string) string {
	m.t.Helper()
	return cartsPath + m.do("GET", myCart, "", as(customer)...).want(200).cart().ID
}

func (a response) wantErasure(effect string) {
	a.t.Helper()
	if got := a.header.Get(erasureHeader); got != effect {
		a.t.Errorf("%s: got %q, want %q", erasureHeader, got, effect)
	}
}

func (a response) wantNo(text string) response {
	a.t.Helper()
	if bytes.Contains(a.body, []byte(text)) {
		a.t.Errorf("%q remains in %s", text, a.body)
	}
	return a
}

// afterPurge returns a shop with the same ledger, whose store has only the erasures of the given customers.
func (m *fullShop) afterPurge(t *testing.T, erased ...string) *fullShop {
	later := openFullShop(t)
	for _, customer := range erased {
		must(later.service.EraseCustomer(t.Context(), customer, 0))
	}
	later.ledger = m.ledger
	later.shop = later.withLedger(m.ledger)
	return later
}

func TestSaleKeepsItsCountryWithoutItsCart(t *testing.T) {
	m := openFullShop(t)
	c := m.guestAt("ada@shop.example", "High Road")
	sale := m.buy(c.path, "ada@shop.example", c.credentials...)

	m.do("DELETE", c.path, "", c.credentials...).want(204)
	m.flushQueues()
	m.do("GET", sale, "", m.admin...).wantOmits("High Road", "shipping_address").wantContains(`"country":"DE"`)
}

func TestErasureOfAPurgedCart(t *testing.T) {
	m := openFullShop(t)
	overdue, purged := m.cartScene(), m.cartScene()
	sales := []string{m.buy(overdue.path, "a@shop.example", overdue.credentials...), m.buy(purged.path, "a@shop.example", purged.credentials...)}
	own := m.cartOf("ada")
	kept := m.buy(own, "ada@shop.example", as("ada")...)
	later := m.afterPurge(t)

	later.do("DELETE", purged.path, "", purged.credentials...).want(404).wantErasure("")
	later.do("GET", sales[1], "", later.admin...).wantContains("a@shop.example")
	later.do("DELETE", purged.path, "", later.storefront...).want(404).wantErasure("erased")
	for _, path := range []string{own, cartsPath + rules.NewID().String(), cartsPath + rules.ID{}.String()} {
		later.do("DELETE", path, "", later.admin...).want(404)
	}
	later.do("DELETE", own, "", later.admin...).wantErasure("nothing-found")
	m.advance(rules.TimeToLive + rules.TimeToPurge + time.Hour)
	m.do("DELETE", overdue.path, "", m.admin...).want(404).wantErasure("erased")
	for _, sale := range sales {
		m.do("GET", sale, "", m.admin...).wantNo("a@shop.example").wantContains("For Zed")
	}
	m.do("GET", kept, "", m.admin...).wantContains("ada@shop.example")
}

func TestCheckoutAfterSecondErasure(t *testing.T) {
	m := openFullShop(t)
	m.do("DELETE", "/v1/customers/ada", "", m.admin...).want(204).wantErasure("nothing-found")
	m.buy(m.cartOf("ada"), "ada@shop.example", as("ada")...)
	later := m.afterPurge(t, "ada")
	later.do("DELETE", "/v1/customers/ada", "", later.admin...).want(204).wantErasure("erased")
	later.buy(later.cartOf("ada"), "ada@shop.example", as("ada")...)
}

func TestFindAndEraseACheckout(t *testing.T) {
	m := openFullShop(t)
	guest := m.cartScene()
	var sales []string
	for _, email := range []string{"Zoe@shop.example", "other@shop.example", "zoe@shop.example"} {
		sales = append(sales, m.buy(guest.path, email, guest.credentials...))
	}
	wantFound := func(n int) {
		t.Helper()
		if got := m.listed("/v1/checkouts?limit=1&email=zoe@shop.example"); len(got) != n {
			t.Errorf("found %v, want %d checkouts", got, n)
		}
	}
	wantFound(2)
	m.do("POST", sales[0]+"/erase?erase_options=false", "", m.admin...).want(200).wantNo("Zoe@").wantContains("For Zed")
	wantFound(1)
	for range 2 {
		m.do("POST", sales[2]+"/erase?erase_options=true", "", m.admin...).want(200).wantNo("zoe@").wantNo("For Zed").wantContains(`"sku":"MUG"`)
	}
	wantFound(0)
	m.do("GET", sales[1], "", m.admin...).wantContains("other@shop.example")

	open := checkoutsRoute + "/" + m.paying(m.cartScene()).checkout
	m.do("POST", open+"/erase?erase_options=true", "", m.admin...).want(422)
	m.do("POST", open+"/erase?options=true", "", m.admin...).want(400)
	m.do("POST", checkoutsRoute+"/"+rules.NewID().String()+"/erase", "", m.admin...).wantProblem(404, "checkout-not-found", "")
}

func TestErasureOfACustomersLineOptions(t *testing.T) {
	m := openFullShop(t)
	ada, bob := m.buy(m.cartOf("ada"), "ada@shop.example", as("ada")...), m.buy(m.cartOf("bob"), "bob@shop.example", as("bob")...)
	m.do("DELETE", "/v1/customers/ada?erase_options=yes", "", m.admin...).want(422)
	m.do("DELETE", "/v1/customers/ada?erase_options=true", "", m.admin...).want(204).wantErasure("erased")
	m.do("DELETE", "/v1/customers/bob", "", m.admin...).want(204).wantErasure("erased")
	m.do("GET", ada, "", m.admin...).wantNo("ada@").wantNo("For Zed")
	m.do("GET", bob, "", m.admin...).wantNo("bob@").wantNo("For Zed")
}

func TestErasureNamesCheckoutsThatKeepOptions(t *testing.T) {
	const customer = "/v1/customers/ada"
	const priced = `{"sku":"MUG","options":{"engraving":"For Zed"},"unit_price":{"amount":1400,"currency":"EUR"}}`
	for name, test := range map[string]struct {
		erasure string
		pays    bool
	}{
		"guest":                  {erasure: zoe},
		"guest who is paying":    {erasure: zoe, pays: true},
		"customer":               {erasure: customer}, // the checkout is deleted
		"customer who is paying": {erasure: customer, pays: true},
	} {
		t.Run(name, func(t *testing.T) {
			m := openFullShop(t)
			c := m.cartScene()
			if test.erasure == customer {
				c.path, c.credentials = m.cartOf("ada"), as("ada")
			}
			m.buy(c.path, "zoe@shop.example", c.credentials...)
			m.do("PATCH", c.path, `{"email":"zoe@shop.example"}`, c.credentials...).want(200)
			seen := m.do("POST", c.path+lineItemsPath, priced, m.storefront...).want(200).header.Get("Cart-Context")
			headers := slices.Concat(c.credentials, []string{"Cart-Context", seen})
			open := m.do("POST", c.path+"/checkout", "", headers...).want(201).header.Get("Location")
			if test.pays {
				m.do("POST", open+"/payments", "", m.storefront...).want(201)
			}

			want := ""
			if test.pays {
				want = path.Base(open)
			}
			erased := m.do("DELETE", test.erasure, "", m.admin...).want(204)
			if got := erased.header.Get("Cart-Options-Kept"); got != want {
				t.Fatalf("the erasure names %q, want %q", got, want)
			}
			if test.pays {
				m.do("POST", open+"/complete", "", m.storefront...).want(200).wantContains("For Zed")
				m.do("POST", open+"/erase", "", m.admin...).want(200)
			}
			m.do("GET", checkoutsRoute, "", m.admin...).want(200).wantNo("For Zed")
		})
	}
}
