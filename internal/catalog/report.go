package catalog

import (
	"errors"
	"fmt"
	"strings"

	"cartd/cart/rules"
)

const (
	maxMessages = 20 // faults, and warnings, that are told one by one
	maxSamples  = 5
	maxShown    = 80 // characters of a value in a message
)

// Report is what was read of a file.
type Report struct {
	Catalogue *rules.Catalogue `json:"-"` // nil where there are faults

	File         string         `json:"file"`
	Format       string         `json:"format,omitempty"`
	Encoding     string         `json:"encoding,omitempty"`
	Products     int            `json:"products"`
	Prices       int            `json:"prices"`
	NotSold      int            `json:"not_sold"`   // rows of drafts and the like
	Currencies   map[string]int `json:"currencies"` // how many prices each has
	Samples      []Sample       `json:"samples"`
	Warnings     []Message      `json:"warnings"`
	MoreWarnings int            `json:"more_warnings"`
	Faults       []Message      `json:"faults"`
	MoreFaults   int            `json:"more_faults"`
}

func newReport(file string) *Report {
	return &Report{File: file, Currencies: map[string]int{}, Samples: []Sample{}, Warnings: []Message{}, Faults: []Message{}}
}

// Sample is a product as a shopper sees it.
type Sample struct {
	SKU      string `json:"sku"`
	Title    string `json:"title,omitempty"`
	Price    string `json:"price"`  // as 38.00 EUR
	Amount   int64  `json:"amount"` // minor units
	Currency string `json:"currency"`
	ImageURL string `json:"image_url,omitempty"`
}

// Message is a fault or a warning: of a cell, a row or the whole file.
type Message struct {
	Row    int    `json:"row,omitempty"`    // as a spreadsheet counts
	Line   int    `json:"line,omitempty"`   // as an editor counts
	Column string `json:"column,omitempty"` // its heading
	Value  string `json:"value,omitempty"`
	Text   string `json:"message"`
}

func (m Message) String() string {
	var place string
	switch {
	case m.Line == 0:
		return m.Text
	case m.Row == 0:
		place = fmt.Sprintf("line %d", m.Line)
	case m.Row == m.Line:
		place = fmt.Sprintf("row %d", m.Row)
	default:
		place = fmt.Sprintf("row %d (line %d)", m.Row, m.Line)
	}
	if m.Column != "" {
		place += fmt.Sprintf(", column %q, value %q", m.Column, m.Value)
	}
	return place + ": " + m.Text
}

// WarningLines returns the warnings as people read them.
func (rep *Report) WarningLines() []string { return rep.lines(rep.Warnings, rep.MoreWarnings) }

// FaultLines returns the faults as people read them.
func (rep *Report) FaultLines() []string { return rep.lines(rep.Faults, rep.MoreFaults) }

// Err returns the faults, a line each, or nil.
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

// fault refuses the file for a field of the present row, or for none.
func (r *reader) fault(f field, format string, args ...any) {
	r.addMessage(&r.report.Faults, &r.report.MoreFaults, f, format, args...)
}

func (r *reader) warn(f field, format string, args ...any) {
	r.addMessage(&r.report.Warnings, &r.report.MoreWarnings, f, format, args...)
}

// doubt is for what can be sold, and is hardly meant. Files of --catalog that have it have always been taken.
func (r *reader) suspect(f field, format string, args ...any) {
	if r.MinorUnits {
		r.warn(f, format, args...)
	} else {
		r.fault(f, format, args...)
	}
}

func (r *reader) addMessage(messages *[]Message, more *int, f field, format string, args ...any) {
	if len(*messages) == maxMessages {
		*more++
		return
	}
	*messages = append(*messages, Message{r.row, r.line, r.layout.headings[f], shortened(r.cells[f]), fmt.Sprintf(format, args...)})
}

func shortened(value string) string {
	if short := fmt.Sprintf("%.*s", maxShown, value); short != value {
		return short + "…"
	}
	return value
}
