package replication

import (
	"encoding/binary"
)

// root returns a hash of the digests of slots.
func root(digests *[Slots]uint64, slots *slotSet) (hash uint64) {
	for slot := range slots.all() {
		hash = mix(hash ^ digests[slot])
	}
	return hash
}

// encodeSlots returns the body of a root: the slots that both own, those that are given, and those that the opener has
// not indexed.
func encodeSlots(both, pushOnly, unindexed *slotSet) []byte {
	return unindexed.append(pushOnly.append(both.append(nil)))
}

// decodeSlots reads the body of a root. It names a slot, and none twice but those that are given and unindexed.
func decodeSlots(b []byte) (both, pushOnly, unindexed slotSet, err error) {
	r := newReader(b)
	both, pushOnly, unindexed = r.slots(), r.slots(), r.slots()
	r.End()
	others := pushOnly.or(&unindexed)
	about, twice := both.or(&others), both.and(&others)
	if about.empty() || !twice.empty() {
		r.Failf("invalid repair session: %d slots, %d of them in conflicting sets", about.len(), twice.len())
	}
	return both, pushOnly, unindexed, r.Err()
}

// encodeDigests returns the body of the answer to a root: the slots that are compared, those that are taken without
// that since one of the two has not indexed them, and the digest of each slot that is compared.
func encodeDigests(digests *[Slots]uint64, compared, uncompared *slotSet) []byte {
	b := make([]byte, 0, 2*(slotsSize+3)+digestSize*compared.len())
	b = uncompared.append(compared.append(b))
	for slot := range compared.all() {
		b = binary.BigEndian.AppendUint64(b, digests[slot])
	}
	return b
}

// decodeDigests returns both sets of slots, and the encoded digests, one after the other.
func decodeDigests(b []byte) (compared, uncompared slotSet, digests []byte, err error) {
	r := newReader(b)
	compared, uncompared = r.slots(), r.slots()
	digests = r.Take(digestSize * compared.len())
	r.End()
	return compared, uncompared, digests, r.Err()
}
