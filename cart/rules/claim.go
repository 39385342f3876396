package rules

import (
	"bytes"
	"encoding/binary"
	"slices"

	"cartd/crdt"
)

// Claim identifies the entries and terms (discount codes, note and back-end prices) that the sale of an offer uses up
// in a cart. It lists the events that were live under the offer's context, so it can be interpreted without
// checkpoints. It applies to any cart that has received some or all of those events.
type Claim struct {
	Keys  []SaleKey // keys of the sold entries, sorted
	Dots  crdt.Dots // dots of all entries that the shopper saw
	Terms crdt.Dots // dots of the discount codes that the shopper saw, the note, and back-end prices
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
	for _, l := range discounted {
		e.endDiscount(d, l)
	}
	e.checkpoint(event, d)
	return d
}

// SaleKeys returns the sorted keys that a sale of the whole cart would claim.
func SaleKeys(s *State) []SaleKey { return claimOf(s).Keys }

// WireSelling is the first wire version whose nodes support quotes, totals, addresses, adjustable prices, extra tokens
// and payment attempts.
const WireSelling = 4

// ErrSellingPending rejects a request that needs [WireSelling] while some nodes do not support it.
var ErrSellingPending = &Error{
	Reason: UpgradePending,
	Detail: "this request uses a feature that some nodes do not support yet, so nothing was changed; retry after the upgrade",
}

// requireSelling returns [ErrSellingPending] unless all nodes support [WireSelling]. Older nodes keep the new registers
// but do not act on them: they would leave an address behind at a login or a reset, and reject an extra token.
func (by Editor) requireSelling() error {
	if by.Wire != nil && by.Wire() < WireSelling {
		return ErrSellingPending
	}
	return nil
}
