package catalog

import "regexp"

// shopify describes Shopify's product CSV, with the older headings (Handle, Variant SKU) or the newer ones (URL handle,
// SKU). Only a product's first row has its title and status.
var shopify = &system{
	name: "Shopify", key: "shopify",
	anchors: "handle urlhandle",
	marks:   "variantsku variantprice bodyhtml imagesrc option1name option1value publishedononlinestore compareatprice productimageurl",
	needs:   2,

	headings: headings{handle: "handle urlhandle"},
	harmless: regexp.MustCompile(`^unitprice|^googleshopping|metafields`),
	grouping: byHandle,
	bareRows: true,
}
