package catalog

import (
	"regexp"
	"slices"
	"strings"

	"cartd/cart/rules"
)

// hasStock reports whether any column can limit a quantity.
func (l *layout) hasStock() bool {
	return slices.ContainsFunc([]field{stock, available, minQuantity, maxQuantity, quantityStep, soldSingly, salesLimit}, l.has)
}

// readQuantities returns the quantity rule of the current row's item.
func (r *reader) readQuantities(it *item) (q rules.QuantityRule) {
	q.SalesLimit = r.readSalesLimit()
	soldOut := r.isSoldOutByStatus(it)
	if !r.Stock {
		if yes, ok := r.flagIn(available); ok && !yes {
			r.tally(available, "the product is marked as unavailable, but is sold because stock is ignored; set --products-stock to apply it")
			r.noteIgnoredLimit(available)
		}
		return q
	}
	limit := func(n int64) {
		if q.Max == nil || n < *q.Max {
			q.Max = &n
		}
	}
	if it.stock != nil {
		limit(*it.stock)
	}
	if r.saysNo(available) || soldOut {
		limit(0)
	}
	if it.soldSingly {
		limit(1)
	}
	// Magento writes 0 for no maximum.
	most, limits := r.readCount(maxQuantity)
	unlimited := limits && most.units == 0 && fold(r.layout.headings[maxQuantity]) == "maxcartqty"
	if limits && !unlimited {
		limit(most.units)
	}
	least, _ := r.readCount(minQuantity)
	q.Min = least.units
	if !r.saysNo(stepEnabled) {
		step, _ := r.readCount(quantityStep)
		q.Step = step.units
	}
	return q
}

// readStock returns the units in stock according to the current row, or nil if they do not limit sales.
func (r *reader) readStock() *int64 {
	if !r.Stock {
		return nil
	}
	s, cell := r.layout.system, r.cell(stock)
	trackedBy := fold(r.cell(tracker))
	untracked := r.layout.has(tracker) && (r.cell(tracker) == "" || trackedBy == "none")
	if yes, ok := truth(trackedBy); ok && !yes {
		r.tally(tracker, `this is read as the name of a tracker, so the stock applies; enter "none" if it is not tracked`)
	}
	if r.dialect.availableIsStock { // as in any availability column, "sold out" overrides backorders and tracking
		if yes, ok := flagOf(cell); ok && !yes {
			return new(int64(0))
		}
	}
	// Warnings propose to assign a column to stock, and following that advice must not withdraw products.
	allowsLowerBound := r.dialect.availableIsStock || r.Columns.has(stock)
	switch {
	case untracked:
		return nil
	case r.saysNo(managed) && !r.saysYes(managedByDefault):
		return nil
	case r.saysYes(backorders):
		return nil
	case allowsLowerBound && lowerBound.MatchString(cell):
		r.tally(stock, "this is only a lower bound, so it sets no limit; enter the number of units to set one")
		return nil
	case !strings.ContainsFunc(cell, isDigit):
		if among(fold(cell), s.untracked) {
			return nil
		}
		if r.sharesStock() && r.referencedParent() != noParent {
			return nil // groupByReference applies the parent's
		}
		if yes, ok := flagOf(cell); yes {
			return nil
		} else if ok {
			return new(int64(0))
		}
	}
	if c, limits := r.readCount(stock); limits {
		return new(c.units)
	}
	return nil
}

// sharesStock reports whether the current row is a WooCommerce variation that draws on its product's stock.
func (r *reader) sharesStock() bool {
	return r.layout.system.grouping == byReference && fold(r.cell(stock)) == "parent"
}

// noteAvailability records what the current row shows about the availability column as a whole.
func (r *reader) noteAvailability() {
	cell := r.cell(available)
	if cell == "+" {
		r.dialect.signs = true
	}
	mayHoldStock := r.Stock && !r.layout.has(stock) && !r.Columns.has(available)
	if !mayHoldStock || !strings.ContainsFunc(cell, isDigit) {
		return
	}
	if _, isFlag := flagOf(cell); isFlag || r.mayBeTotal() {
		return
	}
	if _, isCount := parseCount(cell, 0); !isCount && !roughCount.MatchString(cell) {
		return
	}
	heading := r.layout.headings[available]
	if among(foldHeading(heading), inStockHeadings) {
		r.dialect.availableIsStock = true
		return
	}
	r.tally(available, "this sets no limit, because it could be a delivery time or a code; if the numbers are units in stock, use "+
		r.Columns.flagWith(assignment("stock", heading)))
}

// inStockHeadings are the folded headings of availability under which a number can only mean units.
const inStockHeadings = "instock " + translatedInStock

// translatedInStock has the translations of WooCommerce's heading "In stock?".
const translatedInStock = "vorrätig enstock eninventario existencias opvoorraad emestoque"

// roughCount matches a cell that is about units, although it is no plain count. "2 weeks" is not.
var roughCount = regexp.MustCompile(`(?i)^([<>~] ?\d+|\d+ ?(\+|` + unitWords + `))$`)

// lowerBound matches a count such as 10+ or >10, which says that a product is in stock, but not how many units there are.
var lowerBound = regexp.MustCompile(`(?i)^((>=?|≥|more than|over) ?\d[\d.,]*|\d[\d.,]* ?\+)( ?` + unitWords + `)?$`)

const unitWords = `(pcs?|pieces?|units?|items?|left|in stock)\.?`
