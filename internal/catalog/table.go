package catalog

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"regexp"
	"slices"
	"strings"
)

// header is the row that names the columns.
type header struct {
	layout
	separator byte
	row, line int
	named     int      // number of columns up to the last one with a heading
	next      []string // the first row after it that is not blank
}

var separatorLine = regexp.MustCompile(`(?i)^"?sep=([[:punct:]\t])`)

// separatorsOf returns the separators that a file starting with head may have.
func separatorsOf(head []byte) []byte {
	separators := []byte(",;\t|")
	if m := separatorLine.FindSubmatch(head); m != nil {
		return append([]byte{m[1][0]}, separators...)
	}
	return separators
}

// findHeader returns the first row that has SKU and price headings with one of the separators. If there is none, it
// returns the row that looks most like a header.
func findHeader(head, separators []byte, o *Options) (best header) {
	for _, separator := range separators {
		for s := newRows(bytes.NewReader(head), separator); s.Scan(); {
			if s.filled() == 0 {
				continue
			}
			if best.separator == separator && best.next == nil {
				best.next = s.trimmed()
			}
			if best.usable(o) && s.line >= best.line {
				break
			}
			if best.separator == separator {
				best.addSamples(s.cells)
			}
			h := header{layout: layoutOf(s.trimmed(), o), separator: separator, row: s.row, line: s.line, named: s.filled()}
			betterGuess := !best.usable(o) && h.betterThan(&best)
			if h.usable(o) || betterGuess {
				best = h
			}
		}
	}
	return best
}

// addSamples keeps the cells of a row below the header for the columns that have no sample yet.
func (h *header) addSamples(cells [][]byte) {
	if h.samples == nil {
		h.samples = make([]string, len(h.all))
	}
	for i, cell := range cells[:min(len(cells), len(h.all))] {
		if h.samples[i] == "" {
			h.samples[i] = trim(string(cell))
		}
	}
}

// betterThan compares two unusable headers. Without any known heading, a row with several cells beats a title above it.
func (h *header) betterThan(other *header) bool {
	if len(h.bound) != len(other.bound) {
		return len(h.bound) > len(other.bound)
	}

	// In a file with semicolons, the comma of 12,50 splits a product's row, but not the header above it.
	if h.separator != other.separator && h.line < other.line && h.named >= 2 {
		return strings.Count(strings.Join(other.all, ""), string(rune(h.separator))) >= h.named-1
	}
	return h.named > other.named && (other.named < 2 || h.line == other.line)
}

var escapedQuote = []byte(`\"`)

// readTable reads delimited text such as CSV, whose header is h. It stops early if the rows reveal another dialect.
func (r *reader) readTable(text io.Reader, h header) error {
	if h.named == 0 {
		r.fault(none, "the file does not start with a row of headings; export or upload it again")
		return nil
	}
	r.row, r.line = h.row, h.line
	if !r.useLayout(h.layout, h.next) {
		return nil
	}
	h.layout = r.layout
	if r.sheet == nil {
		r.csvHeader = &h
	}
	s := newRows(text, h.separator)
	s.phpQuotes = r.dialect.phpQuotes
	afterEscape := false // the previous row ended in a backslash and a quote, so this one may be its remainder
	dialect := r.dialect
	var last lastColumn
	for !r.full && r.dialect == dialect && !r.typesAreConclusive() && s.Scan() {
		if s.row <= h.row {
			continue
		}
		if r.sheet != nil {
			r.readSheetRow(s)
			continue
		}
		if s.filled() == 0 {
			continue
		}
		r.row, r.line = s.row, s.line
		r.setRow(s.cells)
		aligned := r.checkShape(s, &h)
		malformed := !aligned || s.misquoted || len(s.cells) > len(h.all)
		if malformed && !s.phpQuotes {
			// An unclosed cell is cut at its first line break, which may precede the backslash.
			hasEscape := afterEscape || s.unclosed || bytes.Contains(s.Bytes(), escapedQuote)
			if hasEscape && (!aligned || !s.isStandard()) {
				r.dialect.phpQuotes = true
				return nil
			}
		}
		afterEscape = bytes.HasSuffix(s.Bytes(), escapedQuote)
		if aligned {
			r.cutOff = last.isCutOff(s, &h)
			r.processRow()
		}
	}
	if errors.Is(s.Err(), bufio.ErrTooLong) {
		r.dialect.phpQuotes = true // PHP's rule may close the quote
		r.row, r.line = s.row+1, s.lines+1
		r.fault(none, "the row has more than %d MiB or %d cells; check for an unclosed quote", maxRow>>20, maxCells)
		return nil
	}
	return s.Err()
}

// checkShape reports whether the cells of a row line up with the header. It records a fault if they do not,
// unless the row is only a note.
func (r *reader) checkShape(s *rows, h *header) bool {
	n := len(s.cells)
	tooShort := n <= max(h.columns[sku], h.columns[price], h.columns[currency])
	tooLong := s.filled() > len(h.all)
	switch {
	case s.unclosed:
		r.fault(none, "a quote is not closed in %q; close it, or upload the file again if it was cut off", shortened(s.Text()))
	case !s.ended && n < h.named:
		r.fault(none, "the file is cut off in its last line, %q, after %d of %d cells; upload it again", shortened(s.Text()), n, h.named)
	case (tooShort || tooLong) && !r.MinorUnits && s.hasOneValue():
		r.skipNote()
	case tooShort:
		r.fault(none, "the row %q has only %d of the header's %d cells; complete the row, or remove it", shortened(s.Text()), n, h.named)
	case slices.ContainsFunc(h.prices, func(c priceColumn) bool { return splitsPrice(s, h, c.column) || splitsPrice(s, h, c.sale) }):
		r.fault(none, `a comma seems to split a price in %q; put the price in quotes, as in "38,50"`, shortened(s.Text()))
	case tooLong:
		r.fault(none, "the row %q has %d cells, but the header has %d; put quotes around any cell that contains %q",
			shortened(s.Text()), n, len(h.all), h.separator)
	default:
		if r.containsRows(title) {
			r.warn(title, "the title seems to contain other rows; check for an unclosed quote")
		}
		if !s.ended {
			r.warn(none, "the last line has no line break, so the upload may be incomplete; check that %q is the last product and that its row is complete",
				shortened(r.cells[sku]))
		}
		return true
	}
	return false
}

// restOfPrice matches the part of a price after a comma.
var restOfPrice = regexp.MustCompile(`^\d{1,3}(\.\d+)?\D*$`)

// splitsPrice reports whether an unquoted comma seems to have split the price in a column into two cells. The resulting
// extra cell at the end of the row may be empty.
func splitsPrice(s *rows, h *header, column int) bool {
	next := column + 1
	if column < 0 || h.separator != ',' || next >= len(s.cells) {
		return false
	}
	if hasExtraCell := len(s.cells) > len(h.all) || h.all[next] == ""; !hasExtraCell {
		return false
	}
	return len(s.cells[column]) > 0 && restOfPrice.Match(s.cells[next]) && !hasCents.Match(s.cells[column])
}

var hasCents = regexp.MustCompile(`[.,]\d\d?$`)
