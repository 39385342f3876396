package catalog

import (
	"cmp"
	"regexp"
)

// magento describes the product export of Magento and Adobe Commerce. The parts of configurable, grouped and bundle
// products have their own rows.
var magento = &system{
	name: "Magento", key: "magento",
	anchors: "storeviewcode attributesetcode productonline configurablevariations productwebsites",
	marks:   "producttype attributeset taxclassname",
	needs:   2,

	productTypes: []string{"simple", "virtual"},
	relatedTypes: []string{"configurable"},

	headings: headings{
		kind: "producttype type", storeView: "storeviewcode store", children: "configurablevariations", listed: "visibility",
		created: "createdat", websites: "productwebsites", reserve: "outofstockqty", reserveByDefault: "useconfigminqty",
	},
	harmless:   regexp.MustCompile(`^map|^useconfig|^bundle|^configurable|^hidefromproductpage$|^giftmessage|^isqtydecimal$|^deferredstock`),
	roles:      []kindRole{{"grouped", otherRow}, {"bundle", otherRow}},
	bareRows:   true,
	localDates: true,
	adjust:     adjustMagento,
}

var magentoChild = regexp.MustCompile(`(?:^|[|,])sku=([^|,]+)`)

func adjustMagento(r *reader, it *item) bool {
	r.noteCreation()
	code := cleanSKU(it.sku)
	if r.cell(storeView) != "" {
		// The row overrides the product's default row, which comes first. A file for a single store has no default rows.
		if _, known := r.catalog.Find(code, "", r.Now); known || code == r.group || r.cell(price) == "" {
			r.noteStoreView(code, it)
			return false
		}
	}
	r.group = code
	r.applyStoreView(code, it)
	if it.withdrawn == nil && r.cell(storeView) == "" && r.isUnticked(websites) {
		r.noteWithdrawal(websites)
		it.withdrawn = r.causeIn(websites, withdrawnByShop)
	}
	r.subtractReserve(it)

	if fold(r.cell(kind)) == "configurable" {
		for _, child := range submatches(magentoChild, r.cell(children)) {
			r.addMagentoParent(child, it.withdrawn)
		}
		return false
	}
	if r.layout.has(children) && r.cell(listed) == "Not Visible Individually" {
		it.withdrawn = cmp.Or(it.withdrawn, r.parentOf(code).withdrawn)
	}
	return true
}

// addMagentoParent records a configurable product of child. A child may have several, and is sold if any is enabled.
func (r *reader) addMagentoParent(child string, withdrawn *cause) {
	switch known := r.parents[child]; {
	case withdrawn == nil:
		r.parents[child], r.revised = noParent, r.revised || known != nil && known.withdrawn != nil
		delete(r.missed, child)
	case known == nil:
		r.setParent(child, &parent{withdrawn: withdrawn})
	}
}

// subtractReserve lowers the item's stock by its own out-of-stock threshold. The store's threshold is not in the file, and
// a negative one only limits backorders.
func (r *reader) subtractReserve(it *item) {
	byDefault, known := yesOrNo(r.cell(reserveByDefault))
	if it.stock == nil || byDefault || !known {
		return
	}
	if c, ok := r.countIn(reserve); ok {
		it.stock = new(max(*it.stock-c.units, 0))
	}
}

// isInStockWithoutUnits reports whether the current row is available with a stock of 0. That decides the meaning of
// manage_stock=0 beside use_config_manage_stock=1: newer exports have the store's setting there, and older ones a value
// that does not apply.
func (r *reader) isInStockWithoutUnits() bool {
	inStock, _ := r.flagIn(available)
	return inStock && r.cell(stock) != "" && isZero(r.cell(stock))
}

// magentoIgnoresAvailability reports whether the current row comes from Magento and its stock is certainly not managed.
// In other systems, the availability of such a product is set by hand.
func (r *reader) magentoIgnoresAvailability() bool {
	if r.layout.system != magento && !r.layout.has(managedByDefault) {
		return false
	}
	isManaged, known := r.flagIn(managed)
	byDefault, _ := r.flagIn(managedByDefault)
	return known && !isManaged && !byDefault && !r.Columns.has(available)
}
