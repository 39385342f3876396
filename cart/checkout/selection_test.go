package checkout_test

import (
	"fmt"
	"testing"
	"time"

	"cartd/cart"
	"cartd/cart/checkout"
	"cartd/cart/rules"
	"cartd/internal/testutil"
)

// selecting returns q with the lines of the given SKUs selected.
func selecting(q checkout.OpenRequest, skus ...string) checkout.OpenRequest {
	for _, sku := range skus {
		id, _ := rules.LineOf(sku)
		q.Selection = append(q.Selection, id)
	}
	return q
}

// A region that has not heard of a partial sale must not offer its code again with the other lines.
func TestPartialSaleUsesUpTheCodesInEveryRegion(t *testing.T) {
	w := newShop(t)
	h := w.eu.guest(add("A", 1), add("B", 2), rules.PutCode{Code: "ONCE"})
	w.exchange()
	stale := w.us.look(h)
	must(w.eu.complete(must(w.eu.Open(w.eu.ctx, selecting(stale, "A"))).ID))

	equal(t, "opening the stale cart", reason(w.us.Open(w.us.ctx, selecting(stale, "B"))), checkout.Conflict)
	w.us.shows(h, "B=2")
	equal(t, "codes", len(must(w.us.Open(w.us.ctx, selecting(w.us.look(h), "B"))).Codes), 0)
}

func TestEmptySelectionIsInvalid(t *testing.T) {
	r := newShop(t).eu
	q := r.look(r.guest(add("A", 1)))
	q.Selection = []rules.LineID{}
	equal(t, "opening", reason(r.Open(r.ctx, q)), rules.Invalid)
}

// TestSelectionSimulation checks that any sequence of partial purchases, concurrent adds, logins and retries sells each
// unit at most once, and loses none. It has the faults, the checks and the flags of TestSimulation. Its shoppers remove
// nothing, so every acknowledged unit must end up in exactly one order or in the cart.
func TestSelectionSimulation(t *testing.T) {
	outcomes := map[string]int{}
	for _, seed := range testutil.Seeds(t, *seeds) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { simulate(t, seed, outcomes, (*simulation).buyInParts) })
		if t.Failed() {
			break
		}
	}
	t.Log(outcomes)
	for _, outcome := range []string{"partial sale", "login ", "open checkout-conflict", "complete checkout-conflict", "complete checkout-unavailable"} {
		if testutil.DefaultSeeds() && outcomes["runs"] >= 20 && outcomes[outcome] == 0 {
			t.Errorf("no run had %q", outcome)
		}
	}
}

// buyInParts simulates a browser tab that adds to four lines, and buys some of them at a time.
func (s *simulation) buyInParts() {
	for range 20 {
		h, r := s.shopper()
		state, err := r.carts.Read(r.ctx, h.cart, h.access, nil)
		s.sleep(s.upTo(100 * time.Millisecond))
		switch n := s.rand.IntN(24); {
		case n == 0:
			s.logIn(r)
		case n < 4:
			s.settle(r, h)
		case err != nil:
		case n < 17:
			s.buySome(r, h, viewOf(h.cart, state))
		case len(s.replaces)+2 <= maxWrites:
			s.addTwo(r, h)
		}
	}
}

// addTwo makes two adds in one request, so that lines share an idempotency key. It may retry in the other region.
func (s *simulation) addTwo(r *region, h owner) {
	q := cart.Request{Cart: h.cart, Access: h.access}
	var added units
	for range 2 {
		c := add(oneOf(s, "A", "B"), 1<<len(s.replaces))
		c.Line.Options = []rules.Pair{{Name: "size", Value: oneOf(s, "S", "L")}}
		q.Steps = append(q.Steps, rules.Step{Command: c})
		s.replaces = append(s.replaces, 0)
		added |= c.Quantity
	}
	regions := oneOf(s, []*region{r}, []*region{s.eu, s.us})
	if len(regions) > 1 {
		q.Key = fmt.Sprint(added)
	}
	for _, r := range regions {
		if s.note("write", reason(r.carts.Execute(r.ctx, &q))) {
			s.acknowledged |= added
		}
	}
}

// buySome opens a checkout for a random selection, or for the whole cart if it draws no line. It may then complete it twice.
func (s *simulation) buySome(r *region, h owner, saw *rules.View) {
	var lines []rules.LineID
	var selected units
	for _, l := range saw.Lines {
		if oneOf(s, true, false) {
			lines = append(lines, l.ID)
			selected |= l.Quantity
		}
	}
	if lines == nil {
		selected = saw.TotalQuantity
	}
	id := s.open(r, checkout.OpenRequest{Cart: h.cart, Access: h.access, Context: contextOf(saw), Selection: lines}, selected)
	if id == (checkout.ID{}) {
		return
	}
	for range s.rand.IntN(3) {
		s.complete(s.anywhere(), id)
	}
	if selected != saw.TotalQuantity && s.confirmed[event{id, checkout.Completed}] {
		s.outcomes["partial sale"]++
	}
}
