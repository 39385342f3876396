package history

import (
	"slices"
	"time"

	"cartd/cart"
	"cartd/crdt"
)

// tell tells what is known of a cart, and whether nothing is missing that its events need.
func (r *record) tell(id cart.ID, o Options) (h *History, whole bool) {
	z, whole := r.replay(o)
	h = &History{CartID: id.String(), Events: []Event{}, Lines: []Line{}, Receipt: z.receipt()}
	for _, d := range r.start.VV {
		h.Earlier += d.Seq
	}
	for i, s := range z.steps {
		h.Events = append(h.Events, z.event(i, s))
	}
	for l := range z.state.Ordered() {
		line, sku := cart.LineOf(l.Key)
		h.Lines = append(h.Lines, Line{
			LineItemID: line.String(), SKU: sku, Quantity: z.state.Quantity(l), Sentence: z.explain(l),
		})
	}
	return h, whole
}

func (z *story) event(i int, s *step) Event {
	e := Event{
		ID: s.id, Node: s.request.node, Region: s.region, At: s.request.at.UTC().Truncate(time.Millisecond),
		Kind: s.kind, Cause: s.cause, Quantity: s.n, After: z.parents(i), Cancels: []string{}, CancelledBy: []string{},
		Counts: s.counts, QuantityAfter: s.after, Seen: make(map[string]int64, len(s.request.seen)),
	}
	if s.line != "" {
		line, _ := cart.LineOf(s.line)
		text := line.String()
		e.LineItemID = &text
	}
	if s.alias != nil {
		e.Kind, e.AliasOf = Retry, &s.alias.id
	}
	for _, t := range z.steps {
		if s.cancelled.Has(t.dot) && t.line == s.line {
			e.Cancels = append(e.Cancels, t.id)
		}
		if t.cancelled.Has(s.dot) && t.line == s.line {
			e.CancelledBy = append(e.CancelledBy, t.id)
		}
	}
	for region, after := range s.request.seen {
		e.Seen[region] = after.Milliseconds()
	}
	return e
}

// parents returns the events that the author of a step had seen, without those that others of them had seen.
func (z *story) parents(i int) []string {
	s := z.steps[i]
	ids := []string{}
	var covered crdt.VV
	for k := i - 1; k >= 0 && !covered.Descends(s.saw); k-- {
		t := z.steps[k]
		if !s.sees(t) || covered.Has(t.dot) {
			continue
		}
		past := t.saw
		for ; ; k-- { // an event may be of several steps
			ids = append(ids, z.steps[k].id)
			if k == 0 || z.steps[k-1].dot != t.dot {
				break
			}
		}
		covered = covered.Join(past).Join(crdt.VV{t.dot})
	}
	slices.Reverse(ids)
	return ids
}
