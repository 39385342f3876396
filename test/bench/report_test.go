//go:build release && linux

package bench

import (
	"fmt"
	"runtime"

	"github.com/HdrHistogram/hdrhistogram-go"

	"cartd/test/internal/harness"
)

// results are what the benchmarks of processes print.
type results struct {
	aims    []aim
	details []harness.Grid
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
	s := harness.SpreadOf(a.measured)
	switch {
	case len(a.measured) == 0:
		return []string{a.what, limit, "not measured", "", a.least}
	case a.reach == 0:
	case s.Middle <= a.reach:
		verdict = "yes"
	case a.noisy:
		verdict = "the machine is too busy to tell"
	default:
		verdict = "no"
	}
	return []string{a.what, limit, s.Text(a.unit), verdict, a.least}
}

func (z *results) print() {
	aims := harness.Grid{{"what", "aim", "measured", "reached", "without cartd"}}
	for _, a := range z.aims {
		aims = append(aims, a.cells())
	}
	fmt.Printf("\n%d rounds of %v, %d processors: median (least to greatest). Latencies count from when a request was due.\n", *benchRounds, *benchDuration, runtime.NumCPU())
	for _, t := range append([]harness.Grid{aims}, z.details...) {
		if len(t) > 1 {
			fmt.Printf("\n%v", t)
		}
	}
}

func msAt(h *hdrhistogram.Histogram, percentile float64) float64 {
	return float64(h.ValueAtPercentile(percentile)) / 1000
}
