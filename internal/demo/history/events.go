package history

import (
	"slices"
	"time"

	"cartd/cart/rules"
	"cartd/crdt"
)

// history builds the cart's History. whole is false if a recorded event depends on events that the record lacks.
func (r *record) history(id rules.ID, o Options) (h *History, whole bool) {
	tl, whole := r.replay(o)
	h = &History{CartID: id.String(), Events: []Event{}, Lines: []Line{}, Receipt: tl.receipt()}
	for d := range r.start.VV.Latest() {
		h.Earlier += d.Seq
	}
	for i, s := range tl.steps {
		h.Events = append(h.Events, tl.event(i, s))
	}
	for l := range tl.state.Ordered() {
		line, sku := rules.LineOf(l.Key)
		h.Lines = append(h.Lines, Line{
			LineItemID: line.String(), SKU: sku, Quantity: tl.state.Quantity(l), Sentence: tl.explain(l),
		})
	}
	return h, whole
}

func (tl *timeline) event(i int, s *step) Event {
	e := Event{
		ID: s.id, Node: s.request.node, Region: s.region, At: s.request.at.UTC().Truncate(time.Millisecond),
		Kind: s.kind, Cause: s.cause, Quantity: s.n, After: tl.parents(i), Cancels: []string{}, CancelledBy: []string{},
		Counts: s.counts, QuantityAfter: s.after, Seen: make(map[string]int64, len(s.request.seen)),
	}
	if s.line != "" {
		line, _ := rules.LineOf(s.line)
		text := line.String()
		e.LineItemID = &text
	}
	if s.alias != nil {
		e.Kind, e.AliasOf = Retry, &s.alias.id
	}
	for _, t := range tl.steps {
		if s.canceled.Has(t.dot) && t.line == s.line {
			e.Cancels = append(e.Cancels, t.id)
		}
		if t.canceled.Has(s.dot) && t.line == s.line {
			e.CancelledBy = append(e.CancelledBy, t.id)
		}
	}
	for region, after := range s.request.seen {
		e.Seen[region] = after.Milliseconds()
	}
	return e
}

// parents returns the ids of the direct causal predecessors of step i: the events that its author had seen, minus those
// that another of these events had seen.
func (tl *timeline) parents(i int) []string {
	s := tl.steps[i]
	ids := []string{}
	var covered crdt.VV
	for k := i - 1; k >= 0 && !covered.Descends(s.saw); k-- {
		t := tl.steps[k]
		if !s.sees(t) || covered.Has(t.dot) {
			continue
		}
		past := t.saw
		for ; ; k-- { // one event may have several steps
			ids = append(ids, tl.steps[k].id)
			if k == 0 || tl.steps[k-1].dot != t.dot {
				break
			}
		}
		covered = covered.Join(past).Join(crdt.VV{t.dot})
	}
	slices.Reverse(ids)
	return ids
}
