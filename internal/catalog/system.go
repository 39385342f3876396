package catalog

import (
	"regexp"
	"slices"
	"strings"
)

// system describes the export of a shop system. Each is declared in systems.go or magento.go, and has a sample in testdata.
// Lists of headings and values are folded, and separated by spaces.
type system struct {
	name string
	key  string // selects the system in --products-columns

	// A file is the system's export if it has one of the anchors, and at least needs headings from anchors and marks
	// together.
	anchors, marks string
	needs          int
	// A table is also its export if the type column has one of the productTypes and one of the relatedTypes.
	productTypes, relatedTypes []string

	headings headings       // used if the file has none of commonHeadings
	misleads string         // common headings that mean something else in this system
	harmless *regexp.Regexp // matches folded headings that seem to affect price or availability, but do not

	roles    []kindRole // the first whose word matches a row's type applies
	grouping grouping
	inherits []field // cells that a variant takes from its product if its own are empty

	strict      bool           // an incomplete or invalid product is the shop's mistake, not a habit of the system
	bareRows    bool           // a row with neither SKU nor price only adds details to a product
	localDates  bool           // sale dates are in the shop's time zone, which the file does not name
	zeroSale    zeroSale       // the meaning of a sale price of 0
	sold        string         // further status values of a product that is for sale
	notSold     string         // further status values of a product that is not
	untracked   string         // stock values of a product whose stock is not tracked
	soleOptions []string       // option values that mark the only variant of a product
	optionValue *regexp.Regexp // if set, its first group finds the values in an option cell
	imageBreaks []string       // separators of the images in one cell
	imageBase   string         // the URL to which image names are relative

	// bind finds columns that have no fixed heading.
	bind func(l *layout)
	// adjust applies rules of this system alone to the current row. It returns false to skip the row.
	adjust func(r *reader, it *item) bool
}

// isHarmless reports whether the system has a column with this folded heading, which affects neither price nor availability.
func (s *system) isHarmless(heading string) bool {
	return s.harmless != nil && s.harmless.MatchString(heading)
}

// grouping is the way in which a variant's row refers to its product's row.
type grouping int

const (
	ungrouped   grouping = iota
	byHandle             // both have the same handle
	byOrder              // like byHandle, but a row without a handle belongs to the product above it
	byReference          // the variant names its product's SKU or id
)

// role is the purpose of a row.
type role int

const (
	plainRow    role = iota // a product or a variant, according to the grouping
	leadRow                 // a product that is sold itself only if it has no variants
	templateRow             // a product of which only the variants are sold
	variantRow              // a variant of a leadRow
	imageRow                // an image of a leadRow
	externalRow             // a product that another shop sells
	otherRow                // not a product
)

type kindRole struct {
	word string
	role role
}

type zeroSale int

const (
	zeroIsMistake zeroSale = iota // no sale, with a warning
	zeroIsNone                    // no sale
	zeroIsFree
)

// systems lists the descriptions in the order in which they are tried.
var systems = []*system{
	wix, wixClassic, shopify, tableWithHandles, wooCommerce, wooCommerceTranslated, tableWithTypes,
	squarespace, bigCommerce, magento, medusa, prestaShop, etsy, square, google,
}

// table describes a file that is not the export of a known system.
var table = &system{name: "table", key: "table", strict: true}

// One heading does not identify a system. But these two show how a table relates its rows, and ignoring that would sell
// the variants of drafts.
var (
	tableWithHandles = tableLike(shopify)
	tableWithTypes   = tableLike(wooCommerce)
)

// tableLike describes a table whose rows relate to each other like those of s.
func tableLike(s *system) *system {
	return &system{
		name: table.name, anchors: s.anchors, needs: 1, headings: s.headings,
		roles: s.roles, grouping: s.grouping, bareRows: s.bareRows, imageBreaks: s.imageBreaks,
		misleads: "producttype", // in a table, it is often a category
	}
}

// systemOf returns the system that exports the given folded headings, unless the mapping names one.
func systemOf(folded []string, m *Mapping) *system {
	count := func(list string) (n int) {
		for heading := range strings.FieldsSeq(list) {
			if slices.Contains(folded, heading) {
				n++
			}
		}
		return n
	}
	for _, s := range systems {
		if m.system != nil && m.system.name != s.name {
			continue
		}
		if n := count(s.anchors); n > 0 && n+count(s.marks) >= s.needs {
			return s
		}
	}
	switch {
	case m.system != nil && m.system != table:
		return m.system
	case m.has(handle):
		return tableWithHandles
	case m.has(kind) || m.has(parentRef):
		return tableWithTypes
	}
	return table
}
