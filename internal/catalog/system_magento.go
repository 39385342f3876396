package catalog

import (
	"regexp"
	"slices"
)

// magento describes the product export of Magento and Adobe Commerce. The parts of configurable, grouped and bundle
// products have their own rows.
var magento = &system{
	name: "Magento", key: "magento",
	anchors: "storeviewcode attributesetcode productonline configurablevariations productwebsites",
	marks:   "producttype attributeset taxclassname",
	needs:   2,

	headings: headings{
		kind: "producttype type", storeView: "storeviewcode store", children: "configurablevariations", listed: "visibility",
		created: "createdat",
	},
	harmless: regexp.MustCompile(`^map|^useconfig|^outofstockqty$|^bundle|^configurable|^hidefromproductpage$|^giftmessage`),
	roles:    []kindRole{{"grouped", otherRow}, {"bundle", otherRow}},
	bareRows: true,
	adjust:   adjustMagento,
}

var magentoChild = regexp.MustCompile(`(?:^|[|,])sku=([^|,]+)`)

func adjustMagento(r *reader, it *item) bool {
	r.noteCreation()
	code := cleanSKU(it.sku)
	if r.cell(storeView) != "" {
		// The row overrides the product's default row, which comes first. A file for a single store has no default rows.
		if _, known := r.catalog.Find(code, "", r.Now); known || code == r.group || r.cell(price) == "" {
			if slices.ContainsFunc([]field{price, salePrice, published}, func(f field) bool { return r.cell(f) != "" }) {
				r.tally(storeView, "a store view's own price or status is ignored, and the default applies")
			}
			return false
		}
	}
	r.group = code
	if fold(r.cell(kind)) == "configurable" {
		for _, child := range submatches(magentoChild, r.cell(children)) {
			r.addMagentoParent(child, it.withdrawn)
		}
		return false
	}
	if r.layout.has(children) && r.cell(listed) == "Not Visible Individually" {
		it.withdrawn = it.withdrawn || r.parentOf(code).withdrawn
	}
	return true
}

// addMagentoParent records a configurable product of child. A child may have several, and is sold if any is enabled.
func (r *reader) addMagentoParent(child string, withdrawn bool) {
	switch known := r.parents[child]; {
	case !withdrawn:
		r.parents[child], r.revised = noParent, r.revised || known != nil && known.withdrawn
		delete(r.missed, child)
	case known == nil:
		r.setParent(child, &parent{withdrawn: true})
	}
}
