package catalog

import (
	"cmp"
	"regexp"
	"strconv"
	"strings"
)

// maxCountDigits keeps a count within the integers that every JSON parser reads exactly.
const (
	maxCountDigits = 15
	maxCount       = 1e15 - 1
)

// count is a number of units as a cell writes it.
type count struct {
	units    int64 // the whole units, without the sign
	negative bool
	fraction bool // a part of a unit was dropped

	// ambiguous says that the cell has one separator before three digits, and that it was taken for a decimal separator.
	ambiguous bool
	unclear   bool // the cell has taken its product off sale
}

// parseCount parses a number of units. It reads 1,200 and 1.200 with the decimal separator sign, if that is exactly one.
func parseCount(cell string, sign separators) (c count, ok bool) {
	number, negative := cutMinus(strings.TrimPrefix(cell, "'"))
	if number == "" || notDigit(rune(number[0])) {
		return c, false
	}
	d := decimal{whole: number}
	if strings.ContainsFunc(number, notDigit) {
		byPoint, pointFits := parseDecimal(number, ".")
		byComma, commaFits := parseDecimal(number, ",")
		switch {
		case !pointFits && !commaFits:
			return c, false
		case !commaFits, byPoint == byComma:
			d = byPoint
		case !pointFits, sign == comma:
			d = byComma
		case sign == point:
			d = byPoint
		case strings.Contains(number, ","):
			d, c.ambiguous = byComma, true
		default:
			d, c.ambiguous = byPoint, true
		}
	}
	if len(d.whole) > maxCountDigits {
		return c, false
	}
	c.units, _ = strconv.ParseInt(d.whole, 10, 64) // it has only digits
	c.negative, c.fraction = negative, d.fraction != ""
	return c, true
}

// cutMinus removes the sign from a negative number, which spreadsheets also write as −3, 3- and (3).
func cutMinus(text string) (number string, negative bool) {
	if text == "" {
		return "", false
	}
	for _, form := range [...]struct{ before, after string }{{"-", ""}, {"−", ""}, {"", "-"}, {"(", ")"}} {
		rest, hasBefore := strings.CutPrefix(text, form.before)
		rest, hasAfter := strings.CutSuffix(rest, form.after)
		if hasBefore && hasAfter {
			return rest, true
		}
	}
	return text, false
}

// countIn returns the count in field f of the current row, and false if there is none. It reads separators as the file's
// prices use them, and the result is ambiguous if they do not show that. Only stock may be negative, which means 0.
func (r *reader) countIn(f field) (count, bool) {
	cell := r.cell(f)
	if f == stock {
		cell = knownUnits(cell)
	}
	c, ok := parseCount(cell, 0)
	if c.negative && c.units > 0 {
		return count{}, ok && f == stock
	}
	if !c.ambiguous {
		return c, ok
	}
	if r.sheet != nil && strings.Contains(cell, ".") {
		// A workbook stores numbers with a point and without trailing zeros, whatever it shows. So 1.200 is text, and the
		// prices say nothing about it.
		c.ambiguous = strings.HasSuffix(cell, "0")
		return c, true
	}
	c, ok = parseCount(cell, r.priceSeparator())
	if c.fraction && !c.ambiguous {
		r.tally(f, "this is read as a decimal, like the file's prices, and rounded down; if it means thousands, remove the separator")
	}
	return c, ok
}

// wordyCount matches a count such as >10, 10+ or 10 pcs. Its groups are the prefix, the number and the plus sign.
var wordyCount = regexp.MustCompile(`(?i)^(>=?|≥|more than|over)? ?(\d[\d.,]*) ?(\+)? ?(?:` + unitWords + `)?$`)

// stockPhrase matches a phrase such as "Only 3 left" or "In stock (5)". One of its groups has the number.
var stockPhrase = regexp.MustCompile(`(?i)^(?:only |just )?(\d{1,9}) (?:` + unitWords + ` )?(?:left|remaining|available|in stock)(?: in stock)?[.!]?$|` +
	`^(?:in stock|low stock|available) ?(?:\((\d{1,9})(?: left| available)?\)|: ?(\d{1,9}))$`)

// unitsLeft parses a phrase which says that its number counts the units in stock.
func unitsLeft(cell string) (units int64, ok bool) {
	if !strings.ContainsFunc(cell, isDigit) { // most cells are words
		return 0, false
	}
	m := stockPhrase.FindStringSubmatch(cell)
	if m == nil {
		return 0, false
	}

	units, _ = strconv.ParseInt(cmp.Or(m[1], m[2], m[3]), 10, 64) // it has only digits
	return units, true
}

// knownUnits returns the number in a count such as 10 pcs. So it does for 10+, because only so many units are known to
// exist. Other text is unchanged.
func knownUnits(cell string) string {
	if strings.Trim(cell, "0123456789.,") == "" {
		return cell
	}
	if units, ok := unitsLeft(cell); ok {
		return strconv.FormatInt(units, 10)
	}
	m := wordyCount.FindStringSubmatch(cell)
	if m == nil {
		return cell
	}

	above, number, plus := m[1], m[2], m[3]
	if number == "0" && above+plus != "" {
		return "1" // >0 means in stock
	}
	return number
}

// priceSeparator returns the decimal separators of the file's prices. If a later row adds one, the file is read again.
func (r *reader) priceSeparator() separators {
	if r.separators[price] == 0 { // the current row usually shows it, which saves a pass
		number, _, _ := splitMoney(r.cell(price))
		_, pointFits := parseDecimal(number, ".")
		_, commaFits := parseDecimal(number, ",")
		switch {
		case pointFits && !commaFits:
			r.noteSeparator(price, point)
		case commaFits && !pointFits:
			r.noteSeparator(price, comma)
		}
	}
	r.relied, r.countRelied = true, true
	return cmp.Or(r.separators[price], r.assumed)
}

// readCount returns the count in field f of the current row, and false if the cell sets no limit. If the count is
// unreadable, it returns 0 and takes the row's product off sale, because a guess could oversell it.
func (r *reader) readCount(f field) (c count, limits bool) {
	if r.cell(f) == "" {
		return c, false
	}
	c, ok := r.countIn(f)
	switch {
	case c.ambiguous:
		r.withhold(f, badCount, ambiguousCount+", so the product is not sold; "+omitSeparator)
	case ok:
		return c, true
	case fold(r.cell(f)) == "unlimited":
		return c, false
	case f == stock && r.sharesStock():
		r.withhold(f, badCount, "the file does not have the product whose stock this variation shares, so it is not sold; export that product too")
	default:
		r.withhold(f, badCount, "this is not a number of units, so the product is not sold; "+enterCount+
			"; if the column has no counts, use %s", r.Columns.ignoring(r.layout.headings[f]))
	}
	return count{unclear: true}, true
}

const (
	enterCount     = "enter one such as 1200, or leave the cell empty for no limit"
	ambiguousCount = "the number is ambiguous: its separator could mark thousands or decimals, and the file's prices do not show which"
	omitSeparator  = "enter it without a separator, as in 1200"
)
