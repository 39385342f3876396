package catalog

import "regexp"

// bigCommerce describes BigCommerce's product export and its older Bulk Edit template. Variants and images follow their
// product's row.
var bigCommerce = &system{
	name: "BigCommerce", key: "bigcommerce",
	anchors: "inventorytracking internalimageurlexport imageurlimport productcodesku binpickingnumber",
	marks:   "item itemtype isvisible productvisible allowpurchases currentstock",
	needs:   2,

	headings: headings{
		sku: "productcodesku", id: "productid", kind: "item itemtype", option1: "options",
		visible: "isvisible productvisible", sellable: "allowpurchases",
		image: "internalimageurlexport imageurlimport productimageurl1",
		stock: "currentstock currentstocklevel", tracker: "inventorytracking trackinventory",
	},
	harmless: regexp.MustCompile(`^retailprice$|^show|^productavailability$`),
	roles: []kindRole{
		{"product", leadRow}, {"variant", variantRow}, {"sku", variantRow}, {"image", imageRow}, {"video", otherRow},
	},
	grouping:    byOrder,
	inherits:    []field{price, tracker},
	zeroSale:    zeroIsNone,
	optionValue: regexp.MustCompile(`Value=(.*?)(?:\[[^\]]*\])?(?:[|;,]?Type=|$)`),
	adjust:      adjustBigCommerce,
}

// bulkEditOption matches one value in a variant's name such as "[RB]Size=S,[CS]Color=Red:#f00".
var bulkEditOption = regexp.MustCompile(`\[[A-Z]+\][^=]*=([^,:]*)`)

func adjustBigCommerce(r *reader, it *item) bool {
	switch fold(r.cell(kind)) {
	case "rule":
		if r.cell(price) != "" || r.saysNo(sellable) {
			r.fault(kind, "cartd cannot apply a BigCommerce rule that changes a price or stops purchases; "+
				"use the current export, whose first column is Item, instead of the Bulk Edit template")
		}
		return false
	case "sku":
		it.options = submatches(bulkEditOption, r.cell(title))
	}
	of := it.product
	if of == nil {
		return true
	}
	if among(fold(r.cell(tracker)), "product byproduct") {
		it.stock = of.stock
	}
	switch {
	case r.cell(salePrice) != "" || isZero(of.salePrice):
	case it.ownPrice:
		r.warn(price, "the variant has its own price, so its product's sale price is not applied; give the variant a sale price, or 0 for none")
	default:
		r.cells[salePrice] = of.salePrice
	}
	return true
}
