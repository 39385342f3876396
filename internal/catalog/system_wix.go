package catalog

import "regexp"

// wix describes the export of Wix Stores' current catalog, in which variants have their own prices.
var wix = &system{
	name: "Wix", key: "wix",
	anchors: "fieldtype",
	marks:   "handle strikethroughprice plaindescription productoptionchoices1",
	needs:   2,

	headings: headings{
		handle: "handle", kind: "fieldtype", visible: "visible", image: "media", backorders: "preorderenabled",
		option1: "productoptionchoices1", option2: "productoptionchoices2", option3: "productoptionchoices3",
		option4: "productoptionchoices4", option5: "productoptionchoices5", option6: "productoptionchoices6",
	},
	roles:       []kindRole{{"product", leadRow}, {"variant", variantRow}, {"media", imageRow}},
	grouping:    byOrder,
	optionValue: regexp.MustCompile(`(?i)^(?:(?:#[0-9a-f]+|rgb\([^)]*\)|[a-z]+):\b)?(.+)`), // a color precedes its name
	imageBreaks: []string{";"},
	imageBase:   "https://static.wixstatic.com/media/",
}

// wixClassic describes the export of the earlier catalog. A variant adds a surcharge to its product's price, and the
// product's discount applies to the sum.
var wixClassic = &system{
	name:    wix.name,
	anchors: "handleid",
	marks:   "fieldtype surcharge discountmode discountvalue",
	needs:   2,

	headings: headings{
		handle: "handleid", kind: "fieldtype", visible: "visible",
		surcharge: "surcharge", discountMode: "discountmode", discount: "discountvalue",
		option1: "productoptiondescription1", option2: "productoptiondescription2", option3: "productoptiondescription3",
		option4: "productoptiondescription4", option5: "productoptiondescription5", option6: "productoptiondescription6",
	},
	roles:       wix.roles,
	grouping:    byOrder,
	inherits:    []field{price, discountMode, discount, stock},
	optionValue: wix.optionValue,
	imageBreaks: wix.imageBreaks,
	imageBase:   wix.imageBase,
	adjust: func(r *reader, it *item) bool {
		// A variant's own price, which some tools fill in, already includes its surcharge.
		if of := it.product; of != nil && of.price != "" && !isZero(r.cell(surcharge)) {
			r.cells[price] = of.price
		}
		return true
	},
}
