package rules

import (
	"bytes"
	"encoding/binary"
	"slices"

	"cartd/crdt"
)

// Claim is what the sale of an offer takes out of a cart. It lists what was live under the offer's context, so it needs no
// checkpoint to be read, and is good for any cart that these events have reached, even if only some have.
type Claim struct {
	Keys  []SaleKey // of the entries that are sold; sorted
	Dots  crdt.Dots // of all entries that were seen
	Terms crdt.Dots // of the codes that were seen, and of the writes of the note and of back ends' own prices
}

// SaleKey names an entry in every cart and region: it is its operation id, which a retry has too, or else its dot.
type SaleKey [16]byte

// Compare orders keys by their bytes.
func (k SaleKey) Compare(o SaleKey) int { return bytes.Compare(k[:], o[:]) }

// saleKeys returns a function that tells the keys of each entry of s: its own, and those of its twins in guests' carts.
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

// claimOf returns the claim to all of a cart. An assignment that a later one hides is sold with it, or a region that has only
// the earlier one could sell the line again.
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

// Context returns the context of who has seen all that is claimed.
func (c Claim) Context() *Context {
	dots := slices.Concat(c.Dots, c.Terms)
	slices.SortFunc(dots, crdt.Dot.Compare)
	var vv crdt.VV
	for i, d := range dots {
		if i+1 == len(dots) || dots[i+1].Replica != d.Replica {
			vv = append(vv, d)
		}
	}
	return ContextOf(vv)
}

func (c Claim) has(key SaleKey) bool {
	_, found := slices.BinarySearchFunc(c.Keys, key, SaleKey.Compare)
	return found
}

// liveIn returns the entries and codes of s that are claimed. A retry of what is claimed is, too.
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

// ClearSale returns the event that takes what was sold out of a cart, or nil where none of it is there. It may be made late,
// twice, or in several regions. It prolongs the life of the cart like any write, but does not revive one that expired.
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
	if len(live) == 0 && len(discounted) == 0 && !offered {
		return nil
	}
	event := crdt.Event{Replica: by.Replica, At: s.Lifetime.Updated + 1}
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
	for _, l := range discounted {
		e.endDiscount(d, l)
	}
	e.checkpoint(event, d)
	return d
}
