//go:build e2e

package partition

import (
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
	soldBy  int
}

// sales is the state of the sequential model, as a single central server would keep it.
type sales struct {
	opened, completed, canceled offerSet
	before                      [maxOffers]offerSet // for each offer, the offers that were completed before it was opened
	sold                        unitSet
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
	o, this, since := offers[c.offer], offerSet(1)<<c.offer, s.completed&^s.before[c.offer]
	switch {
	case s.opened&this == 0:
		s.opened, s.before[c.offer] = s.opened|this, s.completed
		return c.verb == "open" && o.units&s.sold == 0
	case s.completed&this != 0:
		return c.outcome == map[string]string{"open": "completed", "complete": "completed", "cancel": "checkout-closed"}[c.verb]
	case s.canceled&this != 0:
		return c.outcome == map[string]string{"open": "cancelled", "complete": "checkout-closed", "cancel": "cancelled"}[c.verb]
	case c.verb == "open":
		return c.outcome == "open"
	case c.verb == "cancel":
		s.canceled |= this
		return c.outcome == "cancelled"
	case c.outcome == "checkout-conflict":
		return c.soldBy >= 0 && since>>c.soldBy&1 != 0
	}
	for i, rival := range offers {
		if since>>i&1 != 0 && (rival.customerCart && o.customerCart || rival.hasGuestUnits && o.hasGuestUnits) {
			return false
		}
	}
	s.completed, s.sold = s.completed|this, s.sold|o.units
	return c.outcome == "completed"
}

func TestSalesModelRejectsIllegalHistories(t *testing.T) {
	offers := []saleOffer{{units: 1, customerCart: true}, {units: 2, customerCart: true}, {units: 3, customerCart: true}}
	open := func(i int) saleCall { return saleCall{verb: "open", offer: i, outcome: "open"} }
	sell := func(i int) saleCall { return saleCall{verb: "complete", offer: i, outcome: "completed"} }
	for name, calls := range map[string][]saleCall{
		"two tabs, two orders":      {open(0), open(1), sell(0), sell(1)},
		"an offer of sold units":    {open(0), sell(0), open(2)},
		"a conflict without a race": {open(0), sell(0), open(1), {"complete", 1, "checkout-conflict", 0}},
		"sold after cancellation":   {open(0), {verb: "cancel", outcome: "cancelled"}, sell(0)},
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
