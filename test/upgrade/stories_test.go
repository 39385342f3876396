//go:build release

package upgrade

import (
	"crypto/rand"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"cartd/api/client"
	"cartd/internal/testutil/released"
	"cartd/test/internal/harness"
)

// A story is a use of the shop that spans a change of release. It makes its first requests and returns a sequel, which
// is called after every later change.
type story func(*shop) (sequel func())

// storiesOf returns the stories that use only the features of a release.
func storiesOf(release released.Release) []story {
	switch release {
	case released.Fourth:
		return stories
	case released.Fifth:
		return slices.Concat(storiesSinceFifth, stories)
	case released.Sixth, released.Seventh:
		return slices.Concat(storiesSinceSixth, storiesSinceFifth, stories)
	case released.Eighth, released.Ninth, released.Tenth, released.Eleventh:
		return slices.Concat(storiesSinceEighth, storiesSinceSixth, storiesSinceFifth, stories)
	}
	return slices.Concat(storiesSinceTwelfth, storiesSinceEighth, storiesSinceSixth, storiesSinceFifth, stories)
}

var storiesSinceTwelfth = []story{
	(*shop).erasedSaleKeepsItsCountry,
	(*shop).erasedCheckoutStartsNoPayment,
	(*shop).erasureRemovesAnEngraving,
	(*shop).guestOrderStaysSeparate,
	(*shop).backEndDeletesWhilePaymentSucceeds,
}

var storiesSinceEighth = []story{
	(*shop).staleDecrementCountsOnce,
}

var storiesSinceSixth = []story{
	(*shop).mergedCustomerNamesTheLaterID,
}

var storiesSinceFifth = []story{
	(*shop).paymentIsFoundByReference,
	(*shop).losingPaymentIsRefunded,
	(*shop).pendingPaymentIsAnObstacle,
	(*shop).uncertainOrderSurvivesAnErasure,
}

// The stories that leave work to the background come last, so that the nodes do it while the other sequels run.
var stories = []story{
	(*shop).guestShops,
	(*shop).customerShops,
	(*shop).guestBuys,
	(*shop).customerBuys,
	(*shop).firstAttemptSucceedsLate,
	(*shop).checkoutStaysOpen,
	(*shop).paymentStaysPending,
	(*shop).holdsStayCounted,
	(*shop).guestBuysSomeLines,
	(*shop).quoteStaysOnScreen,
	(*shop).guestChangesEmail,
	(*shop).customersAreMerged,
	(*shop).guestIsErasedByEmail,
	(*shop).guestIsErasedFromASharedCart,
	(*shop).customerIsErased,
	(*shop).customerIsErasedLater,
	(*shop).guestDeletesAfterSale,
	(*shop).guestDeletesWhilePaymentSucceeds,
	(*shop).guestDeletesWhilePaymentFails,
	(*shop).guestDeletesBeforeWebhook,
}

// shop is the client side of a deployment: its shoppers, its back end and its back office.
type shop struct {
	*harness.Merchant
	t     *testing.T
	inbox *inbox
	nodes []*harness.Process
	turn  int

	// lateChecks run after all sequels of a change, so that several stories share one wait for a background job.
	lateChecks []func()
}

// node returns the nodes in turn, as a load balancer would.
func (s *shop) node() *harness.Process {
	s.turn++
	return s.nodes[s.turn%len(s.nodes)]
}

func (s *shop) guestShops() func() {
	c := s.node().Guest("EUR")
	issued := harness.Expect(s.t, http.StatusCreated, s.node(), "POST", c.Path()+"/tokens", "", s.BackEnd...)
	byLink := harness.HeldCart{ID: c.ID, As: []string{"Cart-Token", harness.Decode[client.IssuedToken](s.t, issued).Token}}
	keepShopping := s.browse(c, harness.Quantities{"MUG": 1})
	return func() {
		keepShopping()
		s.awaitQuantities(byLink, harness.Quantities{"MUG": 1})
	}
}

func (s *shop) customerShops() func() {
	_, own := s.logIn()
	n := s.node()
	guest := n.Guest("EUR")
	n.Operate(guest, "add", "TEE", 2)
	n.Operate(guest, "add", "CAP", 1)
	s.awaitQuantities(guest, harness.Quantities{"TEE": 2, "CAP": 1})
	merged := n.Merge(guest, own)
	n.Operate(own, "remove", "CAP", 0, contextOf(merged)...)
	keepShopping := s.browse(own, harness.Quantities{"TEE": 2, "MUG": 1})
	return func() {
		if got := s.node().CartOf(own.As, "EUR"); got.ID != own.ID {
			s.t.Errorf("the customer got cart %s, want %s", got.ID, own.ID)
		}
		s.node().Merge(guest, own) // a repeated merge adds nothing
		keepShopping()
	}
}

// browse adds a mug to the cart, which must then hold want. The returned function checks that the idempotency key and
// the context of that add still work, and replaces the mug by another one for its next call.
func (s *shop) browse(c harness.HeldCart, want harness.Quantities) func() {
	key := []string{"Idempotency-Key", rand.Text()}
	seen := contextOf(s.node().Operate(c, "add", "MUG", 1, key...))
	return func() {
		s.node().Insist("GET", c.Path(), "", slices.Concat(seen, c.As)...)
		s.node().Operate(c, "add", "MUG", 1, slices.Concat(key, seen)...)
		s.awaitQuantities(c, want)

		key = []string{"Idempotency-Key", rand.Text()}
		added := s.node().Operate(c, "add", "MUG", 1, key...)
		s.node().Operate(c, "remove", "MUG", 0, seen...) // removes only the mug that the context covers
		s.awaitQuantities(c, want)
		seen = contextOf(added)
	}
}

func (s *shop) guestBuys() func() {
	p := s.open(s.node().Guest("EUR"), s.BackEnd)
	s.payOnSecondAttempt(p)
	return func() { s.wantSold(p, 2) }
}

func (s *shop) customerBuys() func() {
	customer, own := s.logIn()
	p := s.open(own, s.backEndFor(customer))
	s.payOnSecondAttempt(p)
	return func() {
		s.wantSold(p, 2)
		export := s.export(customer)
		if len(export.Carts) != 1 || len(export.Checkouts) != 1 || !hasPersonalData(export.Checkouts[0]) {
			s.t.Errorf("the export is %+v, want one cart and one checkout with its personal data", export)
		}
	}
}

func (s *shop) firstAttemptSucceedsLate() func() {
	p := s.open(s.node().Guest("EUR"), s.BackEnd)
	s.startAttempt(p, 1)
	s.failAttempt(p, 1)
	s.startAttempt(p, 2)
	s.complete(p, 1)
	return func() {
		s.complete(p, 1)
		if c := s.checkout(p); c.State != client.CheckoutStateCompleted || c.Payment == nil || !hasPersonalData(c) {
			s.t.Errorf("the checkout is %+v, want it completed, with a payment and its personal data", c)
		}
		others := s.checkout(p).OtherPayments
		if len(others) != 1 || !pointsTo(others[0].Reference, reference(2)) {
			s.t.Errorf("the other payments are %+v, want the second attempt with its reference", others)
		}
		s.awaitQuantities(p.cart, nil)
	}
}

func (s *shop) checkoutStaysOpen() func() {
	p := s.open(s.node().Guest("EUR"), s.BackEnd)
	pay := sync.OnceFunc(func() {
		again := harness.Expect(s.t, http.StatusOK, s.node(), "POST", p.cart.Path()+"/checkout", opening, p.opening...)
		if again.Cart.ID != p.id {
			s.t.Errorf("the same offer opened checkout %s, want %s", again.Cart.ID, p.id)
		}
		s.payOnSecondAttempt(p)
	})
	return func() {
		pay()
		s.wantSold(p, 2)
	}
}

func (s *shop) paymentStaysPending() func() {
	p := s.open(s.node().Guest("EUR"), s.BackEnd)
	s.startAttempt(p, 1)
	s.failAttempt(p, 1)
	pending := s.startAttempt(p, 2)
	pay := sync.OnceFunc(func() {
		again := harness.Decode[client.PaymentAttempt](s.t, s.node().Insist("POST", p.path()+"/payments", "", s.BackEnd...))
		if again.Attempt != 2 || again.IdempotencyKey != pending.IdempotencyKey {
			s.t.Errorf("starting again returned %+v, want %+v", again, pending)
		}
		harness.Expect(s.t, http.StatusConflict, s.node(), "POST", p.path()+"/cancel", "", p.cart.As...)
		s.failAttempt(p, 2)
		s.startAttempt(p, 3)
		s.complete(p, 3)
	})
	return func() {
		pay()
		s.wantSold(p, 3)
	}
}

// guestChangesEmail checks that each release finds the carts and checkouts that the other wrote last.
func (s *shop) guestChangesEmail() func() {
	c := s.node().Guest("EUR")
	last := s.node().Insist("POST", c.Path()+"/line-items", mugs, s.BackEnd...)
	var email string
	change := func() {
		email = rand.Text() + "@shop.example"
		last = s.node().Insist("PATCH", c.Path(), `{"email":"`+email+`"}`, slices.Concat(contextOf(last), c.As)...)
		s.succeed("POST", c.Path()+"/checkout", "", slices.Concat(contextOf(last), s.BackEnd)...)
	}
	change()
	return func() {
		if got := harness.Decode[client.CheckoutList](s.t, s.succeed("GET", "/v1/checkouts?email="+email, "", s.Office...)); len(got.Checkouts) != 1 {
			s.t.Errorf("got %+v, want one checkout", got)
		}
		harness.Await(s.t, "the cart is found by its email", func() bool {
			return len(harness.Decode[client.CartList](s.t, s.succeed("GET", "/v1/carts?email="+email, "", s.Office...)).Carts) == 1
		})
		change()
	}
}

func (s *shop) customerIsErased() func() {
	erase, wantErased := s.customerToErase()
	erase()
	return wantErased
}

func (s *shop) customerIsErasedLater() func() {
	erase, wantErased := s.customerToErase()
	erase = sync.OnceFunc(erase)
	return func() {
		erase()
		wantErased()
	}
}

// customerToErase creates a customer with a sale and a cart. It returns functions that erase the customer and check
// the result.
func (s *shop) customerToErase() (erase, wantErased func()) {
	customer, own := s.logIn()
	p := s.open(own, s.backEndFor(customer))
	s.payOnSecondAttempt(p)
	s.node().Operate(own, "add", "TEE", 1)
	erase = func() {
		harness.Expect(s.t, http.StatusNoContent, s.node(), "DELETE", harness.CustomerPath(customer), "", s.Office...)
	}
	wantErased = func() {
		s.awaitErased(p, client.CheckoutStateCompleted)
		if export := s.export(customer); len(export.Checkouts) > 0 {
			s.t.Errorf("the erased customer's export has the checkouts %+v", export.Checkouts)
		}
		returned := s.node().CartOf(own.As, "EUR")
		s.node().Operate(returned, "set", "CAP", 1)
		s.awaitQuantities(returned, harness.Quantities{"CAP": 1})
	}
	return erase, wantErased
}

func (s *shop) guestDeletesAfterSale() func() {
	p := s.open(s.node().Guest("EUR"), s.BackEnd)
	s.payOnSecondAttempt(p)
	s.inbox.await(p.id)
	s.deleteCart(s.node(), p)
	return func() { s.awaitErased(p, client.CheckoutStateCompleted) }
}

func (s *shop) guestDeletesWhilePaymentSucceeds() func() {
	p := s.open(s.node().Guest("EUR"), s.BackEnd)
	s.startAttempt(p, 1)
	s.deleteCartEarly(p)
	return func() {
		s.complete(p, 1)
		s.inbox.await(p.id)
		s.awaitErased(p, client.CheckoutStateCompleted)
	}
}

func (s *shop) guestDeletesWhilePaymentFails() func() {
	p := s.open(s.node().Guest("EUR"), s.BackEnd)
	s.startAttempt(p, 1)
	s.deleteCartEarly(p)
	giveUp := sync.OnceFunc(func() {
		s.failAttempt(p, 1)
		s.cancel(p)
	})
	return func() {
		giveUp()
		s.awaitErased(p, client.CheckoutStateCancelled)
	}
}

func (s *shop) guestDeletesBeforeWebhook() func() {
	p := s.open(s.node().Guest("EUR"), s.BackEnd)
	s.inbox.stall(p.id)
	s.payOnSecondAttempt(p)
	s.deleteCartEarly(p)
	return func() {
		s.inbox.await(p.id)
		s.awaitErased(p, client.CheckoutStateCompleted)
	}
}

// logIn returns the id and the cart of a new customer.
func (s *shop) logIn() (customer string, own harness.HeldCart) {
	s.t.Helper()
	customer = rand.Text()
	return customer, s.node().CartOf(s.Login(customer, time.Hour), "EUR")
}

func (s *shop) backEndFor(customer string) []string {
	return append([]string{"Cart-Customer", customer}, s.BackEnd...)
}

func (s *shop) export(customer string) client.CustomerExport {
	s.t.Helper()
	return harness.Decode[client.CustomerExport](s.t, s.node().Insist("GET", harness.CustomerPath(customer), "", s.Office...))
}

func pointsTo(field *string, want string) bool { return field != nil && *field == want }

func contextOf(a harness.Response) []string {
	return []string{"Cart-Context", a.Header.Get("Cart-Context")}
}

// awaitQuantities waits until every node shows the cart with the given quantities.
func (s *shop) awaitQuantities(c harness.HeldCart, want harness.Quantities) {
	s.t.Helper()
	for i, n := range s.nodes {
		harness.Await(s.t, fmt.Sprintf("node %d shows %v in cart %s", i, want, c.ID), func() bool {
			a := n.Must("GET", c.Path(), "", c.As...)
			return a.Status == http.StatusOK && maps.Equal(a.Quantities(), want)
		})
	}
}

// purchase is a checkout of two mugs. Its order id is the checkout's id.
type purchase struct {
	id      string
	cart    harness.HeldCart
	opening []string // the headers that opened the checkout
}

func (p purchase) path() string { return "/v1/checkouts/" + p.id }

// mugs adds two units at a back end's price.
const mugs = `{"sku":"MUG","quantity":2,"unit_price":{"amount":1000,"currency":"EUR"}}`

var shipping = fmt.Sprintf(`{"type":"shipping","label":"Standard","amount":{"amount":%d,"currency":"EUR"}}`, harness.ShopShipping)

const (
	personalData  = `{"email":"ada@shop.example","shipping_address":{"name":"Ada Lovelace","country":"DE"}}`
	purchaseTotal = 2000 + harness.ShopShipping
)

var opening = `{"adjustments":[` + shipping + `],"private_metadata":{"risk":"low"}}`

func hasPersonalData(c client.Checkout) bool {
	return c.Email != nil && c.ShippingAddress != nil && len(c.PrivateMetadata) > 0
}

// open fills the cart and opens a checkout with an email, an address and private metadata. backEnd holds the headers
// with which the back end reaches the cart.
func (s *shop) open(c harness.HeldCart, backEnd []string) purchase {
	s.t.Helper()
	return s.openWith(c, backEnd, personalData, opening)
}

// openWith is like open, but takes the bodies of the cart's update and of the opening.
func (s *shop) openWith(c harness.HeldCart, backEnd []string, details, body string) purchase {
	s.t.Helper()
	added := s.node().Insist("POST", c.Path()+"/line-items", mugs, backEnd...)
	filled := s.node().Insist("PATCH", c.Path(), details, slices.Concat(contextOf(added), c.As)...)
	p := purchase{cart: c, opening: slices.Concat(contextOf(filled), backEnd)}
	p.id = harness.Expect(s.t, http.StatusCreated, s.node(), "POST", c.Path()+"/checkout", body, p.opening...).Cart.ID
	return p
}

func reference(attempt int) string { return fmt.Sprint("pi_", attempt) }

// startAttempt starts a payment attempt, which must get the given number, and stores its reference.
func (s *shop) startAttempt(p purchase, attempt int) client.PaymentAttempt {
	s.t.Helper()
	a := s.succeed("POST", p.path()+"/payments", "", s.BackEnd...)
	started := harness.Decode[client.PaymentAttempt](s.t, a)
	if started.Attempt != attempt || started.Total.Amount != purchaseTotal {
		s.t.Fatalf("started %s, want attempt %d for %d", a.Body, attempt, purchaseTotal)
	}
	s.node().Insist("PATCH", fmt.Sprint(p.path(), "/payments/", attempt), `{"reference":"`+reference(attempt)+`"}`, s.BackEnd...)
	return started
}

// succeed retries a request after a 503, and requires a 2xx response. The status of a retry can differ from that of a
// first request.
func (s *shop) succeed(method, path, body string, headers ...string) (a harness.Response) {
	s.t.Helper()
	harness.Await(s.t, method+" "+path+" is served", func() bool {
		a = s.node().Must(method, path, body, headers...)
		return a.Status != http.StatusServiceUnavailable
	})
	if a.Status/100 != 2 {
		s.t.Fatalf("%s %s: %d %s", method, path, a.Status, a.Body)
	}
	return a
}

func (s *shop) failAttempt(p purchase, attempt int) {
	s.t.Helper()
	s.node().Insist("POST", fmt.Sprint(p.path(), "/payments/", attempt, "/fail"), "", s.BackEnd...)
}

func (s *shop) complete(p purchase, attempt int) {
	s.t.Helper()
	s.node().Insist("POST", p.path()+"/complete", fmt.Sprintf(`{"attempt":%d,"order_id":%q}`, attempt, p.id), s.BackEnd...)
}

func (s *shop) payOnSecondAttempt(p purchase) {
	s.t.Helper()
	s.startAttempt(p, 1)
	s.failAttempt(p, 1)
	s.startAttempt(p, 2)
	s.complete(p, 2)
}

// cancel cancels the purchase's checkout. The deletion of a cart waits for a checkout that can still be paid.
func (s *shop) cancel(p purchase) {
	s.t.Helper()
	s.succeed("POST", p.path()+"/cancel", "", s.BackEnd...)
}

// deleteCart deletes the purchase's cart as its guest.
func (s *shop) deleteCart(n *harness.Process, p purchase) {
	s.t.Helper()
	harness.Expect(s.t, http.StatusNoContent, n, "DELETE", p.cart.Path(), "", p.cart.As...)
}

// deleteCartEarly deletes the cart of an order that the shop has not received yet. The nodes must defer the
// checkout's erasure, which leaves it to the release that runs next.
func (s *shop) deleteCartEarly(p purchase) {
	s.t.Helper()
	n := s.node()
	s.deleteCart(n, p)
	// A node sends its deletions to the ledger in order, so the erasure of a later one shows that it has sent p's.
	later := s.open(n.Guest("EUR"), s.BackEnd)
	s.cancel(later)
	s.deleteCart(n, later)
	s.awaitErased(later, client.CheckoutStateCancelled)
	if c := s.checkout(p); !hasPersonalData(c) {
		s.t.Errorf("the checkout is %+v, want its erasure deferred", c)
	}
}

func (s *shop) checkout(p purchase) client.Checkout {
	s.t.Helper()
	return harness.Decode[client.Checkout](s.t, s.node().Insist("GET", p.path(), "", s.BackEnd...))
}

// wantSold checks that the given attempt paid for the purchase, according to the checkout, the back office's list and
// the webhook. The cart must be empty, and completing again must succeed.
func (s *shop) wantSold(p purchase, attempt int) {
	s.t.Helper()
	s.complete(p, attempt)
	a := s.node().Insist("GET", "/v1/checkouts?order_id="+p.id, "", s.Office...)
	listed := harness.Decode[client.CheckoutList](s.t, a).Checkouts
	if len(listed) != 1 {
		s.t.Fatalf("order %s: want one checkout, got %s", p.id, a.Body)
	}
	for source, c := range map[string]client.Checkout{"checkout": s.checkout(p), "list": listed[0], "webhook": s.inbox.await(p.id)} {
		if c.State != client.CheckoutStateCompleted || c.Total == nil || c.Total.Amount != purchaseTotal || !hasPersonalData(c) {
			s.t.Errorf("the %s has %+v, want a sale for %d with its personal data", source, c, purchaseTotal)
		}
		paid := c.Payment != nil && c.Payment.State == client.PaymentStateCompleted && c.Payment.Reference != nil
		if !paid || c.Payment.Attempt != attempt || *c.Payment.Reference != reference(attempt) {
			s.t.Errorf("the %s has the payment %+v, want attempt %d completed as %s", source, c.Payment, attempt, reference(attempt))
		}
	}
	s.awaitQuantities(p.cart, nil)
}

// awaitErased waits until the purchase's cart is gone, and its checkout has the given state and no personal data.
func (s *shop) awaitErased(p purchase, state client.CheckoutState) {
	s.t.Helper()
	harness.Eventually(s.t, func() error {
		for i, n := range s.nodes {
			if a := n.Must("GET", p.cart.Path(), "", p.cart.As...); a.Status != http.StatusNotFound && a.Status != http.StatusGone {
				return fmt.Errorf("node %d responds to a read of the erased cart with %d %s", i, a.Status, a.Body)
			}
		}
		c := s.checkout(p)
		erased := c.CustomerID == nil && c.Email == nil && c.ShippingAddress == nil && len(c.PrivateMetadata) == 0
		if !erased || c.State != state {
			return fmt.Errorf("the checkout is %+v, want it %s and without personal data", c, state)
		}
		return nil
	})
}
