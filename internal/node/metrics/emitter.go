package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"cartd/cart"
)

func (e emitter) gauge(d *prometheus.Desc, v float64, labels ...string) {
	e.out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, labels...)
}

func (e emitter) counter(d *prometheus.Desc, v float64, labels ...string) {
	e.out <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, v, labels...)
}

func (e emitter) histogram(d *prometheus.Desc, l cart.Latencies, labels ...string) {
	buckets := make(map[float64]uint64)
	for _, class := range l.Classes {
		buckets[class.UpTo.Seconds()] = uint64(class.Count)
	}
	e.out <- prometheus.MustNewConstHistogram(d, uint64(l.Count), l.Sum.Seconds(), buckets, labels...)
}

// emitter sends constant metrics to a collector's channel. Its methods panic if the labels do not match the
// description; tests guard against that.
type emitter struct{ out chan<- prometheus.Metric }

func boolValue(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

// secondsSince returns the seconds elapsed since t, or 0 if t is zero or in the future.
func secondsSince(t time.Time) float64 {
	if t.IsZero() {
		return 0
	}
	return max(0, time.Since(t).Seconds())
}
