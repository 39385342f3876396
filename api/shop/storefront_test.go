package shop_test

import (
	"cmp"
	"context"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"cartd/api/client"
	"cartd/api/shop"
)

func TestVisitorHasNoCartBeforeTheFirstCommand(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		b := s.browser()
		b.wantRejection(b.page(), opening, client.ProblemCheckoutConflict)
		if cart := b.wantLines(""); cart.ID != "" || cart.Subtotal.String() != "0.00 EUR" || len(s.requests) > 0 {
			t.Errorf("got %+v after %d requests", cart, len(s.requests))
		}
		b.wantCookies(0)
	})
}

func TestCommands(t *testing.T) {
	for _, customer := range []string{"", "Zoë 王"} {
		withSite(t, func(t *testing.T, s *site) {
			b := s.browser()
			b.customer = customer
			b.submit(b.page(), func(ctx context.Context, s *shop.Shopper) error {
				return cmp.Or(
					errorOf(s.Add(ctx, mug)), errorOf(s.Add(ctx, mug)), errorOf(s.Add(ctx, tea)),
					errorOf(s.ApplyCode(ctx, "A/B ü?")), errorOf(s.ApplyCode(ctx, "OLD")), errorOf(s.RemoveCode(ctx, "OLD")),
					errorOf(s.Update(ctx, client.CartPatch{Note: new("Ring")})),
				)
			})
			cart := b.wantLines("MUG=2 TEA=1")
			if !slices.Equal(cart.DiscountCodes, []string{"A/B ü?"}) || *cart.Note != "Ring" {
				t.Errorf("got %+v", cart)
			}

			b.submit(b.page(), func(ctx context.Context, s *shop.Shopper) error {
				return cmp.Or(
					errorOf(s.UpdateLine(ctx, cart.LineItems[0].ID, client.LineItemPatch{Quantity: new(5)})),
					errorOf(s.UpdateLine(ctx, cart.LineItems[1].ID, client.LineItemPatch{QuantityDelta: new(2)})),
				)
			})
			b.wantLines("MUG=5 TEA=3")
			b.submit(b.page(), removing(cart.LineItems[0]))
			b.wantLines("TEA=3")
			b.do(clearing)
			b.wantLines("")
		})
	}
}

func TestBadInputIsRejected(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		b := s.guest(mug)
		b.wantRejection("", adding(client.LineItemAdd{SKU: "TYPO"}), client.ProblemValidationFailed)
		b.wantRejection("", adding(client.LineItemAdd{SKU: "MUG", UnitPrice: euros(1)}), client.ProblemValidationFailed)
		b.wantRejection("", adding(client.LineItemAdd{SKU: "RARE", Quantity: new(3)}), client.ProblemQuantityLimit)
		b.wantRejection("", removing(client.LineItem{ID: ".."}), client.ProblemValidationFailed)
		b.wantRejection("", readingCheckout("../carts"), client.ProblemCheckoutNotFound)
		for _, garbled := range []string{"!", "bnVsbA", b.page()[:50]} {
			b.wantRejection(garbled, opening, client.ProblemCheckoutConflict)
		}
		if err := b.post("", opening); err == nil || !strings.Contains(err.Error(), "cartd_state") {
			t.Errorf("got error %v without a state, want one that names the field", err)
		}
		for _, code := range []string{"", " "} {
			err := b.post("", func(ctx context.Context, s *shop.Shopper) error { return errorOf(s.ApplyCode(ctx, code)) })
			if p := shop.Rejection(err); p == nil || p.Detail != "Enter a discount code." {
				t.Errorf("got error %v for the code %q", err, code)
			}
		}
		b.wantLines("MUG=1")

		if _, err := shop.NewStorefront(s.backEnd, "euro"); err == nil {
			t.Error("a storefront accepted the currency euro")
		}
		s.store.Cookie.Name = "my cart"
		if err := s.browser().post("", adding(mug)); err == nil || !strings.Contains(err.Error(), "Storefront.Cookie") {
			t.Errorf("got error %v for a cookie's name with a space", err)
		}
	})
}

func TestCookiesAreSafe(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		b, w := s.browser(), httptest.NewRecorder()
		r := b.request("")
		check(s.store.Shopper(w, r, "").Add(t.Context(), mug))
		if cart := check(s.store.Shopper(w, r, "").Add(t.Context(), tea)); cart.TotalQuantity != 2 {
			t.Errorf("a second shopper for the request got %+v", cart)
		}

		cookies := w.Header().Values("Set-Cookie")
		for _, cookie := range cookies {
			if !strings.HasPrefix(cookie, "__Host-cart_EUR_") || !strings.HasSuffix(cookie, "; HttpOnly; Secure; SameSite=Lax") {
				t.Errorf("got the cookie %s", cookie)
			}
		}
		if len(cookies) != 2 || w.Header().Get("Cache-Control") != "private, no-store" {
			t.Errorf("got the headers %v", w.Header())
		}
	})
}

func TestDamagedCookieIsNoCart(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		other := s.guest(mug).cart().ID
		own := s.guest(mug).jar.Cookies(shopURL)[0].Value
		for _, value := range []string{own, own[:20], "", "bnVsbA", "eyJ0b2tlbiI6ImFcbmIifQ"} {
			b := s.browser()
			b.jar.SetCookies(shopURL, []*http.Cookie{{Name: "__Host-cart_EUR_" + other, Value: value}})
			b.wantLines("")
			b.do(adding(tea))
			if b.wantLines("TEA=1").ID == other {
				t.Errorf("the cookie %q opened another guest's cart", value)
			}
		}
	})
}

func TestCookieThatIsSentTwiceIsOneCart(t *testing.T) {
	withSite(t, func(_ *testing.T, s *site) {
		b := s.guest(mug)
		b.header.Set("Cookie", b.jar.Cookies(shopURL)[0].String())
		b.wantLines("MUG=1")
		b.wantLines("MUG=1")
	})
}

func TestGoneCartIsReplaced(t *testing.T) {
	for status, problemType := range map[int]string{404: client.ProblemCartNotFound, 410: client.ProblemCartExpired} {
		withSite(t, func(_ *testing.T, s *site) {
			b := s.guest(mug)
			id := b.cart().ID
			gone := func(r *http.Request) bool { return strings.Contains(r.URL.Path, id) }
			s.failIf(gone, status, problemType)
			b.wantLines("")
			s.intercept = nil
			b.wantLines("MUG=1") // a read does not forget it

			s.failIf(gone, status, problemType)
			b.do(adding(tea))
			b.wantLines("TEA=1")
			b.wantCookies(2)
		})
	}
}

func TestReadsSendTheContextOfTheLastWrite(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		b := s.guest(mug)
		hasContext := func(r *http.Request) bool { return r.Header.Get("Cart-Context") != "" }
		s.failIf(hasContext, 503, client.ProblemContextUnavailable)
		s.requests = nil
		b.wantLines("MUG=1")
		if !hasContext(s.requests[0]) {
			t.Error("the read had no context")
		}

		// A region that has not received the cart yet must not replace it, or drop it at a login.
		s.intercept = func(r *http.Request, _ func() (*http.Response, error)) (*http.Response, error) {
			if hasContext(r) || strings.Contains(bodyOf(r), "cart_context") {
				return problemResponse(503, client.ProblemContextUnavailable), nil
			}
			return problemResponse(404, client.ProblemCartNotFound), nil
		}
		for _, customer := range []string{"", "ada"} {
			b.customer = customer
			if err := b.post("", adding(tea)); client.ProblemTypeOf(err) != client.ProblemContextUnavailable {
				t.Errorf("got error %v, want context-unavailable", err)
			}
		}
		s.intercept = nil
		b.wantLines("MUG=1")
	})
}

func TestWriteWithLostResponsesCountsOnce(t *testing.T) {
	withSite(t, func(_ *testing.T, s *site) {
		b := s.guest(mug)
		lost := 0
		s.intercept = func(r *http.Request, send func() (*http.Response, error)) (*http.Response, error) {
			response, err := send()
			if r.Method == http.MethodPost && lost < 3 {
				lost++
				return nil, errConnection
			}
			return response, err
		}
		b.do(adding(mug))
		b.wantLines("MUG=2")
	})
}

func TestOutageIsNoRejection(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		b := s.guest(mug)
		for status, problemType := range map[int]string{401: client.ProblemUnauthorized, 429: client.ProblemRateLimited, 503: client.ProblemCartUnavailable} {
			s.failIf(func(*http.Request) bool { return true }, status, problemType)
			for _, handle := range []handler{reading, adding(tea)} {
				began := time.Now()
				if err := b.post("", handle); err == nil || shop.Rejection(err) != nil || time.Since(began) > 2*time.Second {
					t.Errorf("got error %v after %v, want one within 2 s that is no rejection", err, time.Since(began))
				}
			}
		}
		s.intercept = nil
		b.wantLines("MUG=1")

		s.failIf(func(*http.Request) bool { return true }, 503, client.ProblemCartUnavailable)
		b.do(loggingOut)
		b.wantCookies(0)
	})
}

func TestWritesFromOtherSitesAreRejected(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		b := s.guest(mug)
		state := b.page()
		id := b.open(state).ID
		writes := []handler{
			adding(tea), clearing, opening,
			func(ctx context.Context, s *shop.Shopper) error { return errorOf(s.Pay(ctx, id, nil)) },
			func(ctx context.Context, s *shop.Shopper) error { return errorOf(s.CancelCheckout(ctx, id)) },
		}
		for _, header := range []http.Header{{"Sec-Fetch-Site": {"cross-site"}}, {"Sec-Fetch-Site": {"same-site"}}, {"Origin": {"null"}}} {
			b.header = header
			for _, write := range writes {
				b.wantRejection(state, write, client.ProblemForbidden)
			}
			b.do(readingCheckout(id)) // the provider sends the shopper back
			b.wantLines("MUG=1")

			link := b.request("")
			link.Method = http.MethodGet
			if _, err := s.store.Shopper(httptest.NewRecorder(), link, "").Add(t.Context(), tea); err == nil {
				t.Errorf("a link with %v changed the cart", header)
			}
		}

		must(s.store.CrossOrigin.AddTrustedOrigin("https://blog.example"))
		for _, header := range []http.Header{
			{"Sec-Fetch-Site": {"same-origin"}}, {"Origin": {"https://shop.example"}}, {"Sec-Fetch-Site": {"cross-site"}, "Origin": {"https://blog.example"}},
		} {
			b.header = header
			b.do(adding(mug))
		}
		b.wantLines("MUG=4")
	})
}

func TestForms(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		b := s.guest(mug)
		page := b.page()
		for _, item := range []client.LineItemAdd{mug, mug, tea, tea} { // two forms, each submitted twice
			b.submit(page, adding(item))
		}
		line := b.wantLines("MUG=2 TEA=1").LineItems[0]

		for range 2 { // the page showed one mug
			b.submit(page, removing(line))
			b.wantLines("MUG=1 TEA=1")
		}

		for _, note := range []string{"a", "b", "a"} {
			b.submit(page, updating(client.CartPatch{Note: &note}))
		}
		if got := *b.cart().Note; got != "a" {
			t.Errorf("the note is %q, want the last one", got)
		}
	})
}

func TestQuantityChangesRepeatedlyOnOnePage(t *testing.T) {
	withSite(t, func(_ *testing.T, s *site) {
		b := s.guest(mug)
		page, line := b.page(), b.cart().LineItems[0]
		change := func(patch client.LineItemPatch) {
			b.submit(page, func(ctx context.Context, s *shop.Shopper) error { return errorOf(s.UpdateLine(ctx, line.ID, patch)) })
		}
		for _, quantity := range []int{5, 5, 3, 5} {
			change(client.LineItemPatch{Quantity: &quantity})
		}
		b.wantLines("MUG=5")

		for range 2 { // each form is submitted twice
			change(client.LineItemPatch{QuantityDelta: new(1)})
			change(client.LineItemPatch{Quantity: new(5)})
			b.wantLines("MUG=6") // the page did not show the added unit
		}
	})
}

func TestFormFromBeforeALogin(t *testing.T) {
	withSite(t, func(_ *testing.T, s *site) {
		b := s.guest(mug)
		page, line := b.page(), b.cart().LineItems[0]
		b.customer = "ada"
		b.wantRejection(page, removing(line), client.ProblemPreconditionFailed)
		b.wantRejection(page, clearing, client.ProblemPreconditionFailed)
		b.wantRejection(page, opening, client.ProblemCheckoutConflict)
		b.submit(page, adding(tea))
		b.submit(page, updating(buyer))
		b.wantLines("MUG=1 TEA=1")
	})
}

// race sends a new visitor's requests before any has responded. Requests with the same state are one form.
func (s *site) race(state string, handlers ...handler) *browser {
	b := s.browser()
	var cookies []*http.Cookie
	for _, handle := range handlers {
		cookies = append(cookies, check(b.send(state, handle))...)
	}
	b.jar.SetCookies(shopURL, cookies)
	return b
}

func TestConcurrentFirstCommands(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		applying := func(ctx context.Context, s *shop.Shopper) error { return errorOf(s.ApplyCode(ctx, "FREE")) }
		b := s.race("", adding(mug), adding(tea), adding(mug), applying, updating(buyer))
		check(b.send("", reading)) // the browser never gets this response
		cart := b.wantLines("MUG=2 TEA=1")
		if !slices.Equal(cart.DiscountCodes, []string{"FREE"}) || cart.Email == nil || cart.ShippingAddress == nil {
			t.Errorf("got %+v, want the code and the details", cart)
		}
		b.wantCookies(2)

		s.race(s.browser().page(), adding(mug), adding(mug), adding(tea), adding(tea)).wantLines("MUG=1 TEA=1")
		s.race("", adding(twoRare), adding(twoRare), adding(tea)).wantLines("RARE=2 TEA=1")
	})
}

func TestFormThatFailedOnceKeepsTheCompleteCart(t *testing.T) {
	addingAll := func(ctx context.Context, s *shop.Shopper) error {
		_, _, err := s.AddAll(ctx, mugs(300))
		return err
	}
	addingTwo := func(ctx context.Context, s *shop.Shopper) error {
		return cmp.Or(adding(mug)(ctx, s), adding(tea)(ctx, s))
	}
	for name, test := range map[string]struct {
		form    handler
		failsAt string
		units   int64
	}{
		"after a batch":   {addingAll, `"n":"120"`, 300},
		"after a command": {addingTwo, "TEA", 2},
		"at once":         {adding(tea), "TEA", 1},
	} {
		t.Run(name, func(t *testing.T) {
			for _, failedIsFirst := range []bool{true, false} {
				withSite(t, func(t *testing.T, s *site) {
					b := s.browser()
					page := b.page()
					s.failIf(func(r *http.Request) bool { return strings.Contains(bodyOf(r), test.failsAt) }, 503, client.ProblemOverloaded)
					first, err := b.send(page, test.form)
					if err == nil {
						t.Fatal("the outage caused no error")
					}
					s.intercept = nil
					second := check(b.send(page, test.form))
					if !failedIsFirst {
						first, second = second, first
					}

					b.jar.SetCookies(shopURL, first)
					b.do(adding(twoRare)) // before the other response arrives
					b.jar.SetCookies(shopURL, second)
					for range 2 {
						if got := b.cart().TotalQuantity; got != test.units+2 {
							t.Errorf("the cart has %d units, want %d", got, test.units+2)
						}
						b.submit(page, test.form)
					}
				})
			}
		})
	}
}

func TestLateResponseKeepsTheFirstCart(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		b := s.browser()
		late := check(b.send("", adding(tea)))
		b.do(adding(mug))
		id := b.cart().ID
		b.jar.SetCookies(shopURL, late)
		if b.wantLines("MUG=1 TEA=1").ID != id {
			t.Error("the browser changed to the cart of the late response")
		}
	})
}

// Chromium moves a cookie to the end when its value changes, as it does when a checkout opens.
func TestLateResponseKeepsTheCartWithACheckout(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		b := s.browser()
		late := check(b.send("", adding(tea)))
		b.do(adding(mug))
		opened := b.open(b.page())

		inUse := b.jar.Cookies(shopURL)
		b.jar = check(cookiejar.New(nil))
		b.jar.SetCookies(shopURL, slices.Concat(late, inUse))
		if b.wantLines("MUG=1 TEA=1").ID != opened.CartID {
			t.Error("the browser changed to the cart of the late response")
		}
		b.do(readingCheckout(opened.ID))
	})
}

func TestNoCartWithACheckoutIsAbsorbed(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		first, second := s.guest(mug), s.guest(tea)
		ids := []string{first.open(first.page()).ID, second.open(second.page()).ID}
		cookies := slices.Concat(first.jar.Cookies(shopURL), second.jar.Cookies(shopURL))

		var shown []string
		for range 2 {
			b := s.browser()
			b.jar.SetCookies(shopURL, cookies)
			shown = append(shown, b.cart().ID)
			for _, id := range ids {
				b.do(readingCheckout(id))
			}
			slices.Reverse(cookies)
		}
		if shown[0] != shown[1] {
			t.Error("the order of the cookies decides which cart is shown")
		}
	})
}

func TestRejectedOpeningSpeaksToTheShopper(t *testing.T) {
	for message, want := range map[string]string{
		"no shipping option is chosen; choose one": "No shipping option is chosen; choose one.",
		"évitez ce pays !":                         "Évitez ce pays !",
	} {
		withSite(t, func(t *testing.T, s *site) {
			b := s.guest(mug)
			page := b.page()
			s.intercept = func(r *http.Request, send func() (*http.Response, error)) (*http.Response, error) {
				if !strings.HasSuffix(r.URL.Path, "/checkout") {
					return send()
				}
				body := `{"type":"/problems/checkout-conflict","status":409,"detail":"See the quote's messages.","quote":{"messages":[
					{"code":"low_stock","severity":"warning","detail":"few are left"},
					{"code":"shipping_option_missing","severity":"error","detail":"` + message + `"}]}}`
				return &http.Response{StatusCode: http.StatusConflict, Body: io.NopCloser(strings.NewReader(body))}, nil
			}

			if p := shop.Rejection(b.post(page, opening)); p == nil || p.Detail != want {
				t.Errorf("got %v, want the detail %q", p, want)
			}
		})
	}
}

func TestCombiningSurvivesAnInterruptionAndALogin(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		b := s.race(s.browser().page(), adding(mug), adding(tea), adding(mug))
		s.failIf(func(r *http.Request) bool { return r.Method == http.MethodDelete }, 429, client.ProblemRateLimited)
		if err := b.post("", reading); err == nil {
			t.Error("the interruption caused no error")
		}
		s.intercept = nil
		b.customer = "ada"
		b.wantLines("MUG=1 TEA=1")
	})
}

func TestLoginMergesOnce(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		phone, laptop := s.guest(mug), s.guest(mug)
		phone.customer, laptop.customer = "ada", "ada"
		phone.do(func(ctx context.Context, s *shop.Shopper) error {
			if report := check(s.Merge(ctx)); len(report.LineItems) != 1 || report.LineItems[0].Came != 1 {
				t.Errorf("got the report %+v", report)
			}
			return nil
		})
		check(laptop.send("", reading)) // the browser never gets this response
		laptop.wantLines("MUG=2")
		laptop.wantCookies(1)

		// The browser's next users see nothing of the customer, even without a logout.
		for _, next := range []string{"", "ben"} {
			laptop.customer = next
			laptop.wantLines("")
		}
	})
}

func TestFailedMergeKeepsTheGuestCart(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		b := s.guest(mug)
		b.customer = "ada"
		merges := func(r *http.Request) bool { return strings.HasSuffix(r.URL.Path, "/merge") }
		s.failIf(merges, 503, client.ProblemNotDurable)
		if err := b.post("", reading); err == nil {
			t.Error("the page showed the cart without the guest's lines")
		}
		s.failIf(merges, 422, client.ProblemSizeLimit)
		b.do(adding(tea))
		s.intercept = nil
		b.wantLines("MUG=1 TEA=1")
	})
}

func TestCurrenciesKeepTheirOwnCarts(t *testing.T) {
	withSite(t, func(_ *testing.T, s *site) {
		euro := s.guest(mug)
		dollar := *euro
		dollar.store = s.storefront("USD")
		dollar.wantLines("")
		dollar.do(adding(tea))
		euro.wantLines("MUG=1")
		euro.do(readingCheckout(dollar.open(dollar.page()).ID))

		euro.customer, dollar.customer = "ada", "ada"
		dollar.wantLines("TEA=1")
		euro.wantLines("MUG=1")
		euro.do(loggingOut)
		euro.wantCookies(0)
	})
}
