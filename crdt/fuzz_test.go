package crdt

import (
	"bytes"
	"errors"
	"testing"
	"unsafe"
)

// FuzzDecodeState checks that any input that decodes is canonical, uses memory in proportion to its length, and behaves
// like a valid state.
func FuzzDecodeState(f *testing.F) {
	full := richState(f)
	for _, s := range []*State{{}, {Erased: true}, cartOfTen(f), full} {
		f.Add(AppendState(nil, s))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		s, err := DecodeState(b)
		if err != nil {
			if !errors.Is(err, ErrMalformed) {
				t.Fatal(err)
			}
			return
		}
		if again := AppendState(nil, s); !bytes.Equal(again, b) {
			t.Fatalf("%x encodes to %x", b, again)
		}
		if n, limit := footprint(&Delta{State: *s}), 1<<10+32*len(b); n > limit {
			t.Fatalf("%d bytes became %d", len(b), n)
		}
		if !equal(Join(s, s), s) {
			t.Fatal("a ∪ a ≠ a")
		}
		tryJoin(t, s, full)
		e := Event{Replica: 99, At: s.Lifetime.Updated, Operation: OperationID{1}}
		for _, l := range s.Lines[:min(3, len(s.Lines))] {
			tryApply(t, s, e.Add(s, l.Key, 1))
			tryApply(t, s, e.Decrement(s, l.Key, 1))
		}
		last := e.Clear(s)
		e.Forget(s, last, olderThan(s.Lifetime.Updated))
		tryApply(t, s, last)
	})
}

// FuzzDecodeDelta is like FuzzDecodeState for deltas. It also applies and merges them.
func FuzzDecodeDelta(f *testing.F) {
	full := richState(f)
	other := richDelta(f)
	for _, d := range []*Delta{{}, {State: State{Erased: true}}, knownAdd(full), other, Event{Replica: 7}.Clear(full)} {
		f.Add(AppendDelta(nil, d))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		d, err := DecodeDelta(b)
		if err != nil {
			if !errors.Is(err, ErrMalformed) {
				t.Fatal(err)
			}
			return
		}
		if again := AppendDelta(nil, d); !bytes.Equal(again, b) {
			t.Fatalf("%x encodes to %x", b, again)
		}
		dots := int(unsafe.Sizeof(Dot{})) * (len(d.Cancelled) + len(d.Forgotten))
		if n, limit := footprint(d), 1<<10+32*len(b)+2*dots; n > limit {
			t.Fatalf("%d bytes and %d of dots became %d", len(b), dots, n)
		}
		twice := Merge(d, d)
		for _, s := range []*State{{}, {Erased: true}, full} {
			once := tryApply(t, s, d)
			if again := tryApply(t, s, twice); !equal(once, again) {
				t.Fatal("merging a delta with itself changed its effect")
			}
			tryApply(t, s, Merge(d, other))
			tryApply(t, s, Merge(other, d))
			tryJoin(t, once, full)
		}
	})
}

// tryApply applies d to s and checks that the result is encodable and that applying d again changes nothing. On a gap
// it returns s.
func tryApply(t *testing.T, s *State, d *Delta) *State {
	t.Helper()
	z, err := s.Apply(d)
	if errors.Is(err, ErrGap) {
		return s
	}
	if err != nil {
		t.Fatal(err)
	}
	if again, err := z.Apply(d); again != z || err != nil {
		t.Fatalf("applied again: %v", err)
	}
	decoded(t, z)
	return z
}

// tryJoin checks that the join of a and b is encodable. It checks convergence only if they share no replica, because
// fuzzed states may give one dot different contents.
func tryJoin(t *testing.T, a, b *State) {
	t.Helper()
	ab, ba := Join(a, b), Join(b, a)
	decoded(t, ab)
	for _, d := range a.VV {
		if b.VV.Get(d.Replica) > 0 {
			return
		}
	}
	if !equal(ab, ba) || !equal(Join(ab, b), ab) {
		t.Fatal("does not converge")
	}
}

// footprint returns the number of bytes in d's slices and strings.
func footprint(d *Delta) int {
	size := sizeOf(d.VV) + sizeOf(d.Base) + sizeOf(d.Lines) + sizeOf(d.order) + sizeOf(d.muted) +
		sizeOf(d.Operations) + sizeOf(d.Cancelled) + sizeOf(d.Forgotten) + sizeOf(d.Members)
	registers := func(r Registers) {
		size += sizeOf(r)
		for i := range r {
			size += len(r[i].Name) + len(r[i].Value)
		}
	}
	registers(d.Registers)
	for _, m := range d.Members {
		size += len(m.Value)
	}
	for _, l := range d.Lines {
		size += int(unsafe.Sizeof(*l)) + len(l.Key) + sizeOf(l.Counter)
		registers(l.Registers)
	}
	return size
}

func sizeOf[E any](s []E) int {
	var e E
	return cap(s) * int(unsafe.Sizeof(e))
}
