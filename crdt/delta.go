package crdt

import (
	"errors"
)

// ErrGap is returned by [State.Apply] if the state is missing events that the delta depends on. To recover, join the
// full state of the delta's author, which always succeeds.
var ErrGap = errors.New("crdt: the delta depends on events that are missing from the state")

// Delta holds the effects of the events in the interval (Base, VV]: the entries that they added and did not cancel, the
// registers that they wrote, and the dots that they canceled or forgot. It contains nothing else from its author's
// state. A full state is a delta with an empty base.
//
// See Almeida, Shoker and Baquero, "Delta state replicated data types" (2018).
type Delta struct {
	State          // VV is the end of the interval
	Base      VV   // the events that a state must include before the delta can be applied
	Cancelled Dots // canceled entries and members, from Base or from the interval
	Forgotten Dots // dropped operation records
}

// covers reports whether dot is in d's interval.
func (d *Delta) covers(dot Dot) bool {
	return dot.Seq <= d.VV.Get(dot.Replica) && dot.Seq > d.Base.Get(dot.Replica)
}

// kills reports whether d removes the entry with the given dot, which only the other side of a merge contains. It does
// so if it cancels the dot, or if it covers the dot and yet has no such entry.
func (d *Delta) kills(dot Dot) bool { return d.covers(dot) || d.Cancelled.Has(dot) }

// mayKill reports whether d could remove any entry of a. If not, a merge can skip checking a's entries one by one.
func (d *Delta) mayKill(a *Delta) bool {
	if len(d.Cancelled) > 0 {
		return true
	}
	needed, held := cursor(d.Base), cursor(a.VV)
	for _, e := range d.VV {
		if min(e.Seq, held.get(e.Replica)) > needed.get(e.Replica) {
			return true
		}
	}
	return false
}

// Join returns the smallest state that includes all events of a and b. It is commutative, associative and idempotent.
func Join(a, b *State) *State {
	var z Delta
	z.merge(&Delta{State: *a}, &Delta{State: *b})
	return z.asState(a)
}

// Apply returns the join of s and d, or s itself if d contains no new events. It returns [ErrGap] if s does not include
// d's base. Apart from that, deltas can be applied in any order and any number of times with the same result.
func (s *State) Apply(d *Delta) (*State, error) {
	if s.Erased {
		return s, nil
	}
	if !d.Erased {
		if !s.VV.Descends(d.Base) {
			return nil, ErrGap
		}
		if s.VV.Descends(d.VV) {
			return s, nil
		}
	}
	var z Delta
	z.merge(&Delta{State: *s}, d)
	return z.asState(s), nil
}

// Adjoins reports whether the intervals of d and o touch or overlap for every replica that they have in common. If so,
// [Merge] loses nothing: the merged delta applies to any state to which both apply in some order, and has the same
// effect.
func (d *Delta) Adjoins(o *Delta) bool {
	if d.Erased || o.Erased {
		return true
	}
	aBase, bBase := cursor(d.Base), cursor(o.Base)
	for a, b := d.VV, o.VV; len(a) > 0 && len(b) > 0; {
		switch {
		case a[0].Replica < b[0].Replica:
			a = a[1:]
		case a[0].Replica > b[0].Replica:
			b = b[1:]
		default:
			r := a[0].Replica
			if aBase.get(r) > b[0].Seq || bBase.get(r) > a[0].Seq {
				return false
			}
			a, b = a[1:], b[1:]
		}
	}
	return true
}

// Within reports whether all of d's events are in the interval (base, end]. It returns false for a tombstone.
func (d *Delta) Within(base, end VV) bool {
	needed := cursor(d.Base)
	for _, e := range d.VV {
		from := needed.get(e.Replica)
		if from >= e.Seq { // d has no events of this replica
			continue
		}
		if from < base.Get(e.Replica) || e.Seq > end.Get(e.Replica) {
			return false
		}
	}
	return !d.Erased
}

// Newest returns the greatest timestamp in d, not counting the expiry. A replica that applies d should advance its
// clock to this value.
func (d *Delta) Newest() Timestamp {
	newest := max(d.Lifetime.Created, d.Lifetime.Updated, d.Horizon)
	registers := func(r Registers) {
		for i := range r {
			newest = max(newest, r[i].Stamp.At)
		}
	}
	registers(d.Registers)
	for _, l := range d.Lines {
		newest = max(newest, l.First, l.Floor)
		registers(l.Registers)
		for i := range l.Counter {
			newest = max(newest, l.Counter[i].At)
		}
	}
	for i := range d.Operations {
		newest = max(newest, d.Operations[i].At)
	}
	return newest
}

// Merge combines two deltas. Applying the result has the same effect as applying a and then b. The result depends only
// on a and b, never on the current state of their authors.
func Merge(a, b *Delta) *Delta {
	z := new(Delta)
	z.merge(a, b)
	return z
}
