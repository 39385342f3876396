package catalog

import (
	"regexp"
	"slices"
	"strings"
)

// square describes Square's item library export. An item that is hidden online is unlisted, not unavailable.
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
	adjust:      adjustSquare,
}

func adjustSquare(r *reader, it *item) bool {
	switch {
	case it.withdrawn:
	case strings.EqualFold(r.cell(price), "variable"):
		r.reportMissing(price, it, "a fixed price", "")
		return false
	case strings.EqualFold(r.cell(visible), "hidden"):
		r.tally(visible, "a hidden item is still sold; make it unavailable in Square to withdraw it")
	}
	return true
}

// bindSquareStock uses the stock column, whose heading ends in the name of a location, if there is only one. With
// several, the file does not show which location ships online orders.
func bindSquareStock(l *layout) {
	isStock := func(heading string) bool { return strings.HasPrefix(heading, "currentquantity") }
	if i := slices.IndexFunc(l.folded, isStock); i >= 0 && !l.has(stock) && !slices.ContainsFunc(l.folded[i+1:], isStock) {
		l.use(stock, i)
	}
}
