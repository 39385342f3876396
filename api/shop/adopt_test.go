package shop_test

import (
	"cmp"
	"context"
	"testing"

	"cartd/api/client"
	"cartd/api/shop"
)

// imported creates a cart with two mugs, and returns a handler that adopts it and reads the shopper's cart.
func (s *site) imported() handler {
	created := check(s.backEnd.CreateCart(s.t.Context(), client.CartCreate{Currency: "EUR", LineItems: []client.LineItemAdd{{SKU: "MUG", Quantity: new(2)}}}))
	return func(ctx context.Context, shopper *shop.Shopper) error {
		return cmp.Or(shopper.Adopt(created.ID, created.Token, created.Context), reading(ctx, shopper))
	}
}

func TestAdoptedLinesCountOnce(t *testing.T) {
	for name, test := range map[string]struct {
		customer string
		before   []client.LineItemAdd
		want     string
	}{
		"new guest":         {"", nil, "MUG=2"},
		"guest with a cart": {"", []client.LineItemAdd{mug, tea}, "MUG=3 TEA=1"},
		"customer":          {"ada", []client.LineItemAdd{mug}, "MUG=3"},
	} {
		t.Run(name, func(t *testing.T) {
			withSite(t, func(_ *testing.T, s *site) {
				b := s.guest(test.before...)
				b.customer = test.customer
				adopting := s.imported()
				for range 3 {
					b.do(adopting)
					b.wantLines(test.want)
				}

				b.submit(b.page(), clearing)
				b.do(adopting)
				b.wantLines("")
			})
		})
	}
}

func TestAdoptedCartIsNotShownAfterALogout(t *testing.T) {
	withSite(t, func(_ *testing.T, s *site) {
		b, adopting := s.browser(), s.imported()
		b.do(adopting)
		b.customer = "ada"
		b.do(loggingOut)

		for _, b.customer = range []string{"", "zoe"} {
			b.do(adopting)
			b.wantLines("")
		}
		b.customer = ""
		b.do(adopting)
		b.do(adding(tea))
		b.do(adopting)
		b.wantLines("TEA=1")
	})
}

func TestAdoptRejectsInvalidCarts(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		const id = "27DJ8JkRKxi5fqndY4MCQw"
		for _, cart := range [][2]string{{"", "token"}, {"customer", "token"}, {id + "; Domain=x", "token"}, {id, ""}} {
			cookies, err := s.browser().send("", func(_ context.Context, s *shop.Shopper) error { return s.Adopt(cart[0], cart[1], "") })
			if err == nil || len(cookies) > 0 {
				t.Errorf("%q: got the cookies %v and the error %v", cart, cookies, err)
			}
		}
	})
}
