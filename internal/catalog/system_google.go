package catalog

import "regexp"

// google describes a Google Merchant feed, whose columns Meta's catalogs share. Its id is the product's SKU.
var google = &system{
	name: "Google Merchant", key: "google",
	anchors: "id imagelink",
	needs:   2,

	harmless: regexp.MustCompile(`^unitpricing|^availabilitydate$|^autopricing`),
	strict:   true,
}
