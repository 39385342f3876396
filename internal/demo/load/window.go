package load

import (
	"sync"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// maxLatency is the largest duration that a window records. Longer ones are clamped to it.
const maxLatency = time.Minute

// window holds the latencies and failures of the last few seconds.
type window struct {
	mu       sync.Mutex
	seconds  int
	began    time.Time
	at       time.Time // start of the current second
	took     *hdrhistogram.WindowedHistogram
	failures []int64 // one count per second, ending with the current one
}

func newWindow(seconds int, now time.Time) *window {
	return &window{
		seconds: seconds, began: now, at: now, failures: make([]int64, seconds),
		took: hdrhistogram.NewWindowed(seconds, 1, maxLatency.Microseconds(), 2),
	}
}

// advanceLocked discards the seconds that have left the window. w.mu must be held.
func (w *window) advanceLocked(now time.Time) {
	for n := 0; now.Sub(w.at) >= time.Second; n++ {
		if n == w.seconds { // the whole window has been discarded
			w.at = now
			return
		}
		w.took.Rotate()
		w.failures = append(w.failures[1:], 0)
		w.at = w.at.Add(time.Second)
	}
}

func (w *window) record(now time.Time, took time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.advanceLocked(now)
	_ = w.took.Current.RecordValue(min(max(took, time.Microsecond), maxLatency).Microseconds()) // the value is clamped to the valid range
}

func (w *window) fail(now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.advanceLocked(now)
	w.failures[w.seconds-1]++
}

// summary holds a window's rates and percentiles.
type summary struct {
	perSecond, failuresPerSecond float64
	p50, p99, p999               float64 // in milliseconds; 0 if the window is empty
}

func (w *window) read(now time.Time) summary {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.advanceLocked(now)
	all := w.took.Merge()
	seconds := (time.Duration(w.seconds-1)*time.Second + now.Sub(w.at)).Seconds()
	seconds = max(min(seconds, now.Sub(w.began).Seconds()), 1)
	var failures int64
	for _, n := range w.failures {
		failures += n
	}
	at := func(percentile float64) float64 { return float64(all.ValueAtPercentile(percentile)) / 1000 }
	return summary{float64(all.TotalCount()) / seconds, float64(failures) / seconds, at(50), at(99), at(99.9)}
}
