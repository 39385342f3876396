package quote

import (
	"slices"

	"cartd/cart/hold"
	"cartd/cart/rules"
)

// withFirstSpellings returns holds, followed by a copy of each whose SKU is a later spelling of a limited product. The copy
// has the key of the first spelling, so that all spellings draw on one count. The original is renamed, because a shop books the
// quantity of each product's hold.
func withFirstSpellings(holds []hold.Hold, check *rules.PriceCheck) []hold.Hold {
	if len(check.FirstSpellings) == 0 {
		return holds
	}
	firstKeys := make(map[string]string, len(check.FirstSpellings))
	for sku, first := range check.FirstSpellings {
		firstKeys[hold.SKUKey(sku)] = hold.SKUKey(first)
	}

	all := slices.Clone(holds)
	for i, h := range holds {
		if key, found := firstKeys[h.Key]; found {
			all[i] = h.AsSpelling()
			h.Key = key
			all = append(all, h)
		}
	}
	return all
}
