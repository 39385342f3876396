package catalog

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"cartd/cart/rules"
)

const (
	maxMessages = 20  // faults that are listed individually, and likewise warnings of one kind
	maxNotes    = 100 // warnings about the file as a whole, which do not count toward maxMessages
	maxSamples  = 5
	maxShown    = 80 // maximum characters of a value quoted in a message
)

// Report is the result of reading a products file.
type Report struct {
	Catalogue *rules.Catalogue `json:"-"` // nil if there are faults

	File         string         `json:"file"`
	Format       string         `json:"format,omitempty"` // the shop system, or "table"
	Encoding     string         `json:"encoding,omitempty"`
	FileType     string         `json:"file_type,omitempty"` // CSV, XML, JSON or XLSX
	Sheet        string         `json:"sheet,omitempty"`     // the workbook's sheet that was read
	Columns      []Column       `json:"columns"`
	Products     int            `json:"products"`
	Prices       int            `json:"prices"`
	Limited      int            `json:"limited,omitempty"` // products with a sales limit
	NotSold      int            `json:"not_sold"`          // rows that are not for sale, such as drafts
	Unsold       []Unsold       `json:"not_sold_reasons"`  // the same rows, by reason
	SoldOut      Unsold         `json:"sold_out"`          // those of Products that allow no quantity
	Currencies   map[string]int `json:"currencies"`        // number of prices in each currency
	Samples      []Sample       `json:"samples"`
	Warnings     []Message      `json:"warnings"`
	MoreWarnings int            `json:"more_warnings"`
	Faults       []Message      `json:"faults"`
	MoreFaults   int            `json:"more_faults"`

	withdrawn []string // the SKUs of the rows that are not for sale, unless the file has a column for sales limits
}

func newReport(file string) *Report {
	return &Report{
		File:       file,
		Columns:    []Column{},
		Unsold:     []Unsold{},
		SoldOut:    Unsold{Reason: "sold out", Examples: []Example{}},
		Currencies: map[string]int{},
		Samples:    []Sample{},
		Warnings:   []Message{},
		Faults:     []Message{},
	}
}

// LacksLimitColumn reports whether the file has a header row without a column for sales limits. JSON and XML have no header, so a
// missing field there is like an empty cell.
func (rep *Report) LacksLimitColumn() bool {
	return rep.hasHeader() && !slices.ContainsFunc(rep.Columns, func(c Column) bool { return c.Field == fieldKeys[salesLimit] })
}

func (rep *Report) hasHeader() bool { return rep.FileType == "CSV" || rep.FileType == "XLSX" }

// WithdrawnSKUs returns the canonical SKUs of the rows that are not for sale, such as drafts, if [Report.LacksLimitColumn].
func (rep *Report) WithdrawnSKUs() map[string]bool {
	skus := make(map[string]bool, len(rep.withdrawn))
	for _, sku := range rep.withdrawn {
		skus[rules.CanonicalSKU(sku)] = true
	}
	return skus
}

// Column says which column of the file was used for a field.
type Column struct {
	Field   string `json:"field"` // as in --products-columns
	Heading string `json:"heading"`
}

// Sample is a product as a shopper sees it.
type Sample struct {
	SKU      string `json:"sku"`
	Title    string `json:"title,omitempty"`
	Price    string `json:"price"`  // formatted, as in "38.00 EUR"
	Amount   int64  `json:"amount"` // minor units
	Currency string `json:"currency"`
	ImageURL string `json:"image_url,omitempty"`

	MinQuantity  int64  `json:"min_quantity,omitempty"`
	MaxQuantity  *int64 `json:"max_quantity,omitempty"`
	QuantityStep int64  `json:"quantity_step,omitempty"`
	SalesLimit   *int64 `json:"sales_limit,omitempty"`
}

// Quantities describes the sample's quantity rule, or returns "" if it allows any quantity.
func (s Sample) Quantities() string {
	if (rules.QuantityRule{Min: s.MinQuantity, Step: s.QuantityStep, Max: s.MaxQuantity}).SoldOut() {
		return "sold out"
	}
	var limits []string
	if s.MinQuantity > 1 {
		limits = append(limits, fmt.Sprint("at least ", s.MinQuantity))
	}
	if s.MaxQuantity != nil {
		limits = append(limits, fmt.Sprint("at most ", *s.MaxQuantity))
	}
	if s.QuantityStep > 1 {
		limits = append(limits, fmt.Sprint("in steps of ", s.QuantityStep))
	}
	if s.SalesLimit != nil {
		limits = append(limits, fmt.Sprint("sales limit ", *s.SalesLimit))
	}
	return strings.Join(limits, ", ")
}

// Message is a fault or a warning about a cell, a row or the whole file.
type Message struct {
	Row    int    `json:"row,omitempty"`    // row number in a spreadsheet, or position in a JSON list
	Line   int    `json:"line,omitempty"`   // line number in a text editor
	Column string `json:"column,omitempty"` // the column's heading
	Value  string `json:"value,omitempty"`
	Text   string `json:"message"`
}

func (m Message) String() string {
	place := m.place()
	if place == "" {
		return m.Text
	}
	if m.Column != "" {
		place += fmt.Sprintf(", column %q, value %q", m.Column, m.Value)
	}
	return place + ": " + m.Text
}

// place names the message's row, or returns "" if it has none.
func (m Message) place() string {
	switch {
	case m.Line == 0 && m.Row == 0:
		return ""
	case m.Line == 0:
		return fmt.Sprintf("item %d", m.Row)
	case m.Row == 0:
		return fmt.Sprintf("line %d", m.Line)
	case m.Row == m.Line:
		return fmt.Sprintf("row %d", m.Row)
	}
	return fmt.Sprintf("row %d (line %d)", m.Row, m.Line)
}

// WarningLines returns the warnings formatted for display, one per line.
func (rep *Report) WarningLines() []string { return rep.lines(rep.Warnings, rep.MoreWarnings) }

// FaultLines returns the faults formatted for display, one per line.
func (rep *Report) FaultLines() []string { return rep.lines(rep.Faults, rep.MoreFaults) }

// Err returns an error that lists the faults, one per line, or nil if there are none.
func (rep *Report) Err() error {
	if len(rep.Faults) == 0 {
		return nil
	}
	return errors.New(strings.Join(rep.FaultLines(), "\n"))
}

func (rep *Report) lines(messages []Message, more int) (lines []string) {
	for _, m := range messages {
		lines = append(lines, rep.File+": "+m.String())
	}
	if more > 0 {
		lines = append(lines, fmt.Sprintf("%s: and %d more", rep.File, more))
	}
	return lines
}

// fault records an error that makes the file unusable. f is the affected field of the current row, or none.
func (r *reader) fault(f field, format string, args ...any) {
	rep := r.report
	// The first fault in a column is always listed, so that faults in another cannot hide it.
	sameColumn := func(m Message) bool { return f == none || m.Column == r.layout.headings[f] }
	if len(rep.Faults) >= maxMessages && slices.ContainsFunc(rep.Faults, sameColumn) {
		rep.MoreFaults++
		return
	}
	rep.Faults = append(rep.Faults, r.message(f, fmt.Sprintf(format, args...)))
}

func (r *reader) warn(f field, format string, args ...any) {
	r.addWarning(&r.report.Warnings, &r.report.MoreWarnings, f, format, args...)
}

// skip reports a mistake that keeps only the current row's product from being sold. With MinorUnits it is a fault, because
// --catalog accepts a file that has lost most of its products.
func (r *reader) skip(f field, format string, args ...any) {
	if r.rejectSwallowedRows(f) {
		return
	}
	if r.MinorUnits {
		r.fault(f, format, args...)
	} else {
		r.addWarning(&r.skipped, &r.moreSkipped, f, format, args...)
	}
}

// collectSkipped adds the messages of skip to the warnings or, if they explain why nothing is for sale, to the faults.
func (r *reader) collectSkipped() {
	rep := r.report
	if rep.Prices == 0 && len(rep.Faults) == 0 {
		rep.Faults = append(rep.Faults, r.skipped...)
		rep.MoreFaults += r.moreSkipped
		return
	}
	rep.Warnings = slices.Insert(rep.Warnings, 0, r.skipped...)
	rep.MoreWarnings += r.moreSkipped
}

// note records a warning about the file as a whole. Notes come first, so that warnings about rows cannot displace them.
func (r *reader) note(format string, args ...any) {
	if len(r.notes) == maxNotes {
		r.report.MoreWarnings++
		return
	}
	r.notes = append(r.notes, Message{Text: fmt.Sprintf(format, args...)})
}

// tally is a warning that many rows may cause. Only the first is listed.
type tally struct {
	Message
	more int
}

// tally records a warning about field f of the current row, or counts it if an earlier row caused the same text.
func (r *reader) tally(f field, text string) {
	for i := range r.tallies {
		if r.tallies[i].Text == text {
			r.tallies[i].more++
			return
		}
	}
	r.tallies = append(r.tallies, tally{Message: r.message(f, text)})
}

// tallyValue is like tally, but lists the first row of each distinct value, because one value may be harmless and the
// next may not. Case does not distinguish values.
func (r *reader) tallyValue(f field, value, text string) {
	m := Message{r.row, r.line, r.layout.headings[f], shortened(value), text}
	for i := range r.tallies {
		t := &r.tallies[i]
		if t.Text == text && t.Column == m.Column && strings.EqualFold(t.Value, m.Value) {
			t.more++
			return
		}
	}
	if !r.takeSlot(f, text) {
		r.report.MoreWarnings++
		return
	}
	r.tallies = append(r.tallies, tally{Message: m})
}

// collectWarnings puts the notes and tallies before the report's other warnings.
func (r *reader) collectWarnings() {
	for _, t := range r.tallies {
		if t.more > 0 {
			t.Text += fmt.Sprintf(" (and %d more like this)", t.more)
		}
		r.notes = append(r.notes, t.Message)
	}
	r.report.Warnings = slices.Insert(r.report.Warnings, 0, r.notes...)
}

// suspect reports a value that is usable but probably a mistake. It is a fault, except with MinorUnits: --catalog has
// always accepted such files, so there it is a warning.
func (r *reader) suspect(f field, format string, args ...any) {
	if r.MinorUnits {
		r.warn(f, format, args...)
	} else {
		r.fault(f, format, args...)
	}
}

func (r *reader) addWarning(messages *[]Message, more *int, f field, format string, args ...any) {
	if !r.takeSlot(f, format) {
		*more++
		return
	}
	*messages = append(*messages, r.message(f, fmt.Sprintf(format, args...)))
}

// warningKind identifies the warnings that have the same cause.
type warningKind struct {
	field  field
	format string
}

// takeSlot reports whether another warning of a kind may be listed, and counts it if so. Each kind has its own limit, so
// that no kind hides another.
func (r *reader) takeSlot(f field, format string) bool {
	k := warningKind{f, format}
	if r.listedWarnings[k] == maxMessages {
		return false
	}
	r.listedWarnings[k]++
	return true
}

// message returns a message about field f of the current row.
func (r *reader) message(f field, text string) Message {
	return Message{r.row, r.line, r.layout.headings[f], shortened(r.cells[f]), text}
}

func shortened(value string) string {
	if short := fmt.Sprintf("%.*s", maxShown, value); short != value {
		return short + "…"
	}
	return value
}
