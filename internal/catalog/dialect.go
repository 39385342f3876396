package catalog

import (
	"bytes"
	"slices"
	"strings"
)

// dialect holds the conventions of a file that only its rows reveal. A change invalidates everything that was read.
type dialect struct {
	system    *system // set if the rows' types identify a system that the headings do not
	phpQuotes bool    // see [rows]

	contents [fields]contents // of each column, up to the latest row that changed the meaning of earlier ones
}

// typeColumn collects evidence that a column holds a system's row types. The heading alone does not show that: under
// "Product type", "External" may be a kind of hard disk.
type typeColumn struct {
	system *system
	column int
	latest []byte // the previous row's cell

	hasProduct bool   // a row had one of the system's productTypes
	related    string // one of the relatedTypes that a row had
	confirmed  bool   // something besides ordinary words points to the system
}

// typeColumns returns the columns that may reveal a table to be an export, in order of precedence.
func (l *layout) typeColumns(m *Mapping) (columns []typeColumn) {
	unidentified := l.system == table || l.system == tableWithTypes
	if !unidentified || l.has(kind) || m.system != nil {
		return nil
	}
	// Magento precedes WooCommerce, because both have simple and grouped products.
	for _, s := range [...]*system{bigCommerce, magento, wooCommerce} {
		export := layout{system: s, folded: l.folded}
		if found := export.find(kind); found != nil {
			hasAnchor := slices.ContainsFunc(l.folded, func(heading string) bool { return among(heading, s.anchors) })
			hasParents := s.grouping != byOrder && l.namesParents()
			columns = append(columns, typeColumn{system: s, column: found[0], confirmed: hasAnchor || hasParents})
		}
	}
	return columns
}

// namesParents reports whether a column has one of the usual headings for a variant's parent, which are WooCommerce's.
func (l *layout) namesParents() bool {
	export := layout{system: wooCommerce, folded: l.folded}
	return export.find(parentRef) != nil || export.find(parentID) != nil
}

// ordinaryTypes are the relatedTypes that could also describe a product.
var ordinaryTypes = []string{"variable", "external", "image", "video", "rule"}

// codeTypes are the relatedTypes that exports write in lower case. With a capital, they could describe a product too.
var codeTypes = []string{"configurable", "grouped"}

// noteType records the evidence in the current row.
func (r *reader) noteType() {
	for i := range r.typeColumns {
		c := &r.typeColumns[i]
		cell := r.column(c.column)
		if bytes.Equal(cell, c.latest) { // most rows repeat the previous one's type
			continue
		}
		c.latest = append(c.latest[:0], cell...)
		word, _, _ := bytes.Cut(cell, []byte(",")) // as in "simple, virtual"
		word = bytes.TrimSpace(word)
		matches := func(name string) bool { return len(name) == len(word) && strings.EqualFold(name, string(word)) }
		if slices.ContainsFunc(c.system.productTypes, matches) {
			c.hasProduct = true
			c.confirmed = c.confirmed || matches("variation")
		}
		if !slices.ContainsFunc(c.system.relatedTypes, matches) {
			continue
		}
		c.latest = c.latest[:0] // the next row of this type may differ
		lacksTitle := r.layout.has(title) && r.cell(title) == ""
		complete := !lacksTitle && r.cell(price) != ""
		if complete && c.system.grouping == byOrder && r.layout.has(title) {
			continue // an image or a video that has its own title and price is a product
		}
		c.related = string(word)
		capitalizedCode := slices.ContainsFunc(codeTypes, matches) && !slices.Contains(codeTypes, c.related)
		amount, _, _ := splitMoney(r.cell(price))
		free := amount != "" && isZero(amount) // exports often give a parent the price 0
		pricedCode := capitalizedCode && !free
		ordinary := pricedCode || slices.ContainsFunc(ordinaryTypes, matches)
		mayBeCategory := complete && ordinary
		c.confirmed = c.confirmed || !mayBeCategory
	}
}

// typesAreConclusive reports whether the rows so far identify a system. A grouped product does not, because two systems
// have that type.
func (r *reader) typesAreConclusive() bool {
	return slices.ContainsFunc(r.typeColumns, func(c typeColumn) bool {
		return c.hasProduct && c.confirmed && c.related != "" && !strings.EqualFold(c.related, "grouped")
	})
}

// identifyByTypes evaluates the evidence. It warns about evidence that does not suffice.
func (r *reader) identifyByTypes() {
	for _, c := range r.typeColumns {
		switch heading := r.layout.all[c.column]; {
		case c.related == "":
		case c.hasProduct && c.confirmed:
			r.dialect.system = c.system
			return
		default:
			r.note("the column %q is ignored, but has the value %q, which is a type of row in %s; if the file comes from there, use %s, "+
				"and otherwise add %s to that flag", shortened(heading), c.related, c.system.name,
				r.Columns.flagWith(assignment("system", c.system.key)), assignment("ignore", heading))
		}
	}
}
