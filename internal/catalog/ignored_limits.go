package catalog

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// limitingFields are the fields in which any value restricts a quantity.
var limitingFields = []field{salesLimit, stock, minQuantity, maxQuantity, quantityStep}

// ignoredLimits finds the columns whose stock or limits do not apply. An empty column has none.
type ignoredLimits struct {
	watched map[int]field // ignored columns that have been empty so far, with their meaning
	found   map[int]field
}

// watchLimitColumns watches the known columns that need [Options.Stock], if that is not set.
func (r *reader) watchLimitColumns() {
	for _, f := range limitingFields {
		if r.layout.has(f) && !r.applies(f) {
			r.ignored.watched[r.layout.columns[f]] = f
		}
	}
}

// watchGuessedColumn watches an ignored column that probably means f, unless the file has another column for f.
func (r *reader) watchGuessedColumn(f field, column int) {
	if slices.Contains(limitingFields, f) && !r.layout.has(f) {
		r.ignored.watched[column] = f
	}
}

// noteWatchedLimits records the watched columns that have a value in the current row.
func (r *reader) noteWatchedLimits() {
	for column, f := range r.ignored.watched {
		if !isBlank(r.column(column)) {
			r.ignored.found[column] = f
			delete(r.ignored.watched, column)
		}
	}
}

// noteIgnoredLimit records that the current row's restriction in field f does not apply.
func (r *reader) noteIgnoredLimit(f field) { r.ignored.found[r.layout.columns[f]] = f }

// describeIgnoredLimits returns the text of [Report.IgnoredLimits].
func (r *reader) describeIgnoredLimits() string {
	const maxNamed = 5
	columns := slices.Sorted(maps.Keys(r.ignored.found))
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
	return fmt.Sprintf("the products file has stock or limits that are ignored, under %s; to apply them, %s", named, r.remedyForIgnoredLimits())
}

func (r *reader) remedyForIgnoredLimits() string {
	var needsFlag, needsReview bool
	for column, f := range r.ignored.found {
		lacksFlag := !r.Stock && f != salesLimit
		needsFlag = needsFlag || lacksFlag
		needsReview = needsReview || !lacksFlag || !r.layout.uses(column)
	}

	var remedies []string
	if needsFlag {
		remedies = append(remedies, "set --products-stock")
	}
	if needsReview {
		remedies = append(remedies, "follow the warnings of cartd products check")
	}
	return strings.Join(remedies, " and ")
}
