package checkout_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/cryptotest"
	"time"

	"go.uber.org/goleak"

	"cartd/cart"
	"cartd/cart/checkout"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/cart/storetest/memstore"
	"cartd/crdt"
	"cartd/internal/testutil"
)

func TestMain(m *testing.M) {
	testutil.CollectLess()
	goleak.VerifyTestMain(m)
}

// world simulates two single-node regions that run the production services and share a ledger. The regions are
// partitioned from each other, except during calls to exchange.
type world struct {
	*scheduler
	t       *testing.T
	eu, us  *region
	ledger  *tables
	route   func(method string) trip // chooses the latency of each ledger call
	ahead   time.Duration            // offset added to the nodes' clocks
	catalog *rules.Catalogue         // nil if products have no prices
	onlyEU  bool                     // nodes that boot believe that they have the writes of all regions
}

// trip holds the latencies of a ledger call's request and response.
type trip struct{ request, response time.Duration }

const never = 100 * checkout.Retention

func prompt(string) trip { return trip{time.Millisecond, time.Millisecond} }

// only returns a route on which calls to one method have the latency t, and all others are fast.
func only(method string, t trip) func(string) trip {
	return func(called string) trip {
		if called == method {
			return t
		}
		return prompt(called)
	}
}

type region struct {
	*process
	w          *world
	options    checkout.Options
	database   database
	stored     *memstore.Database // its carts are those of database as of the last boot
	keepPrices bool
	wrapLedger func(checkout.Ledger) checkout.Ledger // may be nil
}

// process is one run of a region's node, from boot to kill.
type process struct {
	*checkout.Service
	carts *cart.Service
	ctx   context.Context // canceled when the process is killed
	kill  func()
}

var (
	limits      = rules.Limits{Lines: 1000, Quantity: 1 << 31}
	customerKey = new(rules.CustomerKey)
	backEnd     = cart.Access{Trusted: true}
)

func newWorld(t *testing.T, seed uint64, o checkout.Options) *world {
	cryptotest.SetGlobalRandom(t, seed)
	w := &world{scheduler: &scheduler{rand: rand.New(rand.NewPCG(seed, 0))}, t: t, ledger: new(tables).clone(), route: prompt}
	start := func(name string) *region {
		o.Region = name
		r := &region{w: w, options: o, database: database{}}
		r.boot()
		return r
	}
	w.eu, w.us = start("eu"), start("us")
	t.Cleanup(func() {
		w.eu.kill()
		w.us.kill()
		for len(w.activities) > 0 {
			w.step()
		}
	})
	return w
}

func newShop(t *testing.T) *world { return newWorld(t, 1, checkout.Options{}) }

func (r *region) boot() {
	w, p := r.w, new(process)
	p.ctx, p.kill = context.WithCancel(context.Background())
	db := r.connect(p.ctx)
	p.carts = cart.New(cart.Options{
		Store: db, Shared: db, FullIndex: true, AuditRate: -1,
		Replicator: noPeers{scheduler: w.scheduler, caughtUp: w.onlyEU}, Limits: limits, Scheduler: w.scheduler,
		Now: func() time.Time { return w.now().Add(w.ahead) }, Elapsed: func() time.Duration { return w.elapsed },
		Catalogue:   func() *rules.Catalogue { return w.catalog },
		KeepPrices:  r.keepPrices,
		CustomerKey: func() (*rules.CustomerKey, error) { return customerKey, nil },
		GuestErased: func(ctx context.Context, id rules.ID) error { return p.EraseCart(ctx, id) },
		ForgettingGuests: func(ctx context.Context, customerCart *rules.State, guests []rules.ID) ([]rules.ID, error) {
			return p.AttributeGuests(ctx, customerCart, guests)
		},
	})
	r.options.Carts, r.options.Ledger = p.carts, ledger{w.ledger, w.send}
	if r.wrapLedger != nil {
		r.options.Ledger = r.wrapLedger(r.options.Ledger)
	}
	p.Service, r.process = checkout.New(r.options), p
	w.Go(func() {
		p.Run(p.ctx)
		w.sleep(time.Second)     // let the process's requests finish
		_ = p.carts.Close(p.ctx) // fails, because the store of a killed process rejects commits
	})
}

func (w *world) send(ctx context.Context, method string, transaction func()) error {
	if ctx.Err() == nil {
		t, answered := w.route(method), make(chan struct{})
		w.after(t.request, func() {
			transaction()
			w.after(t.response, func() { close(answered) })
		})
		w.Wait(answered, ctx.Done(), nil)
	}
	return ctx.Err()
}

// replicateTo sends a cart to another region if that region is missing some of its events.
func (r *region) replicateTo(to *region, id rules.ID) {
	if state := r.database[id]; to.ctx.Err() == nil && !includes(to.database[id], state) {
		to.carts.Arrive(r.options.Region, true, id, crdt.AppendDelta(nil, &crdt.Delta{State: *state}))
	}
}

func includes(a, b *crdt.State) bool {
	return b == nil || a != nil && (a.Erased || !b.Erased && a.VV.Descends(b.VV))
}

// exchange replicates all carts between the two regions.
func (w *world) exchange() {
	for _, id := range append(w.eu.database.ids(), w.us.database.ids()...) {
		w.eu.replicateTo(w.us, id)
		w.us.replicateTo(w.eu, id)
	}
}

// owner is a cart id with the credentials to access it.
type owner struct {
	cart   rules.ID
	access cart.Access
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func add(sku string, n int64) rules.Add { return rules.Add{Line: rules.LineRef{SKU: sku}, Quantity: n} }

func set(sku string, n int64) rules.Set { return rules.Set{Line: rules.LineRef{SKU: sku}, Quantity: n} }

var giveEmail = rules.Update{Email: new(new("ada@example.com"))}

func (r *region) guest(commands ...rules.Command) owner {
	id, token, _, err := r.carts.Create(r.ctx, cart.Access{}, "EUR", nil, store.Default)
	return r.do(owner{must(id, err), cart.Access{Token: &token}}, commands...)
}

func customer(name string) owner {
	return owner{customerKey.CartID(name, "EUR", 0), cart.Access{Customer: name}}
}

func (r *region) do(h owner, commands ...rules.Command) owner {
	for _, c := range commands {
		must(r.carts.Execute(r.ctx, &cart.Request{Cart: h.cart, Access: h.access, Steps: []rules.Step{{Command: c}}}))
	}
	return h
}

func (r *region) logIn(guest, as owner) (cart.MergeResult, error) {
	return r.carts.Merge(r.ctx, cart.MergeRequest{Customer: as.access.Customer, Guest: guest.cart, Token: guest.access.Token})
}

func viewOf(id rules.ID, state *crdt.State) *rules.View {
	v := new(rules.View)
	v.Read(id, state, limits)
	return v
}

func (r *region) view(h owner) *rules.View {
	return viewOf(h.cart, must(r.carts.Inspect(r.ctx, h.cart, h.access, nil)))
}

func contextOf(v *rules.View) *rules.Context {
	return must(rules.ParseContext(v.ID, string(v.AppendContext(nil, rules.DefaultContextSize))))
}

// look returns a request to open a checkout for the cart as the region currently shows it.
func (r *region) look(h owner) checkout.OpenRequest {
	return checkout.OpenRequest{Cart: h.cart, Access: h.access, Context: contextOf(r.view(h))}
}

func (r *region) open(h owner) checkout.ID { return must(r.Open(r.ctx, r.look(h))).ID }

func (r *region) complete(id checkout.ID) (*checkout.Checkout, error) {
	return r.Complete(r.ctx, id, backEnd, "", 0)
}

func linesOf(v *rules.View) string {
	var lines []string
	for _, l := range v.Lines {
		lines = append(lines, fmt.Sprint(l.SKU, "=", l.Quantity))
	}
	return strings.Join(lines, " ")
}

func (r *region) shows(h owner, lines string) {
	r.w.t.Helper()
	equal(r.w.t, "the cart in "+r.options.Region, linesOf(r.view(h)), lines)
}

func equal[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Fatalf("%s: got %v, want %v", what, got, want)
	}
}

// reason returns the reason of a rejected call, or "" if it succeeded. It panics on any other error.
func reason[T any](_ T, err error) rules.Reason {
	if e, ok := errors.AsType[*rules.Error](err); ok {
		return e.Reason
	}
	return must(rules.Reason(""), err)
}

func conflict[T any](_ T, err error) *checkout.ConflictError {
	c, ok := errors.AsType[*checkout.ConflictError](err)
	if !ok || reason(c, err) != checkout.Conflict {
		panic(fmt.Sprint("want a conflict, got: ", err))
	}
	return c
}
