package shop_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"sync"
	"time"

	"cartd/api"
	"cartd/api/client"
	"cartd/api/shop"
	"cartd/cart"
	"cartd/cart/checkout"
	"cartd/cart/checkout/payment"
	ledger "cartd/cart/checkout/sqlite"
	"cartd/cart/checkout/sqlledger"
	"cartd/cart/rules"
	"cartd/cart/sqlite"
)

func must(err error) {
	if err != nil {
		panic(err)
	}
}

// checkoutTTL is short, because background work makes even simulated time costly.
const checkoutTTL = 2 * time.Minute

// cartd is an API server in this process. It implements client.HttpRequestDoer.
type cartd struct {
	handler http.Handler
	key     string
	stop    func()
}

func startCartd() *cartd { return startCartdWith(nil, nil) }

// startCartdWith starts a server that sells the products of a catalog through a payment endpoint. Both may be nil.
func startCartdWith(catalog *rules.Catalogue, endpoint payment.Endpoint) *cartd {
	ctx := context.Background()
	dir, err := os.MkdirTemp("", "carts")
	must(err)
	store, err := sqlite.Open(ctx, dir, sqlite.Options{})
	must(err)
	sales, err := ledger.Open(ctx, dir, sqlledger.Options{})
	must(err)
	options := cart.Options{Store: store, CustomerKey: func() (*rules.CustomerKey, error) { return &rules.CustomerKey{1}, nil }}
	if catalog != nil {
		options.Catalogue = func() *rules.Catalogue { return catalog }
	}
	carts := cart.New(options)
	key := api.NewKey()
	keys, err := api.ParseKeys(api.KeyLine(key, api.Storefront, ""))
	must(err)
	checkouts := checkout.New(checkout.Options{Carts: carts, Ledger: sales, TTL: checkoutTTL})
	server := api.Options{Service: carts, Checkouts: checkouts, Keys: func() *api.Keys { return keys }}
	if endpoint != nil {
		server.Payments = payment.New(payment.Options{Checkouts: checkouts, Ledger: sales, Endpoint: endpoint})
	}
	return &cartd{
		handler: api.New(server),
		key:     key,
		stop:    func() { must(errors.Join(carts.Close(ctx), sales.Close(), os.RemoveAll(dir))) },
	}
}

func (c *cartd) Do(r *http.Request) (*http.Response, error) {
	if err := r.Context().Err(); err != nil {
		return nil, err
	}
	w := httptest.NewRecorder()
	r = r.Clone(r.Context())
	if r.Body == nil {
		r.Body = http.NoBody
	}
	c.handler.ServeHTTP(w, r)
	return w.Result(), nil
}

func (c *cartd) payments() *shop.Payments {
	return &shop.Payments{URL: "http://cartd", APIKey: c.key, HTTP: c}
}

// backEnd returns a client with the storefront key.
func (c *cartd) backEnd() *client.ClientWithResponses {
	carts, err := client.NewClientWithResponses("http://cartd", client.WithHTTPClient(&client.Session{HTTP: c}),
		client.WithRequestEditorFn(client.Header("Authorization", "Bearer "+c.key)))
	must(err)
	return carts
}

// openCheckouts creates a cart and returns n checkouts for it. Before each, it adds a mug at the given price, if any.
func (c *cartd) openCheckouts(n int, price *client.Money) (ids []string) {
	return c.openCheckoutsWith(n, price, func(client.LineItem) []client.HoldInput { return nil })
}

// openCheckoutsWith is like openCheckouts, but each checkout has the holds that holdsOf returns for the line of mugs.
func (c *cartd) openCheckoutsWith(n int, price *client.Money, holdsOf func(client.LineItem) []client.HoldInput) (ids []string) {
	ctx, carts := context.Background(), c.backEnd()
	created, err := carts.CreateCartWithResponse(ctx, client.CartCreate{Currency: "EUR"})
	must(err)
	for range n {
		_, err = carts.AddLineItemWithResponse(ctx, created.JSON201.ID, client.LineItemAdd{SKU: "MUG", UnitPrice: price})
		must(err)
		read, err := carts.GetCartWithResponse(ctx, created.JSON201.ID)
		must(err)
		opening := client.Opening(client.CheckoutCreate{Holds: holdsOf(read.JSON200.LineItems[0])})
		opened, err := carts.OpenCheckoutWithResponse(ctx, created.JSON201.ID, opening)
		must(err)
		ids = append(ids, opened.JSON201.ID)
	}
	return ids
}

func euros(cents int64) *client.Money { return &client.Money{Amount: cents, Currency: "EUR"} }

// bank is a payment service. Like a real one, it keeps a declined payment payable until it is canceled.
type bank struct {
	mu       sync.Mutex
	payments map[string]*bankPayment // by reference
	created  []*bankPayment          // oldest first
}

type bankPayment struct {
	shop.Payment
	state    shop.State
	refunded bool
}

func newBank() *bank { return &bank{payments: make(map[string]*bankPayment)} }

// card returns a provider whose payments enter the given state when they are confirmed.
func (b *bank) card(result shop.State) card { return card{b, result} }

// finish moves all payments from one state to another, as a shopper or a bank does later.
func (b *bank) finish(from, to shop.State) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, p := range b.payments {
		if p.state == from {
			p.state = to
		}
	}
}

// set changes the state of one payment.
func (b *bank) set(p shop.Payment, to shop.State) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.payments[p.Reference].state = to
}

// payment returns the nth payment, counting from 1.
func (b *bank) payment(n int) shop.Payment {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.created[n-1].Payment
}

// states returns the state of each payment, or "refunded", oldest first.
func (b *bank) states() []shop.State {
	b.mu.Lock()
	defer b.mu.Unlock()
	states := make([]shop.State, len(b.created))
	for i, p := range b.created {
		states[i] = p.state
		if p.refunded {
			states[i] = "refunded"
		}
	}
	return states
}

// received returns the amount that the shop has received and not refunded.
func (b *bank) received() (amount int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, p := range b.created {
		if p.state == shop.StatePaid && !p.refunded {
			amount += p.Total.Amount
		}
	}
	return amount
}

const (
	verifyURL      = "https://bank.example/verify"
	declineMessage = "Insufficient funds."
)

type card struct {
	*bank
	result shop.State
}

func (c card) Create(_ context.Context, p shop.Payment, key string) (string, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	p.Reference = "pay_" + key
	if c.payments[p.Reference] == nil {
		c.payments[p.Reference] = &bankPayment{Payment: p, state: shop.StateUnpaid}
		c.created = append(c.created, c.payments[p.Reference])
	}
	return p.Reference, nil
}

// move changes a payment's state if it is one of from.
func (c card) move(p shop.Payment, to shop.State, from ...shop.State) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	stored := c.payments[p.Reference]
	for _, state := range from {
		if stored.state == state {
			stored.state = to
			return nil
		}
	}
	return errors.New("the payment is " + string(stored.state))
}

func (c card) Confirm(ctx context.Context, p shop.Payment) (shop.Status, error) {
	if err := c.move(p, c.result, shop.StateUnpaid, shop.StateDeclined); err != nil {
		return shop.Status{}, err
	}
	return c.Retrieve(ctx, p)
}

func (c card) Retrieve(_ context.Context, p shop.Payment) (shop.Status, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return shop.Status{State: c.payments[p.Reference].state, URL: verifyURL, Message: declineMessage}, nil
}

func (c card) Cancel(_ context.Context, p shop.Payment) error {
	return c.move(p, shop.StateCanceled, shop.StateUnpaid, shop.StateActionRequired, shop.StateDeclined, shop.StateAuthorized)
}

func (c card) Capture(_ context.Context, p shop.Payment) error {
	return c.move(p, shop.StatePaid, shop.StateAuthorized)
}

func (c card) Refund(_ context.Context, p shop.Payment) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.payments[p.Reference].refunded = true
	return nil
}
