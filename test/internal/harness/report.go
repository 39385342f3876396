package harness

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Milliseconds returns the milliseconds that so many in a hundred do not exceed.
func Milliseconds(sorted []time.Duration, percentile float64) float64 {
	if len(sorted) == 0 {
		return 0
	}
	return sorted[min(len(sorted)-1, int(percentile/100*float64(len(sorted))))].Seconds() * 1000
}

// Grid is rows of cells, of which the first is the heading.
type Grid [][]string

// String returns the table in Markdown.
func (t Grid) String() string {
	var b strings.Builder
	for i, cells := range t {
		fmt.Fprintf(&b, "| %s |\n", strings.Join(cells, " | "))
		if i == 0 {
			fmt.Fprintf(&b, "|%s\n", strings.Repeat("---|", len(cells)))
		}
	}
	return b.String()
}

// Spread is where values lie.
type Spread struct{ least, Middle, greatest float64 }

// SpreadOf returns the least, the median and the greatest of some values.
func SpreadOf(values []float64) Spread {
	n := len(values)
	if n == 0 {
		return Spread{}
	}
	values = slices.Sorted(slices.Values(values))
	return Spread{values[0], (values[(n-1)/2] + values[n/2]) / 2, values[n-1]}
}

// Text returns the median and, where values differ, the others: to three digits or, from 100 on, whole numbers.
func (s Spread) Text(unit string) string {
	decimals := 2
	for limit := 10.0; decimals > 0 && s.Middle >= limit; limit *= 10 {
		decimals--
	}
	if s.least == s.greatest {
		return fmt.Sprintf("%.*f%s", decimals, s.Middle, unit)
	}
	return fmt.Sprintf("%.*f%s (%.*f to %.*f)", decimals, s.Middle, unit, decimals, s.least, decimals, s.greatest)
}
