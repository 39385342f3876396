package rules

import (
	"slices"

	"cartd/crdt"
)

// splitSold partitions the entries of line l into the sold ones, whose dots are in claimed, and the remaining ones,
// which the offer had not seen. It omits retries that do not count.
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

// eventTimes maps the events that have an operation id to their timestamps.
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

// before reports whether event a is known to precede event b. A cart does not record what each event had observed, so
// the result is often false in both directions.
func (t eventTimes) before(a, b crdt.Dot) bool {
	if a.Replica == b.Replica {
		return a.Seq < b.Seq
	}
	return t[a] != 0 && t[a] < t[b]
}

// decrementsOfSold returns the dots of the decrements in remaining, a line's unsold entries, that applied only to sold
// units. If they stayed in the cart, they would cancel out later adds. If the order of a decrement and a remaining add
// is unknown, the add wins and the decrement is returned, unless it was made in a different cart than the sold units.
func decrementsOfSold(s *State, times eventTimes, sold, remaining crdt.Counter) (dots crdt.Dots) {
	var units int64
	origins := make(map[string]bool)
	for _, e := range sold {
		units += e.N
		origins[s.Origin(e.Dot.Replica)] = true
	}
	adds := without(remaining, func(e crdt.Entry) bool { return e.N < 0 })
	adds = slices.CompactFunc(adds, func(a, b crdt.Entry) bool { return a.Dot.Replica == b.Dot.Replica }) // keep each replica's first add
	for _, e := range remaining {
		if e.N > 0 || -e.N > units {
			continue
		}
		sameCart := origins[s.Origin(e.Dot.Replica)]
		counted := func(add crdt.Entry) bool {
			if separateCarts(s, times, e.Dot, add.Dot) {
				return false
			}
			if times.before(add.Dot, e.Dot) {
				return true
			}
			return !sameCart && !times.before(e.Dot, add.Dot)
		}
		if !slices.ContainsFunc(adds, counted) {
			dots = append(dots, e.Dot)
			units += e.N
		}
	}
	return dots
}

// separateCarts reports whether a decrement is known to have been made in a cart that did not contain the add. A guest
// cart never contains another cart's entries, and a customer cart contains a guest's entries only after the login
// merge.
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

// usesUpDiscount reports whether a sale ends the discount of line l, whose unsold entries are remaining. A discount is
// a back-end price below the price in the products file, or a back-end price of 0 if the file has none. If the catalog is
// the shop's endpoint, every back-end price counts as one. Only a sale that included that price can end it.
//
// The discount ends if a set or a decrement remains; otherwise a shopper could set the quantity during each payment and
// keep buying at that price forever. It also ends if nothing remains, because a set may be in flight. It stays if only
// adds remain and the price is not adjustable, because by default only a back end can add to such a line.
func (e *edit) usesUpDiscount(sold Claim, l *crdt.Line, remaining crdt.Counter) bool {
	if !pricedByBackEnd(l.Registers) || !sold.Terms.Has(l.Registers.Find(registerPrice).Stamp.Dot) {
		return false
	}
	onlyAdds := !slices.ContainsFunc(remaining, func(x crdt.Entry) bool { return x.Kind == crdt.Assignment || x.N < 0 })
	if len(remaining) > 0 && onlyAdds && !adjustable(l.Registers) {
		return false
	}
	price, _ := priceOf(l.Registers)
	if regular, listed := e.filePrice(l.Key); listed {
		return price < regular
	}
	return price == 0 || e.catalogs().isLive(l.Key)
}

// endDiscount adds a write to d that resets a line's price to that in the products file, or else deletes it.
// The write is dated one tick after the discount, so any later price wins.
func (e *edit) endDiscount(d *crdt.Delta, l *crdt.Line) {
	e.event = crdt.Event{Replica: e.Replica, At: l.Registers.Find(registerPrice).Stamp.At + 1}
	if regular, listed := e.filePrice(l.Key); listed {
		e.writePrice(d, l.Key, regular)
	} else {
		e.event.WriteLine(d, l.Key, registerPrice, "", true)
	}
}
