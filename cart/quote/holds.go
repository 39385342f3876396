package quote

import (
	"cartd/cart/rules"
	"cartd/internal/hold"
)

// catalogHolds returns a hold for each line whose SKU has a sales limit. limits is keyed by canonical SKU.
func catalogHolds(offer *rules.View, limits map[string]int64) (holds []hold.Hold) {
	if len(limits) == 0 {
		return nil
	}
	for i := range offer.Lines {
		l := &offer.Lines[i]
		if limit, limited := limits[rules.CanonicalSKU(l.SKU)]; limited {
			holds = append(holds, hold.Hold{Key: hold.SKUKey(l.SKU), Quantity: l.Quantity, Limit: limit, Line: l.ID})
		}
	}
	return holds
}

func (c *checker) hold(h hold.Hold) {
	c.report("key", rules.IdentifierViolation(h.Key, hold.MaxKey))
	c.number("quantity", h.Quantity, 0)
	c.number("limit", h.Limit, 0)
	c.subject(h.DiscountCode, h.Line)
}
