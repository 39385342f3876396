package replication

import (
	"encoding/binary"
)

// root combines the digests of the given slots into one hash.
func root(digests *[Slots]uint64, slots *slotSet) (hash uint64) {
	for slot := range slots.all() {
		hash = mix(hash ^ digests[slot])
	}
	return hash
}

// encodeSlots returns the body of a kindRoot item. It consists of three sets: the slots that both nodes own, the
// push-only slots, and the slots that the opener has not indexed.
func encodeSlots(both, pushOnly, unindexed *slotSet) []byte {
	b := both.append(nil)
	b = pushOnly.append(b)
	return unindexed.append(b)
}

// decodeSlots decodes the body of a kindRoot item. At least one set must be non-empty, and the first set must not
// overlap the other two. A slot may be push-only and unindexed at once.
func decodeSlots(b []byte) (both, pushOnly, unindexed slotSet, err error) {
	r := newReader(b)
	both = r.slots()
	pushOnly = r.slots()
	unindexed = r.slots()
	r.End()
	others := pushOnly.or(&unindexed)
	about, twice := both.or(&others), both.and(&others)
	if about.empty() || !twice.empty() {
		r.Failf("invalid repair session: %d slots, %d of them in conflicting sets", about.len(), twice.len())
	}
	return both, pushOnly, unindexed, r.Err()
}

// encodeDigests returns the body of a kindDigests item: the compared slots, the slots that the responder accepts
// without comparison because one side has not indexed them, and the digest of each compared slot.
func encodeDigests(digests *[Slots]uint64, compared, uncompared *slotSet) []byte {
	b := make([]byte, 0, 2*(slotsSize+3)+digestSize*compared.len())
	b = compared.append(b)
	b = uncompared.append(b)
	for slot := range compared.all() {
		b = binary.BigEndian.AppendUint64(b, digests[slot])
	}
	return b
}

// decodeDigests decodes the body of a kindDigests item. digests holds digestSize bytes for each compared slot, in slot
// order.
func decodeDigests(b []byte) (compared, uncompared slotSet, digests []byte, err error) {
	r := newReader(b)
	compared = r.slots()
	uncompared = r.slots()
	digests = r.Take(digestSize * compared.len())
	r.End()
	return compared, uncompared, digests, r.Err()
}
