package main

import (
	"context"
	cryptorand "crypto/rand"
	"flag"
	"fmt"
	"math/bits"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"cartd/gossip"
	"cartd/internal/testutil/pgtest"
)

var linearCheckouts = flag.Int64("checkouts", 40, "how many checkouts TestCheckoutsAreLinearizable opens at least")

// TestCheckoutsAreLinearizable: buyers with three tabs each add, set, remove, log in, and open, complete and cancel checkouts at
// all nodes of two regions, while nodes are killed and the regions are cut off from each other.
func TestCheckoutsAreLinearizable(t *testing.T) {
	build(t)
	t.Parallel()
	m := newMarket(t)
	var closing atomic.Bool
	var shopping sync.WaitGroup
	served := make([][]*buyer, min(5+*linearCheckouts/100, 16))
	for i := range served {
		shopping.Go(func() {
			for !closing.Load() && !t.Failed() {
				served[i] = append(served[i], m.serveBuyer())
			}
		})
	}
	t.Cleanup(shopping.Wait)
	kills := m.disturb(*linearCheckouts)
	closing.Store(true)
	shopping.Wait()

	outcomes := map[string]int{}
	for _, b := range slices.Concat(served...) {
		if t.Failed() {
			return
		}
		if !porcupine.CheckOperations(salesModel(b.offers), b.history) {
			t.Fatalf("not linearizable: %+v\n%+v", b.offers, b.history)
		}
		b.checkCart()
		for _, o := range b.history {
			call := o.Input.(saleCall)
			outcomes[call.verb+": "+call.outcome]++
		}
	}
	t.Logf("%d checkouts, %d kills and partitions: %v", m.opened.Load(), kills, outcomes)
	if outcomes["complete: completed"] == 0 {
		t.Error("nothing was sold")
	}
}

// market is two regions of three nodes.
type market struct {
	*continents
	began  time.Time
	opened atomic.Int64
}

func newMarket(t *testing.T) *market {
	w, key := &continents{merchant: newMerchant(t), ledger: pgtest.New(t)}, gossip.GenerateKey().Text()
	w.eu = newSite(t, key, 3, w.args("--ledger-url", w.ledger, "--region", "eu")...)
	w.us = newSite(t, key, 3, w.args("--ledger-url", w.ledger, "--region", "us", "--join-wan", w.eu.machines[0].outside+wanPort)...)
	w.eu.url, w.us.url = pgtest.New(t), pgtest.New(t)
	w.start()
	return &market{continents: w, began: time.Now()}
}

// disturb brings on one fault after another until so many checkouts are opened, and returns in how many rounds.
func (m *market) disturb(checkouts int64) (rounds int) {
	goOn := func() {
		for enough := m.opened.Load() + min(checkouts/4, 250); m.opened.Load() < enough && !m.t.Failed(); {
			before := m.opened.Load()
			await(m.t, "a checkout is opened", func() bool { return m.opened.Load() > before || m.t.Failed() })
		}
	}
	for ; m.opened.Load() < checkouts && !m.t.Failed(); rounds++ {
		victim := anyOf(m.machines())
		for _, step := range []func(){m.cut, victim.kill, m.heal, func() { victim.start() }} {
			goOn()
			step()
		}
		victim.site.awaitLinked()
	}
	return rounds
}

func anyOf[T any](all []T) T { return all[rand.IntN(len(all))] }

func (m *market) anySite() *site { return anyOf([]*site{m.eu, m.us}) }

// request is sent to a node of a region, and then under the same key to any node, until one knows the cart and can tell.
func (m *market) request(in *site, method, path, body string, headers ...string) answer {
	ctx, cancel := context.WithTimeout(m.t.Context(), 2*time.Minute)
	defer cancel()
	headers = append([]string{"Idempotency-Key", cryptorand.Text()}, headers...)
	for pace := time.Tick(50 * time.Millisecond); ; in = m.anySite() {
		a, err := in.node(rand.IntN(3)).call(method, path, body, headers...)
		if err == nil && a.status != http.StatusServiceUnavailable && a.outcome() != "cart-not-found" {
			return a
		}
		if <-pace; ctx.Err() != nil || m.t.Failed() {
			m.t.Errorf("%s %s: %s, %v", method, path, a.body, err)
			return a
		}
	}
}

// outcome returns the name of a problem, or else the state of the cart or checkout.
func (a answer) outcome() string {
	return strings.TrimPrefix(a.problem.Type, "/problems/") + string(a.cart.State)
}

// A buyer's adds and sets each have a quantity of their own, a power of two, so quantities tell which of them count. A unitSet has
// a bit for each.
const (
	buyersSKUs   = "ABC"
	unitsOfALine = 13 // together within the limit of a line
)

func (a answer) units() (u unitSet) {
	for sku, quantity := range a.quantities() {
		u |= unitSet(quantity) << (unitsOfALine * strings.Index(buyersSKUs, sku))
	}
	return u
}

func lineUnits(line int) unitSet { return (1<<unitsOfALine - 1) << (unitsOfALine * line) }

// buyer is a person, and what her tabs were told.
type buyer struct {
	*market
	asGuest, own heldCart
	loggedIn     atomic.Bool
	writes       atomic.Int32

	ofGuest, sets, acknowledged, maybeRemoved, gone atomic.Uint64 // of units

	mu      sync.Mutex
	offers  []saleOffer
	history []porcupine.Operation
}

func (m *market) serveBuyer() *buyer {
	b := &buyer{market: m, own: heldCart{as: m.login(cryptorand.Text(), time.Hour)}}
	b.asGuest = heldByGuest(m.request(m.anySite(), "POST", "/v1/carts", `{"currency":"EUR"}`))
	b.own.id = m.request(m.anySite(), "GET", "/v1/me/cart?currency=EUR", "", b.own.as...).cart.ID
	var tabs sync.WaitGroup
	for range 3 {
		tabs.Go(func() {
			for i := 0; i < maxOffers/3 && !m.t.Failed(); i++ {
				b.act(m.anySite())
			}
		})
	}
	tabs.Wait()
	b.logIn(m.anySite())
	return b
}

// got reports whether an answer has the first of some outcomes, and fails the test where it has none of them.
func (b *buyer) got(a answer, outcomes ...string) bool {
	b.t.Helper()
	if !slices.Contains(outcomes, a.outcome()) {
		b.t.Errorf("none of %v: %d %s", outcomes, a.status, a.body)
	}
	return a.outcome() == outcomes[0]
}

func (b *buyer) act(in *site) {
	c := b.asGuest
	if b.loggedIn.Load() || rand.IntN(5) == 0 {
		c = b.own
	}
	switch n := rand.IntN(30); {
	case n == 0:
		b.logIn(in)
	case n < 9:
		b.close(in, anyOf([]string{"complete", "complete", "complete", "cancel"}))
	default:
		saw := b.request(in, "GET", c.path(), "", c.as...)
		if b.got(saw, "active", "cart-merged") && n < 26 {
			saw = b.write(in, c, saw)
		}
		if saw.units() != 0 && n > 12 {
			b.open(in, c, saw)
		}
	}
}

func (b *buyer) logIn(in *site) {
	b.loggedIn.Store(b.got(b.request(in, "POST", mergePath, b.asGuest.merging(), b.own.as...), "active"))
}

func (c heldCart) having(saw answer) []string {
	return append([]string{"Cart-Context", saw.header.Get("Cart-Context")}, c.as...)
}

// write adds, sets or removes, and returns what the tab sees then.
func (b *buyer) write(in *site, c heldCart, saw answer) answer {
	n := int(b.writes.Add(1)) - 1
	line, unit, quantity := n/unitsOfALine, unitSet(1)<<n, 1<<(n%unitsOfALine)
	if line >= len(buyersSKUs) {
		return saw
	}
	verb, headers, removes := "add", c.as, unitSet(0)
	if kind := rand.IntN(8); kind < 3 {
		if verb, headers, removes = "set", c.having(saw), saw.units()&lineUnits(line); kind == 0 {
			unit, quantity = 0, 0
		}
		b.sets.Or(unit)
		b.maybeRemoved.Or(removes)
	}
	if c.id == b.asGuest.id {
		b.ofGuest.Or(unit)
	}
	body := fmt.Sprintf(`{"operations":[{"type":%q,"sku":"%c","quantity":%d,"operation_id":"00000000-0000-4000-8000-%012d"}]}`,
		verb, buyersSKUs[line], quantity, n)
	for _, in := range anyOf([][]*site{{in}, {in}, {b.anySite(), in}}) { // as if an answer had been lost
		if b.got(b.request(in, "POST", c.path()+"/operations", body, headers...), "", "cart-merged") {
			b.acknowledged.Or(unit)
			b.gone.Or(removes)
		}
	}
	return b.request(in, "GET", c.path(), "", c.as...)
}

func (b *buyer) open(in *site, c heldCart, saw answer) {
	called := time.Since(b.began)
	a := b.request(in, "POST", c.path()+"/checkout", "", c.having(saw)...)
	if b.got(a, "open", "completed", "cancelled", "checkout-conflict", "cart-merged"); a.cart.ID == "" {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.offerOf(a.cart.ID) < 0 {
		b.offers = append(b.offers, saleOffer{id: a.cart.ID, units: saw.units(), hers: c.id == b.own.id, guests: saw.units()&b.ofGuest.Load() != 0})
		b.opened.Add(1)
	}
	b.record(saleCall{verb: "open", offer: b.offerOf(a.cart.ID)}, called, a, saw.units())
}

// close completes or cancels one of her last checkouts.
func (b *buyer) close(in *site, verb string) {
	b.mu.Lock()
	offers := b.offers
	b.mu.Unlock()
	if len(offers) == 0 {
		return
	}
	o, called := anyOf(offers[max(0, len(offers)-3):]), time.Since(b.began)
	a := b.request(in, "POST", "/v1/checkouts/"+o.id+"/"+verb, "", b.backEnd...)
	if b.got(a, "completed", "cancelled", "checkout-conflict", "checkout-closed") {
		b.gone.Or(o.units)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.record(saleCall{verb: verb, offer: b.offerOf(o.id)}, called, a, o.units)
}

// offerOf returns the number of a checkout, or -1. b.mu is locked.
func (b *buyer) offerOf(id string) int {
	return slices.IndexFunc(b.offers, func(o saleOffer) bool { return o.id == id })
}

// record adds an answer to the history. b.mu is locked.
func (b *buyer) record(call saleCall, called time.Duration, a answer, shown unitSet) {
	if a.cart.ID != "" && a.units() != shown {
		b.t.Errorf("the context showed %b: %s", shown, a.body)
	}
	if call.outcome, call.soldBy = a.outcome(), -1; a.problem.SoldBy != nil {
		call.soldBy = b.offerOf(*a.problem.SoldBy)
	}
	b.history = append(b.history, porcupine.Operation{Input: call, Call: int64(called), Return: int64(time.Since(b.began))})
}

// checkCart returns when all nodes show her cart alike, with what nobody bought or removed and nothing that somebody did.
func (b *buyer) checkCart() {
	gone := b.gone.Load()
	kept := b.acknowledged.Load() &^ (gone | b.maybeRemoved.Load())
	for line := range buyersSKUs {
		if sets := b.sets.Load() & lineUnits(line); bits.OnesCount64(sets) > 1 { // one may have lost to another
			kept &^= sets
		}
	}
	b.all(func(p *process) error {
		a, first := p.must("GET", b.own.path(), "", b.own.as...), b.eu.node(0).must("GET", b.own.path(), "", b.own.as...)
		if !same(a, first) || kept&^a.units() != 0 || gone&a.units() != 0 {
			return fmt.Errorf("%s lacks %b and still has %b: %s\nthe first node: %s", p.api, kept&^a.units(), gone&a.units(), a.body, first.body)
		}
		return nil
	})
}
