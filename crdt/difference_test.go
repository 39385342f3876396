package crdt

import (
	"testing"

	"cartd/internal/testutil/property"

	"pgregory.net/rapid"
)

// Applying Difference(before, after) equals joining after. This also holds after encoding, and for a receiver that is
// ahead of before.
func TestDifferenceLaw(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		h := randomHistory(t)
		before := h.drawState(t, "before")
		after, more := Join(before, h.drawState(t, "joined")), Join(before, h.drawState(t, "more"))
		d, err := DecodeDelta(AppendDelta(nil, Difference(before, after)))
		if err != nil {
			t.Fatal(err)
		}
		for _, s := range []*State{before, more} {
			if got, err := s.Apply(d); err != nil || !equal(got, Join(s, after)) {
				t.Fatalf("the difference leads to %+v, not to %+v: %v", got, Join(s, after), err)
			}
		}
		if none := Difference(after, after); len(none.Lines)+len(none.Registers)+len(none.Operations)+len(none.Cancelled) > 0 {
			t.Fatalf("equal states differ by %+v", none)
		}
	})
}
