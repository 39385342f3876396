// Package latency measures the durations of commits and the replication lag from remote regions.
package latency

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// bounds are the upper bounds of the histogram's buckets. Longer latencies count only toward the total.
var bounds = [...]time.Duration{
	time.Millisecond, 2500 * time.Microsecond, 5 * time.Millisecond, 10 * time.Millisecond, 25 * time.Millisecond,
	50 * time.Millisecond, 100 * time.Millisecond, 250 * time.Millisecond, 500 * time.Millisecond,
	time.Second, 2500 * time.Millisecond, 5 * time.Second,
}

// Latencies is a snapshot of a latency histogram.
type Latencies struct {
	Count   int64
	Sum     time.Duration
	Classes []Class // in ascending order
}

// Class is a cumulative histogram bucket: Count latencies were at most UpTo.
type Class struct {
	UpTo  time.Duration
	Count int64
}

// Histogram counts latencies. It is safe for concurrent use.
type Histogram struct {
	classes [len(bounds) + 1]atomic.Int64
	sum     atomic.Int64
}

// Observe counts one latency.
func (l *Histogram) Observe(d time.Duration) {
	class, _ := slices.BinarySearch(bounds[:], d)
	l.classes[class].Add(1)
	l.sum.Add(int64(d))
}

// Read returns a snapshot.
func (l *Histogram) Read() Latencies {
	snapshot := Latencies{Sum: time.Duration(l.sum.Load())}
	for i := range l.classes {
		snapshot.Count += l.classes[i].Load()
		if i < len(bounds) {
			snapshot.Classes = append(snapshot.Classes, Class{bounds[i], snapshot.Count})
		}
	}
	return snapshot
}

// Lag is the replication lag from one remote region: the age of its changes on arrival, measured from their authors'
// timestamps.
type Lag struct {
	Latencies               // since startup
	Recent    time.Duration // the maximum over the last 10 to 20 s, or 0 if nothing arrived
}

// lag measures one region's Lag.
type lag struct {
	all Histogram

	mu     sync.Mutex
	window int64            // elapsed time divided by lagWindow
	peak   [2]time.Duration // the maximum in the current window and in the previous one
}

const lagWindow = 10 * time.Second

// advanceLocked moves to the window that contains now. The caller must hold l.mu.
func (l *lag) advanceLocked(now int64) {
	window := now / int64(lagWindow)
	switch {
	case window == l.window+1:
		l.peak = [2]time.Duration{0, l.peak[0]}
	case window > l.window:
		l.peak = [2]time.Duration{}
	}
	l.window = max(l.window, window)
}

func (l *lag) observe(d time.Duration, now int64) {
	l.all.Observe(d)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.advanceLocked(now)
	l.peak[0] = max(l.peak[0], d)
}

func (l *lag) read(now int64) Lag {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.advanceLocked(now)
	return Lag{l.all.Read(), max(l.peak[0], l.peak[1])}
}

// Lags holds the lag of each remote region.
type Lags struct {
	mu sync.Mutex
	by map[string]*lag
}

// maxRegions limits the number of regions whose lag is recorded.
const maxRegions = 64

// Observe records the age of a change that has arrived from a region. now is the elapsed time.
func (l *Lags) Observe(region string, age time.Duration, now int64) { l.of(region).observe(age, now) }

func (l *Lags) of(region string) *lag {
	l.mu.Lock()
	defer l.mu.Unlock()
	regionLag := l.by[region]
	if regionLag == nil {
		regionLag = new(lag)
		if len(l.by) < maxRegions {
			if l.by == nil {
				l.by = make(map[string]*lag)
			}
			l.by[region] = regionLag
		}
	}
	return regionLag
}

// Read returns the lag of each region at the elapsed time now.
func (l *Lags) Read(now int64) map[string]Lag {
	l.mu.Lock()
	by := maps.Clone(l.by)
	l.mu.Unlock()
	byRegion := make(map[string]Lag, len(by))
	for region, lag := range by {
		byRegion[region] = lag.read(now)
	}
	return byRegion
}
