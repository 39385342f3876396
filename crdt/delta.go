package crdt

import (
	"errors"
)

// ErrGap is returned for a delta that needs events which the state does not hold. The full state
// of the delta's author always joins.
var ErrGap = errors.New("crdt: the delta depends on events that are missing from the state")

// Delta is what the events in the interval (Base, VV] did: the entries that are live by these
// events alone, the registers they wrote, and the dots that they cancelled and forgot. It says
// nothing of what its author knew besides. A full state is the delta with an empty base.
// [Almeida, Shoker, Baquero 2018, "Delta state replicated data types"]
type Delta struct {
	State          // VV is the end of the interval
	Base      VV   // what a state must hold for the delta to be joined
	Cancelled Dots // of entries and members, below Base or within the interval
	Forgotten Dots // of operation records
}

// covers reports whether d is one of the delta's events.
func (d *Delta) covers(dot Dot) bool {
	return dot.Seq <= d.VV.Get(dot.Replica) && dot.Seq > d.Base.Get(dot.Replica)
}

// kills reports whether an entry that only the other side of a merge has is dead by d: cancelled,
// or covered and not here.
func (d *Delta) kills(dot Dot) bool { return d.covers(dot) || d.Cancelled.Has(dot) }

// mayKill reports whether d can kill anything that a holds.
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

// Join returns the least state that holds what a and b hold. It is commutative, associative and
// idempotent.
func Join(a, b *State) *State {
	var z Delta
	z.merge(&Delta{State: *a}, &Delta{State: *b}, nil)
	return z.asState(a)
}

// Apply joins a delta into s. Applying a delta again changes nothing, and of several deltas the
// order does not matter, except that a delta which needs what s does not hold is refused with
// ErrGap. It returns s itself where d holds nothing new.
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
	z.merge(&Delta{State: *s}, d, nil)
	return z.asState(s), nil
}

// Adjoins reports whether d and o leave no gap between their events of any replica. Then their merge
// loses nothing: it can be joined wherever both can, in some order, and does the same.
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

// Within reports whether d has no event but those in the interval (base, end].
func (d *Delta) Within(base, end VV) bool {
	needed := cursor(d.Base)
	for _, e := range d.VV {
		if from := needed.get(e.Replica); from < e.Seq && (from < base.Get(e.Replica) || e.Seq > end.Get(e.Replica)) {
			return false
		}
	}
	return !d.Erased
}

// Newest returns the greatest timestamp in d. Who joins it goes on from there.
func (d *Delta) Newest() Timestamp {
	newest := max(d.Lifetime.Created, d.Lifetime.Updated)
	registers := func(r Registers) {
		for i := range r {
			newest = max(newest, r[i].Stamp.At)
		}
	}
	registers(d.Registers)
	for _, l := range d.Lines {
		newest = max(newest, l.First)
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

// Merge returns one delta for several: joining it does what joining a and then b does. It is a
// function of a and b alone, never of their author's present state.
func Merge(a, b *Delta) *Delta {
	z := new(Delta)
	z.merge(a, b, nil)
	return z
}

// Joiner joins states in storage that it uses again. The zero Joiner is ready to use.
type Joiner struct {
	a, b, z Delta
	lines   arena
}

// Join is like the function Join, but the result is valid only until the next call, shares lines
// with a and b, and has no order for display.
func (j *Joiner) Join(a, b *State) *State {
	j.lines.used = 0
	j.a, j.b = Delta{State: *a}, Delta{State: *b}
	j.z.merge(&j.a, &j.b, &j.lines)
	j.z.muted = j.z.Operations.muted(func(Dot) bool { return true })
	return &j.z.State
}
