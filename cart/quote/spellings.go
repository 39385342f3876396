package quote

import (
	"slices"

	"cartd/cart/hold"
	"cartd/cart/rules"
)

// withSharedSpellings returns holds, followed by a copy of each whose SKU has a shared spelling. The copy counts under that
// spelling, so that all spellings draw on one count.
//
// A shop books the quantity of each product's hold, so one of the two is renamed. That is the copy, because the line most likely
// has the shop's own spelling. But if the copy will be merged into another product's hold, the original is renamed.
func withSharedSpellings(holds []hold.Hold, check *rules.PriceCheck) []hold.Hold {
	if len(check.SharedSpellings) == 0 {
		return holds
	}
	sharedKeys := make(map[string]string, len(check.SharedSpellings))
	for sku, shared := range check.SharedSpellings {
		sharedKeys[hold.SKUKey(sku)] = hold.SKUKey(shared)
	}
	held := make(map[string]bool, len(holds))
	for _, h := range holds {
		held[h.Key] = true
	}

	all := slices.Clone(holds)
	for i, h := range holds {
		key, found := sharedKeys[h.Key]
		if !found {
			continue
		}

		shared := h
		shared.Key = key
		if held[key] {
			all[i] = h.AsSpelling()
		} else {
			shared = shared.AsSpelling()
		}
		all = append(all, shared)
	}
	return all
}
