package checkout_test

import (
	"context"
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cespare/xxhash/v2"

	"cartd/cart"
	"cartd/cart/checkout"
	"cartd/cart/rules"
	"cartd/crdt"
	"cartd/internal/testutil"
)

// The model checker explores every order of a few writes, a login, openings, payment attempts, completions, clearings
// and deliveries in two regions, using the production Service and rules.
//
// The completing node always dies before it clears the cart, so clearing happens late, anywhere, or twice. Each state
// is also run to convergence, and compared with an oracle that knows only which writes each replica had seen. In each
// state, every checkout with a pending attempt must be able to complete. With a second line, a checkout may also select
// either line.
//
//	go test -tags e2e ./cart/checkout -run Model -v -model '2 as 2 0 2'
var model = flag.String("model", "", "bounds of TestModel: writes, their kinds (add, set, remove, keyed add, add to a second line: asrkb), checkouts, logins, and optionally payment attempts")

type bounds struct {
	writes            int
	kinds             string
	checkouts, logins int
	attempts          int
}

// selections returns the SKUs of the lines that a checkout may select. "" stands for the whole cart.
func (b bounds) selections() []string {
	if strings.Contains(b.kinds, "b") {
		return []string{"", "A", "B"}
	}
	return []string{""}
}

func TestModel(t *testing.T) {
	testutil.SkipUnlessLong(t)
	all := []string{"1 ask 2 1", "2 asrk 2 0", "1 a 2 1 1"}
	if *model != "" {
		all = []string{*model}
	} else if testutil.Race {
		all = []string{"2 k 1 0 1"}
	}
	checkModel(t, all...)
}

func TestModelOfSelections(t *testing.T) {
	testutil.SkipUnlessLong(t)
	if testutil.Race {
		checkModel(t, "2 ab 1 0")
		return
	}
	checkModel(t, "2 srb 1 0", "2 kb 2 0", "1 b 1 1")
}

// checkModel explores all states within each of the bounds, which have the syntax of the flag -model.
func checkModel(t *testing.T, all ...string) {
	for _, text := range all {
		var b bounds
		must(fmt.Sscan(text+" 0", &b.writes, &b.kinds, &b.checkouts, &b.logins, &b.attempts))
		first := firstHistory()
		first.carts = newShop(t).eu.carts
		if b.attempts > 0 {
			first.catalog = pricedAB
		}
		visited := map[uint64]bool{first.hash(): true}
		for todo := []*history{first}; len(todo) > 0; {
			h := todo[len(todo)-1]
			todo = todo[:len(todo)-1]
			if err := h.check(); err != nil {
				t.Fatalf("%v, after:%s", err, h.trace)
			}
			for _, next := range h.successors(b) {
				if hash := next.hash(); !visited[hash] {
					visited[hash], todo = true, append(todo, next)
				}
			}
		}
		t.Logf("%+v holds in %d states", b, len(visited))
	}
}

const guestCart, customerCart = 0, 1 // indexes of the two carts

// place identifies one cart in one region.
type place struct{ cart, region int }

var places = []place{{guestCart, 0}, {guestCart, 1}, {customerCart, 0}, {customerCart, 1}}

func (p place) id() rules.ID { return rules.ID{1, byte(p.cart)} }

func (p place) editor(now time.Time) rules.Editor {
	return rules.Editor{
		Replica: crdt.ReplicaID(10*p.cart + p.region + 1), Limits: limits, Now: rules.Moment{Time: now}, Clock: func() time.Time { return now },
	}
}

// history is a state of the model. A step works on a shallow copy, so it must replace shared data instead of modifying
// it.
type history struct {
	replicas [2][2]replica
	writes   []write // in timestamp order
	offers   []offer // one for each ledger row
	ledger   *tables
	carts    checkout.Carts // has none of the model's carts
	logins   int
	attempts int
	catalog  *rules.Catalogue
	trace    string
}

type replica struct {
	state *crdt.State
	seen  units // the writes that the replica has received
}

type write struct {
	cart       int
	kind       rune
	unit, seen units // a retry has the same unit as the first attempt
}

type offer struct {
	cart        int
	shown, seen units
	sold        *rules.Claim
	pending     int // the attempt that has started and not ended, according to the responses, or 0
}

func firstHistory() *history {
	ctx, touch := context.Background(), rules.Request{Steps: []rules.Step{{Command: rules.Touch{}}}}
	guest := replica{state: must(place{guestCart, 0}.editor(epoch).Create(ctx, "EUR", rules.Token{}, nil)).State}
	customerReplica := replica{state: must(place{customerCart, 0}.editor(epoch).Apply(ctx, rules.Blank("ada", "EUR", epoch), touch)).State}
	return &history{replicas: [2][2]replica{{guest, guest}, {customerReplica, customerReplica}}, ledger: new(tables).clone()}
}

func (h *history) at(p place) *replica { return &h.replicas[p.cart][p.region] }

// writesTo returns the writes to the line of a SKU, or all writes if sku is "".
func (h *history) writesTo(sku string) (all units) {
	for _, w := range h.writes {
		if sku == "" || (sku == "B") == (w.kind == 'b') {
			all |= w.unit
		}
	}
	return all
}

func (h *history) successors(b bounds) (all []*history) {
	try := func(what string, p place, step func(*history, place) bool) {
		if next := *h; step(&next, p) {
			next.trace += fmt.Sprintf("\n%+v: %s", p, what)
			all = append(all, &next)
		}
	}
	for _, p := range places {
		if p.cart == guestCart && b.logins == 0 {
			continue
		}
		try("receives the other region's state", p, (*history).deliver)
		for _, kind := range b.kinds {
			if len(h.writes) < b.writes {
				try("write "+string(kind), p, func(h *history, p place) bool { return h.write(p, kind) })
			}
		}
		if len(h.offers) < b.checkouts {
			for _, sku := range b.selections() {
				try("open "+sku, p, func(h *history, p place) bool { return h.open(p, sku) })
			}
		}
		if p.cart == customerCart && h.logins < b.logins {
			try("login", p, (*history).merge)
		}
		for i, o := range h.offers {
			if o.sold != nil && o.cart == p.cart {
				try(fmt.Sprint("clear of ", i), p, func(h *history, p place) bool { return h.clear(p, *o.sold) })
			} else if p == (place{o.cart, 0}) {
				try(fmt.Sprint("complete ", i), p, func(h *history, _ place) bool { return h.complete(i) })
				if o.pending > 0 {
					try(fmt.Sprint("fail ", i), p, func(h *history, _ place) bool { return h.fail(i) })
				} else if h.attempts < b.attempts {
					try(fmt.Sprint("pay ", i), p, func(h *history, _ place) bool { return h.pay(i) })
				}
			}
		}
	}
	return all
}

// Each of the following steps reports whether it changed anything.

func (h *history) apply(p place, d *crdt.Delta, seen units) bool {
	r := h.at(p)
	before := r.state
	if d != nil {
		*r = replica{must(before.Apply(d)), r.seen | seen}
	}
	return r.state != before
}

func (h *history) deliver(p place) bool {
	other := h.at(place{p.cart, 1 - p.region})
	return h.apply(p, &crdt.Delta{State: *other.state}, other.seen)
}

func (h *history) merge(p place) bool {
	h.logins++
	from := place{guestCart, p.region}
	return h.apply(p, must(p.editor(epoch).Merge(h.at(p).state, from.id(), h.at(from).state)).Delta, h.at(from).seen)
}

func (h *history) clear(p place, sold rules.Claim) bool {
	return h.apply(p, p.editor(epoch).ClearSale(h.at(p).state, sold), 0)
}

func (h *history) write(p place, kind rune) bool {
	w := write{cart: p.cart, kind: kind, unit: 1 << len(h.writes), seen: h.at(p).seen & h.writesTo("A")}
	q := rules.Request{Cart: p.id()}
	if kind == 'k' {
		q.Key = fmt.Sprint(p.cart)
		if i := slices.IndexFunc(h.writes, func(o write) bool { return o.kind == 'k' && o.cart == p.cart }); i >= 0 {
			w.unit = h.writes[i].unit
		}
	}
	commands := map[rune]rules.Command{'a': add("A", w.unit), 'k': add("A", w.unit), 's': set("A", w.unit), 'r': set("A", 0), 'b': add("B", w.unit)}
	q.Steps = []rules.Step{{Command: commands[kind]}}
	h.writes = append(slices.Clip(h.writes), w)
	by := p.editor(epoch.Add(time.Duration(len(h.writes)) * time.Second))
	by.Catalogue = h.catalog
	return h.apply(p, must(by.Apply(context.Background(), h.at(p).state, q)).Delta, w.unit)
}

func (h *history) open(p place, sku string) bool {
	before := *h.at(p)
	s := h.service(modelCarts{replica: h.at(p), clear: func(sold rules.Claim) { h.clear(p, sold) }})
	q := checkout.OpenRequest{Cart: p.id(), Context: contextOf(viewOf(p.id(), before.state))}
	if sku != "" {
		q = selecting(q, sku)
	}
	o, err := s.Open(context.Background(), q)
	if err == nil && o.Created {
		h.offers = append(h.offers, offer{cart: p.cart, shown: o.TotalQuantity, seen: before.seen & h.writesTo(sku)})
	}
	return o.Created || *h.at(p) != before
}

func (h *history) complete(i int) bool {
	s := h.service(modelCarts{clear: func(sold rules.Claim) { h.offers[i].sold, h.offers[i].pending = &sold, 0 }})
	return reason(s.Complete(context.Background(), h.ledger.rows[i].ID, backEnd, "", 0)) == ""
}

func (h *history) pay(i int) bool {
	c, _, err := h.service(modelCarts{}).StartPayment(context.Background(), h.ledger.rows[i].ID, backEnd)
	if reason(c, err) == "" {
		h.attempts, h.offers[i].pending = h.attempts+1, c.Payment.Attempt
	}
	return err == nil
}

func (h *history) fail(i int) bool {
	must(h.service(modelCarts{}).FailPayment(context.Background(), h.ledger.rows[i].ID, backEnd, h.offers[i].pending))
	h.offers[i].pending = 0
	return true
}

func (h *history) service(carts modelCarts) *checkout.Service {
	h.ledger, h.offers = h.ledger.clone(), slices.Clone(h.offers)
	carts.Carts = h.carts
	return checkout.New(checkout.Options{Carts: carts, Ledger: ledger{h.ledger, func(_ context.Context, _ string, transaction func()) error {
		transaction()
		return nil
	}}})
}

// modelCarts is a cart service that reads and clears one replica of the model instead of its own carts.
type modelCarts struct {
	checkout.Carts
	*replica
	clear func(rules.Claim)
}

func (modelCarts) Moment() rules.Moment      { return rules.Moment{Time: epoch} }
func (modelCarts) Scheduler() cart.Scheduler { return new(scheduler) }

func (c modelCarts) Read(context.Context, rules.ID, cart.Access, *rules.Context) (*crdt.State, error) {
	return c.state, nil
}

func (c modelCarts) ClearSale(_ context.Context, _ rules.ID, sold rules.Claim) (bool, error) {
	c.clear(sold)
	return true, nil
}

// hash identifies a model state. It ignores the trace and the checkout ids, which are random.
func (h *history) hash() uint64 {
	b := append(make([]byte, 0, 2<<10), byte(h.logins), byte(h.attempts))
	for _, p := range places {
		b = append(crdt.AppendState(b, h.at(p).state), byte(h.at(p).seen))
	}
	for _, w := range h.writes {
		b = append(b, byte(w.cart), byte(w.kind), byte(w.seen))
	}
	for i, r := range h.ledger.rows {
		o := h.ledger.order(r.ID, 0)
		b = append(append(b, r.Goods...), byte(h.offers[i].cart), byte(h.offers[i].seen), byte(o.opened), byte(o.completed))
		b = append(b, byte(r.Attempts.Started), byte(r.Attempts.Failed))
	}
	return xxhash.Sum64(b)
}

func (h *history) check() error {
	for i, o := range h.offers {
		if o.shown&^o.seen != 0 {
			return fmt.Errorf("unseen: checkout %d offers %b, but its shopper saw and selected %b", i, o.shown, o.seen)
		}
		if next := *h; o.pending > 0 && !next.complete(i) {
			return fmt.Errorf("refused: checkout %d has a pending attempt, but cannot be completed", i)
		}
	}
	if err := h.ledger.bothPending(epoch); err != nil {
		return err
	}
	var orders []order
	var gone units
	replaces := make([]units, len(h.writes))
	for i, w := range h.writes {
		if w.kind == 's' || w.kind == 'r' {
			replaces[i], gone = w.seen, gone|w.seen
		}
	}
	for i, o := range h.offers {
		if o.sold != nil {
			orders, gone = append(orders, h.ledger.order(h.ledger.rows[i].ID, o.shown)), gone|o.seen
		}
	}
	want, end := h.left(gone), *h
	end.settle()
	for _, p := range places {
		if got := viewOf(p.id(), end.at(p).state).TotalQuantity; got != want[p.cart] && (p.cart == customerCart || h.logins == 0) {
			return fmt.Errorf("oracle: %+v has %b in the end, want %b", p, got, want[p.cart])
		}
	}
	return soldTwice(orders, replaces)
}

// left is the oracle for the units left in each cart. Among the writes that no removal, set or sale has seen, all adds
// count, and so does the last set of each cart.
func (h *history) left(gone units) (left [2]units) {
	var lastSet [2]units
	for _, w := range h.writes {
		switch {
		case w.unit&gone != 0 || w.kind == 'r':
		case w.kind == 's':
			left[w.cart], lastSet[w.cart] = left[w.cart]&^lastSet[w.cart]|w.unit, w.unit
		default:
			left[w.cart] |= w.unit
		}
	}
	if h.logins > 0 {
		left[customerCart] |= left[guestCart]
	}
	return left
}

// settle runs replication, late merges and clearing until the state stops changing.
func (h *history) settle() {
	for before := ([2][2]replica{}); before != h.replicas; {
		before = h.replicas
		for _, p := range places {
			h.deliver(p)
			if from := (place{guestCart, p.region}); p.cart == customerCart && h.logins > 0 {
				h.apply(p, p.editor(epoch).Rejoin(h.at(p).state, from.id(), h.at(from).state), 0)
			}
			for _, o := range h.offers {
				if o.sold != nil && o.cart == p.cart {
					h.clear(p, *o.sold)
				}
			}
		}
	}
}
