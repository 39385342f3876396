package rules

import (
	"slices"

	"cartd/crdt"
)

// This file is about the rest of a line: the entries that a sale leaves, because its offer had not seen them.

// split returns those entries of a line that count and are sold, and those that count and are not.
func splitSold(s *State, l *crdt.Line, claimed crdt.Dots) (sold, remaining crdt.Counter) {
	for _, e := range l.Counter {
		switch {
		case !s.Counts(e.Dot):
		case claimed.Has(e.Dot):
			sold = append(sold, e)
		default:
			remaining = append(remaining, e)
		}
	}
	return sold, remaining
}

// eventTimes are the times of those events of a cart that have an operation id.
type eventTimes map[crdt.Dot]crdt.Timestamp

func eventTimesOf(s *State) eventTimes {
	times := make(eventTimes)
	for _, o := range s.Operations {
		if !o.Spent {
			times[o.Dot] = o.At
		}
	}
	return times
}

// before reports whether a is known to have come before b. A cart does not keep what an event had seen, so often neither is.
func (t eventTimes) before(a, b crdt.Dot) bool {
	if a.Replica == b.Replica {
		return a.Seq < b.Seq
	}
	return t[a] != 0 && t[a] < t[b]
}

// decrementsOfSold returns the decrements among the rest of a line that counted only sold units: left behind, they would swallow
// later adds. In doubt the add wins, unless the decrement was made in another cart than those units.
func decrementsOfSold(s *State, times eventTimes, sold, remaining crdt.Counter) (dots crdt.Dots) {
	var units int64
	origins := make(map[string]bool)
	for _, e := range sold {
		units += e.N
		origins[s.Origin(e.Dot.Replica)] = true
	}
	adds := without(remaining, func(e crdt.Entry) bool { return e.N < 0 })
	adds = slices.CompactFunc(adds, func(a, b crdt.Entry) bool { return a.Dot.Replica == b.Dot.Replica }) // the first of each
	for _, e := range remaining {
		if e.N > 0 || -e.N > units {
			continue
		}
		sameCart := origins[s.Origin(e.Dot.Replica)]
		counted := func(add crdt.Entry) bool {
			return !separateCarts(s, times, e.Dot, add.Dot) && (times.before(add.Dot, e.Dot) || !sameCart && !times.before(e.Dot, add.Dot))
		}
		if !slices.ContainsFunc(adds, counted) {
			dots, units = append(dots, e.Dot), units+e.N
		}
	}
	return dots
}

// separateCarts reports whether a decrement is known to have been made in a cart that did not have an add. A guest's cart never has
// the entries of another cart, and a customer's cart has a guest's entries only after the login.
func separateCarts(s *State, times eventTimes, decrement, add crdt.Dot) bool {
	switch origin := s.Origin(decrement.Replica); {
	case origin == s.Origin(add.Replica):
		return false
	case origin != "":
		return true
	}
	login, _ := s.Adoption(add.Replica)
	return eventTimes{decrement: times[decrement], login.Dot: login.At}.before(decrement, login.Dot)
}

// usesUpDiscount reports whether a sale ends the price of a line: a back end's own that is below the catalogue's, or a gift. Else
// a shopper could set the quantity during each payment, and buy at that price for ever. The price also ends if the line is empty,
// because a set may be in flight. It stays if only adds remain, which by default only a back end can make to such a line.
func (e *edit) usesUpDiscount(sold Claim, l *crdt.Line, remaining crdt.Counter) bool {
	if !pricedByBackEnd(l.Registers) || !sold.Terms.Has(l.Registers.Find(registerPrice).Stamp.Dot) {
		return false
	}
	if len(remaining) > 0 && !slices.ContainsFunc(remaining, func(x crdt.Entry) bool { return x.Kind == crdt.Assignment || x.N < 0 }) {
		return false
	}
	price, _ := priceOf(l.Registers)
	if offer := e.catalogDetails(l.Key); offer != nil {
		return price < offer.UnitPrice.Amount
	}
	return price == 0
}

// endDiscount has the event d give a line the catalogue's price, or none. That is dated right after the discount, so any later
// price wins.
func (e *edit) endDiscount(d *crdt.Delta, l *crdt.Line) {
	e.event = crdt.Event{Replica: e.Replica, At: l.Registers.Find(registerPrice).Stamp.At + 1}
	if offer := e.catalogDetails(l.Key); offer != nil {
		e.writePrice(d, l.Key, offer.UnitPrice.Amount)
	} else {
		e.event.WriteLine(d, l.Key, registerPrice, "", true)
	}
}
