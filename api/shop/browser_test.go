package shop_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"cartd/api/client"
	"cartd/api/shop"
	"cartd/cart/checkout/payment"
	"cartd/cart/rules"
)

func check[T any](v T, err error) T {
	must(err)
	return v
}

var (
	mug     = client.LineItemAdd{SKU: "MUG"}
	tea     = client.LineItemAdd{SKU: "TEA"}
	twoRare = client.LineItemAdd{SKU: "RARE", Quantity: new(2)} // the entire stock
	buyer   = client.CartPatch{Email: new("ada@shop.example"), ShippingAddress: &client.Address{Country: "DE"}}
	shopURL = check(url.Parse("https://shop.example/"))
)

// A site is a shop with a storefront, and the cartd behind it.
type site struct {
	t       *testing.T
	server  *cartd
	backEnd *client.BackEnd // bypasses intercept
	store   *shop.Storefront
	bank    *hostedBank
	// intercept, if not nil, handles the storefront's requests. send passes the request on to cartd.
	intercept func(r *http.Request, send func() (*http.Response, error)) (*http.Response, error)
	requests  []*http.Request
}

// withSite runs a test in simulated time.
func withSite(t *testing.T, test func(*testing.T, *site)) {
	synctest.Test(t, func(t *testing.T) {
		catalog := new(rules.Catalogue)
		for _, currency := range []string{"EUR", "USD"} {
			for sku, rule := range map[string]rules.QuantityRule{"MUG": {}, "TEA": {}, "RARE": {Max: new(int64(2))}} {
				must(catalog.PutProduct(sku, rules.Details{UnitPrice: &rules.Money{Amount: 1400, Currency: currency}}, nil, rule))
			}
		}
		bank := &hostedBank{initial: payment.Open, states: make(map[string]payment.State)}
		s := &site{t: t, server: startCartdWith(catalog, bank), bank: bank}
		defer s.server.stop()
		s.backEnd = check(client.NewBackEnd("http://cartd.test", s.server.key))
		s.backEnd.HTTP = s.server
		s.store = s.storefront("EUR")
		test(t, s)
	})
}

func (s *site) storefront(currency string) *shop.Storefront {
	backEnd := *s.backEnd
	backEnd.HTTP = s
	return check(shop.NewStorefront(&backEnd, currency))
}

func (s *site) Do(r *http.Request) (*http.Response, error) {
	if !strings.HasPrefix(r.Header.Get("Authorization"), "Shopper ") {
		s.t.Errorf("%s %s has more than a shopper's rights", r.Method, r.URL)
	}
	s.requests = append(s.requests, r)
	send := func() (*http.Response, error) { return s.server.Do(r) }
	if s.intercept == nil {
		return send()
	}
	return s.intercept(r, send)
}

// failIf makes the matching requests fail with a problem.
func (s *site) failIf(matches func(*http.Request) bool, status int, problemType string) {
	s.intercept = func(r *http.Request, send func() (*http.Response, error)) (*http.Response, error) {
		if matches(r) {
			return problemResponse(status, problemType), nil
		}
		return send()
	}
}

func problemResponse(status int, problemType string) *http.Response {
	body := fmt.Sprintf(`{"type":%q,"status":%d}`, problemType, status)
	return &http.Response{StatusCode: status, Body: io.NopCloser(strings.NewReader(body))}
}

// bodyOf returns the body of a request to cartd, without consuming it.
func bodyOf(r *http.Request) string {
	if r.GetBody == nil {
		return ""
	}
	return string(check(io.ReadAll(check(r.GetBody()))))
}

var errConnection = errors.New("connection refused")

// A browser visits a site. Its methods without an error result require success.
type browser struct {
	*site
	store    *shop.Storefront
	jar      http.CookieJar
	customer string
	header   http.Header
}

func (s *site) browser() *browser {
	return &browser{site: s, store: s.store, jar: check(cookiejar.New(nil)), header: make(http.Header)}
}

// guest returns a browser whose guest has added items.
func (s *site) guest(items ...client.LineItemAdd) *browser {
	b := s.browser()
	for _, item := range items {
		b.do(adding(item))
	}
	return b
}

// A handler is the shop's code for one request.
type handler func(context.Context, *shop.Shopper) error

func errorOf[T any](_ T, err error) error { return err }

func adding(item client.LineItemAdd) handler {
	return func(ctx context.Context, s *shop.Shopper) error { return errorOf(s.Add(ctx, item)) }
}

func updating(patch client.CartPatch) handler {
	return func(ctx context.Context, s *shop.Shopper) error { return errorOf(s.Update(ctx, patch)) }
}

func removing(line client.LineItem) handler {
	return func(ctx context.Context, s *shop.Shopper) error { return errorOf(s.Remove(ctx, line.ID)) }
}

func clearing(ctx context.Context, s *shop.Shopper) error { return errorOf(s.Clear(ctx)) }

func reading(ctx context.Context, s *shop.Shopper) error { return errorOf(s.Cart(ctx)) }

func opening(ctx context.Context, s *shop.Shopper) error { return errorOf(s.OpenCheckout(ctx)) }

func readingCheckout(id string) handler {
	return func(ctx context.Context, s *shop.Shopper) error { return errorOf(s.Checkout(ctx, id)) }
}

func loggingOut(ctx context.Context, s *shop.Shopper) error {
	s.LogOut(ctx)
	return nil
}

// request returns the post of a form with a state, which may be empty.
func (b *browser) request(state string) *http.Request {
	r := httptest.NewRequest(http.MethodPost, shopURL.String(), strings.NewReader("cartd_state="+state))
	r.Header = b.header.Clone()
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	for _, cookie := range b.jar.Cookies(shopURL) {
		r.AddCookie(cookie)
	}
	return r
}

// send posts a form, and returns the cookies of the response without storing them.
func (b *browser) send(state string, handle handler) ([]*http.Cookie, error) {
	w := httptest.NewRecorder()
	err := handle(b.t.Context(), b.store.Shopper(w, b.request(state), b.customer))
	var cookies []*http.Cookie
	for _, line := range w.Header().Values("Set-Cookie") {
		cookies = append(cookies, check(http.ParseSetCookie(line)))
	}
	return cookies, err
}

func (b *browser) post(state string, handle handler) error {
	cookies, err := b.send(state, handle)
	b.jar.SetCookies(shopURL, cookies)
	return err
}

func (b *browser) do(handle handler) {
	b.t.Helper()
	b.submit("", handle)
}

func (b *browser) submit(state string, handle handler) {
	b.t.Helper()
	if err := b.post(state, handle); err != nil {
		b.t.Fatal(err)
	}
}

func (b *browser) wantRejection(state string, handle handler, want string) {
	b.t.Helper()
	err := b.post(state, handle)
	if p := shop.Rejection(err); p == nil || p.Type != want {
		b.t.Errorf("got error %v, want the rejection %s", err, want)
	}
}

func (b *browser) cart() (cart *client.Cart) {
	b.t.Helper()
	b.do(func(ctx context.Context, s *shop.Shopper) (err error) {
		cart, err = s.Cart(ctx)
		return err
	})
	return cart
}

// page renders the cart page, and returns the state of its forms.
func (b *browser) page(lineItemIDs ...string) (state string) {
	b.t.Helper()
	b.do(func(ctx context.Context, s *shop.Shopper) error {
		err := cmp.Or(errorOf(s.Quote(ctx, lineItemIDs...)), reading(ctx, s)) // the second read is for a badge
		state = s.FormState()
		return err
	})
	return state
}

func (b *browser) open(state string) (checkout *client.Checkout) {
	b.t.Helper()
	b.submit(state, func(ctx context.Context, s *shop.Shopper) (err error) {
		checkout, err = s.OpenCheckout(ctx)
		return err
	})
	return checkout
}

// complete records a sale while the shopper is away.
func (s *site) complete(checkoutID string) {
	check(s.backEnd.CompleteCheckout(s.t.Context(), checkoutID, client.CheckoutCompletion{}))
	synctest.Wait()
}

// buy buys the given lines, or all, and returns the checkout's ID.
func (b *browser) buy(lineItemIDs ...string) string {
	b.t.Helper()
	id := b.open(b.page(lineItemIDs...)).ID
	b.complete(id)
	return id
}

// wantLines requires the cart's contents, such as "MUG=2 TEA=1", and returns the cart.
func (b *browser) wantLines(want string) *client.Cart {
	b.t.Helper()
	cart := b.cart()
	var lines []string
	for _, line := range cart.LineItems {
		lines = append(lines, fmt.Sprint(line.SKU, "=", line.Quantity))
	}
	slices.Sort(lines)
	if got := strings.Join(lines, " "); got != want {
		b.t.Errorf("the cart has %q, want %q", got, want)
	}
	return cart
}

func (b *browser) wantCookies(want int) {
	b.t.Helper()
	if got := b.jar.Cookies(shopURL); len(got) != want {
		b.t.Errorf("the browser has the cookies %v, want %d", got, want)
	}
}
