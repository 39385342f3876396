package catalog

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"cartd/cart/rules"
)

// separators is a bit set of decimal separators.
type separators uint8

const (
	point separators = 1 << iota
	comma
)

const notAPrice = "this is not a price; enter an amount of 0 or more, such as 38.00 or 1.299,00 EUR"

// readMoney parses the price in field f of the current row. The currency is fallback unless the file specifies one.
func (r *reader) readMoney(f field, fallback string) (m rules.Money, ok bool) {
	if isFree(r.cell(f)) {
		return r.readFree(f, fallback)
	}
	if r.MinorUnits {
		amount, err := strconv.ParseInt(r.cell(f), 10, 64)
		if err != nil || amount < 0 || amount > rules.MaxPrice {
			r.fault(f, "the price must be a whole number of minor units from 0 to %d; enter 2500 for 25.00, or load the file with --products, "+
				"which accepts decimal prices", int64(rules.MaxPrice))
			return m, false
		}
		code, ok := r.readCurrency(f, "", fallback)
		return rules.Money{Amount: amount, Currency: code}, ok
	}
	number, unit, ok := splitMoney(r.cell(f))
	if !ok {
		r.fault(f, notAPrice)
		return m, false
	}
	m.Currency, ok = r.readCurrency(f, unit, fallback)
	if !ok {
		return m, false
	}
	decimals := decimalsOf(m.Currency)
	d, ok := r.readNumber(f, number, m.Currency)
	if !ok {
		return m, false
	}
	if len(d.fraction) > decimals {
		r.fault(f, "the price has %d decimal places, but %s has %d; round it, or remove the thousands separator",
			len(d.fraction), m.Currency, decimals)
		return m, false
	}
	var err error
	m.Amount, err = strconv.ParseInt("0"+d.whole+d.fraction+strings.Repeat("0", decimals-len(d.fraction)), 10, 64)
	if err != nil || m.Amount > rules.MaxPrice {
		r.fault(f, "the price is too high; the maximum is %s", FormatMoney(rules.Money{Amount: rules.MaxPrice, Currency: m.Currency}))
		return m, false
	}
	return m, true
}

// isFree reports whether a trimmed cell gives its product away. Unlike 0, the word is nobody's placeholder.
func isFree(cell string) bool { return strings.EqualFold(cell, "free") }

// readFree returns 0 in the currency of the current row. The other prices may name their own currency, so a missing one
// does not reject the file.
func (r *reader) readFree(f field, fallback string) (m rules.Money, ok bool) {
	if cmp.Or(r.cell(currency), r.unit, fallback, r.layout.impliedCurrency) == "" {
		r.withhold(f, badPrice, `the currency is missing, so the product is not sold; add a "currency" column, or set --products-currency`)
		return m, false
	}

	m.Currency, ok = r.readCurrency(f, "", fallback)
	return m, ok
}

// readNumber parses a number with the only decimal separator that fits it. If both point and comma fit, it uses the
// separator seen elsewhere in the column.
func (r *reader) readNumber(f field, number, currency string) (d decimal, ok bool) {
	decimals := decimalsOf(currency)
	whole, cents, _ := strings.Cut(number, ".")
	if len(cents) == 2 && !strings.ContainsFunc(whole, notDigit) && !strings.ContainsFunc(cents, notDigit) {
		r.noteSeparator(f, point) // the usual spelling needs none of the work below
		return decimal{whole, strings.TrimRight(cents, "0")}, true
	}
	byPoint, pointFits := parseDecimal(number, ".")
	byComma, commaFits := parseDecimal(number, ",")
	switch {
	case !pointFits && !commaFits:
		return r.readScientific(f, number, decimals)
	case !commaFits:
		r.noteSeparator(f, point)
		return byPoint, true
	case !pointFits:
		r.noteSeparator(f, comma)
		return byComma, true
	case byPoint == byComma:
		return byPoint, true
	case r.sheet != nil && strings.Contains(number, ".") && currency != "IQD":
		// A workbook stores numbers with a point, and seldom with trailing zeros. So beside the text 12,50, 1.400 is text too.
		mayBeText := strings.HasSuffix(number, "0")
		r.relied = r.relied || mayBeText
		if mayBeText && cmp.Or(r.separators[f], r.separators[price]) == comma {
			return byComma, true
		}
		return byPoint, true
	}
	small, large := byPoint, byComma
	if strings.Contains(number, ",") {
		small, large = large, small
	}
	r.relied = true
	switch shown := cmp.Or(r.separators[f], r.separators[price]); {
	case shown == point:
		return byPoint, true
	case shown == comma:
		return byComma, true
	case decimals == 0: // a currency without minor units, such as yen, is never written with three decimals
		r.assumeSeparator(large == byPoint)
		return large, true
	case decimals == 3 && small == byPoint && currency != "IQD": // Iraqi prices are in thousands, and omit the minor unit
		r.assumeSeparator(small == byPoint)
		return small, true
	}
	r.fault(f, "the price is ambiguous: it could be %s or the decimal %s.%s, and the other prices do not show which; enter %[1]s, or use two or four decimal places",
		large.whole, small.whole, cmp.Or(small.fraction, "0"))
	return d, false
}

var withExponent = regexp.MustCompile(`^(\d)(?:[.,](\d+))?[Ee]([+-]\d\d?)$`)

// readScientific parses a number such as 1.29900E+03. It requires digits down to the minor unit, because spreadsheets
// also round 1299 to 1.30E+03.
func (r *reader) readScientific(f field, number string, decimals int) (d decimal, ok bool) {
	m := withExponent.FindStringSubmatch(number)
	if m == nil {
		r.fault(f, notAPrice)
		return d, false
	}
	exponent, _ := strconv.Atoi(m[3])
	places := len(m[2]) - exponent
	if places < decimals {
		r.fault(f, "a spreadsheet saved this price in scientific notation and may have rounded it; format the column as a number and export again")
		return d, false
	}
	digits := strings.Repeat("0", max(0, -exponent)) + m[1] + m[2]
	whole := len(digits) - places
	return decimal{digits[:whole], strings.TrimRight(digits[whole:], "0")}, true
}

// noteSeparator records that column f uses a decimal separator. It requests a second pass if that may affect an earlier
// row.
func (r *reader) noteSeparator(f field, sign separators) {
	r.revised = r.revised || r.relied && r.separators[f]&sign == 0
	r.separators[f] |= sign
}

// assumeSeparator records that a price's currency implies the point, or else the comma, as the decimal separator. That
// applies to counts, but not to prices in other currencies.
func (r *reader) assumeSeparator(isPoint bool) {
	sign := comma
	if isPoint {
		sign = point
	}
	r.revised = r.revised || r.countRelied && r.assumed&sign == 0
	r.assumed |= sign
}

// isZero reports whether a trimmed cell is empty or the number 0.
func isZero(cell string) bool { return cell == "" || strings.Trim(cell, "0.,%") == "" }

func isDigit(r rune) bool  { return '0' <= r && r <= '9' }
func notDigit(r rune) bool { return !isDigit(r) }

// splitMoney splits a price into its number and the currency code or symbol before or after it.
func splitMoney(text string) (number, unit string, ok bool) {
	from, to := strings.IndexFunc(text, isDigit), strings.LastIndexFunc(text, isDigit)+1
	if from < 0 {
		return "", "", false
	}
	// The point is a decimal separator in $.50, but not in Fr.50.
	prefix, afterPoint := strings.CutSuffix(text[:from], ".")
	decimalPoint := afterPoint && !abbreviated(prefix)
	if decimalPoint || strings.HasSuffix(text[:from], ",") {
		from--
	}
	before, after := trim(text[:from]), text[to:]
	for _, noCents := range [...]string{",-", ".-", ",–", ".–"} {
		after = strings.TrimPrefix(after, noCents)
	}
	unit = cmp.Or(trim(after), before)
	if before != "" && before != unit { // as in $38 USD
		ok = slices.Contains(currenciesOf(before), strings.ToUpper(unit))
	} else {
		ok = unit == "" || currenciesOf(unit) != nil
	}
	return text[from:to], unit, ok
}

// abbreviated reports whether text ends in a letter, so that a following point would end an abbreviation.
func abbreviated(text string) bool { return strings.TrimRightFunc(text, unicode.IsLetter) != text }

// decimal holds the digits of a number, without trailing zeros in the fraction.
type decimal struct{ whole, fraction string }

// parseDecimal parses a number whose decimal separator is sign. The whole part may use one other separator to group
// digits, either in threes or in the Indian style, as in 1,23,456.
func parseDecimal(number, sign string) (d decimal, ok bool) {
	whole, fraction, _ := strings.Cut(number, sign)
	if strings.ContainsFunc(fraction, notDigit) {
		return d, false
	}
	if i := strings.IndexFunc(whole, notDigit); i >= 0 {
		separator, size := utf8.DecodeRuneInString(whole[i:])
		validFirstGroup := i >= 1 && i <= 3 && whole[0] != '0'
		if !validFirstGroup || !strings.ContainsRune(".,'’ \u00a0\u202f\u2009", separator) {
			return d, false
		}
		between := whole[i : i+size]
		for rest, more := whole[i+size:], true; more; {
			var group string
			group, rest, more = strings.Cut(rest, between)
			indianGroup := len(group) == 2 && more && separator == ','
			validLength := len(group) == 3 || indianGroup
			if !validLength || strings.ContainsFunc(group, notDigit) {
				return d, false
			}
		}
		whole = strings.ReplaceAll(whole, between, "")
	}
	return decimal{whole, strings.TrimRight(fraction, "0")}, true
}
