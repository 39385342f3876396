//go:build e2e

package partition

import (
	"cmp"
	"testing"

	"github.com/anishathalye/porcupine"
)

type (
	unitSet  = uint64 // one bit for each add or set of a buyer
	offerSet = uint64 // one bit for each checkout of a buyer
)

const maxOffers = 64

// saleOffer describes a checkout at the time it was opened.
type saleOffer struct {
	id                          string
	units                       unitSet
	customerCart, hasGuestUnits bool // opened on the customer cart; includes units from the guest cart
}

// saleCall is a request that concerns an offer, together with its outcome.
type saleCall struct {
	verb    string
	offer   int
	outcome string
	rival   int   // the offer that a rejection names, or -1
	attempt uint8 // the attempt that the request or the response names
}

// unknown is the outcome of a request without a definite response, which may take effect at any later time.
const unknown = "unknown"

// sales is the state of the sequential model, as a single central server would keep it.
type sales struct {
	opened, completed, canceled offerSet
	before                      [maxOffers]offerSet // for each offer, the offers that were completed before it was opened
	sold                        unitSet
	started, failed             [maxOffers]uint8 // for each offer, its latest attempt and its latest failed attempt
}

// salesModel returns the sequential specification of one buyer's checkouts.
func salesModel(offers []saleOffer) porcupine.Model {
	return porcupine.Model{
		Init: func() any { return sales{} },
		Step: func(state, call, _ any) (bool, any) {
			s := state.(sales)
			legal := s.step(offers, call.(saleCall))
			return legal, s
		},
	}
}

func (s *sales) step(offers []saleOffer, c saleCall) (legal bool) {
	o, this := offers[c.offer], offerSet(1)<<c.offer
	switch {
	case c.outcome == unknown: // it never returns, so the checker can put it last if it had no effect
		if s.opened&^(s.completed|s.canceled)&this != 0 && (s.pending(c.offer) || !s.blocked(offers, c.offer)) {
			s.claim(offers, c)
		}
		return true
	case s.opened&this == 0:
		s.opened, s.before[c.offer] = s.opened|this, s.completed
		return c.verb == "open" && o.units&s.sold == 0
	case c.verb == "fail":
		return s.fail(c)
	case s.completed&this != 0:
		return c.outcome == cmp.Or(map[string]string{"open": "completed", "complete": "completed"}[c.verb], "checkout-closed")
	case s.canceled&this != 0:
		return c.outcome == cmp.Or(map[string]string{"open": "cancelled", "cancel": "cancelled"}[c.verb], "checkout-closed")
	case c.verb == "open":
		return c.outcome == "open"
	case c.verb == "cancel":
		s.canceled |= this
		return c.outcome == "cancelled"
	case s.pending(c.offer): // nothing may refuse it
	case c.outcome == "checkout-conflict":
		return c.rival >= 0 && (s.completed&^s.before[c.offer])>>c.rival&1 != 0
	case c.outcome == "payment-pending":
		return c.rival >= 0 && s.pending(c.rival) && s.started[c.rival] == c.attempt
	case s.blocked(offers, c.offer):
		return false
	}
	s.claim(offers, c)
	if c.verb == "pay" {
		return c.outcome == "pending" && c.attempt == s.started[c.offer]
	}
	return c.outcome == "completed"
}

func (s *sales) pending(offer int) bool {
	return s.failed[offer] < s.started[offer] && (s.completed|s.canceled)>>offer&1 == 0
}

// blocked reports whether an offer that certainly conflicts with the given one is being paid, or was sold after the given
// one was opened.
func (s *sales) blocked(offers []saleOffer, offer int) bool {
	o, since := offers[offer], s.completed&^s.before[offer]
	for i, rival := range offers {
		if (since>>i&1 != 0 || s.pending(i)) && (rival.customerCart && o.customerCart || rival.hasGuestUnits && o.hasGuestUnits) {
			return true
		}
	}
	return false
}

// claim applies a successful call to pay or complete.
func (s *sales) claim(offers []saleOffer, c saleCall) {
	if c.verb == "pay" {
		s.started[c.offer] = s.failed[c.offer] + 1
	} else {
		s.completed, s.sold = s.completed|1<<c.offer, s.sold|offers[c.offer].units
	}
}

func (s *sales) fail(c saleCall) (legal bool) {
	switch {
	case c.attempt <= s.failed[c.offer]:
		return c.outcome == "failed"
	case s.completed>>c.offer&1 != 0:
		return c.outcome == "checkout-closed"
	case s.canceled>>c.offer&1 != 0:
		return c.outcome == "cancelled"
	}
	s.failed[c.offer] = c.attempt
	return c.outcome == "failed" && c.attempt == s.started[c.offer]
}

func TestSalesModelRejectsIllegalHistories(t *testing.T) {
	offers := []saleOffer{{units: 1, customerCart: true}, {units: 2, customerCart: true}, {units: 3, customerCart: true}}
	open := func(i int) saleCall { return saleCall{verb: "open", offer: i, outcome: "open"} }
	sell := func(i int) saleCall { return saleCall{verb: "complete", offer: i, outcome: "completed"} }
	pay := func(i int, attempt uint8) saleCall {
		return saleCall{verb: "pay", offer: i, outcome: "pending", attempt: attempt}
	}
	fail := saleCall{verb: "fail", outcome: "failed", attempt: 1}
	blocked := saleCall{"complete", 1, "payment-pending", 0, 1}
	for name, calls := range map[string][]saleCall{
		"two tabs, two orders":       {open(0), open(1), sell(0), sell(1)},
		"an offer of sold units":     {open(0), sell(0), open(2)},
		"a conflict without a race":  {open(0), sell(0), open(1), {"complete", 1, "checkout-conflict", 0, 0}},
		"sold after cancellation":    {open(0), {verb: "cancel", outcome: "cancelled"}, sell(0)},
		"two pending attempts":       {open(0), open(1), pay(0, 1), pay(1, 1)},
		"sold during a payment":      {open(0), open(1), pay(0, 1), blocked, sell(1)},
		"refused during its payment": {open(0), open(1), pay(1, 1), blocked},
		"blocked after a failure":    {open(0), open(1), pay(0, 1), fail, blocked},
		"an attempt issued twice":    {open(0), pay(0, 1), pay(0, 1), fail, pay(0, 1)},
		"paid after another sale":    {open(0), open(1), sell(0), pay(1, 1)},
	} {
		var history []porcupine.Operation
		for i, c := range calls {
			history = append(history, porcupine.Operation{Input: c, Call: int64(2 * i), Return: int64(2*i + 1)})
			if legal := porcupine.CheckOperations(salesModel(offers), history); legal != (i < len(calls)-1) {
				t.Errorf("%s, up to call %d: got linearizable = %v", name, i, legal)
			}
		}
	}
}
