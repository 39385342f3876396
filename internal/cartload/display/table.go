package display

import (
	"io"
	"strings"
	"text/tabwriter"
)

// Table is a list of rows of text cells.
type Table [][]string

// Add appends a row.
func (t *Table) Add(cells ...string) { *t = append(*t, cells) }

// Left formats the table with left-aligned cells.
func (t Table) Left() string { return t.format(0) }

// Right formats the table with right-aligned cells, which suits numbers.
func (t Table) Right() string { return t.format(tabwriter.AlignRight) }

func (t Table) format(flags uint) string {
	var padded, text strings.Builder
	w := tabwriter.NewWriter(&padded, 0, 0, 2, ' ', flags)
	for _, cells := range t {
		_, _ = io.WriteString(w, strings.Join(cells, "\t")+"\t\n") // writing to memory cannot fail
	}
	_ = w.Flush()
	for line := range strings.Lines(padded.String()) {
		text.WriteString(strings.TrimRight(line, " \n") + "\n")
	}
	return text.String()
}
