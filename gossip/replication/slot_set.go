package replication

import (
	"encoding/binary"
	"iter"
	"math/bits"

	"cartd/internal/base/pack"
)

const (
	slotsSize  = Slots / 8 // bytes in a bitmap of all slots
	digestSize = 8         // bytes in an encoded digest
)

// slotSet is a set of slots, stored as a bitmap.
type slotSet [Slots / 64]uint64

var allSlots = slotSet(func() (all [Slots / 64]uint64) {
	for i := range all {
		all[i] = 1<<64 - 1
	}
	return all
}())

func (s *slotSet) has(slot int) bool { return s[slot/64]>>(slot%64)&1 != 0 }
func (s *slotSet) add(slot int)      { s[slot/64] |= 1 << (slot % 64) }
func (s *slotSet) remove(slot int)   { s[slot/64] &^= 1 << (slot % 64) }
func (s *slotSet) empty() bool       { return *s == slotSet{} }

func (s *slotSet) len() (n int) {
	for _, word := range s {
		n += bits.OnesCount64(word)
	}
	return n
}

// and returns the intersection of s and t.
func (s *slotSet) and(t *slotSet) (both slotSet) {
	for i := range both {
		both[i] = s[i] & t[i]
	}
	return both
}

// or returns the union of s and t.
func (s *slotSet) or(t *slotSet) (either slotSet) {
	for i := range either {
		either[i] = s[i] | t[i]
	}
	return either
}

// without returns the slots of s that are not in t.
func (s *slotSet) without(t *slotSet) (diff slotSet) {
	for i := range diff {
		diff[i] = s[i] &^ t[i]
	}
	return diff
}

// all iterates over the slots in s in ascending order.
func (s *slotSet) all() iter.Seq[int] {
	return func(yield func(int) bool) {
		for i, word := range s {
			for ; word != 0; word &= word - 1 {
				if !yield(64*i + bits.TrailingZeros64(word)) {
					return
				}
			}
		}
	}
}

// bitmapThreshold is the number of slots from which a set is encoded as a bitmap instead of a list.
const bitmapThreshold = slotsSize / 2

// append appends the encoding of s to b. It starts with the number of slots, and ends there if s is empty or full. A
// small set follows as ascending 2-byte slot numbers, and a larger one as a bitmap.
func (s *slotSet) append(b []byte) []byte {
	n := s.len()
	b = pack.AppendUint(b, uint64(n))
	switch {
	case n == Slots:
	case n < bitmapThreshold:
		for slot := range s.all() {
			b = binary.BigEndian.AppendUint16(b, uint16(slot))
		}
	default:
		for _, word := range s {
			b = binary.BigEndian.AppendUint64(b, word)
		}
	}
	return b
}

// slots decodes a set that slotSet.append encoded.
func (r *reader) slots() (s slotSet) {
	n := r.Uint()
	switch {
	case n > Slots:
		r.Failf("slot set is too large: %d slots", n)
	case n == Slots:
		return allSlots
	case n < bitmapThreshold:
		for lowest := 0; n > 0 && r.Err() == nil; n-- {
			slot := int(r.BigEndian(2))
			if slot < lowest || slot >= Slots {
				r.Failf("slot %d is out of order or out of range", slot)
				break
			}
			s.add(slot)
			lowest = slot + 1
		}
	default:
		for i := range s {
			s[i] = r.BigEndian(8)
		}
		if s.len() != int(n) {
			r.Failf("slot bitmap has %d slots, but its count is %d", s.len(), n)
		}
	}
	return s
}
