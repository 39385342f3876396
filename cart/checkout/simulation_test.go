package checkout_test

import (
	"flag"
	"fmt"
	"math"
	"math/bits"
	"reflect"
	"slices"
	"testing"
	"time"

	"cartd/cart"
	"cartd/cart/checkout"
	"cartd/cart/rules"
	"cartd/internal/testutil"
)

// In the simulation, one person shops in several tabs and both regions, as a guest and logged in. Meanwhile the regions
// are partitioned, nodes are killed, and the ledger responds late, drops requests, or commits without responding. A
// seed determines the whole run:
//
//	go test ./cart/checkout -run Simulation -seeds 5000
//	go test ./cart/checkout -run 'Simulation/^17$' -seeds 17
var seeds = flag.Int("seeds", testutil.UnderRace(4, testutil.Size(20, 100)), "how many runs TestSimulation makes")

// units is a bit set of adds and sets. Each write has a distinct power of two as its quantity, so a total shows which
// writes count, and the checks need no knowledge of dots or keys.
type units = int64

const maxWrites = 30

type simulation struct {
	*world
	guest, ada owner
	loggedIn   bool // a login was attempted, whether or not it succeeded
	cut, over  bool

	replaces     []units // for each write, the units of the line that its author saw and replaced
	sets         map[string]units
	acknowledged units
	removed      units // units that a write may have removed
	confirmed    map[event]bool
	outcomes     map[string]int

	started map[checkout.ID]int // the latest attempt that a response has reported as pending
	ended   map[checkout.ID]int // the latest attempt that a request may have failed or canceled
}

func TestSimulation(t *testing.T) {
	outcomes := map[string]int{}
	for _, seed := range testutil.Seeds(t, *seeds) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { simulate(t, seed, outcomes, (*simulation).browse) })
		if t.Failed() {
			break
		}
	}
	t.Log(outcomes)
	for _, outcome := range []string{
		"open ", "open checkout-conflict", "open checkout-unavailable", "cancel ", "cancel checkout-closed",
		"complete ", "complete checkout-conflict", "complete checkout-closed", "complete checkout-unavailable",
		"pay ", "pay payment-pending", "pay checkout-conflict", "fail ", "complete payment-pending", "complete while pending ", "cancel payment-pending",
	} {
		if testutil.DefaultSeeds() && outcomes["runs"] >= 100 && outcomes[outcome] == 0 {
			t.Errorf("no run had %q", outcome)
		}
	}
}

func TestSimulationIsDeterministic(t *testing.T) {
	var ledgers [2]*tables
	for i := range ledgers {
		t.Run("", func(t *testing.T) { ledgers[i] = simulate(t, 1, map[string]int{}, (*simulation).browse) })
	}
	if !reflect.DeepEqual(ledgers[0], ledgers[1]) {
		t.Error("two runs of one seed produced different ledgers")
	}
}

// simulate runs four browser tabs at once, and checks the result.
func simulate(t *testing.T, seed uint64, outcomes map[string]int, browse func(*simulation)) *tables {
	outcomes["runs"]++
	s := &simulation{
		world: newWorld(t, seed, checkout.Options{TTL: 3 * time.Second}), ada: customer("ada"),
		sets: map[string]units{}, confirmed: map[event]bool{}, outcomes: outcomes,
		started: map[checkout.ID]int{}, ended: map[checkout.ID]int{},
	}
	s.catalog = pricedAB
	s.guest, s.route = s.eu.guest(), s.unreliable
	s.exchange()
	faults := s.start(s.disturb)
	tab := func() { browse(s) }
	for _, join := range []func(){s.start(tab), s.start(tab), s.start(tab), s.start(tab)} {
		join()
	}
	s.over, s.route = true, prompt
	faults()
	s.sleep(latest) // wait for commits in flight
	for _, r := range s.ledger.rows {
		if s.started[r.ID] > s.ended[r.ID] {
			s.complete(s.eu, r.ID)
		}
	}
	if s.loggedIn {
		must(s.eu.logIn(s.guest, s.ada))
	}
	for range 50 { // clearing is guaranteed within five seconds
		s.exchange()
		s.sleep(100 * time.Millisecond)
	}
	s.checkCarts(s.checkLedger())
	return s.ledger
}

const latest = 2 * time.Second

func (s *simulation) unreliable(string) trip {
	if err := s.ledger.bothPending(s.now()); err != nil && !s.t.Failed() {
		s.t.Error(err)
	}
	t := trip{s.upTo(20 * time.Millisecond), s.upTo(20 * time.Millisecond)}
	switch s.rand.IntN(24) {
	case 0:
		t.request = s.upTo(latest)
	case 1:
		t.response = s.upTo(latest)
	case 2:
		t.request = never
	case 3:
		t.response = never
	}
	return t
}

func oneOf[T any](s *simulation, all ...T) T { return all[s.rand.IntN(len(all))] }

func (s *simulation) anywhere() *region { return oneOf(s, s.eu, s.us) }

func (s *simulation) disturb() {
	for ; !s.over; s.sleep(s.upTo(100 * time.Millisecond)) {
		switch n := s.rand.IntN(100); {
		case n == 0:
			r := s.anywhere()
			r.kill()
			r.boot()
		case n < 4:
			s.cut = !s.cut
		case !s.cut:
			s.anywhere().replicateTo(s.anywhere(), oneOf(s, s.guest, s.ada).cart)
		}
	}
}

// browse simulates a browser tab, which acts on a slightly stale view of the cart.
func (s *simulation) browse() {
	for range 25 {
		h, r := s.shopper()
		state, err := r.carts.Read(r.ctx, h.cart, h.access, nil)
		s.sleep(s.upTo(100 * time.Millisecond))
		switch n := s.rand.IntN(24); {
		case n == 0:
			s.logIn(r)
		case n < 9:
			s.settle(r, h)
		case err != nil:
		case n < 17:
			saw := viewOf(h.cart, state)
			s.open(r, checkout.OpenRequest{Cart: h.cart, Access: h.access, Context: contextOf(saw)}, saw.TotalQuantity)
		case len(s.replaces) < maxWrites:
			s.write(r, h, viewOf(h.cart, state))
		}
	}
}

// shopper chooses the cart and the region for a tab's next request.
func (s *simulation) shopper() (owner, *region) {
	r := s.anywhere()
	if otherDevice := s.rand.IntN(5) == 0; otherDevice != s.loggedIn {
		return s.ada, r
	}
	return s.guest, r
}

func (s *simulation) logIn(r *region) {
	s.loggedIn = true
	s.note("login", reason(r.logIn(s.guest, s.ada)))
}

// note counts the outcome of a request, and reports whether it succeeded.
func (s *simulation) note(request string, rejection rules.Reason) bool {
	s.outcomes[request+" "+string(rejection)]++
	return rejection == ""
}

func (s *simulation) write(r *region, h owner, saw *rules.View) {
	sku, unit := oneOf(s, "A", "A", "A", "A", "A", "B"), units(1)<<len(s.replaces)
	q := cart.Request{Cart: h.cart, Access: h.access, Steps: []rules.Step{{Command: add(sku, unit)}}}
	var replaces units
	at := []*region{r}
	switch n := s.rand.IntN(8); {
	case n < 4:
		if n == 0 {
			unit = 0 // a removal
		}
		if i := slices.IndexFunc(saw.Lines, func(l rules.LineView) bool { return l.SKU == sku }); i >= 0 {
			replaces = saw.Lines[i].Quantity
		}
		q.Context, q.Steps[0].Command = contextOf(saw), set(sku, unit)
		s.sets[sku] |= unit
	case n < 6: // with a retry in the other region
		q.Key, at = fmt.Sprint(unit), []*region{s.eu, s.us}
	}
	s.replaces, s.removed = append(s.replaces, replaces), s.removed|replaces
	for _, r := range at {
		if s.note("write", reason(r.carts.Execute(r.ctx, &q))) {
			s.acknowledged |= unit
		}
	}
}

// open sends q once or twice, and returns the checkout if there is one. It must offer exactly the units in want.
func (s *simulation) open(r *region, q checkout.OpenRequest, want units) (first checkout.ID) {
	q.Key = oneOf(s, "", fmt.Sprint(s.rand.Int()))
	for _, r := range oneOf(s, []*region{r}, []*region{r, s.anywhere()}) {
		switch o, err := r.Open(r.ctx, q); {
		case !s.note("open", reason(o, err)):
		case o.TotalQuantity != want:
			s.t.Errorf("unseen: %b is offered to a client that asked for %b", o.TotalQuantity, want)
		case q.Key != "" && first != (checkout.ID{}) && first != o.ID:
			s.t.Errorf("opened-twice: a key names %v and %v", first, o.ID)
		default:
			first = o.ID
		}
	}
	return first
}

// settle pays for, completes or cancels one of the most recent checkouts or one that is being paid, or fails
// its payment.
func (s *simulation) settle(r *region, h owner) {
	rows := s.ledger.rows
	if len(rows) == 0 {
		return
	}
	id := oneOf(s, rows[max(0, len(rows)-4):]...).ID
	if i := slices.IndexFunc(rows, func(r row) bool { return r.Pending(s.now()) }); i >= 0 && s.rand.IntN(3) == 0 {
		id = rows[i].ID
	}
	switch n := s.rand.IntN(10); {
	case n < 2:
		by := h.access
		if n == 0 {
			by, s.ended[id] = backEnd, math.MaxInt
		}
		if s.note("cancel", reason(r.Cancel(r.ctx, id, by))) {
			s.confirmed[event{id, checkout.Cancelled}] = true
		}
	case n < 4:
		if p, err := r.pay(id); s.note("pay", reason(p, err)) {
			s.started[id] = max(s.started[id], p.Attempt)
		}
	case n < 6 && s.started[id] > 0:
		s.ended[id] = max(s.ended[id], s.started[id])
		s.note("fail", reason(r.FailPayment(r.ctx, id, backEnd, s.started[id])))
	default:
		s.complete(r, id)
	}
}

func (s *simulation) complete(r *region, id checkout.ID) {
	attempt := s.started[id]
	rejection := reason(r.complete(id))
	if s.note("complete", rejection) {
		s.confirmed[event{id, checkout.Completed}] = true
	}
	if attempt > s.ended[id] && !s.note("complete while pending", rejection) && rejection != checkout.Unavailable {
		s.t.Errorf("refused: %v has the pending attempt %d, but got %s", id, attempt, rejection)
	}
}

// checkLedger verifies the ledger's invariants and returns the sold units.
func (s *simulation) checkLedger() (sold units) {
	var orders []order
	for _, r := range s.ledger.rows {
		for _, state := range []checkout.State{checkout.Open, checkout.Completed, checkout.Cancelled} {
			if s.confirmed[event{r.ID, state}] && state != r.State {
				s.t.Fatalf("lied: %v is %s, but was reported as %s", r.ID, r.State, state)
			}
			if n := s.ledger.countEvents(r.ID, state); n > 1 || (n == 1) != (state == checkout.Open || state == r.State) {
				s.t.Fatalf("outbox: %v is %s, and has %d events for %s", r.ID, r.State, n, state)
			}
		}
		if r.State != checkout.Completed {
			continue
		}
		if !r.cleared {
			s.t.Fatalf("uncleared: %v is not marked", r.ID)
		}
		o := s.ledger.order(r.ID, must(r.Checkout()).TotalQuantity)
		orders, sold = append(orders, o), sold|o.units
	}
	if err := soldTwice(orders, s.replaces); err != nil {
		s.t.Fatal(err)
	}
	return sold
}

func (s *simulation) checkCarts(sold units) {
	var left units
	holders := []owner{s.ada}
	if !s.loggedIn {
		holders = append(holders, s.guest)
	}
	for _, h := range holders {
		v := s.eu.view(h)
		equal(s.t, "convergence", linesOf(s.us.view(h)), linesOf(v))
		left |= v.TotalQuantity
	}
	if left&sold != 0 {
		s.t.Errorf("uncleared: %b is sold, and in the carts", left&sold)
	}
	missing := s.acknowledged &^ (left | sold | s.removed)
	for _, sets := range s.sets {
		if bits.OnesCount64(uint64(sets)) > 1 { // one set may have superseded another; TestModel checks which
			missing &^= sets
		}
	}
	if missing != 0 {
		s.t.Errorf("vanished: %b was neither sold nor removed", missing)
	}
}

// order is a completed checkout, with the positions of its opening and completion in the commit order.
type order struct {
	units             units
	opened, completed int
}

func (t *tables) order(id checkout.ID, u units) order {
	return order{u, slices.Index(t.changes, event{id, checkout.Open}), slices.Index(t.changes, event{id, checkout.Completed})}
}

// soldTwice returns an error if two orders contain the same unit, or if two orders that were open at the same time
// contain a unit and the set that replaced it.
func soldTwice(orders []order, replaces []units) error {
	for _, a := range orders {
		for _, b := range orders {
			if a != b && a.units&b.units != 0 {
				return fmt.Errorf("sold-twice: %b", a.units&b.units)
			}
			for i, replaced := range replaces {
				if a != b && a.opened < b.completed && b.opened < a.completed && a.units>>i&1 != 0 && b.units&replaced != 0 {
					return fmt.Errorf("sold-both: %b, and %b that was set in its place", b.units&replaced, 1<<i)
				}
			}
		}
	}
	return nil
}
