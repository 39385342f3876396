//go:build release && linux

package bench

import (
	"cmp"
	"fmt"
	"runtime"
	"slices"

	"github.com/HdrHistogram/hdrhistogram-go"

	"cartd/test/internal/harness"
)

// results collects the tables that a benchmark prints.
type results struct {
	measurements []measurement
	details      []harness.Grid
	baselineName string // the heading of the last column, if that is not always without cartd
}

// measurement is one row of the report: the measured values and their target.
type measurement struct {
	name, unit string
	limit      float64   // upper bound; 0 means no target
	floor      float64   // lower bound; 0 means no target
	values     []float64 // one per round; empty if nothing could be measured
	baseline   string    // the same figure on this machine without cartd
	ofRelease  []float64 // the latest release's values, which replace baseline
	noisy      bool      // the machine was too busy for a miss to count
}

func (a measurement) cells() []string {
	if len(a.ofRelease) > 0 {
		a.baseline = harness.SpreadOf(a.ofRelease).Text(a.unit)
	}
	target := ""
	if a.limit != 0 {
		target = fmt.Sprintf("≤ %v%s", a.limit, a.unit)
	}
	if a.floor != 0 {
		target = fmt.Sprintf("≥ %v%s", a.floor, a.unit)
	}
	verdict := ""
	s := harness.SpreadOf(a.values)
	switch {
	case len(a.values) == 0:
		return []string{a.name, target, "not measured", "", a.baseline}
	case a.floor != 0 && s.Middle >= a.floor:
		verdict = "yes"
	case a.floor != 0:
		verdict = "no"
	case a.limit == 0:
	case s.Middle <= a.limit:
		verdict = "yes"
	case a.noisy:
		verdict = "inconclusive: machine too busy"
	default:
		verdict = "no"
	}
	return []string{a.name, target, s.Text(a.unit), verdict, a.baseline}
}

// row returns the row with the name of m, and creates it first if necessary.
func (res *results) row(m measurement) *measurement {
	i := slices.IndexFunc(res.measurements, func(row measurement) bool { return row.name == m.name })
	if i < 0 {
		i = len(res.measurements)
		res.measurements = append(res.measurements, m)
	}
	return &res.measurements[i]
}

func (res *results) record(m measurement, value float64) { res.recordFor(build{}, m, value) }

// recordFor adds a value to the column of a build.
func (res *results) recordFor(of build, m measurement, value float64) {
	if of.isExtra {
		m = measurement{name: m.name + " (" + of.name + ")", unit: m.unit}
	}

	row := res.row(m)
	if of.isBaseline {
		row.ofRelease = append(row.ofRelease, value)
	} else {
		row.values = append(row.values, value)
	}
}

func (res *results) print() {
	measurements := harness.Grid{{"measurement", "target", "result", "met", cmp.Or(res.baselineName, "without cartd")}}
	for _, a := range res.measurements {
		measurements = append(measurements, a.cells())
	}
	fmt.Printf("\n%d rounds of %v on %d CPUs: median (min to max). Latencies are measured from the scheduled send time.\n", *benchRounds, *benchDuration, runtime.NumCPU())
	for _, t := range append([]harness.Grid{measurements}, res.details...) {
		if len(t) > 1 {
			fmt.Printf("\n%v", t)
		}
	}
}

func msAt(h *hdrhistogram.Histogram, percentile float64) float64 {
	return float64(h.ValueAtPercentile(percentile)) / 1000
}
