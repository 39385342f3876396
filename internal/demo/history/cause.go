package history

import (
	"slices"

	"cartd/cart"
	"cartd/crdt"
)

// Cause is why an event was made that no shopper asked for.
type Cause string

// The causes of events.
const (
	Login Cause = "login" // it came with a guest's cart
	Sale  Cause = "sale"  // it took out what was bought
)

// Sold takes note that what a cart holds is being bought, which a node then takes out.
func (r *Recorder) Sold(id cart.ID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if c := r.carts[id]; c != nil {
		c.sold = c.known
	}
}

// clearsSale reports whether a step took out nothing but what was there at a sale, and under no key of a client's.
func (s *step) clearsSale() bool {
	return s.removes() && s.operation == crdt.OperationID{} &&
		!slices.ContainsFunc(s.canceled, func(d crdt.Dot) bool { return !s.request.sold.Has(d) })
}

// soldBefore reports whether a step repeats the clearing of a sale, which any number of regions may do.
func (tl *timeline) soldBefore(s *step) bool {
	return s.cause == Sale && slices.ContainsFunc(tl.steps, func(t *step) bool { return t.cause == Sale && slices.Equal(t.canceled, s.canceled) })
}

// merges reports whether a request brought events of a guest's cart into the state s.
func (q *request) merges(s *crdt.State) bool {
	return slices.ContainsFunc(q.delta.VV, func(last crdt.Dot) bool { return q.made(last) && s.Origin(last.Replica) != "" })
}

// brought returns the steps of a login merge: the guest's entries that no other merge has brought, and what it took out.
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
