package replication

import (
	"bytes"
	"encoding/binary"
	"slices"

	"cartd/internal/base/slots"
)

const listingSize = 24 // bytes per cart in a listing: its id and version

// versions returns the versions of up to limit carts in the slot of from, in id order and starting at from.
func (c *Core) versions(from [16]byte, limit int) (versions []Version) {
	c.o.Carts.EachVersion(from, func(id [16]byte, version uint64) bool {
		versions = append(versions, Version{id, version})
		return len(versions) < limit
	})
	return versions
}

// versionsOf returns this node's versions of the listed carts, omitting carts that it does not have. listed must be
// sorted by id and lie within one slot.
func (c *Core) versionsOf(listed []Version) (versions []Version) {
	if len(listed) == 0 {
		return nil
	}
	c.o.Carts.EachVersion(listed[0].ID, func(id [16]byte, version uint64) bool {
		for len(listed) > 0 && bytes.Compare(listed[0].ID[:], id[:]) < 0 {
			listed = listed[1:]
		}
		if len(listed) > 0 && listed[0].ID == id {
			versions = append(versions, Version{id, version})
		}
		return len(listed) > 0
	})
	return versions
}

// before returns the prefix of the sorted versions whose ids are less than id.
func before(id [16]byte, versions []Version) []Version {
	n, _ := slices.BinarySearchFunc(versions, id, func(v Version, id [16]byte) int { return bytes.Compare(v.ID[:], id[:]) })
	return versions[:n]
}

func encodeListing(versions []Version) []byte {
	b := make([]byte, 0, len(versions)*listingSize)
	for _, v := range versions {
		b = append(b, v.ID[:]...)
		b = binary.BigEndian.AppendUint64(b, v.Version)
	}
	return b
}

func decodeListing(b []byte) []Version {
	versions := make([]Version, len(b)/listingSize)
	for i := range versions {
		entry := b[i*listingSize:]
		versions[i] = Version{[16]byte(entry), binary.BigEndian.Uint64(entry[16:])}
	}
	return versions
}

// validListing reports whether b encodes a listing whose ids are strictly ascending, in the slot of from, and not less
// than from.
func validListing(from [16]byte, b []byte) bool {
	if len(b)%listingSize != 0 {
		return false
	}
	for i := 0; i < len(b); i += listingSize {
		id := [16]byte(b[i:])
		order := bytes.Compare(from[:], id[:])
		repeated := order == 0 && i > 0 // only the first id may equal from
		ascending := order <= 0 && !repeated
		if !ascending || slots.Of(id) != slots.Of(from) {
			return false
		}
		from = id
	}
	return true
}

// difference identifies a cart that has different versions on two nodes, or exists on only one. local reports whether
// this node has the cart.
type difference struct {
	id    [16]byte
	local bool
}

// differences returns the carts that differ between two lists, which must be sorted by id.
func differences(ours, theirs []Version) (differ []difference) {
	for len(ours) > 0 || len(theirs) > 0 {
		switch order := compareHeads(ours, theirs); {
		case order < 0:
			differ = append(differ, difference{id: ours[0].ID, local: true})
			ours = ours[1:]
		case order > 0:
			differ = append(differ, difference{id: theirs[0].ID})
			theirs = theirs[1:]
		default:
			if ours[0].Version != theirs[0].Version {
				differ = append(differ, difference{id: ours[0].ID, local: true})
			}
			ours, theirs = ours[1:], theirs[1:]
		}
	}
	return differ
}

// compareHeads compares the first ids of two lists, at least one of which must be non-empty. An empty list sorts after
// every id.
func compareHeads(a, b []Version) int {
	switch {
	case len(a) == 0:
		return 1
	case len(b) == 0:
		return -1
	}
	return bytes.Compare(a[0].ID[:], b[0].ID[:])
}

// successor returns id + 1, treating id as a big-endian integer.
func successor(id [16]byte) [16]byte {
	for i := len(id) - 1; i >= 0; i-- {
		id[i]++
		if id[i] != 0 {
			break
		}
	}
	return id
}

// Flags in the m field of a kindListing item.
const (
	listingMore     = 1 << iota // the slot has more carts than this listing holds
	listingPushOnly             // compare only the listed carts; the opener wants no others
	listingUnsaved              // the listed carts have unsaved changes; pull those that differ, and send no vectors
)

// Flags in the m field of a kindListed item.
const (
	listedMore   = 1 << iota // the response covers only carts before the item's id, where the next listing must start
	listedFailed             // the response is incomplete: a cart cannot be loaded, or the responder does not own the slot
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
