package api

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
)

// Digest returns a hash of the keys and their scopes. Sets that are [Keys.Equal] have the same digest.
func (k *Keys) Digest() []byte {
	h := sha256.New()
	for _, key := range slices.SortedFunc(maps.Keys(k.scopes), func(a, b keyHash) int { return bytes.Compare(a[:], b[:]) }) {
		h.Write(fmt.Appendf(nil, "%x %d\n", key, k.scopes[key]))
	}
	return h.Sum(nil)
}
