package compare

import (
	"cmp"
	"fmt"
	"math"

	"cartd/internal/cartload/result"
)

// metric is a quantity on which runs are compared.
type metric struct {
	name  string // as written in a threshold
	label string
	of    func(sample) float64 // returns NaN if the sample has no value for this metric
	// minError returns a lower bound on the standard error of a side's value, which applies however little its samples
	// vary.
	minError func(s side, value float64) float64
	// minRequests is the number of requests that each side needs.
	minRequests float64
	// logScale is set if the metric varies multiplicatively. Its logarithms are then compared.
	logScale bool
}

var (
	rateMetric = metric{
		name: "rate", label: "successes per second",
		of:       func(s sample) float64 { return float64(s.answered) / s.seconds },
		minError: func(s side, rate float64) float64 { return rate / s.requests() },
	}
	errorMetric = metric{
		name: "err", label: "failed, %",
		of: func(s sample) float64 { return 100 * float64(s.failed) / float64(s.answered+s.failed) },
		// The standard deviation of a count of independent failures is its square root. Zero failures are treated as
		// one.
		minError: func(s side, percent float64) float64 {
			return 100 * math.Sqrt(max(1, percent/100*s.requests())) / s.requests()
		},
	}
	cpuMetric = metric{
		name: "cpu", label: "server CPU, µs per request", logScale: true,
		of:       func(s sample) float64 { return cmp.Or(s.processes.Servers(), math.NaN()) },
		minError: func(s side, _ float64) float64 { return cpuTick / s.requests() },
	}
)

const (
	// cpuTick is the resolution of CPU time on Linux, in microseconds.
	cpuTick = 10_000
	// minTailRequests is the number of requests per side that must lie above a percentile for it to be compared.
	minTailRequests = 10
)

func percentileMetric(p float64) metric {
	name := fmt.Sprint("p", p)
	return metric{
		name: name, label: name + ", ms", logScale: true, minRequests: math.Round(minTailRequests * 100 / (100 - p)),
		of:       func(s sample) float64 { return cmp.Or(result.Percentile(s.latency, p), math.NaN()) },
		minError: func(_ side, ms float64) float64 { return max(0.001, ms/1000) }, // the histograms' resolution
	}
}

// estimate returns the mean of the metric over a side's runs, and the uncertainty of that mean.
func (m metric) estimate(s side) (value float64, e estimate) {
	scaled := m.of
	if m.logScale {
		scaled = func(sm sample) float64 { return math.Log(m.of(sm)) }
	}
	for _, r := range s.runs {
		e.mean += scaled(r) / float64(len(s.runs))
	}
	var squares, n float64
	for _, sm := range s.samples {
		if d := scaled(sm) - e.mean; !math.IsNaN(d) && !math.IsInf(d, 0) {
			squares += d * d
			n++
		}
	}
	value, unit := e.mean, 1.0 // unit converts an error in the metric's own unit to the scale of e
	if m.logScale {
		value = math.Exp(e.mean)
		unit = value
	}
	grain, unseen := m.minError(s, value)/unit, s.extraVariation*value/unit
	e.samples, e.variance = n, max(grain*grain, squares/(n-1)/s.effectiveRuns)+unseen*unseen
	return value, e
}
