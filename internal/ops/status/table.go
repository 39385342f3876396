package status

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
)

// table prints aligned columns.
type table struct {
	*tabwriter.Writer // buffers the rows until flush
	columns           int
}

// flush writes the buffered rows. It ignores errors, because a command cannot report that its terminal is gone.
func (t table) flush() { _ = t.Flush() }

// row adds a row. Empty and missing cells are printed as a dash.
func (t table) row(cells ...string) {
	row := make([]string, t.columns)
	for i := range row {
		row[i] = "-"
		if i < len(cells) && cells[i] != "" {
			row[i] = cells[i]
		}
	}
	fmt.Fprintln(t, strings.Join(row, "\t"))
}

func newTable(w io.Writer, header ...string) table {
	t := table{tabwriter.NewWriter(w, 0, 0, 2, ' ', 0), len(header)}
	t.row(header...)
	return t
}
