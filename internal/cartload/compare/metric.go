package compare

import (
	"cmp"
	"fmt"
	"math"

	"cartd/internal/cartload/result"
)

// metric is something that runs are compared by.
type metric struct {
	name  string // in a threshold
	label string
	of    func(sample) float64 // NaN if the sample cannot tell
	// grain is the least standard error of a value of a side, however little its samples scatter.
	minError func(s side, value float64) float64
	// needs is how many requests a side must have.
	minRequests float64
	// byFactor says that it scatters by factors rather than by amounts, so that logarithms are compared.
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
		// Independent failures scatter by the root of their number, and none is not much less than one.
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
	// cpuTick is the unit in which Linux counts CPU time, in microseconds.
	cpuTick = 10_000
	// leastBeyond is how many requests of a side have to be slower than a percentile for it to be compared.
	minTailRequests = 10
)

func percentileMetric(p float64) metric {
	name := fmt.Sprint("p", p)
	return metric{
		name: name, label: name + ", ms", logScale: true, minRequests: math.Round(minTailRequests * 100 / (100 - p)),
		of:       func(s sample) float64 { return cmp.Or(result.Percentile(s.latency, p), math.NaN()) },
		minError: func(_ side, ms float64) float64 { return max(0.001, ms/1000) }, // that of the histograms
	}
}

// estimate returns the mean of a side's runs, and how sure that is.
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
	value, unit := e.mean, 1.0 // of the scale, in that of the metric
	if m.logScale {
		value = math.Exp(e.mean)
		unit = value
	}
	grain, unseen := m.minError(s, value)/unit, s.extraVariation*value/unit
	e.samples, e.variance = n, max(grain*grain, squares/(n-1)/s.effectiveRuns)+unseen*unseen
	return value, e
}
