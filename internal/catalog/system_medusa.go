package catalog

import "regexp"

// medusa describes the product export of Medusa 1 and 2. Each variant has a row, with one price column for each
// currency or region. In files that were made for importing, only a product's first row may have its title and status.
var medusa = &system{
	name: "Medusa", key: "medusa",
	anchors: "producthandle productdiscountable productthumbnail variantmanageinventory producttitle",
	marks:   "productstatus variantid varianttitle variantsku",
	needs:   3,

	headings: headings{
		title: "producttitle", status: "productstatus", image: "productthumbnail productimage1 image1url",
		handle: "producthandle", id: "variantid", option1: "varianttitle", stock: "variantinventoryquantity",
		managed: "variantmanageinventory", backorders: "variantallowbackorder",
	},
	misleads:    "option1value option2value option3value", // the variant's title has all options
	harmless:    regexp.MustCompile(`^productdiscountable$|deletedat$|saleschannel`),
	grouping:    byOrder,
	notSold:     "proposed rejected",
	soleOptions: []string{"Default variant", "Default Variant", "Default"},
	bind:        bindMedusaRegions,
}

var medusaRegion = regexp.MustCompile(`^(?:Variant )?Price .+ \[([A-Z]{3})\]$`)

// bindMedusaRegions uses the regions' prices if the file has none for whole currencies.
func bindMedusaRegions(l *layout) {
	if l.has(price) {
		return
	}
	for i, heading := range l.all {
		if m := medusaRegion.FindStringSubmatch(heading); m != nil && l.folded[i] != "" {
			l.addPrice(i, m[1])
		}
	}
}
