//go:build release

package upgrade

import (
	"crypto/rand"
	"net/http"
	"slices"
	"strings"
	"sync"

	"cartd/api/client"
	"cartd/test/internal/harness"
)

// customersAreMerged checks that the next release's export and erasure of a customer cover an id that was merged into it.
func (s *shop) customersAreMerged() func() {
	former, formerCart := s.logIn()
	p := s.open(formerCart, s.backEndFor(former))
	s.payOnSecondAttempt(p)
	s.node().Operate(formerCart, "add", "TEE", 1)
	s.awaitQuantities(formerCart, harness.Quantities{"TEE": 1})
	customer, own := s.logIn()
	s.succeed("POST", harness.CustomerPath(customer)+"/merge", `{"from_customer_id":"`+former+`"}`, s.BackEnd...)

	erase := sync.OnceFunc(func() {
		s.awaitQuantities(own, harness.Quantities{"TEE": 1})
		if got := s.export(customer).Checkouts; len(got) != 1 || got[0].ID != p.id {
			s.t.Errorf("the export has the checkouts %+v, want the merged customer's %s", got, p.id)
		}
		s.succeed("DELETE", harness.CustomerPath(customer), "", s.Office...)
	})
	return func() {
		erase()
		s.awaitErased(p, client.CheckoutStateCompleted)
	}
}

// mergedCustomerNamesTheLaterID checks that the next release's export of a customer names the id that it was merged into.
func (s *shop) mergedCustomerNamesTheLaterID() func() {
	former, formerCart := s.logIn()
	s.node().Operate(formerCart, "add", "TEE", 1)
	s.awaitQuantities(formerCart, harness.Quantities{"TEE": 1})
	customer, _ := s.logIn()
	s.succeed("POST", harness.CustomerPath(customer)+"/merge", `{"from_customer_id":"`+former+`"}`, s.BackEnd...)
	return func() {
		export := s.succeed("GET", harness.CustomerPath(former), "", s.Office...)
		if got := export.Header.Get("Cart-Merged-Into"); got != customer {
			s.t.Errorf("got Cart-Merged-Into %q, want %q", got, customer)
		}
	}
}

// guestIsErasedByEmail checks that the next release finds and erases a guest's cart and checkout.
func (s *shop) guestIsErasedByEmail() func() {
	email := rand.Text() + "@shop.example"
	path := "/v1/guests?email=" + email
	p := s.openWith(s.node().Guest("EUR"), s.BackEnd, strings.Replace(personalData, "ada@shop.example", email, 1), opening)
	awaitExport := func(what string, want int) {
		harness.Await(s.t, "the guest's export has "+what, func() bool {
			export := harness.Decode[client.GuestExport](s.t, s.succeed("GET", path, "", s.Office...))
			return len(export.Carts) == want && len(export.Checkouts) == want
		})
	}
	erase := sync.OnceValue(func() client.CheckoutState {
		awaitExport("the cart and the checkout", 1)
		s.succeed("DELETE", path, "", s.Office...)
		if s.node().Cmd.Path != currentProgram(s.t) {
			return client.CheckoutStateOpen // release 0.12.0 cancels nothing
		}
		return client.CheckoutStateCancelled
	})
	return func() {
		s.awaitErased(p, erase())
		awaitExport("nothing", 0)
	}
}

// guestIsErasedFromASharedCart checks that the next release can use a guest cart from which an erasure has dropped a line.
func (s *shop) guestIsErasedFromASharedCart() func() {
	p := s.open(s.node().Guest("EUR"), s.BackEnd)
	s.payOnSecondAttempt(p)
	s.awaitQuantities(p.cart, nil)
	email := rand.Text() + "@shop.example"
	path := "/v1/guests?email=" + email
	added := s.node().Insist("POST", p.cart.Path()+"/line-items", `{"sku":"RING","options":{"engraving":"For Zed"}}`, p.cart.As...)
	s.node().Insist("PATCH", p.cart.Path(), `{"email":"`+email+`"}`, slices.Concat(contextOf(added), p.cart.As)...)
	harness.Await(s.t, "the guest is erased", func() bool {
		return s.succeed("DELETE", path, "", s.Office...).Header.Get("Cart-Erasure") == "erased"
	})
	return func() {
		s.node().Insist("DELETE", p.cart.Path()+"/line-items", "", p.cart.As...) // release 0.4.0 leaves the line
		s.awaitQuantities(p.cart, nil)
		s.node().Operate(p.cart, "add", "TEE", 1)
		s.awaitQuantities(p.cart, harness.Quantities{"TEE": 1})
		s.node().Insist("DELETE", p.cart.Path()+"/line-items", "", p.cart.As...)
		s.wantSold(p, 2)
	}
}

// uncertainOrderSurvivesAnErasure has an order without an email on a guest's cart. The next release erases the guest.
func (s *shop) uncertainOrderSurvivesAnErasure() func() {
	p := s.openWith(s.node().Guest("EUR"), s.BackEnd, `{"shipping_address":{"name":"Max","country":"DE"}}`, opening)
	s.payOnSecondAttempt(p)
	s.awaitQuantities(p.cart, nil)
	email := rand.Text() + "@shop.example"
	s.node().Insist("PATCH", p.cart.Path(), `{"email":"`+email+`"}`, p.cart.As...)
	erase := sync.OnceFunc(func() {
		harness.Await(s.t, "the erasure names the order as uncertain", func() bool {
			return s.succeed("DELETE", "/v1/guests?email="+email, "", s.Office...).Header.Get("Cart-Uncertain") == p.id
		})
	})
	return func() {
		erase()
		if c := s.checkout(p); c.ShippingAddress == nil {
			s.t.Errorf("the order %+v has lost its address", c)
		}
	}
}

// erasedSaleKeepsItsCountry checks that a sale keeps its country, whichever release erases its address.
func (s *shop) erasedSaleKeepsItsCountry() func() {
	sell := func() purchase {
		p := s.open(s.node().Guest("EUR"), s.BackEnd)
		s.payOnSecondAttempt(p)
		return p
	}
	before, after := sell(), sell()
	s.eraseCheckout(before)

	erase := sync.OnceFunc(func() { s.eraseCheckout(after) })
	return func() {
		erase()
		for _, p := range []purchase{before, after} {
			c := s.checkout(p)
			isErased := c.Erased != nil && *c.Erased && c.ShippingAddress == nil
			if !isErased || !pointsTo(c.Country, "DE") {
				s.t.Errorf("the checkout is %+v, want it erased, with the country DE", c)
			}
		}
	}
}

// erasedCheckoutStartsNoPayment checks that the next release takes no money for an open checkout that has lost its address.
func (s *shop) erasedCheckoutStartsNoPayment() func() {
	p := s.open(s.node().Guest("EUR"), s.BackEnd)
	s.eraseCheckout(p)
	return func() { s.wantNoPayment(p) }
}

// erasureRemovesAnEngraving checks that the next release erases a sale's line options by default.
func (s *shop) erasureRemovesAnEngraving() func() {
	const ring = `{"sku":"RING","options":{"engraving":"For Zed"},"unit_price":{"amount":0,"currency":"EUR"}}`
	c := s.node().Guest("EUR")
	s.node().Insist("POST", c.Path()+"/line-items", ring, s.BackEnd...)
	s.awaitQuantities(c, harness.Quantities{"RING": 1})
	p := s.open(c, s.BackEnd)
	s.payOnSecondAttempt(p)

	hasEngraving := func() bool {
		return strings.Contains(string(s.succeed("GET", p.path(), "", s.BackEnd...).Body), "For Zed")
	}
	erase := sync.OnceFunc(func() {
		if !hasEngraving() {
			s.t.Errorf("checkout %s has lost its engraving before the erasure", p.id)
		}

		harness.Await(s.t, "an erasure finds the order delivered", func() bool {
			return s.eraseCheckout(p).Header.Get("Cart-Options-Kept") == ""
		})
	})
	return func() {
		erase()
		if hasEngraving() {
			s.t.Errorf("the erased checkout %s still has its engraving", p.id)
		}
	}
}

// guestOrderStaysSeparate checks that the next release does not give a guest's order to the customer who logged in afterward.
func (s *shop) guestOrderStaysSeparate() func() {
	p := s.open(s.node().Guest("EUR"), s.BackEnd)
	s.payOnSecondAttempt(p)
	s.awaitQuantities(p.cart, nil)

	s.node().Operate(p.cart, "add", "TEE", 1)
	s.awaitQuantities(p.cart, harness.Quantities{"TEE": 1})
	customer, own := s.logIn()
	s.node().Merge(p.cart, own)

	return func() {
		s.awaitQuantities(own, harness.Quantities{"TEE": 1})
		if got := s.export(customer).Checkouts; len(got) > 0 {
			s.t.Errorf("the customer's export has the guest's checkouts %+v", got)
		}
	}
}

// backEndDeletesWhilePaymentSucceeds checks that the next release delivers an order with its address, and only then finishes
// a back end's deletion of the cart.
func (s *shop) backEndDeletesWhilePaymentSucceeds() func() {
	p := s.open(s.node().Guest("EUR"), s.BackEnd)
	s.startAttempt(p, 1)
	s.succeed("DELETE", p.cart.Path(), "", s.BackEnd...)

	return func() {
		s.complete(p, 1)
		if order := s.inbox.await(p.id); !hasPersonalData(order) {
			s.t.Errorf("the shop received %+v, want an order with its personal data", order)
		}

		s.lateChecks = append(s.lateChecks, func() { s.awaitErased(p, client.CheckoutStateCompleted) })
	}
}

func (s *shop) eraseCheckout(p purchase) harness.Response {
	s.t.Helper()
	return s.succeed("POST", p.path()+"/erase", "", s.Office...)
}

// wantNoPayment checks that the purchase's checkout can start no payment attempt.
func (s *shop) wantNoPayment(p purchase) {
	s.t.Helper()
	rejected := harness.Expect(s.t, http.StatusConflict, s.node(), "POST", p.path()+"/payments", "", s.BackEnd...)
	if rejected.Problem.Type != "/problems/checkout-closed" {
		s.t.Errorf("a payment of checkout %s got %s, want checkout-closed", p.id, rejected.Body)
	}
}
