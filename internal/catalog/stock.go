package catalog

import (
	"bytes"
	"cmp"
	"fmt"
	"regexp"
	"strings"
	"unicode"

	"cartd/cart/rules"
)

// readQuantities returns the quantity rule of the current row's item.
func (r *reader) readQuantities(it *item) (q rules.QuantityRule) {
	q.SalesLimit = r.readSalesLimit(it)
	if !r.Stock {
		return q
	}

	q.Max = lowerLimit(it.stock, r.availableUnits(it))
	if r.isSoldOutByStatus(it) || r.isMarkedSoldOut() {
		q.Max = new(int64(0))
	}
	if it.soldSingly {
		q.Max = lowerLimit(q.Max, new(int64(1)))
	}

	// Magento and BigCommerce write 0 for no maximum.
	most, limits := r.readCount(maxQuantity)
	unlimited := limits && most.units == 0 && (r.layout.inferred[maxQuantity] || fold(r.layout.headings[maxQuantity]) == "maxcartqty")
	if limits && !unlimited {
		q.Max = lowerLimit(q.Max, &most.units)
	}

	least, _ := r.readCount(minQuantity)
	q.Min = least.units
	if !r.saysNo(stepEnabled) {
		step, _ := r.readCount(quantityStep)
		q.Step = step.units
	}
	return q
}

// availableUnits returns the limit that the current row's availability sets, or nil. It withholds the item if the value is
// unknown.
func (r *reader) availableUnits(it *item) *int64 {
	cell := r.cell(available)
	yes, ok := r.flagIn(available)
	switch {
	case yes, r.magentoIgnoresAvailability():
		return nil
	case ok, r.isUnticked(available):
		return new(int64(0))
	case cell == "":
		return nil
	}

	if units, ok := unitsLeft(cell); ok {
		if units > 0 && r.allowsBackorders() {
			return nil
		}
		return &units
	}

	c, isNumber := parseCount(cell, 0)
	switch {
	case isNumber && !c.negative && r.Columns.has(available): // the shop has confirmed that its numbers are not units
	case isCount(cell):
		r.withhold(available, badCount, "the number could be units, days or a code, so the product is not sold; "+
			"if the numbers are units in stock, use %s, or use %s if they mean that it is available",
			r.Columns.without(available).without(stock).flagWith(assignment("stock", r.layout.headings[available])),
			assignment("availability", r.layout.headings[available]))
	default:
		it.withheld = cmp.Or(it.withheld, r.unknownWordIn(available, "use in stock or sold out"))
	}
	return nil
}

// isSoldOutByStatus reports whether the item's status makes it sold out. Only backorders override such a status, because a
// count beside it may be stale.
func (r *reader) isSoldOutByStatus(it *item) bool {
	if it.soldOutStatus == "" || r.allowsBackorders() {
		return false
	}
	if it.stock != nil && *it.stock > 0 {
		r.tallyValue(status, it.soldOutStatus, "the product is sold out, although it has stock; correct its status or its stock")
	}
	return true
}

// isMarkedSoldOut reports whether a column such as "Sold out" has anything but a no.
func (r *reader) isMarkedSoldOut() bool {
	cell := r.cell(soldOut)
	if cell == "" || cell == "f" || isDash(cell) {
		return false
	}
	if yes, ok := yesOrNo(cell); ok {
		return yes
	}
	inStock, _ := availabilityOf(cell)
	return !inStock
}

// allowsBackorders reports whether the current row's product is sold without stock.
func (r *reader) allowsBackorders() bool {
	if r.cell(backorders) != "" {
		yes, _ := r.flagIn(backorders)
		return yes
	}
	return backorderWords[availabilityWord(r.cell(available))] || backorderWords[fold(r.cell(status))]
}

// isTracked reports whether the stock of the current row limits its sales.
func (r *reader) isTracked() bool {
	if r.layout.has(tracker) {
		name := r.cell(tracker)
		tracked, isFlag := yesOrNo(name)
		if name == "" || fold(name) == "none" || isFlag && !tracked {
			return false
		}
	}
	if r.saysNo(managed) && (!r.saysYes(managedByDefault) || r.isInStockWithoutUnits()) {
		return false
	}
	return !r.saysYes(backorders) && !r.allowsBackorders()
}

// readStock sets the item's stock from the current row.
func (r *reader) readStock(it *item) {
	if !r.Stock || !r.layout.has(stock) {
		return
	}
	if r.layout.availableIsStock { // as in any availability column, "sold out" overrides backorders and tracking
		if yes, ok := flagOf(r.cell(stock)); ok && !yes {
			it.stock = new(int64(0))
			return
		}
	}
	if !r.isTracked() || r.isPackSize() {
		return
	}

	it.blankStock = true
	if r.layout.locations == nil {
		r.addStock(it)
		return
	}
	for _, column := range r.layout.locations {
		r.layout.use(stock, column)
		r.cells[stock] = string(r.column(column))
		if limited := r.addStock(it); !limited {
			return
		}
	}
}

// addStock adds the current stock cell to the item's stock. It returns false if the cell says that there is no limit.
func (r *reader) addStock(it *item) (limited bool) {
	if r.cell(stock) == "" {
		return true
	}
	it.blankStock = false

	units := r.unitsInStock()
	if units != nil && it.stock != nil {
		*units = min(*units+*it.stock, maxCount)
	}
	it.stock = units
	return units != nil
}

// unitsInStock parses the current stock cell. It returns nil for no limit.
func (r *reader) unitsInStock() *int64 {
	if cell := r.cell(stock); !strings.ContainsFunc(cell, isDigit) {
		if among(fold(cell), r.layout.system.untracked) {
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

// sharesStock reports whether the current row is a WooCommerce variation that says that it draws on its product's stock.
func (r *reader) sharesStock() bool {
	return r.layout.system.grouping == byReference && fold(r.cell(stock)) == "parent"
}

// isPackSize reports whether the current row's "quantity" is the size of a pack, as in 0.5 l, and warns if so. Without a
// separate availability, such a row belongs to an ordinary stock list. No pack has a size of 0 or less.
func (r *reader) isPackSize() bool {
	l := &r.layout
	if heading := l.folded[l.columns[stock]]; heading != "quantity" && heading != "qty" {
		return false
	}

	cell := r.cell(stock)
	besideUnit := l.unitColumn >= 0 && measure.Match(bytes.TrimSpace(r.column(l.unitColumn)))
	hasUnit := strings.ContainsFunc(cell, unicode.IsLetter) && measure.MatchString(cell)
	if !besideUnit && !hasUnit {
		return false
	}

	_, negative := cutMinus(strings.TrimPrefix(cell, "'"))
	if r.cell(available) == "" || isZero(cell) || negative {
		return false
	}

	if r.packWarning == "" {
		r.packWarning = fmt.Sprintf("this is read as the size of a pack, so it sets no limit; confirm that for all rows with %s, or use %s if it is the stock",
			r.Columns.ignoring(l.headings[stock]), assignment("stock", l.headings[stock]))
	}
	r.tally(stock, r.packWarning)
	return true
}

// isCount reports whether a cell is a number, or is about units.
func isCount(cell string) bool {
	_, ok := parseCount(knownUnits(cell), 0)
	return ok || roughCount.MatchString(cell)
}

// inStockHeadings are the folded headings of availability under which a number means units.
const inStockHeadings = "instock available disponible disponibile disponível beschikbaar " + translatedInStock

// translatedInStock has the translations of WooCommerce's heading "In stock?".
const translatedInStock = "vorrätig enstock eninventario existencias opvoorraad emestoque"

// roughCount matches a cell that is about units, although it is no plain count. "2 weeks" is not.
var roughCount = regexp.MustCompile(`^[<~] ?\d+$`)

const unitWords = `(?:pcs?|pieces?|units?|items?|left|in stock|stk|stück|pièces?|uds?|unidades|pz|pezzi|stuks?|szt|個)\.?`
