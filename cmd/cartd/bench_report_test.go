//go:build linux

package main

import (
	"fmt"
	"runtime"
	"slices"
	"strings"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// results are what the benchmarks of processes print.
type results struct {
	aims    []aim
	details []grid
}

// aim is a number to reach, and what was measured.
type aim struct {
	what, unit string
	reach      float64   // at most; 0: there is no aim
	measured   []float64 // by round; none: it could not be
	least      string    // what the machine needs for it without cartd
	noisy      bool      // that is more than the aim
}

func (a aim) cells() []string {
	limit := ""
	if a.reach != 0 {
		limit = fmt.Sprintf("≤ %v%s", a.reach, a.unit)
	}
	verdict := ""
	s := spreadOf(a.measured)
	switch {
	case len(a.measured) == 0:
		return []string{a.what, limit, "not measured", "", a.least}
	case a.reach == 0:
	case s.middle <= a.reach:
		verdict = "yes"
	case a.noisy:
		verdict = "the machine is too busy to tell"
	default:
		verdict = "no"
	}
	return []string{a.what, limit, s.text(a.unit), verdict, a.least}
}

func (z *results) print() {
	aims := grid{{"what", "aim", "measured", "reached", "without cartd"}}
	for _, a := range z.aims {
		aims = append(aims, a.cells())
	}
	fmt.Printf("\n%d rounds of %v, %d processors: median (least to greatest). Latencies count from when a request was due.\n", *benchRounds, *benchDuration, runtime.NumCPU())
	for _, t := range append([]grid{aims}, z.details...) {
		if len(t) > 1 {
			fmt.Printf("\n%v", t)
		}
	}
}

// grid is rows of cells, of which the first is the heading.
type grid [][]string

// String returns the table in Markdown.
func (t grid) String() string {
	var b strings.Builder
	for i, cells := range t {
		fmt.Fprintf(&b, "| %s |\n", strings.Join(cells, " | "))
		if i == 0 {
			fmt.Fprintf(&b, "|%s\n", strings.Repeat("---|", len(cells)))
		}
	}
	return b.String()
}

// spread is where values lie.
type spread struct{ least, middle, greatest float64 }

// spreadOf returns the least, the median and the greatest of some values.
func spreadOf(values []float64) spread {
	n := len(values)
	if n == 0 {
		return spread{}
	}
	values = slices.Sorted(slices.Values(values))
	return spread{values[0], (values[(n-1)/2] + values[n/2]) / 2, values[n-1]}
}

// text returns the median and, where values differ, the others: to three digits or, from 100 on, whole numbers.
func (s spread) text(unit string) string {
	decimals := 2
	for limit := 10.0; decimals > 0 && s.middle >= limit; limit *= 10 {
		decimals--
	}
	if s.least == s.greatest {
		return fmt.Sprintf("%.*f%s", decimals, s.middle, unit)
	}
	return fmt.Sprintf("%.*f%s (%.*f to %.*f)", decimals, s.middle, unit, decimals, s.least, decimals, s.greatest)
}

func msAt(h *hdrhistogram.Histogram, percentile float64) float64 {
	return float64(h.ValueAtPercentile(percentile)) / 1000
}
