package sqlledger

import (
	"slices"
	"sync/atomic"

	"cartd/cart/hold"
)

// soldOutKeys remembers the keys of which nothing was left at their latest check. It only predicts a refusal and decides
// nothing, so keys whose hashes start with the same byte may displace each other.
type soldOutKeys [256]atomic.Pointer[hold.Hash]

// note records the usage that a check found for the key of h.
func (k *soldOutKeys) note(h hold.Hold, usage hold.Usage) {
	slot := &k[h.Hash[0]]
	h.Quantity = 1
	switch {
	case !hold.Fits(h, usage):
		slot.Store(new(h.Hash))
	case k.has(h):
		slot.Store(nil)
	}
}

func (k *soldOutKeys) has(h hold.Hold) bool {
	key := k[h.Hash[0]].Load()
	return key != nil && *key == h.Hash
}

func (k *soldOutKeys) hasAny(holds []hold.Hold) bool { return slices.ContainsFunc(holds, k.has) }
