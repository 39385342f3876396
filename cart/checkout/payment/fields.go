package payment

import (
	"crypto/sha256"
	"encoding/hex"
	"maps"
	"slices"

	"cartd/internal/base/stabletext"
)

// fieldsHash returns a hash that is equal for equal fields of one checkout. The ledger stores it, so it must never change.
func (q *Request) fieldsHash() string { return q.hashFields(stabletext.Unicode17) }

// hasFields reports whether a stored hash is that of q's fields. Releases up to 0.10.0 quoted them as in Unicode 15.0.
func (q *Request) hasFields(hash string) bool {
	return hash == q.fieldsHash() || hash == q.hashFields(stabletext.Unicode15)
}

func (q *Request) hashFields(v stabletext.Version) string {
	text := slices.Clone(q.Checkout[:])
	for _, name := range slices.Sorted(maps.Keys(q.Fields)) {
		text = append(text, v.Quote(name)...)
		text = append(text, v.Quote(q.Fields[name])...)
	}

	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:16])
}
