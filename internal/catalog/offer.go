package catalog

import (
	"cmp"
	"errors"
	"strings"

	"cartd/cart/rules"
)

// cell returns the trimmed value of field f in the current row.
func (r *reader) cell(f field) string {
	if r.cells[f] == "" {
		return ""
	}
	return trim(r.cells[f])
}

// addProduct adds a product to the catalog with the prices of the current row.
func (r *reader) addProduct(written string, it *item, q rules.QuantityRule) {
	code, ok := r.chooseSKU(written, it)
	if !ok || r.skipUndecodedSKU(code) {
		return
	}
	r.checkSalesLimit(code, it, q.SalesLimit)
	if c := r.withheldSKU(code, it); c != nil {
		if r.countRelied && isAmount(r.cell(price)) {
			r.readMoney(price, r.Currency) // its currency may show how to read an ambiguous count
		}
		r.countNotSold(code, c)
		return
	}

	q.Max = lowerLimit(q.Max, r.limitOfOtherRows(code, it))

	products := r.catalog.Products()
	var sold bool
	var withheld *cause // of the first price that is not sold
	for _, c := range r.layout.prices {
		r.selectPrice(c)
		if r.cell(price) == "" {
			continue
		}

		r.addPrice(code, it, q)
		sold = sold || it.withheld == nil
		withheld = cmp.Or(withheld, it.withheld)
		it.withheld = nil
	}

	switch {
	case sold:
		r.offered++
		r.shareStock(code, it)
		if isNew := r.catalog.Products() > products; isNew && it.soldOut {
			r.countSoldOut(code)
		}
	case withheld != nil:
		r.countNotSold(code, withheld)
	default:
		r.reportMissing(price, it, "a price", "")
	}
}

// chooseSKU returns the written SKU, or a derived one if that is missing or invalid. It reports a product that has neither.
func (r *reader) chooseSKU(written string, it *item) (code string, ok bool) {
	code = r.readSKU(written)
	if r.cell(title) == "" && namesTotal(cleanSKU(code)) {
		const text = "this looks like a row of totals; remove it, or give the product a title"
		if !r.MinorUnits {
			r.skip(sku, text)
			return "", false
		}
		r.warn(sku, text)
	}
	violation := ""
	if code != "" && !r.MinorUnits {
		violation = rules.IdentifierViolation(code, rules.MaxSKU)
	}
	if code != "" && violation == "" {
		return code, true
	}
	if r.rejectSwallowedRows(sku) {
		return "", false
	}
	or := ""
	if r.DeriveSKU {
		code = r.deriveSKU(it)
		if code != "" {
			if violation != "" {
				r.warn(sku, "the SKU %s, so the product is sold as %q; "+useValidSKU, violation, code, rules.MaxSKU)
			}
			return code, true
		}
	} else if r.layout.derivable {
		or, r.underived = orDerive, true
	}
	if violation == "" {
		r.reportMissing(sku, it, "a SKU", or)
		return "", false
	}
	r.countNotSold("", r.causeIn(sku, noSKU))
	r.skip(sku, "the SKU %s, so the product is not sold; "+useValidSKU+"%s", violation, rules.MaxSKU, or)
	return "", false
}

const useValidSKU = "use a unique SKU of at most %d visible characters"

func namesTotal(code string) bool {
	return strings.EqualFold(code, "total") || strings.EqualFold(code, "sum")
}

// selectPrice makes c the column of the price and sale price fields.
func (r *reader) selectPrice(c priceColumn) {
	r.unit = c.unit
	if len(r.layout.prices) == 1 {
		return
	}
	r.layout.use(price, c.column)
	r.cells[price], r.cells[salePrice] = string(r.column(c.column)), ""
	if c.sale >= 0 {
		r.layout.use(salePrice, c.sale)
		r.cells[salePrice] = string(r.column(c.sale))
	}
}

// addPrice adds the selected price to the catalog. If a cell keeps it from being sold, it sets it.withheld instead.
func (r *reader) addPrice(code string, it *item, q rules.QuantityRule) {
	if !r.MinorUnits && !isAmount(r.cell(price)) && !isFree(r.cell(price)) {
		r.withhold(price, noPrice, "this is not a price, so the product is not sold%s; enter an amount such as 38.00", r.inThisCurrency())
		return
	}

	if r.cutOff {
		r.withhold(price, badPrice, "the file seems to end within this row's last price, so the product is not sold; "+
			"upload the file again, or end it with a line break")
		return
	}

	r.prices++
	if r.prices == MaxPrices+1 {
		r.full = true
		r.fault(none, "the file has more than %d prices; remove the products that are not for sale", MaxPrices)
	}
	if r.full || r.counting {
		return
	}
	regular, ok := r.readMoney(price, r.Currency)
	if !ok || !r.addSurcharge(&regular) {
		return
	}
	sale := r.readSale(regular)
	regular.Amount = r.readPriceAfterSale(regular, sale)
	if regular.Amount == 0 && !r.ZeroIsFree && !isFree(r.cell(price)) {
		r.withhold(price, zeroPrice, "a price of 0 counts as missing, so the product is not sold%s; "+
			`enter its price or the word "free", or set --products-zero-is-free if every 0 means free`, r.inThisCurrency())
	}
	if it.withheld != nil {
		return
	}

	o := offer{code, it.fullTitle(), it.image, regular, sale, q}
	if !r.mergeShared(&o, it) {
		return
	}
	o.title, o.image = r.readTitle(o.title), withScheme(o.image)
	if !r.put(&o) {
		return
	}
	it.soldOut = o.quantities.SoldOut()
	if it.unlisted {
		r.catalog.Unlist(code)
	}
	freeDuringSale := sale != nil && sale.Amount == 0 && regular.Amount > 0
	if freeDuringSale && !isFree(r.cell(salePrice)) {
		r.tally(salePrice, "the product costs 0 during its sale, so it is free; remove the sale price or discount, unless this is intended")
	}
	r.report.Currencies[regular.Currency]++
	if regular.Amount > r.highest.Amount && decimalsOf(regular.Currency) > 0 {
		r.highest = regular
	}
	if len(r.report.Samples) < maxSamples {
		seen, _ := r.catalog.Find(code, regular.Currency, r.Now)
		m, q := *seen.UnitPrice, o.quantities
		r.report.Samples = append(r.report.Samples, Sample{
			rules.CanonicalSKU(code), o.title, FormatMoney(m), m.Amount, m.Currency, o.image, q.Min, q.Max, q.Step, q.SalesLimit,
		})
	}
}

// inThisCurrency qualifies "not sold" if a row has several prices.
func (r *reader) inThisCurrency() string {
	if len(r.layout.prices) > 1 {
		return " in this currency"
	}
	return ""
}

// put adds o to the catalog, or reports why it cannot and returns false. A product is sold without an invalid image. It is
// sold without an invalid title only in an export, because in a spreadsheet that title may have swallowed other rows.
func (r *reader) put(o *offer) bool {
	regular := o.regular
	name := o.title
	picture := o.image
	d := rules.Details{UnitPrice: &regular}
	if name != "" {
		d.Title = &name
	}
	if picture != "" {
		d.ImageURL = &picture
	}
	err := r.catalog.PutProduct(o.sku, d, o.sale, o.quantities)
	if err == nil {
		return true
	}
	e, ok := errors.AsType[*rules.Error](err)
	switch strict := r.layout.system.strict; {
	case !ok:
		r.fault(none, "%v", err)
	case e.Pointer == "/image_url" && strict && r.rejectSwallowedRows(r.imageField()):
	case e.Pointer == "/image_url" && !(strict && r.MinorUnits):
		r.tally(r.imageField(), "the image is not a valid http or https URL, so it is left out; use a URL such as https://shop.example/mug.png")
		o.image = ""
		return r.put(o)
	case e.Pointer == "/image_url":
		r.fault(r.imageField(), "%s; enter a URL such as https://shop.example/mug.png, or leave the cell empty", e.Detail)
	case e.Pointer == "/title" && !strict:
		r.warn(title, "%s, so it is left out; use at most %d bytes of text, and save the file as UTF-8", e.Detail, rules.MaxTitle)
		o.title = ""
		return r.put(o)
	case e.Pointer == "/title":
		r.item.withheld = r.causeIn(title, badTitle)
		r.skip(title, "%s, so the product is not sold; use at most %d bytes of text, and save the file as UTF-8", e.Detail, rules.MaxTitle)
	default:
		r.fault(sku, "%s; "+useValidSKU, e.Detail, rules.MaxSKU)
	}
	return false
}

// reportMissing reports a row without a required value. That is a mistake in a spreadsheet or a Google feed, whereas shop
// systems allow such products. or is another remedy, or empty.
func (r *reader) reportMissing(f field, it *item, what, or string) {
	why := noPrice
	if f == sku {
		why = noSKU
	}
	r.countNotSold(it.sku, r.causeIn(f, why))

	s := r.layout.system
	if s.strict {
		r.skip(f, "the product needs %s to be sold; enter one, or remove the row%s", what, or)
		return
	}
	r.noteWithdrawal(f)
	if s.name != table.name {
		what += " in " + s.name
	}
	r.warn(f, "%q will not be sold; give it %s%s", shortened(it.fullTitle()), what, or)
}

func (r *reader) imageField() field {
	if r.cell(variantImage) != "" {
		return variantImage
	}
	return image
}

// withScheme completes a URL that starts with its host, as shop systems write them.
func withScheme(url string) string {
	if strings.HasPrefix(url, "//") {
		return "https:" + url
	}
	return url
}
