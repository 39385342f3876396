package catalog

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

const maxExamples = 3

// reason says why products are not sold. It follows their number in a summary, as in "3 without a price".
type reason string

const (
	withdrawnByShop reason = "withdrawn by the shop"
	unticked        reason = "without a tick"
	noPrice         reason = "without a price"
	noSKU           reason = "without a valid SKU"
	zeroPrice       reason = "with a price of 0"
	badPrice        reason = "with an unclear price"
	badDate         reason = "with an unclear sale date"
	badTitle        reason = "with an invalid title"
	badCount        reason = "with an unclear stock or limit"
	unknownWord     reason = "with an unknown status or availability"
)

// cause is the cell that keeps a row from being sold.
type cause struct {
	reason        reason
	column, value string // empty if no single cell is the cause
}

// Unsold describes the products that are not sold for one reason.
type Unsold struct {
	Reason   string    `json:"reason"` // such as "without a price"
	Count    int       `json:"count"`
	Examples []Example `json:"examples"`
}

// Example is a product that is not sold, and the cell that causes this.
type Example struct {
	Product string `json:"product,omitempty"` // the SKU, or else the title
	Row     int    `json:"row,omitempty"`
	Line    int    `json:"line,omitempty"`
	Column  string `json:"column,omitempty"`
	Value   string `json:"value,omitempty"`
}

// String returns the product and its place, on one line.
func (e Example) String() string {
	place := Message{Row: e.Row, Line: e.Line}.place()
	if e.Column != "" {
		place += fmt.Sprintf(", column %q, value %q", e.Column, e.Value)
	}
	return fmt.Sprintf("%q (%s)", e.Product, strings.TrimPrefix(place, ", "))
}

// Shortfall counts the products that cannot be bought, as in "3 without a price, 2 sold out". It returns "" if there are none.
func (rep *Report) Shortfall() string {
	var parts []string
	for _, u := range rep.Unavailable() {
		parts = append(parts, fmt.Sprint(u.Count, " ", u.Reason))
	}
	return strings.Join(parts, ", ")
}

// HasMistakes reports whether a product is not sold although the shop has not withdrawn it.
func (rep *Report) HasMistakes() bool {
	return slices.ContainsFunc(rep.Unsold, func(u Unsold) bool { return u.Reason != string(withdrawnByShop) && u.Reason != string(unticked) })
}

// Unavailable returns the groups of products that cannot be bought: those that are not sold, and then those that are sold out.
func (rep *Report) Unavailable() []Unsold {
	if rep.SoldOut.Count == 0 {
		return rep.Unsold
	}
	return append(slices.Clip(rep.Unsold), rep.SoldOut)
}

// causeIn returns a cause that points to field f of the current row.
func (r *reader) causeIn(f field, why reason) *cause {
	return &cause{why, r.layout.headings[f], shortened(r.cell(f))}
}

// withhold takes the current row's product off sale because of a doubtful cell in field f, and warns about it. The message
// names the cause and the remedy. While a price is being added, only that price is withheld.
//
// Unlike skip, it does not reject a file with MinorUnits.
func (r *reader) withhold(f field, why reason, format string, args ...any) {
	r.item.withheld = cmp.Or(r.item.withheld, r.causeIn(f, why))
	if !r.rejectSwallowedRows(f) {
		r.addWarning(&r.skipped, &r.moreSkipped, f, format, args...)
	}
}

// countNotSold adds a product of the current row to the report's summary. code is its SKU, if it has one.
func (r *reader) countNotSold(code string, c *cause) {
	rep := r.report
	rep.NotSold++

	i := slices.IndexFunc(rep.Unsold, func(u Unsold) bool { return u.Reason == string(c.reason) })
	if i < 0 {
		i = len(rep.Unsold)
		rep.Unsold = append(rep.Unsold, Unsold{Reason: string(c.reason)})
	}
	r.addTo(&rep.Unsold[i], code, c)
}

// countSoldOut adds a product of the current row that allows no quantity to the report's summary.
func (r *reader) countSoldOut(code string) {
	c := new(cause)
	if r.isUnticked(available) {
		c = r.causeIn(available, unticked)
	}
	r.addTo(&r.report.SoldOut, code, c)
}

// addTo counts a product of the current row in u.
func (r *reader) addTo(u *Unsold, code string, c *cause) {
	u.Count++
	if len(u.Examples) < maxExamples {
		name := cmp.Or(trim(code), trim(r.item.fullTitle()))
		u.Examples = append(u.Examples, Example{shortened(name), r.row, r.line, c.column, c.value})
	}
}
