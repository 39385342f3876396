package catalog

import (
	"regexp"
	"slices"
	"strings"
)

// contents is a bit set of the kinds of cells that a column holds.
type contents uint16

const (
	blankCell   contents = 1 << iota
	tickCell             // a yes in any spelling, or a mark such as ✓
	xCell                // a tick, unless the column has another way to say yes
	plusCell             // also a tick
	oneCell              // a yes or one unit
	yesWordCell          // a word that implies yes, such as "in stock" or "preorder"
	noCell               // a no in any spelling, or a word such as "sold out"
	dashCell             // a no or a placeholder
	countCell            // a number other than 0 and 1, or a phrase such as "10 pcs"
	measureCell          // a unit of measure, with or without an amount
	textCell
)

const (
	explicitYes = tickCell | plusCell | oneCell | yesWordCell
	anyTick     = tickCell | xCell | plusCell | oneCell
)

// has reports whether c has any of the kinds.
func (c contents) has(kinds contents) bool { return c&kinds != 0 }

var measure = regexp.MustCompile(`(?i)^(\d[\d.,]* ?)?([mk]?g|gr|grams?|gramm|kilos?|kilograms?|[mcd]?l|ltr|lit(er|re|ro)s?|[mc]?m|met(er|re|ro)s?|` +
	`lbs?|pounds?|(fl\.? ?)?oz|ounces?|gal|gallons?)\.?$`)

// kindOf returns the kind of a trimmed cell.
func kindOf(cell string) contents {
	switch cell {
	case "":
		return blankCell
	case "x", "X":
		return xCell
	case "+":
		return plusCell
	}

	if yes, ok := yesOrNo(cell); ok {
		switch {
		case !yes:
			return noCell
		case strings.ContainsFunc(cell, isDigit):
			return oneCell
		}
		return tickCell
	}

	inStock, isWord := availabilityOf(cell)
	switch {
	case inStock:
		return yesWordCell
	case isWord:
		return noCell
	case isDash(cell):
		return dashCell
	case isCount(cell):
		return countCell
	case measure.MatchString(cell):
		return measureCell
	}
	return textCell
}

// judgedFields are the fields in which a cell's meaning depends on the other cells of its column.
var judgedFields = []field{
	published, archived, visible, sellable, onSale, websites,
	available, backorders, soldSingly, managed, managedByDefault, stepEnabled,
}

// maxNoted is the number of different cells of a column that are not classified again. Most such columns have two or three.
const maxNoted = 8

// noteContents adds the cells of the current row to the contents of their columns. If that changes the meaning of earlier
// cells, it changes the dialect, so that the file is read again.
func (r *reader) noteContents() {
	for _, f := range judgedFields {
		if !r.layout.has(f) || slices.Contains(r.noted[f], r.cells[f]) || !r.isEvidence(f) {
			continue
		}
		if len(r.noted[f]) < maxNoted {
			r.noted[f] = append(r.noted[f], r.cells[f])
		}

		before := r.contents[f]
		after := before | r.kindIn(f)
		if after == before {
			continue
		}
		r.contents[f] = after

		changed := r.reinterpreted(f, before) ^ r.reinterpreted(f, after)
		becomesStock := f == available && after.has(countCell) && r.layout.countsAreStock(&r.Options)
		if before.has(changed) || becomesStock {
			r.dialect.contents = r.contents
		}
	}
}

// isEvidence reports whether the current row says something about the column of f, unlike a total or a repeated header.
func (r *reader) isEvidence(f field) bool {
	if f == websites && r.cell(storeView) != "" {
		return false
	}
	return !r.mayBeTotal() && (r.hasAmount() || !r.repeatsHeader())
}

// kindIn returns the kind of field f of the current row, in which further words may mean yes.
func (r *reader) kindIn(f field) contents {
	cell := r.cell(f)
	kind := kindOf(cell)
	if !kind.has(textCell | countCell) {
		return kind
	}

	switch yes, _ := r.parseFlag(f, cell); {
	case cell == "t":
		return tickCell
	case yes:
		return yesWordCell
	}
	return kind
}

// reinterpreted returns the kinds of cells that lose their usual meaning if the column of f has the contents c.
func (r *reader) reinterpreted(f field, c contents) (kinds contents) {
	if c.has(explicitYes) {
		kinds |= xCell // it may be a cross
	}
	if f == available && c.has(plusCell) {
		kinds |= dashCell // it is a minus
	}

	filled := c &^ blankCell
	if filled != 0 && (f == websites || filled&^r.ticksIn(f) == 0) {
		kinds |= blankCell // it means no
	}
	return kinds
}

// ticksIn returns the kinds of cells that make the column of f a checklist. Only a spreadsheet has one: in JSON and in a
// shop system's export, an empty value means the default.
func (r *reader) ticksIn(f field) contents {
	if r.layout.system.name != table.name || !r.report.hasHeader() {
		return 0
	}

	switch f {
	case published, visible, sellable, onSale:
		return anyTick
	case available:
		return anyTick &^ oneCell // 1 may be the last unit, beside products whose stock is not counted
	}
	return 0
}

// reinterprets reports whether the column of f gives cells of this kind another meaning.
func (r *reader) reinterprets(f field, kind contents) bool {
	return r.contents[f] != 0 && r.reinterpreted(f, r.contents[f]).has(kind)
}

// isUnticked reports whether field f of the current row is blank in a column where that means no.
func (r *reader) isUnticked(f field) bool {
	return r.layout.has(f) && r.cell(f) == "" && r.reinterprets(f, blankCell)
}
