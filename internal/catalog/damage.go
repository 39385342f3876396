package catalog

import (
	"bytes"
	"cmp"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// This file separates damage from the mistakes and notes that are only skipped. Skipping a damaged row would drop other
// products unnoticed, or sell them at the wrong price.

// rejectSwallowedRows reports whether the invalid value in field f is really several rows between two stray quotes. It
// records a fault if so.
func (r *reader) rejectSwallowedRows(f field) bool {
	if !r.containsRows(f) {
		return false
	}
	r.fault(f, "the cell seems to contain other rows; check for an unclosed quote")
	return true
}

// containsRows reports whether field f of the current row has a line break and the separators of a whole row.
func (r *reader) containsRows(f field) bool {
	h, cell := r.csvHeader, r.cells[f]
	return h != nil && strings.Contains(cell, "\n") && strings.Count(cell, string(rune(h.separator))) >= h.named-1
}

// debris matches binary data, and the markup or error message with which a failed export ends.
var debris = regexp.MustCompile(`(?i)[\x00-\x08]|^<[a-z/!]|\b(error|exception):`)

// rejectDamagedNote reports whether the text of a row that looks like a note is damage. It records a fault if so.
func (r *reader) rejectDamagedNote(text string) bool {
	switch {
	case debris.MatchString(text):
		r.fault(none, "the row %q suggests that the file is damaged or incomplete; export it again, or remove the row", shortened(text))
	case r.isUnsplitProduct(text):
		r.fault(none, "the cell %q seems to hold a whole product; separate its values like the header's", shortened(text))
	default:
		return false
	}
	return true
}

// isUnsplitProduct reports whether some separator splits text into a row that has a price.
func (r *reader) isUnsplitProduct(text string) bool {
	column := r.layout.prices[0].column
	for _, separator := range separatorsOf(nil) {
		cells := strings.Split(text, string(rune(separator)))
		if len(cells) <= max(column, 1) {
			continue
		}
		number, _, ok := splitMoney(trim(cells[column]))
		if ok && strings.ContainsFunc(number, isDigit) {
			return true
		}
	}
	return false
}

// looksLikeHeader reports whether the current row, which has text instead of a price, names columns.
func (r *reader) looksLikeHeader() bool {
	l := &r.layout
	namesSKU := func(f field) bool { return l.has(sku) && strings.EqualFold(r.cell(f), l.headings[sku]) }
	if slices.ContainsFunc(l.bound, namesSKU) || among(fold(r.cell(price)), commonHeadings[stock]) {
		return true
	}
	for i, cell := range r.record {
		text := string(bytes.TrimSpace(cell))
		namesPrice := strings.EqualFold(text, l.headings[price]) || among(fold(text), commonHeadings[price])
		if namesPrice && i != l.columns[price] {
			return true
		}
	}
	return false
}

// namesOtherCurrency reports whether the text in the current row's price cell names a currency other than the one that
// the bare amounts below it would get.
func (r *reader) namesOtherCurrency() bool {
	l := &r.layout
	if len(l.prices) > 1 || l.has(currency) {
		return false
	}
	assumed := currenciesOf(cmp.Or(l.prices[0].unit, r.Currency))
	if assumed == nil {
		return false
	}
	isAssumed := func(code string) bool { return slices.Contains(assumed, code) }
	isBreak := func(c rune) bool { return unicode.IsSpace(c) || unicode.IsPunct(c) }
	for word := range strings.FieldsFuncSeq(r.cell(price), isBreak) {
		named := currenciesOf(word)
		mayBeWord := strings.ContainsFunc(word, unicode.IsLower) || word == "P" // as in "all" and "P.O.A."
		if named != nil && !mayBeWord && !slices.ContainsFunc(named, isAssumed) {
			return true
		}
	}
	return false
}
