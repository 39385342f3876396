package load

import (
	"sync"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// longest is the greatest duration that a window tells from greater ones.
const maxLatency = time.Minute

// window is what was measured in the last seconds.
type window struct {
	mu       sync.Mutex
	seconds  int
	began    time.Time
	at       time.Time // when the present second began
	took     *hdrhistogram.WindowedHistogram
	failures []int64 // by second, the present one last
}

func newWindow(seconds int, now time.Time) *window {
	return &window{
		seconds: seconds, began: now, at: now, failures: make([]int64, seconds),
		took: hdrhistogram.NewWindowed(seconds, 1, maxLatency.Microseconds(), 2),
	}
}

// move lets go what is too old. The mutex is held.
func (w *window) advanceLocked(now time.Time) {
	for n := 0; now.Sub(w.at) >= time.Second; n++ {
		if n == w.seconds { // and so nothing is left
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
	_ = w.took.Current.RecordValue(min(max(took, time.Microsecond), maxLatency).Microseconds()) // it is in range
}

func (w *window) fail(now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.advanceLocked(now)
	w.failures[w.seconds-1]++
}

// summary is what a window tells.
type summary struct {
	perSecond, failuresPerSecond float64
	p50, p99, p999               float64 // milliseconds; 0 where there was nothing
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
