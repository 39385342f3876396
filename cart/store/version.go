package store

import (
	"encoding/binary"

	"github.com/cespare/xxhash/v2"

	"cartd/cart/rules"
	"cartd/crdt"
)

// StoredVersion identifies the stored state of a cart.
type StoredVersion struct {
	ID      rules.ID
	Version uint64 // the state's [VersionHash]
}

// VersionHash hashes a cart's id and version vector, which together determine its contents. Nodes compare these hashes
// and stores keep them, so the function must never change.
//
// The hash is the XOR, over the vector's entries, of the xxHash64 of the id, the replica id and the sequence number,
// the last two as 8 little-endian bytes each. It can thus be updated one entry at a time. The hash of a tombstone is
// the xxHash64 of the id and "erased", whatever its vector was.
func VersionHash(id rules.ID, s *crdt.State) uint64 {
	if s.Erased {
		var b [len(id) + len(erasedMark)]byte
		copy(b[copy(b[:], id[:]):], erasedMark)
		return xxhash.Sum64(b[:])
	}
	return VectorHash(id, s.VV)
}

const erasedMark = "erased"

// VectorHash returns the [VersionHash] of a cart that has the vector vv and is not erased.
func VectorHash(id rules.ID, vv crdt.VV) (sum uint64) {
	var b [len(id) + 16]byte
	copy(b[:], id[:])
	for _, e := range vv {
		binary.LittleEndian.PutUint64(b[len(id):], uint64(e.Replica))
		binary.LittleEndian.PutUint64(b[len(id)+8:], e.Seq)
		sum ^= xxhash.Sum64(b[:])
	}
	return sum
}
