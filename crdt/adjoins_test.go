package crdt

import (
	"bytes"
	"testing"

	"cartd/internal/testutil/property"

	"pgregory.net/rapid"
)

// chain draws a history of three authors who see some of each other's events, and returns the delta of each event.
func chain(t *rapid.T) (deltas []*Delta) {
	const authors = 3
	states := [authors]*State{{}, {}, {}}
	for i := range rapid.IntRange(1, 14).Draw(t, "events") {
		k := rapid.IntRange(0, authors-1).Draw(t, "author")
		if len(deltas) > 0 && rapid.Bool().Draw(t, "learns") {
			from := rapid.IntRange(0, authors-1).Draw(t, "from")
			states[k] = Join(states[k], states[from])
		}
		s := states[k]
		e := Event{Replica: ReplicaID(k + 1), At: s.Lifetime.Updated + 1 + Timestamp(i)}
		if rapid.IntRange(0, 3).Draw(t, "named") == 0 {
			e.Operation = OperationID{byte(rapid.IntRange(1, 3).Draw(t, "operation"))}
		}
		var d *Delta
		switch rapid.IntRange(0, 5).Draw(t, "command") {
		case 0, 1:
			d = e.Add(s, "A", 2)
		case 2:
			d = e.Assign(s, "A", 5)
		case 3:
			d = e.Decrement(s, "A", 1)
		case 4:
			d = e.Insert(s, "C")
		default:
			d = e.Remove(s, "A")
		}
		next, err := s.Apply(d)
		if err != nil {
			t.Fatal(err)
		}
		states[k], deltas = next, append(deltas, d)
	}
	return deltas
}

// applyAll applies the deltas in any order that avoids gaps, and reports whether all could be applied.
func applyAll(s *State, deltas ...*Delta) (*State, bool) {
	for len(deltas) > 0 {
		var left []*Delta
		for _, d := range deltas {
			next, err := s.Apply(d)
			if err != nil {
				left = append(left, d)
				continue
			}
			s = next
		}
		if len(left) == len(deltas) {
			return s, false
		}
		deltas = left
	}
	return s, true
}

// merged draws several adjoining deltas and merges them, as a holder of deltas would.
func merged(t *rapid.T, deltas []*Delta) *Delta {
	d := deltas[rapid.IntRange(0, len(deltas)-1).Draw(t, "first")]
	for range rapid.IntRange(0, 4).Draw(t, "merges") {
		if o := deltas[rapid.IntRange(0, len(deltas)-1).Draw(t, "next")]; d.Adjoins(o) {
			d = Merge(d, o)
		}
	}
	return d
}

func equalStates(a, b *State) bool {
	return bytes.Equal(AppendState(nil, a), AppendState(nil, b))
}

// If two adjoining deltas apply to a state in some order, their merge applies too and gives the same result. The merge
// covers exactly the events of both.
func TestAdjoiningDeltasMergeWithoutLoss(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		deltas := chain(t)
		a, b := merged(t, deltas), merged(t, deltas)
		if a.Adjoins(b) != b.Adjoins(a) {
			t.Fatal("Adjoins is not symmetric")
		}
		if !a.Adjoins(b) {
			return
		}
		m := Merge(a, b)
		for _, d := range []*Delta{a, b} {
			if !d.Within(m.Base, m.VV) {
				t.Fatalf("(%v, %v] is not within the merge (%v, %v]", d.Base, d.VV, m.Base, m.VV)
			}
		}
		receiver := new(State)
		for _, d := range deltas { // apply a random subset, skipping those with gaps
			if rapid.Bool().Draw(t, "received") {
				receiver, _ = applyAll(receiver, d)
			}
		}
		both, fit := applyAll(receiver, a, b)
		if !fit {
			return
		}
		at, err := receiver.Apply(m)
		if err != nil {
			t.Fatalf("both deltas apply to %v, but their merge (%v, %v] does not", receiver.VV, m.Base, m.VV)
		}
		if !equalStates(at, both) {
			t.Fatalf("the merge leads to %+v, both deltas to %+v", at, both)
		}
	})
}

// Merging across a gap would lose events, so Adjoins must be false for such deltas.
func TestDeltasWithAGapDoNotAdjoin(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		deltas := chain(t)
		a, b := merged(t, deltas), merged(t, deltas)
		m := Merge(a, b)
		if covers := a.Within(m.Base, m.VV) && b.Within(m.Base, m.VV); !covers && a.Adjoins(b) {
			t.Fatalf("(%v, %v] and (%v, %v] adjoin, but their merge is (%v, %v]", a.Base, a.VV, b.Base, b.VV, m.Base, m.VV)
		}
	})
	e := Event{Replica: 1, At: 1}
	s := new(State)
	var d [3]*Delta
	for i := range d {
		d[i] = e.Add(s, "A", 1)
		s, _ = s.Apply(d[i])
	}
	erased := &Delta{State: State{Erased: true}}
	for _, c := range []struct {
		name string
		a, b *Delta
		want bool
	}{
		{"neighbors", d[0], d[1], true},
		{"a gap", d[0], d[2], false},
		{"the same", d[1], d[1], true},
		{"one within the other", Merge(d[0], d[1]), d[0], true},
		{"erased", erased, d[2], true},
	} {
		if c.a.Adjoins(c.b) != c.want || c.b.Adjoins(c.a) != c.want {
			t.Errorf("%s: got %v, want %v", c.name, c.a.Adjoins(c.b), c.want)
		}
	}
}

// A delta is within an interval exactly if the interval contains each of its events.
func TestWithin(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		deltas := chain(t)
		d, o := merged(t, deltas), merged(t, deltas)
		want := true
		for _, e := range d.VV {
			for seq := d.Base.Get(e.Replica) + 1; seq <= e.Seq; seq++ {
				want = want && seq > o.Base.Get(e.Replica) && seq <= o.VV.Get(e.Replica)
			}
		}
		if got := d.Within(o.Base, o.VV); got != want {
			t.Fatalf("(%v, %v] within (%v, %v]: %v", d.Base, d.VV, o.Base, o.VV, got)
		}
		if want {
			if s, fit := applyAll(new(State), deltas...); !fit || !d.Within(nil, s.VV) {
				t.Fatal("the delta is not within the whole history")
			}
		}
	})
	if (&Delta{State: State{Erased: true}}).Within(nil, VV{{Replica: 1, Seq: 1}}) {
		t.Error("Within is true for a tombstone")
	}
}

// Newest finds the greatest timestamp in every part of a delta.
func TestNewest(t *testing.T) {
	s := new(State)
	const at, late = 100, 1000
	for name, make := range map[string]func() *Delta{
		"the update":   func() *Delta { return Event{Replica: 1, At: late}.Touch(s) },
		"the creation": func() *Delta { d := Event{Replica: 1, At: at}.Touch(s); d.Lifetime.Created = late; return d },
		"a register": func() *Delta {
			d := Event{Replica: 1, At: at}.Touch(s)
			Event{Replica: 1, At: late}.Write(d, "n", "v", false)
			return d
		},
		"a register of a line": func() *Delta {
			d := Event{Replica: 1, At: at}.Touch(s)
			Event{Replica: 1, At: late}.WriteLine(d, "A", "n", "v", false)
			return d
		},
		"the first timestamp of a line": func() *Delta { d := Event{Replica: 1, At: at}.Add(s, "A", 1); d.Lines[0].First = late; return d },
		"an assignment": func() *Delta {
			d := Event{Replica: 1, At: at}.Assign(s, "A", 1)
			d.Lines[0].Counter[0].At = late
			return d
		},
		"an operation": func() *Delta {
			d := Event{Replica: 1, At: at, Operation: OperationID{1}}.Touch(s)
			d.Operations[0].At = late
			return d
		},
	} {
		if got := make().Newest(); got != late {
			t.Errorf("%s: got %d, want %d", name, got, late)
		}
	}
}

// The join of two vectors is the smallest vector that descends from both.
func TestJoinOfVectors(t *testing.T) {
	vector := rapid.Custom(func(t *rapid.T) VV {
		var v VV
		for r := ReplicaID(1); r < 6; r++ {
			if seq := rapid.Uint64Range(0, 3).Draw(t, "seq"); seq > 0 {
				v = append(v, Dot{Replica: r, Seq: seq})
			}
		}
		return v
	})
	property.Check(t, func(t *rapid.T) {
		a, b := vector.Draw(t, "a"), vector.Draw(t, "b")
		z := a.Join(b)
		for r := range ReplicaID(7) {
			if want := max(a.Get(r), b.Get(r)); z.Get(r) != want {
				t.Fatalf("%v and %v join to %v", a, b, z)
			}
		}
		for i := range z {
			if z[i].Seq == 0 || i > 0 && z[i-1].Replica >= z[i].Replica {
				t.Fatalf("%v is not a vector", z)
			}
		}
	})
}
