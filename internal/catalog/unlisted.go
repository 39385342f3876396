package catalog

import (
	"regexp"
	"slices"
	"strings"
)

// visibilityHeading matches the folded headings of the columns in which WooCommerce, Magento and PrestaShop hide a product that
// they still sell.
var visibilityHeading = regexp.MustCompile(`^(catalog|taxproduct)?visibili|^sichtbarkeit|^zichtbaarheid`)

var unlistedValues = []string{"hidden", "unlisted", "unindexed", "none", "not visible individually"}

// unlisted reports whether the current row says that the shop does not show its product. Such a product may still be sold, but
// shopping agents must not find it.
func (r *reader) unlisted() bool {
	isUnlisted := func(cell string) bool {
		cell = strings.ToLower(cell)
		return slices.Contains(unlistedValues, cell) || strings.Contains(cell, "exclude-from-search")
	}
	if isUnlisted(r.cell(status)) || isUnlisted(r.cell(visible)) {
		return true
	}
	if r.visibilityColumns == nil {
		r.visibilityColumns = []int{}
		for i, heading := range r.layout.folded {
			if visibilityHeading.MatchString(heading) {
				r.visibilityColumns = append(r.visibilityColumns, i)
			}
		}
	}
	return slices.ContainsFunc(r.visibilityColumns, func(i int) bool { return isUnlisted(trim(string(r.column(i)))) })
}
