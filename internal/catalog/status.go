package catalog

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

var statusFields = []field{status, published, archived, visible, sellable}

func (r *reader) hasStatus() bool {
	return slices.ContainsFunc(statusFields, func(f field) bool { return r.cell(f) != "" })
}

// withdrawn reports whether the row's status columns mark its product as not for sale.
func (r *reader) withdrawn() bool {
	s := r.layout.system
	for _, f := range statusFields {
		if r.cells[f] == "" {
			continue
		}
		word := plainNumber(strings.ToLower(strings.TrimPrefix(r.cell(f), "'")))
		if r.layout.inferred[f] && len(word) == 1 { // "N" may mean new
			r.tally(f, `the code does not stop the product from being sold; use active, draft or archived, or name the column "status"`)
			continue
		}
		if yes, ok := truth(word); ok {
			if yes == (f == archived) {
				r.noteWithdrawal(f)
				return true
			}
			continue
		}
		switch {
		case word == "", among(word, "active publish published enabled unlisted visible"), among(word, s.sold):
		case among(word, "-1 2"): // WooCommerce's draft and Magento's disabled
			if s.name == table.name { // it may be an export whose other columns were removed
				r.tally(f, "this is read as a shop system's code for a withdrawn product, so it is not sold; use active, draft or archived")
			}
			r.noteWithdrawal(f)
			return true
		case among(word, "draft archived inactive disabled private pending unpublished discontinued trash"), among(word, s.notSold),
			f == visible && among(word, "hidden unavailable"):
			r.noteWithdrawal(f)
			return true
		case f == status && isAvailability(word):
			r.noteStockStatus(word)
		default:
			r.tallyValue(f, r.cell(f), "unknown status, so it does not stop the product from being sold; use active, draft or archived, or rename the column")
		}
	}
	return false
}

// withdrawal describes the rows that one column has withdrawn from sale.
type withdrawal struct {
	rows  int
	value string // in the first of them
}

func (r *reader) noteWithdrawal(f field) {
	w := &r.withdrawals[f]
	if w.rows == 0 {
		w.value = r.cell(f)
	}
	w.rows++
}

// explainWithdrawals names the columns that have withdrawn rows, and the remedy.
func (r *reader) explainWithdrawals() string {
	var causes []string
	for f, w := range r.withdrawals {
		heading := shortened(cmp.Or(r.layout.headings[f], fieldKeys[f]))
		switch {
		case w.rows == 0:
		case w.value == "":
			causes = append(causes, fmt.Sprintf("the column %q is empty in %d of the rows", heading, w.rows))
		default:
			causes = append(causes, fmt.Sprintf("the column %q withdraws %d of the rows, with values such as %q", heading, w.rows, shortened(w.value)))
		}
	}
	if causes == nil {
		return "export active products"
	}
	return strings.Join(causes, "; ") + "; change those values or export other products"
}
