package shop_test

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"cartd/api/client"
	"cartd/api/shop"
)

func TestCheckoutIsWhatThePageShowed(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		b := s.guest(mug)
		page := b.page()
		b.do(adding(tea))
		if got := b.open(page); got.Total.String() != "14.00 EUR" {
			t.Errorf("the checkout's total is %v, want that of the mug", got.Total)
		}

		page = b.page()
		b.do(updating(buyer))
		b.wantRejection(page, opening, client.ProblemCheckoutConflict)
	})
}

func TestOrderFormThatIsSubmittedAgainGetsTheOrder(t *testing.T) {
	for _, customer := range []string{"", "ada"} {
		withSite(t, func(t *testing.T, s *site) {
			b := s.guest(mug)
			b.customer = customer
			page, other := b.page(), b.page()
			id := b.open(page).ID
			s.complete(id)

			wantOrder := func() {
				if got := b.open(page); got.ID != id || got.State != client.CheckoutStateCompleted {
					t.Errorf("got %+v, want the completed checkout", got)
				}
			}
			wantOrder()
			b.wantRejection(other, opening, client.ProblemCheckoutConflict)
			b.do(adding(mug))
			wantOrder()
			if got := b.open(b.page()); got.State != client.CheckoutStateOpen {
				t.Errorf("the next purchase got %+v", got)
			}
		})
	}
}

func TestCheckoutsOfOthersAreNotFound(t *testing.T) {
	withSite(t, func(_ *testing.T, s *site) {
		owner, customer := s.guest(mug), s.guest(mug)
		customer.customer = "ben"
		page := owner.page()
		id := owner.open(page).ID
		canceling := func(ctx context.Context, s *shop.Shopper) error { return errorOf(s.CancelCheckout(ctx, id)) }
		for _, stranger := range []*browser{s.browser(), s.guest(tea), customer} {
			stranger.wantRejection("", readingCheckout(id), client.ProblemCheckoutNotFound)
			stranger.wantRejection("", canceling, client.ProblemCheckoutNotFound)
			stranger.wantRejection(page, opening, client.ProblemCheckoutConflict)
		}

		owner.customer = "ada" // the checkout follows the cart
		owner.wantLines("MUG=1")
		owner.do(canceling)
	})
}

func TestGuestGetsANewCartAfterBuyingEverything(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		b := s.guest(mug)
		b.do(updating(buyer))
		first := b.buy()
		if cart := b.cart(); cart.ID != "" {
			t.Errorf("got %+v, want no cart", cart)
		}
		b.do(adding(tea))
		if cart := b.wantLines("TEA=1"); cart.Email != nil {
			t.Errorf("the new cart has the email %s", *cart.Email)
		}
		b.do(readingCheckout(first))

		second := b.buy()
		b.wantLines("")
		b.wantRejection("", readingCheckout(first), client.ProblemCheckoutNotFound)
		b.do(readingCheckout(second))
		b.do(loggingOut)
		b.wantRejection("", readingCheckout(second), client.ProblemCheckoutNotFound)
	})
}

func TestBuyersDetailsDoNotReachTheNextPerson(t *testing.T) {
	for name, buy := range map[string]func(*browser){
		"all lines":  func(b *browser) { b.buy() },
		"some lines": func(b *browser) { b.buy(b.cart().LineItems[0].ID) },
		"a line is added during the payment": func(b *browser) {
			id := b.open(b.page()).ID
			b.do(adding(tea))
			b.complete(id)
		},
	} {
		t.Run(name, func(t *testing.T) {
			for _, next := range []string{"", "ben"} {
				withSite(t, func(t *testing.T, s *site) {
					b := s.guest(mug, tea)
					b.do(updating(buyer))
					buy(b)
					b.customer = next
					if cart := b.cart(); cart.Email != nil || cart.ShippingAddress != nil {
						t.Errorf("the shopper %q sees %+v", next, cart)
					}
				})
			}
		})
	}
}

func TestDetailsOfTheNextOrderAreKept(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		b := s.guest(mug, tea)
		b.do(updating(buyer))
		id := b.open(b.page(b.cart().LineItems[0].ID)).ID
		b.do(updating(client.CartPatch{Email: new("ben@shop.example")}))
		s.complete(id)
		check(b.send("", updating(client.CartPatch{ShippingAddress: buyer.ShippingAddress}))) // the browser never gets this response
		if cart := b.wantLines("TEA=1"); cart.Email == nil || cart.ShippingAddress == nil {
			t.Errorf("got %+v, want the changed email and the address that was entered again", cart)
		}
	})
}

func TestGuestKeepsACartThatWasNotBought(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		b := s.guest(mug)
		b.do(updating(buyer))
		check(s.backEnd.CancelCheckout(t.Context(), b.open(b.page()).ID))
		b.do(clearing)
		if b.cart().Email == nil {
			t.Error("the guest lost the email")
		}
	})
}

func TestGuestShopsWhileTheLedgerIsDown(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		paying, bought := s.guest(mug), s.guest(mug)
		paying.open(paying.page())
		bought.do(updating(buyer))
		bought.buy()

		s.intercept = func(r *http.Request, send func() (*http.Response, error)) (*http.Response, error) {
			if strings.Contains(r.URL.Path, "/checkouts/") {
				<-r.Context().Done()
			}
			return send()
		}
		paying.do(adding(tea))
		paying.wantLines("MUG=1 TEA=1")
		bought.do(adding(tea))
		if bought.wantLines("TEA=1").Email != nil {
			t.Error("the buyer's email is still shown")
		}
	})
}
