package result

import (
	"github.com/HdrHistogram/hdrhistogram-go"

	"cartd/internal/cartload/driver"
)

// Latency is what is told of latencies, in milliseconds.
type Latency struct {
	Count int64   `json:"count"`
	P50   float64 `json:"p50_ms"`
	P90   float64 `json:"p90_ms"`
	P99   float64 `json:"p99_ms"`
	P999  float64 `json:"p999_ms"`
	Max   float64 `json:"max_ms"`
}

// Summarize returns what is told of a histogram in microseconds.
func Summarize(h *hdrhistogram.Histogram) Latency {
	return Latency{
		Count: h.TotalCount(), P50: Percentile(h, 50), P90: Percentile(h, 90), P99: Percentile(h, 99), P999: Percentile(h, 99.9), Max: float64(h.Max()) / 1000,
	}
}

// Percentile is in milliseconds.
func Percentile(h *hdrhistogram.Histogram, p float64) float64 {
	return float64(h.ValueAtPercentile(p)) / 1000
}

// Distribution is latencies with all that was measured of them. They are kept compressed: a histogram takes 200 kB.
type Distribution struct {
	Latency
	Histogram string `json:"histogram,omitempty"` // in microseconds: HdrHistogram V2, compressed, base64
}

// NewDistribution returns that of a histogram in microseconds.
func NewDistribution(h *hdrhistogram.Histogram) Distribution {
	encoded, _ := h.Encode(hdrhistogram.V2CompressedEncodingCookieBase) // to memory, which does not fail
	return Distribution{Summarize(h), string(encoded)}
}

// Values returns the histogram, which is empty if none was kept.
func (d Distribution) Values() *hdrhistogram.Histogram {
	h := driver.NewHistogram()
	if kept, err := hdrhistogram.Decode([]byte(d.Histogram)); err == nil {
		h.Merge(kept)
	}
	return h
}

// plus returns the latencies of both.
func (d Distribution) plus(e Distribution) Distribution {
	h := d.Values()
	h.Merge(e.Values())
	return NewDistribution(h)
}

// Group is the requests that were sent of one kind, to one target, or to one region.
type Group struct {
	Distribution
	Failed int64 `json:"failed"`
}

// Groups are by name.
type Groups map[string]Group

// Add adds requests to the group of a name.
func (all Groups) Add(name string, g Group) {
	if before, ok := all[name]; ok {
		g = Group{before.plus(g.Distribution), before.Failed + g.Failed}
	}
	all[name] = g
}
