package shop_test

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"cartd/api/client"
	"cartd/api/shop"
)

func (b *browser) reminder(s *site) string {
	id := b.cart().ID
	return id + "." + check(s.backEnd.CreateToken(s.t.Context(), id)).Token
}

func (b *browser) restore(code string, want client.RestoreStatus) {
	b.t.Helper()
	b.do(func(ctx context.Context, s *shop.Shopper) error {
		report, err := s.Restore(ctx, code)
		if err == nil && report.Status != want {
			b.t.Errorf("%q: got the status %s, want %s", code, report.Status, want)
		}
		return err
	})
}

func TestReminderLinkCountsOnce(t *testing.T) {
	for _, customer := range []string{"", "ada"} {
		withSite(t, func(_ *testing.T, s *site) {
			laptop, phone := s.guest(mug, mug), s.browser()
			code := laptop.reminder(s)
			phone.customer = customer
			for range 2 {
				phone.restore(code, client.RestoreStatusRestored)
				phone.wantLines("MUG=2")
			}

			phone.customer, laptop.customer = "ada", "ada"
			phone.wantLines("MUG=2")
			laptop.wantLines("MUG=2")
			phone.restore(code, client.RestoreStatusRestored)
			s.browser().restore(code, client.RestoreStatusMerged)
		})
	}
}

func TestLinkBringsNothingBackAfterAGuestsPurchase(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		laptop, phone := s.guest(mug, mug), s.browser()
		code := laptop.reminder(s)
		phone.restore(code, client.RestoreStatusRestored)
		phone.do(updating(client.CartPatch{Email: new("ada@shop.example")}))
		phone.buy()

		phone.restore(code, client.RestoreStatusRestored)
		if cart := phone.wantLines(""); cart.Email != nil {
			t.Error("the cart still has the buyer's email")
		}
		phone.customer, laptop.customer = "ada", "ada"
		phone.wantLines("")
		laptop.wantLines("")
	})
}

func TestUnusableLinkCreatesNoCart(t *testing.T) {
	withSite(t, func(_ *testing.T, s *site) {
		sender := s.guest(mug)
		code := sender.reminder(s)
		sender.submit(sender.page(), clearing)

		newcomer, regular := s.browser(), s.guest(tea)
		for _, b := range []*browser{newcomer, regular} {
			b.restore(code, client.RestoreStatusEmpty)
			for _, wrong := range []string{"", "a.b", code + "\n", code[:23] + strings.Repeat("A", 43)} {
				b.restore(wrong, client.RestoreStatusInvalid)
			}
		}
		newcomer.wantCookies(0)
		regular.wantLines("TEA=1")
	})
}

func TestDetailsAreHiddenWhileASaleCannotBeChecked(t *testing.T) {
	for _, isSold := range []bool{false, true} {
		withSite(t, func(t *testing.T, s *site) {
			b := s.guest(mug, tea)
			b.do(updating(client.CartPatch{Email: new("ada@shop.example")}))
			checkout := b.open(b.page(b.cart().LineItems[0].ID))
			if isSold {
				s.complete(checkout.ID)
			}

			s.failIf(func(r *http.Request) bool { return strings.Contains(r.URL.Path, "/checkouts/") }, 503, client.ProblemCheckoutUnavailable)
			for range 2 {
				b.do(func(ctx context.Context, shopper *shop.Shopper) error {
					emails := []*string{check(shopper.Cart(ctx)).Email, check(shopper.Quote(ctx)).Email, check(shopper.Add(ctx, mug)).Email}
					for i, email := range emails {
						if (email == nil) != isSold {
							t.Errorf("sold: %v; result %d has an email: %v", isSold, i, email != nil)
						}
					}
					return nil
				})
			}

			if err := b.post(b.page(), opening); (err != nil) != isSold {
				t.Errorf("sold: %v; the opening returns %v", isSold, err)
			}

			s.intercept = nil
			if email := b.cart().Email; (email == nil) != isSold {
				t.Errorf("sold: %v; the cart has an email afterward: %v", isSold, email != nil)
			}
		})
	}
}
