package rules

import (
	"bytes"
	"encoding/binary"
	"slices"

	"cartd/cart/rules/handoff"
	"cartd/crdt"
)

// Claim identifies the entries and terms (discount codes, note and back-end prices) that the sale of an offer uses up
// in a cart. It lists the events that were live under the offer's context, so it can be interpreted without
// checkpoints. It applies to any cart that has received some or all of those events.
type Claim struct {
	Keys  []SaleKey // keys of the sold entries, sorted
	Dots  crdt.Dots // dots of all entries that the shopper saw
	Terms crdt.Dots // dots of the discount codes that the shopper saw, the note, and back-end prices

	// Lines lists the sold lines if the offer had a selection, and is nil otherwise. Terms alone cannot identify their
	// prices, because a login writes the prices of several lines in one event. It is not a part of a claim's encoding.
	Lines []LineID `msgpack:"-"`
}

// SaleKey identifies a cart entry across all carts and regions, so that it can be sold only once. It is the entry's
// operation id, which retries share, or its dot if it has no operation id.
type SaleKey [16]byte

// Compare orders keys by their bytes.
func (k SaleKey) Compare(o SaleKey) int { return bytes.Compare(k[:], o[:]) }

// saleKeys returns a function that maps the dot of an entry of s to its sale keys: the entry's own key, followed by the
// ids recorded for the same operation in merged guest carts (see kindTwin).
func saleKeys(s *State) func(crdt.Dot) []SaleKey {
	records := make(map[crdt.Dot]crdt.Operation)
	for _, o := range s.Operations {
		if !o.Spent || kindOf(o) == kindTwin {
			records[o.Dot] = o
		}
	}
	return func(d crdt.Dot) []SaleKey {
		o, keyed := records[d]
		keys := []SaleKey{SaleKey(o.ID)}
		if !keyed {
			binary.BigEndian.PutUint64(keys[0][:], uint64(d.Replica))
			binary.BigEndian.PutUint64(keys[0][8:], d.Seq)
		}
		for d.Seq++; kindOf(records[d]) == kindTwin; d.Seq++ {
			keys = append(keys, SaleKey(records[d].ID))
		}
		return keys
	}
}

// claimOf returns the claim that a sale of the whole cart would make. It includes the entries of Set commands that a
// later Set supersedes; otherwise a region that has only the earlier Set could sell the line again.
func claimOf(s *State) (c Claim) {
	keysOf := saleKeys(s)
	for _, l := range s.Lines {
		shown := s.Quantity(l) > 0
		if shown && pricedByBackEnd(l.Registers) {
			c.Terms = append(c.Terms, l.Registers.Find(registerPrice).Stamp.Dot)
		}
		for _, e := range l.Counter {
			c.Dots = append(c.Dots, e.Dot)
			if shown && s.Counts(e.Dot) {
				c.Keys = append(c.Keys, keysOf(e.Dot)...)
			}
		}
	}
	for _, m := range s.Members {
		c.Terms = append(c.Terms, m.Dot)
	}
	if note := s.Registers.Find(registerNote); note != nil && !note.Deleted {
		c.Terms = append(c.Terms, note.Stamp.Dot)
	}
	slices.SortFunc(c.Keys, SaleKey.Compare)
	slices.SortFunc(c.Dots, crdt.Dot.Compare)
	slices.SortFunc(c.Terms, crdt.Dot.Compare)
	c.Terms = slices.Compact(c.Terms)
	return c
}

// Context returns the context of a client that has seen all claimed events.
func (c Claim) Context() *Context {
	dots := slices.Concat(c.Dots, c.Terms)
	slices.SortFunc(dots, crdt.Dot.Compare)
	var vv crdt.VV
	for i, d := range dots {
		if i+1 == len(dots) || dots[i+1].Replica != d.Replica {
			vv = append(vv, d)
		}
	}
	return &Context{summary: summary{vv: vv}, partial: true}
}

func (c Claim) has(key SaleKey) bool {
	_, found := slices.BinarySearchFunc(c.Keys, key, SaleKey.Compare)
	return found
}

// liveIn returns the dots of the entries and discount codes in s that c claims, including retries of claimed
// operations.
func (c Claim) liveIn(s *State) (live crdt.Dots) {
	keysOf := saleKeys(s)
	for _, l := range s.Lines {
		for _, e := range l.Counter {
			if slices.ContainsFunc(keysOf(e.Dot), c.has) || c.Dots.Has(e.Dot) {
				live = append(live, e.Dot)
			}
		}
	}
	for _, m := range s.Members {
		if c.Terms.Has(m.Dot) {
			live = append(live, m.Dot)
		}
	}
	slices.SortFunc(live, crdt.Dot.Compare)
	return live
}

// ClearSale returns the event that removes the sold entries, discount codes and note from a cart, or nil if there is
// nothing to change. The event also removes decrements that applied only to sold units, and ends back-end discounts
// that the sale used up. It is safe to call late, repeatedly, or in several regions. Like any write it extends the
// cart's lifetime, but it does not revive an expired cart.
func (by Editor) ClearSale(s *State, sold Claim) *crdt.Delta {
	e := &edit{Editor: by, state: s}
	claimed, times := sold.liveIn(s), eventTimesOf(s)
	live := slices.Clone(claimed)
	var discounted []*crdt.Line
	for _, l := range s.Lines {
		taken, remaining := splitSold(s, l, claimed)
		live = append(live, decrementsOfSold(s, times, taken, remaining)...)
		if e.usesUpDiscount(sold, l, remaining) {
			discounted = append(discounted, l)
		}
	}
	note := s.Registers.Find(registerNote)
	offered := note != nil && !note.Deleted && sold.Terms.Has(note.Stamp.Dot)
	record := orderRecord(s, sold)
	removesSomething := len(live) > 0 || len(discounted) > 0 || offered
	if !removesSomething && record == "" {
		return nil
	}
	event := by.event(s, s.Lifetime.Updated+1)
	alive := !by.Now.Expired(s.Lifetime)
	if alive {
		event.At = s.Lifetime.Updated.Next(by.Clock())
	}
	d := event.Cancel(s, live)
	if alive {
		prolong(s, event, d)
	}
	if offered {
		event.Retract(d, *note)
	}
	if record != "" {
		event.Write(d, record, "", false)
	}
	if len(claimed) > 0 {
		handoff.RecordSale(s, event, d)
	}
	for _, l := range discounted {
		e.endDiscount(d, l)
	}
	e.checkpoint(event, d)
	return d
}

// SaleKeys returns the sorted keys that a sale of the whole cart would claim.
func SaleKeys(s *State) []SaleKey { return claimOf(s).Keys }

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
	if sold.Lines != nil && !slices.Contains(sold.Lines, lineIDOf(l.Key)) {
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
