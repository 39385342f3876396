package quote

import (
	"math"
	"slices"

	"cartd/cart/rules"
)

// pricedCart is a cart at the unit prices of the quote endpoint.
type pricedCart struct {
	repriced []rules.LineView // the lines that have the endpoint's price
	subtotal int64            // of the lines that have a price and do not make it overflow
	complete bool             // subtotal covers every line
	overflow bool             // the subtotal overflows at the endpoint's prices
}

// applyPrices returns the cart v at the given prices. Lines that a back end priced, and those in notForSale, keep their own.
func applyPrices(v *rules.View, prices map[rules.LineID]int64, notForSale map[rules.LineID]bool) pricedCart {
	if len(prices) == 0 {
		return pricedCart{subtotal: v.Subtotal, complete: v.Priced()}
	}
	c := pricedCart{complete: true}
	for _, l := range v.Lines {
		price, quoted := prices[l.ID]
		if quoted && !l.BackEndPrice && !notForSale[l.ID] {
			l.UnitPrice = price
			l.HasPrice = true
			l.Subtotal = price * l.Quantity
			l.HasSubtotal = price <= math.MaxInt64/l.Quantity
			c.repriced = append(c.repriced, l)
		}
		switch {
		case !l.HasPrice:
			c.complete = false
		case !l.HasSubtotal || l.Subtotal > math.MaxInt64-c.subtotal:
			c.complete = false
			c.overflow = true
		default:
			c.subtotal += l.Subtotal
		}
	}
	return c
}

// dropResolved returns cartd's own messages without those about a missing price or subtotal that c has.
func (c *pricedCart) dropResolved(own []Message) []Message {
	if len(c.repriced) == 0 {
		return own
	}
	resolved := make(map[rules.LineID]bool)
	resolved[rules.LineID{}] = !c.overflow // the message about an overflow names no line
	for _, l := range c.repriced {
		resolved[l.ID] = true
	}
	return slices.DeleteFunc(slices.Clone(own), func(m Message) bool { return m.Code == PriceMissing && resolved[m.Line] })
}

// linesNotForSale returns the lines that cartd's own messages report as not for sale.
func linesNotForSale(own []Message) map[rules.LineID]bool {
	lines := make(map[rules.LineID]bool)
	for _, m := range own {
		if m.Code == NotForSale {
			lines[m.Line] = true
		}
	}
	return lines
}

// prices returns an error if one of a response's unit prices is invalid.
func (c *checker) prices(prices map[rules.LineID]int64) error {
	for line, price := range prices {
		if !c.hasLine(line) {
			return invalid("/prices", "the list prices names the line %s, which is not in the cart", line)
		}
		if price < 0 || price > rules.MaxPrice {
			return invalid("/prices", "the unit_price of the line %s is %d; it must be between 0 and %d", line, price, int64(rules.MaxPrice))
		}
	}
	return nil
}
