package catalog

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
)

// This file decides whether the cells of a suspected column bear out its heading.

// amounts says what the numbers in a suspected column would be.
type amounts int

const (
	otherAmounts amounts = iota
	prices               // harmless if they equal the price
	discounts            // harmless if they are 0
	unitCounts           // harmless if they are not counts
)

var discountHeading = regexp.MustCompile(`discount|surcharge|rebate|reduction|rabatt|remise|descuento|sconto|korting|desconto|^off$`)

// vagueStock matches the words of headings that mean stock only if their cells are counts: "Units" may have the names of
// units, and "Sphere left" describes a lens.
var vagueStock = regexp.MustCompile(`^units$|\b(left|remaining)$`)

// stockAmounts is like amountsUnder for a heading that may mean f.
func stockAmounts(f field, words string) amounts {
	rest := vagueStock.ReplaceAllString(words, "")
	if f == stock && rest != words && firstGuess(quantityGuesses, strings.TrimSpace(rest)) == none {
		return unitCounts
	}
	return otherAmounts
}

// amountsUnder returns what the words of a heading say about the numbers in its column.
func amountsUnder(words string) amounts {
	switch {
	case likely[salePrice].MatchString(words):
		return prices
	case discountHeading.MatchString(words):
		return discounts
	case likely[price].MatchString(words):
		return prices
	}
	return otherAmounts
}

// hasValue reports whether the current row has a value that fits the suspicion.
func (r *reader) hasValue(s suspect) bool {
	raw := r.column(s.column)
	if isBlank(raw) {
		return false
	}

	cell := trim(string(raw))
	switch {
	case r.layout.folded[s.column] == "sold": // a number counts sales
		return strings.EqualFold(cell, "sold") || !strings.ContainsFunc(cell, isDigit) && kindOf(cell).has(anyTick|noCell)
	case s.field == salesLimit: // "yes" under "Limited edition" is no limit
		return strings.ContainsFunc(cell, isDigit) || !kindOf(cell).has(tickCell|noCell)
	case s.holds == unitCounts:
		return mayCountUnits(cell)
	case s.holds == discounts:
		number, _, _ := splitMoney(cell)
		return !isDash(cell) && !isZero(cmp.Or(number, cell))
	case s.holds == prices:
		return !isCopyOf(cell, r.cell(price))
	}
	return true
}

// mayCountUnits reports whether a trimmed cell that is not empty has a number of whole units, or a word for availability.
func mayCountUnits(cell string) bool {
	if c, ok := parseCount(cell, 0); ok {
		return !c.negative && (!c.fraction || c.ambiguous)
	}
	_, isWord := availabilityOf(cell)
	return isWord || isCount(cell) || isDigit(rune(cell[0])) && kindOf(cell) != measureCell
}

// isCopyOf reports whether a trimmed cell repeats a price. Two cells without amounts, such as "on request", agree too.
func isCopyOf(cell, price string) bool {
	if cell == price || !isAmount(cell) && !isAmount(price) {
		return true
	}

	number, unit, ok := splitMoney(cell)
	original, originalUnit, originalOK := splitMoney(price)
	isOriginalCurrency := func(code string) bool { return slices.Contains(currenciesOf(originalUnit), code) }
	otherCurrency := unit != "" && originalUnit != "" && !slices.ContainsFunc(currenciesOf(unit), isOriginalCurrency)
	if !ok || !originalOK || otherCurrency {
		return false
	}

	// If the price is ambiguous, as 1.200 is, the cell may show that it would be misread.
	readings := readingsOf(original)
	return number == original || len(readings) == 1 && slices.Contains(readingsOf(number), readings[0])
}

// readingsOf returns the different values that a number has with either decimal separator.
func readingsOf(number string) (readings []decimal) {
	for _, sign := range [...]string{".", ","} {
		if d, ok := parseDecimal(number, sign); ok {
			readings = append(readings, d)
		}
	}
	return slices.Compact(readings)
}
