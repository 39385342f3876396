package rules

import "iter"

// Unlist marks a SKU as one that is sold, but that the shop does not show. It does not affect carts.
func (c *Catalogue) Unlist(sku string) {
	if c.unlisted == nil {
		c.unlisted = make(map[string]bool)
	}
	c.unlisted[CanonicalSKU(sku)] = true
}

// Unlisted reports whether [Catalogue.Unlist] has marked sku.
func (c *Catalogue) Unlisted(sku string) bool {
	return len(c.unlisted) > 0 && c.unlisted[CanonicalSKU(sku)]
}

// Listed iterates over the SKUs and titles of the products that have a price in currency and are not unlisted, in the order in
// which they were added. The caller must not modify the slices.
func (c *Catalogue) Listed(currency string) iter.Seq2[[]byte, []byte] {
	return func(yield func(sku, title []byte) bool) {
		for i, page := range c.table.pages {
			for offset := 0; offset < len(page); {
				p := c.table.at(uint32(i*pricePageSize+offset) + 1)
				offset = len(page) - p.following
				listed := string(p.currency) == currency && !c.Unlisted(string(p.sku))
				if listed && !yield(p.sku, p.title) {
					return
				}
			}
		}
	}
}
