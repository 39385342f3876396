//go:build e2e

package partition

import (
	"cmp"
	"context"
	cryptorand "crypto/rand"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math"
	"math/bits"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"cartd/gossip"
	"cartd/internal/testutil"
	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

var linearCheckouts = flag.Int64("checkouts", 40, "minimum number of checkouts that TestCheckoutsAreLinearizable opens")

// TestCheckoutsAreLinearizable checks concurrent checkouts against salesModel while nodes are killed and two regions
// are partitioned. Each buyer has three tabs that edit carts, log in, open, complete and cancel checkouts, and start
// and fail payment attempts at random nodes. Meanwhile, other shoppers compete for holds, as holdsModel specifies.
func TestCheckoutsAreLinearizable(t *testing.T) {
	harness.Build(t)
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
	var rushes [][]porcupine.Operation
	shopping.Go(func() {
		for !closing.Load() && !t.Failed() {
			rushes = append(rushes, runRush(t, m.random, m.asBackEnd))
		}
	})
	t.Cleanup(shopping.Wait)
	kills := m.injectFaults(*linearCheckouts)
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
	for _, history := range rushes {
		if !porcupine.CheckOperations(holdsModel, history) {
			t.Fatalf("holds are not linearizable: %+v", history)
		}
		for _, o := range history {
			call := o.Input.(holdCall)
			outcomes[call.verb+" with a hold: "+call.outcome]++
		}
	}
	t.Logf("%d checkouts, %d rushes, %d kills and partitions: %v", m.opened.Load(), len(rushes), kills, outcomes)
	if outcomes["pay with a hold: pending"] == 0 {
		t.Error("no hold was taken")
	}
	if outcomes["complete: completed"] == 0 {
		t.Error("nothing was sold")
	}
	if outcomes["pay: pending"] == 0 {
		t.Error("no payment was started")
	}
}

// market is a deployment of two regions with three nodes each.
type market struct {
	*twoRegions
	random *rand.Rand
	began  time.Time
	opened atomic.Int64
}

func newMarket(t *testing.T) *market {
	w, key := &twoRegions{Merchant: harness.NewMerchant(t), ledger: pgtest.New(t)}, gossip.GenerateKey().Text()
	products := filetest.New(t, "sku,price,currency\nA,1.00,EUR\nB,2.00,EUR\nC,3.00,EUR\n") // a payment needs a total
	w.eu = harness.NewSite(t, key, 3, w.Args("--ledger-url", w.ledger, "--products", products, "--region", "eu")...)
	w.us = harness.NewSite(t, key, 3, w.Args("--ledger-url", w.ledger, "--products", products, "--region", "us", "--join-wan", w.eu.Machines[0].Outside+harness.WANPort)...)
	w.eu.URL, w.us.URL = pgtest.New(t), pgtest.New(t)
	w.start()
	return &market{twoRegions: w, random: testutil.Rand(t), began: time.Now()}
}

// injectFaults repeats a partition, a kill, a heal and a restart until the given number of checkouts has been opened.
// It returns the number of rounds.
func (m *market) injectFaults(checkouts int64) (rounds int) {
	awaitProgress := func() {
		for enough := m.opened.Load() + min(checkouts/4, 250); m.opened.Load() < enough && !m.T.Failed(); {
			before := m.opened.Load()
			harness.Await(m.T, "a checkout is opened", func() bool { return m.opened.Load() > before || m.T.Failed() })
		}
	}
	for ; m.opened.Load() < checkouts && !m.T.Failed(); rounds++ {
		victim := anyOf(m.random, m.machines())
		for _, step := range []func(){m.cut, victim.Kill, m.heal, func() { victim.Start() }} {
			awaitProgress()
			step()
		}
		victim.Site.AwaitLinked()
	}
	return rounds
}

func anyOf[T any](random *rand.Rand, all []T) T { return all[random.IntN(len(all))] }

func (m *market) anySite() *harness.Site { return anyOf(m.random, []*harness.Site{m.eu, m.us}) }

// request sends a request to a random node of the given region. After an error, a 503 or cart-not-found, it retries
// with the same idempotency key in any region.
func (m *market) request(in *harness.Site, method, path, body string, headers ...string) harness.Response {
	return m.requestNotingLosses(func() {}, in, method, path, body, headers...)
}

// requestNotingLosses is like request, and calls lost after each try that may have taken effect without a definite response.
func (m *market) requestNotingLosses(lost func(), in *harness.Site, method, path, body string, headers ...string) harness.Response {
	ctx, cancel := context.WithTimeout(m.T.Context(), 2*time.Minute)
	defer cancel()
	headers = append([]string{"Idempotency-Key", cryptorand.Text()}, headers...)
	for pace := time.Tick(50 * time.Millisecond); ; in = m.anySite() {
		a, err := in.Node(m.random.IntN(3)).Call(method, path, body, headers...)
		if err == nil && a.Status != http.StatusServiceUnavailable && outcome(a) != "cart-not-found" {
			return a
		}
		if !errors.Is(err, syscall.ECONNREFUSED) && outcome(a) != "upgrade-pending" {
			lost()
		}
		<-pace
		if ctx.Err() != nil || m.T.Failed() {
			m.T.Errorf("%s %s: %s, %v", method, path, a.Body, err)
			return a
		}
	}
}

// outcome returns the response's problem type, or else the state of its cart, checkout or payment attempt.
func outcome(a harness.Response) string {
	return strings.TrimPrefix(a.Problem.Type, "/problems/") + string(a.Cart.State)
}

// Each add or set of a buyer uses a distinct power of two as its quantity, so a line's quantity shows which writes it
// includes. A unitSet has one bit per write.
const (
	buyersSKUs   = "ABC"
	unitsOfALine = 13 // writes per line; their sum stays within a line's quantity limit
)

func units(a harness.Response) (u unitSet) {
	for sku, quantity := range a.Quantities() {
		u |= unitSet(quantity) << (unitsOfALine * strings.Index(buyersSKUs, sku))
	}
	return u
}

func lineUnits(line int) unitSet { return (1<<unitsOfALine - 1) << (unitsOfALine * line) }

// buyer is one shopper, and the history of responses that the shopper's tabs received.
type buyer struct {
	*market
	asGuest, own harness.HeldCart
	loggedIn     atomic.Bool
	writes       atomic.Int32

	ofGuest, sets, acknowledged, maybeRemoved, gone atomic.Uint64 // each is a unitSet

	mu      sync.Mutex
	offers  []saleOffer
	paying  map[int]uint8 // by offer, the attempt that was last reported as pending
	history []porcupine.Operation
}

func (m *market) serveBuyer() *buyer {
	b := &buyer{market: m, paying: map[int]uint8{}, own: harness.HeldCart{As: m.Login(cryptorand.Text(), time.Hour)}}
	b.asGuest = harness.HeldByGuest(m.request(m.anySite(), "POST", "/v1/carts", `{"currency":"EUR"}`))
	b.own.ID = m.request(m.anySite(), "GET", "/v1/me/cart?currency=EUR", "", b.own.As...).Cart.ID
	var tabs sync.WaitGroup
	for range 3 {
		tabs.Go(func() {
			for i := 0; i < maxOffers/3 && !m.T.Failed(); i++ {
				b.act(m.anySite())
			}
		})
	}
	tabs.Wait()
	for offer := range maps.Clone(b.paying) {
		b.call(m.anySite(), saleCall{verb: "complete", offer: offer})
	}
	b.logIn(m.anySite())
	return b
}

// got reports whether the response's outcome is outcomes[0]. It fails the test if the outcome is not in outcomes at
// all.
func (b *buyer) got(a harness.Response, outcomes ...string) bool {
	b.T.Helper()
	if !slices.Contains(outcomes, outcome(a)) {
		b.T.Errorf("want one of %v, got %d %s", outcomes, a.Status, a.Body)
	}
	return outcome(a) == outcomes[0]
}

func (b *buyer) act(in *harness.Site) {
	c := b.asGuest
	if b.loggedIn.Load() || b.random.IntN(5) == 0 {
		c = b.own
	}
	switch n := b.random.IntN(36); {
	case n == 0:
		b.logIn(in)
	case n < 9 || n >= 30:
		b.settle(in, anyOf(b.random, []string{"complete", "complete", "complete", "cancel", "pay", "pay", "pay", "fail"}))
	default:
		saw := b.request(in, "GET", c.Path(), "", c.As...)
		if b.got(saw, "active", "cart-merged") && n < 26 {
			saw = b.write(in, c, saw)
		}
		if units(saw) != 0 && n > 12 {
			b.open(in, c, saw)
		}
	}
}

func (b *buyer) logIn(in *harness.Site) {
	b.loggedIn.Store(b.got(b.request(in, "POST", harness.MergePath, b.asGuest.Merging(), b.own.As...), "active"))
}

func withContext(c harness.HeldCart, saw harness.Response) []string {
	return append([]string{"Cart-Context", saw.Header.Get("Cart-Context")}, c.As...)
}

// write performs a random add, set or removal, and returns the cart as the tab reads it afterwards.
func (b *buyer) write(in *harness.Site, c harness.HeldCart, saw harness.Response) harness.Response {
	n := int(b.writes.Add(1)) - 1
	line, unit, quantity := n/unitsOfALine, unitSet(1)<<n, 1<<(n%unitsOfALine)
	if line >= len(buyersSKUs) {
		return saw
	}
	verb, headers, removes := "add", c.As, unitSet(0)
	if kind := b.random.IntN(8); kind < 3 {
		verb, headers, removes = "set", withContext(c, saw), units(saw)&lineUnits(line)
		if kind == 0 {
			unit, quantity = 0, 0
		}
		b.sets.Or(unit)
		b.maybeRemoved.Or(removes)
	}
	if c.ID == b.asGuest.ID {
		b.ofGuest.Or(unit)
	}
	body := fmt.Sprintf(`{"operations":[{"type":%q,"sku":"%c","quantity":%d,"operation_id":"00000000-0000-4000-8000-%012d"}]}`,
		verb, buyersSKUs[line], quantity, n)
	for _, in := range anyOf(b.random, [][]*harness.Site{{in}, {in}, {b.anySite(), in}}) { // sometimes sent twice, as if a response had been lost
		if b.got(b.request(in, "POST", c.Path()+"/operations", body, headers...), "", "cart-merged") {
			b.acknowledged.Or(unit)
			b.gone.Or(removes)
		}
	}
	return b.request(in, "GET", c.Path(), "", c.As...)
}

func (b *buyer) open(in *harness.Site, c harness.HeldCart, saw harness.Response) {
	called := time.Since(b.began)
	a := b.request(in, "POST", c.Path()+"/checkout", "", withContext(c, saw)...)
	b.got(a, "open", "completed", "cancelled", "checkout-conflict", "cart-merged")
	if a.Cart.ID == "" {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.offerIndexLocked(a.Cart.ID) < 0 {
		b.offers = append(b.offers, saleOffer{id: a.Cart.ID, units: units(saw), customerCart: c.ID == b.own.ID, hasGuestUnits: units(saw)&b.ofGuest.Load() != 0})
		b.opened.Add(1)
	}
	b.recordLocked(saleCall{verb: "open", offer: b.offerIndexLocked(a.Cart.ID)}, called, a, units(saw))
}

// settle sends verb for a checkout that is being paid, or for one of the buyer's three most recent ones.
func (b *buyer) settle(in *harness.Site, verb string) {
	b.mu.Lock()
	offer := len(b.offers) - 1 - b.random.IntN(3)
	if paying := slices.Collect(maps.Keys(b.paying)); len(paying) > 0 && (verb == "fail" || b.random.IntN(3) == 0) {
		offer = anyOf(b.random, paying)
	}
	attempt := b.paying[offer]
	b.mu.Unlock()
	if offer >= 0 && (verb != "fail" || attempt > 0) {
		b.call(in, saleCall{verb: verb, offer: offer, attempt: attempt})
	}
}

// call pays for, completes or cancels a checkout, or fails its payment attempt.
func (b *buyer) call(in *harness.Site, c saleCall) {
	b.mu.Lock()
	o := b.offers[c.offer]
	b.mu.Unlock()
	route := cmp.Or(map[string]string{"pay": "payments", "fail": fmt.Sprintf("payments/%d/fail", c.attempt)}[c.verb], c.verb)
	called := time.Since(b.began)
	// Unlike the other requests, these two can have one effect in a lost try and another result in the retry.
	lost := func() {
		if c.verb != "pay" && c.verb != "complete" {
			return
		}
		if c.verb == "complete" {
			b.maybeRemoved.Or(o.units)
		}
		b.mu.Lock()
		defer b.mu.Unlock()
		b.history = append(b.history, porcupine.Operation{Input: saleCall{verb: c.verb, offer: c.offer, outcome: unknown}, Call: int64(called), Return: math.MaxInt64})
	}
	a := b.requestNotingLosses(lost, in, "POST", "/v1/checkouts/"+o.id+"/"+route, "", b.BackEnd...)
	if b.got(a, "completed", "cancelled", "pending", "failed", "checkout-conflict", "checkout-closed", "payment-pending") {
		b.gone.Or(o.units)
	}
	var named struct{ Attempt uint8 }
	if json.Unmarshal(a.Body, &named) == nil && c.verb != "fail" {
		c.attempt = named.Attempt
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if outcome(a) == "pending" {
		b.paying[c.offer] = c.attempt
	} else if outcome(a) != "payment-pending" {
		delete(b.paying, c.offer)
	}
	b.recordLocked(c, called, a, o.units)
}

// offerIndexLocked returns the index of a checkout in b.offers, or -1. The caller must hold b.mu.
func (b *buyer) offerIndexLocked(id string) int {
	return slices.IndexFunc(b.offers, func(o saleOffer) bool { return o.id == id })
}

// recordLocked appends a call and its response to the history. The caller must hold b.mu.
func (b *buyer) recordLocked(call saleCall, called time.Duration, a harness.Response, shown unitSet) {
	if a.Cart.ID != "" && units(a) != shown {
		b.T.Errorf("the checkout differs from the units %b of its context: %s", shown, a.Body)
	}
	call.outcome, call.rival = outcome(a), -1
	if rival := cmp.Or(a.Problem.SoldBy, a.Problem.CheckoutID); rival != nil {
		call.rival = b.offerIndexLocked(*rival)
	}
	b.history = append(b.history, porcupine.Operation{Input: call, Call: int64(called), Return: int64(time.Since(b.began))})
}

// checkCart waits until all nodes agree on the buyer's cart. The cart must contain every acknowledged unit that was
// neither sold nor removed, and no unit that was.
func (b *buyer) checkCart() {
	gone := b.gone.Load()
	kept := b.acknowledged.Load() &^ (gone | b.maybeRemoved.Load())
	for line := range buyersSKUs {
		if sets := b.sets.Load() & lineUnits(line); bits.OnesCount64(sets) > 1 { // one concurrent set may have overridden another
			kept &^= sets
		}
	}
	b.awaitAll(func(p *harness.Process) error {
		a, first := p.Must("GET", b.own.Path(), "", b.own.As...), b.eu.Node(0).Must("GET", b.own.Path(), "", b.own.As...)
		if !harness.SameCart(a, first) || kept&^units(a) != 0 || gone&units(a) != 0 {
			return fmt.Errorf("%s is missing units %b and has extra units %b: %s\nfirst node: %s", p.API, kept&^units(a), gone&units(a), a.Body, first.Body)
		}
		return nil
	})
}
