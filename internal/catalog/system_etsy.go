package catalog

import (
	"html"
	"strings"
)

// etsy describes Etsy's download of listings. A listing has one row, with the SKUs of all its variations.
var etsy = &system{
	name: "Etsy", key: "etsy",
	anchors: "currencycode image1",
	needs:   2,

	headings: headings{id: "listingid"},
	adjust: func(r *reader, it *item) bool {
		it.title = html.UnescapeString(it.title)
		skus := strings.Split(strings.Trim(it.sku, ", "), ",")
		it.sku, it.moreSKUs = skus[0], skus[1:]
		if len(skus) > 1 {
			r.warn(sku, "Etsy exports one price for all these variations; put variations with a different price in separate rows")
		}
		return true
	},
}
