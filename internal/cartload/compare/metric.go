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
	grain func(s side, value float64) float64
	// needs is how many requests a side must have.
	needs float64
	// byFactor says that it scatters by factors rather than by amounts, so that logarithms are compared.
	byFactor bool
}

var (
	rateMetric = metric{
		name: "rate", label: "answered a second",
		of:    func(s sample) float64 { return float64(s.answered) / s.seconds },
		grain: func(s side, rate float64) float64 { return rate / s.requests() },
	}
	errorMetric = metric{
		name: "err", label: "failed, %",
		of: func(s sample) float64 { return 100 * float64(s.failed) / float64(s.answered+s.failed) },
		// Independent failures scatter by the root of their number, and none is not much less than one.
		grain: func(s side, percent float64) float64 {
			return 100 * math.Sqrt(max(1, percent/100*s.requests())) / s.requests()
		},
	}
	cpuMetric = metric{
		name: "cpu", label: "servers' CPU, µs a request", byFactor: true,
		of:    func(s sample) float64 { return cmp.Or(s.processes.Servers(), math.NaN()) },
		grain: func(s side, _ float64) float64 { return cpuTick / s.requests() },
	}
)

const (
	// cpuTick is the unit in which Linux counts CPU time, in microseconds.
	cpuTick = 10_000
	// leastBeyond is how many requests of a side have to be slower than a percentile for it to be compared.
	leastBeyond = 10
)

func percentileMetric(p float64) metric {
	name := fmt.Sprint("p", p)
	return metric{
		name: name, label: name + ", ms", byFactor: true, needs: math.Round(leastBeyond * 100 / (100 - p)),
		of:    func(s sample) float64 { return cmp.Or(result.Percentile(s.latency, p), math.NaN()) },
		grain: func(_ side, ms float64) float64 { return max(0.001, ms/1000) }, // that of the histograms
	}
}

// estimate returns the mean of a side's runs, and how sure that is.
func (m metric) estimate(s side) (value float64, e estimate) {
	scaled := m.of
	if m.byFactor {
		scaled = func(z sample) float64 { return math.Log(m.of(z)) }
	}
	for _, r := range s.runs {
		e.mean += scaled(r) / float64(len(s.runs))
	}
	var squares, n float64
	for _, z := range s.samples {
		if d := scaled(z) - e.mean; !math.IsNaN(d) && !math.IsInf(d, 0) {
			squares += d * d
			n++
		}
	}
	value, unit := e.mean, 1.0 // of the scale, in that of the metric
	if m.byFactor {
		value = math.Exp(e.mean)
		unit = value
	}
	grain, unseen := m.grain(s, value)/unit, s.unseen*value/unit
	e.samples, e.variance = n, max(grain*grain, squares/(n-1)/s.worth)+unseen*unseen
	return value, e
}
