package payment_test

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"cartd/cart"
	"cartd/cart/checkout"
	"cartd/cart/checkout/payment"
	"cartd/cart/checkout/sqlite"
	"cartd/cart/checkout/sqlledger"
	"cartd/cart/hold"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/cart/storetest/memstore"
	"cartd/internal/testutil"
)

func TestMain(m *testing.M) {
	testutil.CollectLess()
	goleak.VerifyTestMain(m)
}

var backEnd = cart.Access{Trusted: true}

// world runs the production services on a SQLite ledger, in a synctest bubble. Its nodes share their carts.
type world struct {
	t        *testing.T
	began    time.Time
	ttl      time.Duration
	dir      string
	ledger   *sqlledger.Ledger
	carts    *cart.Service
	staff    *checkout.Service // reaches the ledger without delays or faults
	provider *provider
	products atomic.Pointer[rules.Catalogue] // nil if the shop has no products file
	ahead    atomic.Int64                    // added to all clocks, so that a test can skip days
	tasks    sync.WaitGroup

	mu    sync.Mutex
	route func(step) trip
	steps []step
	nodes []*node
}

// newWorld returns a world without nodes, whose checkouts expire after ttl.
func newWorld(t *testing.T, ttl time.Duration) *world {
	w := &world{t: t, began: time.Now(), ttl: ttl, dir: t.TempDir(), provider: newProvider(), route: prompt}
	w.ledger = must(sqlite.Open(t.Context(), w.dir, sqlledger.Options{}))
	w.carts = cart.New(cart.Options{Store: memstore.New(), Catalogue: w.products.Load})
	w.staff = checkout.New(checkout.Options{Carts: skewedCarts{w.carts, w, clock{}}, Ledger: w.ledger, TTL: ttl})
	t.Cleanup(func() {
		w.killAll()
		w.tasks.Wait()
		if err := errors.Join(w.carts.Close(context.WithoutCancel(t.Context())), w.ledger.Close()); err != nil {
			t.Error(err)
		}
	})
	return w
}

// inShop runs a test in a world with one node.
func inShop(t *testing.T, test func(w *world, n *node)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 2*time.Minute)
		test(w, w.boot(clock{}))
	})
}

// node is one process, from its start until it is killed.
type node struct {
	*payment.Service
	w         *world
	checkouts *checkout.Service
	alive     context.Context
	kill      func()
}

// clock describes how the time of a node's cart service differs from the bubble's.
type clock struct{ skew, doubt time.Duration }

type skewedCarts struct {
	*cart.Service
	w *world
	clock
}

func (c skewedCarts) Moment() rules.Moment {
	return rules.Moment{Time: time.Now().Add(c.skew + time.Duration(c.w.ahead.Load())), Doubt: c.doubt}
}

func (w *world) boot(c clock) *node {
	n := &node{w: w}
	n.alive, n.kill = context.WithCancel(w.t.Context())
	ledger := remoteLedger{w.ledger, n}
	n.checkouts = checkout.New(checkout.Options{Carts: skewedCarts{w.carts, w, c}, Ledger: ledger, TTL: w.ttl})
	n.Service = payment.New(payment.Options{Checkouts: n.checkouts, Ledger: ledger, Endpoint: remoteEndpoint{n}})
	w.tasks.Go(func() { n.checkouts.Run(n.alive) })
	w.tasks.Go(func() { n.Run(n.alive) })
	w.mu.Lock()
	defer w.mu.Unlock()
	w.nodes = append(w.nodes, n)
	return n
}

func (w *world) killAll() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, n := range w.nodes {
		n.kill()
	}
}

// basket is a guest's cart.
type basket struct {
	id      rules.ID
	shopper cart.Access
	holds   []hold.Hold
}

// order is a checkout of a basket.
type order struct {
	basket
	id checkout.ID
}

var addMug = []rules.Step{{Command: rules.Add{
	Line: rules.LineRef{SKU: "MUG"}, Quantity: 1, Details: rules.Details{UnitPrice: &rules.Money{Amount: 1400, Currency: "EUR"}},
}}}

// mugs returns a hold on one of a limited number of mugs.
func mugs(limit int64) hold.Hold { return hold.Hold{Key: "mugs", Quantity: 1, Limit: limit} }

func (w *world) newBasket(holds ...hold.Hold) basket {
	id, token, _, err := w.carts.Create(w.t.Context(), backEnd, "EUR", addMug, store.Default)
	return basket{must(id, err), cart.Access{Token: &token}, holds}
}

// addTo changes a cart, so that its next checkout competes with the earlier ones.
func (w *world) addTo(b basket) {
	must(w.carts.Execute(w.t.Context(), &cart.Request{Cart: b.id, Access: backEnd, Steps: addMug}))
}

func (w *world) open(at *checkout.Service, b basket) (order, error) {
	var view rules.View
	view.Read(b.id, must(w.carts.Read(w.t.Context(), b.id, backEnd, nil)), w.carts.Limits())
	seen := must(rules.ParseContext(b.id, string(view.AppendContext(nil, rules.DefaultContextSize))))
	opened, err := at.Open(w.t.Context(), checkout.OpenRequest{Cart: b.id, Access: backEnd, Context: seen, Holds: b.holds})
	if err != nil {
		return order{}, err
	}
	return order{b, opened.ID}, nil
}

func (w *world) newOrder(holds ...hold.Hold) order {
	return must(w.open(w.staff, w.newBasket(holds...)))
}

// rivalOf opens another checkout of the same cart.
func (w *world) rivalOf(o order) order {
	w.addTo(o.basket)
	return must(w.open(w.staff, o.basket))
}

// request returns a shopper's request to pay. The provider reads the field "method".
func (o order) request(method string) payment.Request {
	return payment.Request{Checkout: o.id, Access: o.shopper, Fields: map[string]string{"method": method}}
}

func (w *world) watches() checkout.WatchStats { return must(w.ledger.Stats(w.t.Context())).Watches }

func (w *world) mugsTaken() hold.Usage { return must(w.staff.HoldUsage(w.t.Context(), "mugs")) }

// eraseCart deletes the unsold checkouts of a cart that have no pending attempt.
func (w *world) eraseCart(b basket) {
	must(0, w.ledger.EraseGuests(w.t.Context(), []rules.ID{b.id}, time.Now()))
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
