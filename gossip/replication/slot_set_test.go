package replication

import (
	"testing"

	"cartd/internal/testutil/property"

	"pgregory.net/rapid"
)

// A slot set survives encoding and decoding, and never takes more than a bitmap and its count.
func TestSetsOfSlots(t *testing.T) {
	check := func(t tester, s slotSet) {
		t.Helper()
		b := s.append(nil)
		r := newReader(b)
		if got := r.slots(); r.Err() != nil || len(r.Rest()) > 0 || got != s {
			t.Errorf("%d slots decoded as %d, with %d bytes left: %v", s.len(), got.len(), len(r.Rest()), r.Err())
		}
		if len(b) > slotsSize+3 {
			t.Errorf("%d slots take %d bytes", s.len(), len(b))
		}
	}
	check(t, slotSet{})
	check(t, allSlots)
	property.Check(t, func(t *rapid.T) {
		limit := rapid.SampledFrom([]int{3, bitmapThreshold, Slots}).Draw(t, "most")
		var s slotSet
		for _, slot := range rapid.SliceOfN(rapid.IntRange(0, Slots-1), 0, limit).Draw(t, "slots") {
			s.add(slot)
		}
		check(t, s)
		complement := allSlots.without(&s)
		check(t, complement)
	})
}
