package result

import (
	"github.com/HdrHistogram/hdrhistogram-go"

	"cartd/internal/cartload/driver"
)

// Latency summarizes a latency distribution, in milliseconds.
type Latency struct {
	Count int64   `json:"count"`
	P50   float64 `json:"p50_ms"`
	P90   float64 `json:"p90_ms"`
	P99   float64 `json:"p99_ms"`
	P999  float64 `json:"p999_ms"`
	Max   float64 `json:"max_ms"`
}

// Summarize returns the summary of a histogram whose values are in microseconds.
func Summarize(h *hdrhistogram.Histogram) Latency {
	return Latency{
		Count: h.TotalCount(), P50: Percentile(h, 50), P90: Percentile(h, 90), P99: Percentile(h, 99),
		P999: Percentile(h, 99.9), Max: float64(h.Max()) / 1000,
	}
}

// Percentile returns the p-th percentile of a microsecond histogram, in milliseconds.
func Percentile(h *hdrhistogram.Histogram, p float64) float64 {
	return float64(h.ValueAtPercentile(p)) / 1000
}

// Distribution is a latency summary together with its full histogram. The histogram is stored compressed, because it
// otherwise takes 200 kB.
type Distribution struct {
	Latency
	Histogram string `json:"histogram,omitempty"` // microseconds, in compressed base64 HdrHistogram V2 format
}

// NewDistribution returns the distribution of a histogram whose values are in microseconds.
func NewDistribution(h *hdrhistogram.Histogram) Distribution {
	encoded, _ := h.Encode(hdrhistogram.V2CompressedEncodingCookieBase) // encoding to memory cannot fail
	return Distribution{Summarize(h), string(encoded)}
}

// Values decodes the histogram. The result is empty if no histogram was stored.
func (d Distribution) Values() *hdrhistogram.Histogram {
	h := driver.NewHistogram()
	if kept, err := hdrhistogram.Decode([]byte(d.Histogram)); err == nil {
		h.Merge(kept)
	}
	return h
}

// plus returns the merged distribution of d and e.
func (d Distribution) plus(e Distribution) Distribution {
	h := d.Values()
	h.Merge(e.Values())
	return NewDistribution(h)
}

// Group holds the measurements of the sent requests of one kind, target or region.
type Group struct {
	Distribution
	Failed int64 `json:"failed"`
}

// Groups maps the name of a kind, target or region to its measurements.
type Groups map[string]Group

// Add merges g into the named group.
func (all Groups) Add(name string, g Group) {
	if before, ok := all[name]; ok {
		g = Group{before.plus(g.Distribution), before.Failed + g.Failed}
	}
	all[name] = g
}
