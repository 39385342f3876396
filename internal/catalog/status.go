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

// readStatus returns the cell that marks the current row's product as not for sale, or nil. An unknown word does so too.
func (r *reader) readStatus() *cause {
	unknown := none
	for _, f := range statusFields {
		if r.cell(f) == "" {
			continue
		}
		switch sold, known := r.statusIn(f); {
		case !known:
			unknown = cmp.Or(unknown, f)
		case !sold:
			r.noteWithdrawal(f)
			return r.causeIn(f, withdrawnByShop)
		}
	}
	if unknown == none {
		return nil
	}

	remedy := "use yes or no"
	if unknown == status {
		remedy = "use active, draft or archived"
	}
	return r.unknownWordIn(unknown, remedy)
}

// readMissingTick returns the blank cell that marks the current row's product as not for sale, or nil. A variant without a
// tick has its product's status.
func (r *reader) readMissingTick() *cause {
	for _, f := range [...]field{published, visible, sellable} {
		if r.isUnticked(f) && !r.isVariant() && !r.mayBeTotal() {
			r.noteWithdrawal(f)
			return r.causeIn(f, unticked)
		}
	}
	return nil
}

// statusIn parses one of the statusFields of the current row.
func (r *reader) statusIn(f field) (sold, known bool) {
	s := r.layout.system
	cell := plainNumber(strings.ToLower(strings.TrimPrefix(r.cell(f), "'")))
	switch word := fold(cell); {
	case among(cell, s.sold), onSaleWords[word]:
		return true, true
	case among(cell, s.notSold), withdrawnWords[word]:
		return false, true
	case cell == "-1", cell == "2": // WooCommerce's draft and Magento's disabled
		if s.name == table.name { // it may be an export whose other columns were removed
			r.tally(f, "this is read as a shop system's code for a withdrawn product, so it is not sold; use active, draft or archived")
		}
		return false, true
	case f != status:
		yes, ok := r.flagIn(f)
		return yes != (f == archived), ok
	}

	inStock, ok := availabilityOf(cell)
	if units, isPhrase := unitsLeft(cell); isPhrase {
		inStock, ok = units > 0, true
	}
	if ok { // some sheets have such words in their status column
		if !inStock {
			r.item.soldOutStatus = r.cell(status)
		}
		return true, true
	}
	return yesOrNo(cell)
}

// unknownWordIn warns that the word in field f takes the current row's product off sale, and returns that cause.
func (r *reader) unknownWordIn(f field, remedy string) *cause {
	r.tallyValue(f, r.cell(f), "unknown word, so the product is not sold; "+remedy+", or rename the column")
	return r.causeIn(f, unknownWord)
}

// rejectUnknownWords records a fault if unknown words withdraw most products. The column then probably means something else.
func (r *reader) rejectUnknownWords() {
	rep := r.report
	all := r.offered + rep.NotSold
	for _, u := range rep.Unsold {
		if u.Reason != string(unknownWord) || 2*u.Count <= all {
			continue
		}
		e := u.Examples[0]
		r.fault(none, "%d of %d products have a word that cartd does not know, such as %q under %q; use words such as active, draft, "+
			"in stock, sold out, yes and no or, if the column does not decide what is for sale, use %s",
			u.Count, all, e.Value, e.Column, r.Columns.ignoring(e.Column))
	}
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
