package catalog

import (
	"bytes"
	"slices"
	"strings"
	"unicode"
)

// isAmount reports whether a trimmed price cell is meant as a number, unlike "on request". A mistyped number and a failed
// formula are, so that they reject the file instead of withdrawing their product.
func isAmount(cell string) bool {
	return strings.ContainsFunc(cell, unicode.IsDigit) || formulaError.MatchString(cell)
}

// hasAmount reports whether one of the current row's price cells has a digit.
func (r *reader) hasAmount() bool {
	return slices.ContainsFunc(r.layout.prices, func(c priceColumn) bool { return bytes.ContainsFunc(r.column(c.column), unicode.IsDigit) })
}

// skipNonProduct reports whether the current row, which has no price, only structures a spreadsheet. It warns if so.
func (r *reader) skipNonProduct() bool {
	l := &r.layout
	if r.MinorUnits {
		return false
	}
	if r.cell(price) != "" && r.skipHeader() {
		return true
	}
	if !l.system.strict { // in an export, such a row may add to a product
		return false
	}
	values := 0
	for _, f := range l.bound {
		if r.cell(f) != "" {
			values++
		}
	}
	if mayBeProduct := r.cell(sku) != "" && values > 1; mayBeProduct {
		return false
	}
	r.skipNote()
	return true
}

// mayBeTotal reports whether the current row may sum up other rows, because it names no product.
func (r *reader) mayBeTotal() bool {
	if r.cell(sku) == "" {
		return r.layout.system.strict && !r.DeriveSKU
	}
	return r.cell(title) == "" && namesTotal(cleanSKU(r.cells[sku]))
}

// skipHeader reports whether the current row, which has text instead of a price, describes the rows below it. That is a
// fault unless it repeats the file's header.
func (r *reader) skipHeader() bool {
	isHeader := r.looksLikeHeader()
	switch {
	case isHeader && r.repeatsHeader():
		r.tally(sku, "the row repeats the header, so it is skipped")
	case isHeader:
		r.fault(none, "the row starts another table, whose columns differ from the header's; give all products the same columns")
	case r.namesOtherCurrency():
		r.fault(price, `the prices below may be in another currency; add a "currency" column, or remove the row`)
	default:
		return false
	}
	return true
}

// skipNote warns that the current row is taken for a section heading or a leftover cell, unless it is damage.
func (r *reader) skipNote() {
	var text string
	if i := slices.IndexFunc(r.record, func(cell []byte) bool { return !isBlank(cell) }); i >= 0 {
		text = trim(string(r.record[i]))
	}
	if !r.rejectDamagedNote(text) {
		r.warn(none, "%q is skipped as a heading or a note; if it is a product, give it a SKU and a price", shortened(text))
	}
}

// repeatsHeader reports whether the current row has the header's heading in each column that is used. The title's may
// differ, because it often names the section.
func (r *reader) repeatsHeader() bool {
	l := &r.layout
	for i, heading := range l.all {
		isTitle := l.has(title) && i == l.columns[title]
		if l.uses(i) && !isTitle && !strings.EqualFold(trim(string(r.column(i))), heading) {
			return false
		}
	}
	return true
}
