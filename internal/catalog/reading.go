package catalog

import (
	"fmt"
	"slices"
)

// ChangedReading returns a warning if a column was read as stock in one version of a file and as availability in the next,
// or the reverse. Otherwise it returns "". Only the values of a column such as in_stock show which of the two it is.
func ChangedReading(before, after []Column, m *Mapping) string {
	for _, c := range after {
		was := func(f field) bool {
			return slices.ContainsFunc(before, func(b Column) bool { return b.Field == fieldKeys[f] && fold(b.Heading) == fold(c.Heading) })
		}
		switch {
		case c.Field == fieldKeys[available] && was(stock):
			return fmt.Sprintf("the column %q was read as counts and is now read as yes or no, so 1 no longer limits a quantity; if it has counts, use %s",
				shortened(c.Heading), m.flagWith(assignment("stock", c.Heading)))
		case c.Field == fieldKeys[stock] && was(available):
			return fmt.Sprintf("the column %q was read as yes or no and is now read as counts, so 1 means one unit; if it has no counts, use %s",
				shortened(c.Heading), m.flagWith(assignment("availability", c.Heading)))
		}
	}
	return ""
}
