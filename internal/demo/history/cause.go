package history

import (
	"slices"

	"cartd/cart/rules"
	"cartd/crdt"
)

// Cause is the reason for an event that no shopper requested directly.
type Cause string

// The possible causes.
const (
	Login Cause = "login" // the event came from a guest cart in a login merge
	Sale  Cause = "sale"  // the event cleared sold entries
)

// Sold records that the cart's current contents are being sold, so that their later removal is attributed to the sale.
func (r *Recorder) Sold(id rules.ID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if c := r.carts[id]; c != nil {
		c.sold = c.known
	}
}

// clearsSale reports whether s is a removal without an idempotency key that canceled only sold entries.
func (s *step) clearsSale() bool {
	return s.removes() && s.operation == crdt.OperationID{} &&
		!slices.ContainsFunc(s.canceled, func(d crdt.Dot) bool { return !s.request.sold.Has(d) })
}

// soldBefore reports whether s repeats the clearing of a sale. Any number of regions may clear the same sale.
func (tl *timeline) soldBefore(s *step) bool {
	sameSale := func(t *step) bool { return t.cause == Sale && slices.Equal(t.canceled, s.canceled) }
	return s.cause == Sale && slices.ContainsFunc(tl.steps, sameSale)
}

// merges reports whether the request brought a guest cart's events into the state s.
func (q *request) merges(s *crdt.State) bool {
	return slices.ContainsFunc(q.delta.VV, func(last crdt.Dot) bool { return q.made(last) && s.Origin(last.Replica) != "" })
}

// mergeSteps returns the steps of a login merge: the guest entries that no earlier merge brought in, and the merge's
// removals.
func (tl *timeline) mergeSteps(q *request) (steps []*step) {
	for _, l := range q.delta.Lines {
		for _, e := range l.Counter {
			if !tl.state.VV.Has(e.Dot) {
				steps = append(steps, entryStep(l.Key, e))
			}
		}
	}
	canceled, lines := tl.canceledEntries(q)
	for _, line := range lines {
		steps = append(steps, &step{dot: q.last(), kind: Remove, line: line, canceled: canceled[line], n: tl.units(canceled[line])})
	}
	tl.complete(q, steps)
	for _, s := range steps {
		s.cause = Login
	}
	return steps
}
