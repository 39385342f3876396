// Package stored contains the code that the cart stores share. It computes the checksum, expiry and label columns,
// decodes and joins stored data, and pages through lists.
package stored

import (
	"github.com/cespare/xxhash/v2"

	"cartd/cart/rules"
	"cartd/crdt"
)

// Checksum returns the checksum of a stored state or delta. It includes the cart id, so that data stored under the
// wrong cart fails the check.
func Checksum(id rules.ID, encoded []byte) uint64 {
	var d xxhash.Digest
	d.Reset()
	_, _ = d.Write(id[:]) // never fails
	_, _ = d.Write(encoded)
	return d.Sum64()
}

// Descends reports whether a includes every event of b. A tombstone descends from every state.
func Descends(a, b *crdt.State) bool { return a.Erased || !b.Erased && a.VV.Descends(b.VV) }

// Apply applies as many deltas to state as possible, in any order, and returns the result and the deltas whose base is
// missing. A nil state is treated as empty. The result is nil if state is nil and no delta applies.
func Apply(state *crdt.State, deltas []*crdt.Delta) (joined *crdt.State, left []*crdt.Delta) {
	for before := -1; len(deltas) != before; {
		before, left = len(deltas), nil
		for _, d := range deltas {
			base := state
			if base == nil {
				base = new(crdt.State)
			}
			if next, err := base.Apply(d); err == nil {
				state = next
			} else { // the base is missing, but another delta may supply it
				left = append(left, d)
			}
		}
		deltas = left
	}
	return state, deltas
}
