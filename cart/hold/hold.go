// Package hold defines holds, which limit what all checkouts together may use up: stock, single-use codes, gift cards and
// delivery slots.
//
// A payment attempt starts only if sold + pending + quantity <= limit for each hold of its checkout. The ledger applies this
// rule; see [Ledger].
package hold

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"slices"
	"strings"

	"cartd/cart/rules"
)

// Bounds on holds.
const (
	MaxKey    = 512       // bytes of UTF-8
	MaxAmount = 1<<53 - 1 // of a quantity or a limit: the largest integer that every JSON parser reads exactly
	MaxExtra  = 100       // a list may have one hold for each line of the cart, and this many more
)

// Hash identifies a key in the ledger. The key itself is personal data, because it may contain a customer's id.
type Hash [16]byte

// HashOf returns the hash of a key. Ledgers store the result, so it must never change.
func HashOf(key string) Hash {
	sum := sha256.Sum256([]byte("cartd hold\x00" + key))
	return Hash(sum[:len(Hash{})])
}

// Hold is the quantity of a key that a sale uses up, and the limit for all sales with that key.
type Hold struct {
	Key             string // empty after an erasure
	Hash            Hash
	Quantity, Limit int64

	// The shopper's message names these if the hold does not fit. Both are optional.
	Line         rules.LineID
	DiscountCode string
}

const skuPrefix = "sku:"

// SKUKey returns the key of a product's sales limit.
func SKUKey(sku string) string { return skuPrefix + rules.CanonicalSKU(sku) }

// AsSpelling returns a product's hold under a key that shops do not take for a product's. The ledger counts it as before.
func (h Hold) AsSpelling() Hold {
	h.Hash = HashOf(h.Key)
	h.Key = "spelling:" + strings.TrimPrefix(h.Key, skuPrefix)
	return h
}

// Merge returns one hold for each key in the lists, with its Hash set, sorted by that hash. Entries with the same key are
// summed, the lowest limit applies, and the first line and code are kept.
func Merge(lists ...[]Hold) []Hold {
	all := slices.Concat(lists...)
	for i := range all {
		if all[i].Hash == (Hash{}) {
			all[i].Hash = HashOf(all[i].Key)
		}
	}
	slices.SortStableFunc(all, func(a, b Hold) int { return bytes.Compare(a.Hash[:], b.Hash[:]) })

	var merged []Hold
	for _, h := range all {
		if len(merged) == 0 || merged[len(merged)-1].Hash != h.Hash {
			merged = append(merged, h)
			continue
		}
		sum := &merged[len(merged)-1]
		sum.Quantity = min(sum.Quantity+h.Quantity, MaxAmount+1) // above every limit, and safe from overflow
		sum.Limit = min(sum.Limit, h.Limit)
		sum.Line = cmp.Or(sum.Line, h.Line)
		sum.DiscountCode = cmp.Or(sum.DiscountCode, h.DiscountCode)
	}
	return merged
}
