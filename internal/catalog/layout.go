package catalog

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/text/unicode/norm"
)

// layout maps the fields to the columns of one file.
type layout struct {
	system *system
	all    []string // all headings, in column order
	folded []string // the same without currencies; empty if the mapping assigns or ignores the column
	units  []string // the currency code or symbol in each heading, if any

	columns  [fields]int
	headings [fields]string // as written in the file; empty if the column is absent
	inferred [fields]bool   // the heading is one of plainHeadings
	bound    []field        // the fields that have a column
	prices   []priceColumn  // one for each currency

	samples []string // a value of each column, for messages about an unusable header

	locations        []int // the columns of stock, if there are several to be summed
	availableIsStock bool  // the availability column has counts, so it is the column of stock
	unitColumn       int   // the column of units such as kg, or -1

	impliedCurrency string // in the heading of the assigned price column; any other source overrides it

	minorUnits bool   // see Options
	derivable  bool   // there is a column from which SKUs can be derived
	duplicate  string // a heading that appears twice, or a second one for the same currency
	unmatched  string // a heading of the mapping that the file does not have
}

// priceColumn is a column of prices, with its sale prices.
type priceColumn struct {
	column, sale int    // sale is -1 if there are no sale prices
	unit         string // the currency code or symbol of all its prices, or empty
}

// maxPriceColumns exceeds the number of currencies.
const maxPriceColumns = 256

func (l *layout) has(f field) bool { return l.headings[f] != "" }

// usable reports whether the file has the columns that every product needs.
func (l *layout) usable(o *Options) bool {
	derivesSKU := o.DeriveSKU && l.derivable
	hasSKU := l.has(sku) || derivesSKU
	return l.unmatched == "" && l.has(price) && hasSKU
}

func (l *layout) use(f field, column int) { l.columns[f], l.headings[f] = column, l.all[column] }

// withUnit matches a price heading with a currency, such as "Price (EUR)".
var withUnit = regexp.MustCompile(`(?i)^(.*price)[ _(\[]+(?:in )?([^ )\]]+)[)\]]?$`)

func layoutOf(all []string, o *Options) layout {
	l := layout{minorUnits: o.MinorUnits, all: all, folded: make([]string, len(all)), units: make([]string, len(all))}
	for i, heading := range all {
		if m := withUnit.FindStringSubmatch(heading); m != nil && isHeadingUnit(m[2]) {
			heading, l.units[i] = m[1], m[2]
		}
		l.folded[i] = foldHeading(heading)
	}
	l.system = cmp.Or(o.dialect.system, systemOf(l.folded, &o.Columns))
	sales := l.applyMapping(&o.Columns)
	for f := sku; f < fields; f++ {
		if l.has(f) {
			continue
		}
		for n, i := range l.find(f) {
			switch {
			case f == price:
				l.addPrice(i, l.units[i])
			case f == salePrice:
				sales = append(sales, priceColumn{column: i, unit: l.units[i]})
			case n == 0:
				l.use(f, i)
			case f <= option3, f == salesLimit:
				l.duplicate = all[i]
			}
		}
	}
	l.inferColumns()
	if l.system.bind != nil {
		l.system.bind(&l)
	}
	if o.dialect.contents[available].has(countCell) && l.countsAreStock(o) {
		l.use(stock, l.columns[available])
		l.headings[available], l.availableIsStock = "", true
	}
	l.unitColumn = l.findUnits()
	l.pairSales(sales)
	if !l.has(salePrice) && !l.has(discount) && !l.has(discountPercent) {
		l.headings[onSale] = "" // it may mean "for sale"
	}
	salesEnd := l.has(salePrice) && l.has(saleUntil)
	if !salesEnd || len(l.prices) > 1 || l.columns[regularPrice] == l.columns[price] {
		l.headings[regularPrice] = ""
	}
	idIsSKU := l.has(sku) && l.columns[sku] == l.columns[id]
	hasOwnID := l.has(id) && !idIsSKU
	l.derivable = l.has(handle) || hasOwnID
	if !o.DeriveSKU && l.system.grouping != byReference {
		l.headings[id] = ""
	}
	for f := sku; f < fields; f++ {
		wanted := o.Stock || f < available
		if l.has(f) && wanted {
			l.bound = append(l.bound, f)
		}
	}
	return l
}

// findUnits returns the column that may have the units of a quantity, or -1. One that follows a weight or a size has its units.
func (l *layout) findUnits() int {
	i := slices.IndexFunc(l.folded, func(heading string) bool { return among(heading, unitHeadings) })
	if i > 0 && measuredHeading.MatchString(l.folded[i-1]) {
		return -1
	}
	return i
}

// countsAreStock reports whether counts in the availability column would be the file's stock.
func (l *layout) countsAreStock(o *Options) bool {
	undecided := o.Stock && l.has(available) && !l.has(stock) && !o.Columns.has(available)
	return undecided && among(foldHeading(l.headings[available]), inStockHeadings)
}

func foldHeading(heading string) string {
	return fold(norm.NFC.String(strings.TrimPrefix(heading, "g:")))
}

// find returns the columns that have the preferred heading of f.
func (l *layout) find(f field) (columns []int) {
	lastResort := ""
	if f == sku {
		lastResort = "id"
	}
	for _, list := range [...]string{commonHeadings[f], l.system.headings[f], lastResort} {
		for name := range strings.FieldsSeq(list) {
			for i, heading := range l.folded {
				if heading == name && !among(name, l.system.misleads) {
					columns = append(columns, i)
				}
			}
			if columns != nil {
				return columns
			}
		}
	}
	return nil
}

// inferColumns applies plainHeadings.
func (l *layout) inferColumns() {
	for f := sku; f < fields; f++ {
		if plainHeadings[f] == nil || l.has(f) {
			continue
		}
		for i, heading := range l.folded {
			if plainHeadings[f].MatchString(heading) && !l.uses(i) && !l.system.isHarmless(heading) {
				l.use(f, i)
				l.inferred[f] = true
				break
			}
		}
	}
}

// applyMapping binds the columns that m assigns, and hides them and the ignored ones from recognition. It returns the
// columns of sale prices.
func (l *layout) applyMapping(m *Mapping) (sales []priceColumn) {
	for _, heading := range m.ignored {
		for _, i := range l.columnsNamed(heading) {
			l.folded[i] = ""
		}
	}
	for _, c := range m.columns {
		columns := l.columnsNamed(c.heading)
		if columns == nil {
			l.unmatched = c.heading
			continue
		}
		i := columns[0]
		if len(columns) > 1 {
			l.duplicate = l.all[i]
		}
		if c.currency != "" {
			l.units[i] = c.currency
		}
		l.use(c.field, i)
		switch c.field {
		case price:
			l.addPrice(i, l.units[i])
			if l.units[i] == "" {
				l.impliedCurrency = currencyInHeading(l.all[i])
			}
		case salePrice:
			sales = append(sales, priceColumn{column: i, unit: l.units[i]})
		}
		l.folded[i] = ""
	}
	return sales
}

// columnsNamed returns the columns with exactly this heading or, failing that, with the same folded form.
func (l *layout) columnsNamed(heading string) []int {
	var exact, similar []int
	folded := foldHeading(heading)
	for i, h := range l.all {
		if h == heading {
			exact = append(exact, i)
		} else if folded != "" && foldHeading(h) == folded {
			similar = append(similar, i)
		}
	}
	if exact != nil {
		return exact
	}
	return similar
}

func (l *layout) addPrice(column int, unit string) {
	if len(l.prices) == maxPriceColumns || l.priceIn(unit) >= 0 {
		l.duplicate = l.all[column]
		return
	}
	l.prices = append(l.prices, priceColumn{column, -1, unit})
	l.use(price, l.prices[0].column)
}

func (l *layout) priceIn(unit string) int {
	return slices.IndexFunc(l.prices, func(c priceColumn) bool { return slices.Equal(currenciesOf(c.unit), currenciesOf(unit)) })
}

// pairSales assigns each column of sale prices to the prices in its currency. One without such prices stays unused.
func (l *layout) pairSales(sales []priceColumn) {
	l.headings[salePrice] = ""
	for _, s := range sales {
		i := l.priceIn(s.unit)
		if len(l.prices) == 1 && len(sales) == 1 {
			i = 0
		}
		switch {
		case i < 0:
		case l.prices[i].sale >= 0:
			l.duplicate = l.all[s.column]
		default:
			l.prices[i].sale = s.column
			l.use(salePrice, s.column)
		}
	}
}

// uses reports whether a field has the column.
func (l *layout) uses(column int) bool {
	for f := sku; f < fields; f++ {
		if l.has(f) && l.columns[f] == column {
			return true
		}
	}
	isPrice := func(c priceColumn) bool { return c.column == column || c.sale == column }
	return slices.ContainsFunc(l.prices, isPrice) || slices.Contains(l.locations, column)
}

// applies reports whether a column for f affects the catalog.
func (o *Options) applies(f field) bool {
	unusedStock := f >= available && !o.Stock
	return f != netPrice && !unusedStock
}

// describe lists the columns that affect the catalog.
func (l *layout) describe(o *Options) []Column {
	used := []Column{}
	for _, f := range l.bound {
		if f != price && f != salePrice {
			if o.applies(f) {
				used = append(used, Column{fieldKeys[f], l.headings[f]})
			}
			continue
		}
		for _, c := range l.prices {
			key, column := fieldKeys[f], c.column
			if f == salePrice {
				column = c.sale
			}
			if len(l.prices) > 1 && c.unit != "" {
				key += "." + c.unit
			}
			if column >= 0 {
				used = append(used, Column{key, l.all[column]})
			}
		}
	}
	return used
}
