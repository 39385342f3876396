package shop_test

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"cartd/api/client"
	"cartd/api/shop"
)

func TestLogoutMergesTheGuestCart(t *testing.T) {
	withSite(t, func(_ *testing.T, s *site) {
		b, phone := s.guest(mug), s.browser()
		b.customer, phone.customer = "ada", "ada"
		b.do(loggingOut)
		b.wantCookies(0)
		phone.wantLines("MUG=1")
	})
}

func TestLogoutDuringAnOutageKeepsLinesForTheCustomerOnly(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		b := s.guest(mug)
		id := b.open(b.page()).ID
		var guest struct{ Token string }
		must(json.Unmarshal(check(base64.RawURLEncoding.DecodeString(b.jar.Cookies(shopURL)[0].Value)), &guest))

		b.customer = "ada"
		s.failIf(func(*http.Request) bool { return true }, 503, client.ProblemCartUnavailable)
		b.do(loggingOut)
		s.intercept = nil
		for _, cookie := range b.jar.Cookies(shopURL) {
			content, _ := base64.RawURLEncoding.DecodeString(cookie.Value)
			if strings.Contains(string(content), guest.Token) {
				t.Errorf("the cookie %s has the cart's token", cookie.Name)
			}
		}

		for _, next := range []string{"", "ben"} {
			b.customer = next
			b.wantLines("")
			b.wantRejection("", readingCheckout(id), client.ProblemCheckoutNotFound)
			b.do(adding(tea))
			b.do(loggingOut)
		}

		b.customer = "ada"
		b.wantLines("MUG=1")
		b.do(loggingOut)
		b.wantCookies(0)
	})
}

func TestLogoutKeepsTheLinesOfAnotherCurrency(t *testing.T) {
	withSite(t, func(_ *testing.T, s *site) {
		euro := s.guest(mug)
		euro.customer = "ada"
		dollar := *euro
		dollar.store = s.storefront("USD")
		dollar.do(loggingOut)
		dollar.wantLines("")

		euro.customer = ""
		euro.wantLines("")
		euro.customer = "ada"
		euro.wantLines("MUG=1")
	})
}

func TestLoginKeepsSavedProductsInTheOrder(t *testing.T) {
	mugsWith := func(quantity int, mark string) client.LineItemAdd {
		item := client.LineItemAdd{SKU: "MUG", Quantity: &quantity}
		if mark != "" {
			item.Metadata = map[string]string{"saved_for_later": mark}
		}
		return item
	}
	for name, test := range map[string]struct {
		customer, guest client.LineItemAdd
		want            string
		wantSaved       bool
	}{
		"the customer saved it":        {mugsWith(2, "true"), mugsWith(1, ""), "MUG=2", false},
		"the guest saved it":           {mugsWith(2, ""), mugsWith(1, "true"), "MUG=2", false},
		"the guest's mark is the last": {mugsWith(2, "true"), mugsWith(3, "false"), "MUG=3", false},
		"both saved it":                {mugsWith(2, "true"), mugsWith(1, "true"), "MUG=3", true},
		"neither saved it":             {mugsWith(2, ""), mugsWith(1, ""), "MUG=3", false},
	} {
		t.Run(name, func(t *testing.T) {
			withSite(t, func(t *testing.T, s *site) {
				phone := s.browser()
				phone.customer = "ada"
				phone.do(adding(test.customer))

				b := s.guest(test.guest)
				b.customer = "ada"
				check(b.send("", func(ctx context.Context, s *shop.Shopper) error { return errorOf(s.Merge(ctx)) })) // the response is lost
				line := b.wantLines(test.want).LineItems[0]
				if saved := line.Metadata["saved_for_later"] == "true"; saved != test.wantSaved {
					t.Errorf("the line has the metadata %v", line.Metadata)
				}
			})
		})
	}
}
