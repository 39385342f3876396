package cart

import (
	"maps"
	"sync"
	"time"
)

// Lag is the replication lag from one remote region: the age of its changes on arrival, measured from their authors'
// timestamps.
type Lag struct {
	Latencies               // since startup
	Recent    time.Duration // the maximum over the last 10 to 20 s, or 0 if nothing arrived
}

// lag measures one region's Lag.
type lag struct {
	latencies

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
	l.latencies.observe(d)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.advanceLocked(now)
	l.peak[0] = max(l.peak[0], d)
}

func (l *lag) read(now int64) Lag {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.advanceLocked(now)
	return Lag{l.latencies.read(), max(l.peak[0], l.peak[1])}
}

// lags holds the lag of each remote region.
type lags struct {
	mu sync.Mutex
	by map[string]*lag
}

// maxRegions limits the number of regions whose lag is recorded.
const maxRegions = 64

func (l *lags) of(region string) *lag {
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

func (l *lags) read(now int64) map[string]Lag {
	l.mu.Lock()
	by := maps.Clone(l.by)
	l.mu.Unlock()
	byRegion := make(map[string]Lag, len(by))
	for region, lag := range by {
		byRegion[region] = lag.read(now)
	}
	return byRegion
}
