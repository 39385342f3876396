package checkout

import (
	"slices"

	"cartd/cart/quote"
	"cartd/cart/rules"
)

var (
	errEmptySelection = &rules.Error{Reason: rules.Invalid, Pointer: "/line_item_ids", Detail: "a selection must have at least one line"}
	errOtherSelection = &rules.Error{
		Reason: rules.OperationReused,
		Detail: "this Idempotency-Key has opened a checkout with different line_item_ids; use a new key",
	}
)

// selection returns the lines that c was opened for, or nil if it was opened for the whole cart.
func (c *Checkout) selection() []rules.LineID {
	if !c.Selected {
		return nil
	}
	lines := make([]rules.LineID, len(c.Lines))
	for i, l := range c.Lines {
		lines[i] = l.ID
	}
	return lines
}

// openedFor reports whether c was opened with the given selection.
func (c *Checkout) openedFor(lines []rules.LineID) bool {
	if c.optionsErased { // the original line ids are gone
		return c.Selected == (lines != nil)
	}
	return quote.SameSelection(c.selection(), lines)
}

// keysToCheck returns the keys whose sales must be cleared from the cart before d can open. They include those of unselected
// lines, because their sale has also used up the discount codes.
func (d *draft) keysToCheck() []Key {
	if !d.Selected {
		return d.claim.Keys
	}
	keys := slices.Concat(d.claim.Keys, rules.SaleKeys(d.state))
	slices.SortFunc(keys, Key.Compare)
	return slices.Compact(keys)
}
