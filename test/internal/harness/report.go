package harness

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Milliseconds returns a percentile (0 to 100) of the sorted durations in milliseconds, or 0 if there are none.
func Milliseconds(sorted []time.Duration, percentile float64) float64 {
	if len(sorted) == 0 {
		return 0
	}
	return sorted[min(len(sorted)-1, int(percentile/100*float64(len(sorted))))].Seconds() * 1000
}

// Grid is a table. Its first row is the header.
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

// Spread is the minimum, median (Middle) and maximum of a sample.
type Spread struct{ minimum, Middle, maximum float64 }

// SpreadOf returns the minimum, median and maximum of values.
func SpreadOf(values []float64) Spread {
	n := len(values)
	if n == 0 {
		return Spread{}
	}
	values = slices.Sorted(slices.Values(values))
	return Spread{values[0], (values[(n-1)/2] + values[n/2]) / 2, values[n-1]}
}

// Text formats the median, followed by the range if the values differ. It prints two decimals if the median is below
// 10, one if it is below 100, and otherwise none.
func (s Spread) Text(unit string) string {
	decimals := 2
	for limit := 10.0; decimals > 0 && s.Middle >= limit; limit *= 10 {
		decimals--
	}
	if s.minimum == s.maximum {
		return fmt.Sprintf("%.*f%s", decimals, s.Middle, unit)
	}
	return fmt.Sprintf("%.*f%s (%.*f to %.*f)", decimals, s.Middle, unit, decimals, s.minimum, decimals, s.maximum)
}
