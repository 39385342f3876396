package catalog

import (
	"fmt"
	"slices"
	"strings"
)

// limitingFields are the fields in which any value restricts a quantity.
var limitingFields = []field{salesLimit, stock, minQuantity, maxQuantity, quantityStep}

// ignoredLimits finds the columns whose stock or limits do not apply. An empty column has none.
type ignoredLimits struct {
	watched []int // ignored columns that have been empty so far
	found   []int
}

// watchLimitColumns watches the known columns that need [Options.Stock], if that is not set.
func (r *reader) watchLimitColumns() {
	for _, f := range limitingFields {
		if r.layout.has(f) && !r.Stock {
			r.ignored.watched = append(r.ignored.watched, r.layout.columns[f])
		}
	}
}

// watchGuessedColumn watches an ignored column that probably means f, unless the file has another column for f.
func (r *reader) watchGuessedColumn(f field, column int) {
	if slices.Contains(limitingFields, f) && !r.layout.has(f) {
		r.ignored.watched = append(r.ignored.watched, column)
	}
}

// noteWatchedLimits records the watched columns that have a value in the current row.
func (r *reader) noteWatchedLimits() {
	r.ignored.watched = slices.DeleteFunc(r.ignored.watched, func(column int) bool {
		hasValue := !isBlank(r.column(column))
		if hasValue {
			r.ignored.add(column)
		}
		return hasValue
	})
}

// noteIgnoredLimit records that the current row's restriction in field f does not apply.
func (r *reader) noteIgnoredLimit(f field) { r.ignored.add(r.layout.columns[f]) }

func (l *ignoredLimits) add(column int) {
	if !slices.Contains(l.found, column) {
		l.found = append(l.found, column)
	}
}

// describeIgnoredLimits returns the text of [Report.IgnoredLimits].
func (r *reader) describeIgnoredLimits() string {
	const maxNamed = 5
	columns := slices.Sorted(slices.Values(r.ignored.found))
	if len(columns) == 0 {
		return ""
	}
	var headings []string
	for _, column := range columns[:min(len(columns), maxNamed)] {
		headings = append(headings, fmt.Sprintf("%q", shortened(r.layout.all[column])))
	}
	named := strings.Join(headings, ", ")
	if len(columns) > maxNamed {
		named += fmt.Sprintf(" and %d more", len(columns)-maxNamed)
	}
	var remedies []string
	if !r.Stock {
		remedies = append(remedies, "set --products-stock")
	}
	hasUnknownColumn := slices.ContainsFunc(columns, func(column int) bool { return !r.layout.uses(column) })
	if r.Stock || hasUnknownColumn {
		remedies = append(remedies, "follow the warnings of cartd products check")
	}
	return fmt.Sprintf("the products file has stock or limits that are ignored, under %s; to apply them, %s", named, strings.Join(remedies, " and "))
}
