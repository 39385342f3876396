package catalog

import (
	"cmp"
	"math/big"
	"regexp"
	"strings"
	"unicode"

	"cartd/cart/rules"
)

// readSale returns the sale price and period of the current row, or nil if it has no valid sale price or discount.
func (r *reader) readSale(regular rules.Money) *rules.Sale {
	if r.maySayNo(onSale) {
		return nil
	}
	if r.isUnticked(onSale) {
		if !isZero(cmp.Or(r.cell(salePrice), r.cell(discount), r.cell(discountPercent))) {
			r.tally(onSale, "the regular price applies, because only other rows are ticked; tick this one to start its sale")
		}
		return nil
	}

	amount, ok := r.readSalePrice(regular)
	if !ok {
		amount, ok = r.readDiscount(regular)
		if !ok {
			return nil
		}
	}
	first, last := saleFrom, saleUntil
	from, until := r.cell(first), r.cell(last)
	if period := r.cell(salePeriod); period != "" {
		if strings.Count(period, "/") != 1 {
			r.fault(salePeriod, "this is not a period; enter a start and an end, such as 2026-11-27T00:00+01:00/2026-11-30T23:59+01:00")
			return nil
		}
		first, last = salePeriod, salePeriod
		from, until, _ = strings.Cut(period, "/")
	}
	if last == saleUntil && r.layout.hasMagentoSaleEnd(&r.Columns) {
		until = withoutMidnight(until)
	}

	start, end := r.readDate(trim(from)), r.readDate(trim(until))
	if !r.hasPassed(end) {
		r.checkDate(first, start)
		r.checkDate(last, end)
	}

	sale := &rules.Sale{Amount: amount, From: start.begins, Until: end.ends}
	if !sale.Until.IsZero() && !sale.From.Before(sale.Until) {
		r.warn(last, "the sale is ignored because it ends before it begins; enter a later end date")
	}
	return sale
}

// hasMagentoSaleEnd reports whether the ends of sales come from Magento, which stores a sale's last day with the time
// 00:00:00 and includes that whole day. Its heading also identifies an export whose other columns were removed.
func (l *layout) hasMagentoSaleEnd(m *Mapping) bool {
	unidentified := l.system.name == table.name && m.system == nil
	if unidentified {
		return among(l.folded[l.columns[saleUntil]], "specialpricetodate specialtodate")
	}
	return l.system == magento
}

// readPriceAfterSale returns the amount that applies once the sale has ended. That is the listed price, unless the price
// column only repeats the sale price that was current at the time of the export.
func (r *reader) readPriceAfterSale(listed rules.Money, sale *rules.Sale) int64 {
	repeatsSale := sale != nil && sale.Amount == listed.Amount
	if !repeatsSale || sale.Until.IsZero() || !strings.ContainsFunc(r.cell(regularPrice), unicode.IsDigit) {
		return listed.Amount
	}
	amount, _ := r.readMoneyLike(regularPrice, listed)
	return max(amount, listed.Amount)
}

func (r *reader) readSalePrice(regular rules.Money) (amount int64, ok bool) {
	if text := r.cell(salePrice); text == "" || isDash(text) {
		return 0, false
	}
	m, ok := r.readMoneyLike(salePrice, regular)
	switch {
	case !ok:
	case m > regular.Amount:
		r.warn(salePrice, "the sale price is ignored because it is more than the regular price, %s; lower it, or leave the cell empty",
			FormatMoney(regular))
	case m > 0 || isFree(r.cell(salePrice)) || r.zeroSaleIsFree():
		return m, true
	case r.layout.system.zeroSale != zeroIsNone:
		r.tally(salePrice, `a sale price of 0 is treated as no sale; leave the cell empty, or enter the word "free"`)
	}
	return 0, false
}

// isDash reports whether a cell is a dash, possibly with a currency symbol. Spreadsheets' accounting formats save 0 so.
func isDash(cell string) bool {
	cell = strings.TrimFunc(cell, func(c rune) bool { return unicode.IsSpace(c) || unicode.Is(unicode.Sc, c) })
	return cell == "-" || cell == "–" || cell == "—"
}

// zeroSaleIsFree reports whether the current row comes from WooCommerce, which gives such a product away. The row's
// type is better evidence than the headings, which a spreadsheet may share.
func (r *reader) zeroSaleIsFree() bool {
	if r.dialect.system != nil { // types without any of WooCommerce's headings are too little evidence
		return false
	}
	s := r.layout.system
	if s.grouping == byReference && wooCommerceType.MatchString(strings.ToLower(r.cell(kind))) {
		return true
	}
	return s.zeroSale == zeroIsFree && r.cell(kind) == ""
}

// readMoneyLike parses the amount in field f, which must have the currency of the regular price.
func (r *reader) readMoneyLike(f field, regular rules.Money) (amount int64, ok bool) {
	m, ok := r.readMoney(f, regular.Currency)
	if ok && m.Currency != regular.Currency {
		r.fault(f, "the regular price is in %s; this amount must be in %[1]s too", regular.Currency)
		return 0, false
	}
	return m.Amount, ok
}

// readDiscount returns the price after the current row's discount, or false if there is none.
func (r *reader) readDiscount(regular rules.Money) (amount int64, ok bool) {
	if isZero(r.cell(discount)) {
		if isZero(r.cell(discountPercent)) {
			return 0, false
		}
		return r.readPercentOff(discountPercent, regular.Amount)
	}
	needsMode := r.layout.has(discountMode) || r.layout.system == wixClassic
	switch mode := fold(r.cell(discountMode)); {
	case mode == "none":
		return 0, false
	case mode == "percent", strings.HasSuffix(r.cell(discount), "%"):
		return r.readPercentOff(discount, regular.Amount)
	case mode != "amount" && needsMode:
		r.fault(discount, "the discount could be an amount or a percentage; set its mode to AMOUNT or PERCENT")
		return 0, false
	}
	off, ok := r.readMoneyLike(discount, regular)
	if ok && off > regular.Amount {
		r.warn(discount, "the discount is ignored because it is more than the price, %s; lower it", FormatMoney(regular))
		return 0, false
	}
	return regular.Amount - off, ok
}

var percentage = regexp.MustCompile(`^(\d\d?(?:[.,]\d{1,20})?|100(?:[.,]0+)?) ?%?$`)

// readPercentOff subtracts the percentage in field f from an amount, and rounds half up to the minor unit.
func (r *reader) readPercentOff(f field, amount int64) (int64, bool) {
	m := percentage.FindStringSubmatch(r.cell(f))
	if m == nil {
		r.fault(f, "this is not a percentage; enter a number from 0 to 100")
		return 0, false
	}
	x, _ := new(big.Rat).SetString(strings.Replace(m[1], ",", ".", 1))
	x.Sub(big.NewRat(100, 1), x).Mul(x, big.NewRat(amount, 100)).Add(x, big.NewRat(1, 2))
	return new(big.Int).Quo(x.Num(), x.Denom()).Int64(), true
}

// addSurcharge adds the current row's surcharge, which may be negative, to m. It returns false after a fault.
func (r *reader) addSurcharge(m *rules.Money) bool {
	written := r.cells[surcharge]
	if isZero(r.cell(surcharge)) {
		return true
	}
	signed := strings.TrimLeft(strings.Replace(r.cell(surcharge), "−", "-", 1), "'+")
	unsigned, negative := strings.CutPrefix(signed, "-")
	r.cells[surcharge] = unsigned
	amount, ok := r.readMoneyLike(surcharge, *m)
	r.cells[surcharge] = written
	if negative {
		amount = -amount
	}
	m.Amount += amount
	outOfRange := m.Amount < 0 || m.Amount > rules.MaxPrice
	if ok && outOfRange {
		r.fault(surcharge, "the surcharge makes the price negative or too high; correct it")
		return false
	}
	return ok
}
