package catalog

import (
	"regexp"
	"slices"
	"strings"
)

// square describes Square's item library export. A hidden item can still be bought through its link.
var square = &system{
	name: "Square", key: "square",
	anchors: "itemname",
	marks:   "token variationname squareonlineitemvisibility",
	needs:   2,

	headings:    headings{id: "token", visible: "squareonlineitemvisibility", sellable: "sellable"},
	harmless:    regexp.MustCompile(`enabled$|^enabled|^stockalert|^modifierset|^tax`),
	sold:        "hidden unindexed",
	soleOptions: []string{"Regular"},
	bind:        bindSquareStock,
	adjust: func(r *reader, it *item) bool {
		if !it.withdrawn && strings.EqualFold(r.cell(price), "variable") {
			r.reportMissing(price, it, "a fixed price", "")
			return false
		}
		return true
	},
}

// bindSquareStock uses the stock column, whose heading ends in the name of a location, if there is only one. With
// several, the file does not show which location ships online orders.
func bindSquareStock(l *layout) {
	isStock := func(heading string) bool { return strings.HasPrefix(heading, "currentquantity") }
	if i := slices.IndexFunc(l.folded, isStock); i >= 0 && !l.has(stock) && !slices.ContainsFunc(l.folded[i+1:], isStock) {
		l.use(stock, i)
	}
}
