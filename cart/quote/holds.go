package quote

import (
	"cartd/cart/hold"
	"cartd/cart/rules"
)

// setHolds gives q the holds of an offer, and the SKUs that may lack one.
func (q *Quote) setHolds(offer *rules.View, check *rules.PriceCheck, own []hold.Hold) {
	q.Holds = withSharedSpellings(allHolds(offer, check, own), check)
	q.UnknownLimits = check.UnknownLimits
	q.Unlisted = check.Unlisted
}

// allHolds returns a hold for each line whose SKU has a sales limit, followed by the shop's own holds.
//
// A shop may send its own holds for the lines whose SKUs are in check.LimitOnly. The hold of such a line
// then has only the limit, or its units would count twice.
func allHolds(offer *rules.View, check *rules.PriceCheck, own []hold.Hold) (holds []hold.Hold) {
	if len(check.SalesLimits) == 0 {
		return own
	}
	covered := coveredLines(offer, check.LimitOnly, own)
	for i := range offer.Lines {
		l := &offer.Lines[i]
		limit, limited := check.SalesLimits[rules.CanonicalSKU(l.SKU)]
		switch {
		case !limited:
		case covered[l.ID]:
			holds = append(holds, hold.Hold{Key: hold.SKUKey(l.SKU), Limit: limit})
		default:
			holds = append(holds, hold.Hold{Key: hold.SKUKey(l.SKU), Quantity: l.Quantity, Limit: limit, Line: l.ID})
		}
	}
	return append(holds, own...)
}

// coversUnconfirmedLimits reports whether the shop's own holds include all lines whose sales limit the catalog has not
// confirmed. The shop has then stated a current limit for each, so the sale need not wait for the catalog.
func coversUnconfirmedLimits(offer *rules.View, check *rules.PriceCheck, own []hold.Hold) bool {
	if len(check.UnconfirmedLimits) == 0 {
		return true
	}
	covered := coveredLines(offer, check.LimitOnly, own)
	for _, line := range check.UnconfirmedLimits {
		if !covered[line] {
			return false
		}
	}
	return true
}

// coveredLines returns the lines of the given SKUs whose units the shop's own holds include. Either the holds that name a
// line have all its units, or the holds of its SKU have the units of all its lines. A hold that names another product's line,
// or only a code, is for further units, such as a part of a bundle.
func coveredLines(offer *rules.View, skus map[string]bool, own []hold.Hold) map[rules.LineID]bool {
	if len(skus) == 0 || len(own) == 0 {
		return nil
	}
	keys := make(map[rules.LineID]string)
	unheldByLine := make(map[rules.LineID]int64)
	unheldByKey := make(map[string]int64)
	for i := range offer.Lines {
		if l := &offer.Lines[i]; skus[rules.CanonicalSKU(l.SKU)] {
			key := hold.SKUKey(l.SKU)
			keys[l.ID] = key
			unheldByLine[l.ID] = l.Quantity
			unheldByKey[key] += l.Quantity
		}
	}
	for _, h := range own {
		namesItsLine := keys[h.Line] == h.Key
		namesNothing := h.Line == rules.LineID{} && h.DiscountCode == ""
		if namesItsLine {
			unheldByLine[h.Line] = max(unheldByLine[h.Line]-h.Quantity, 0)
		}
		if namesItsLine || namesNothing {
			unheldByKey[h.Key] = max(unheldByKey[h.Key]-h.Quantity, 0)
		}
	}
	covered := make(map[rules.LineID]bool)
	for line, key := range keys {
		covered[line] = unheldByLine[line] == 0 || unheldByKey[key] == 0
	}
	return covered
}

func (c *checker) hold(h hold.Hold) {
	c.report("key", rules.IdentifierViolation(h.Key, hold.MaxKey))
	c.number("quantity", h.Quantity, 0)
	c.number("limit", h.Limit, 0)
	c.subject(h.DiscountCode, h.Line)
}
