package display

import (
	"io"
	"strings"
	"text/tabwriter"
)

// Table is rows of cells.
type Table [][]string

// Add adds a row.
func (t *Table) Add(cells ...string) { *t = append(*t, cells) }

// Left returns the table with its cells flush left.
func (t Table) Left() string { return t.format(0) }

// Right returns the table with its cells flush right, as numbers are.
func (t Table) Right() string { return t.format(tabwriter.AlignRight) }

func (t Table) format(flags uint) string {
	var padded, text strings.Builder
	w := tabwriter.NewWriter(&padded, 0, 0, 2, ' ', flags)
	for _, cells := range t {
		_, _ = io.WriteString(w, strings.Join(cells, "\t")+"\t\n") // to memory
	}
	_ = w.Flush()
	for line := range strings.Lines(padded.String()) {
		text.WriteString(strings.TrimRight(line, " \n") + "\n")
	}
	return text.String()
}
