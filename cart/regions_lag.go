package cart

import (
	"maps"
	"sync"
	"time"
)

// Lag tells how old what arrived from a region was, by the clocks of those who wrote it.
type Lag struct {
	Latencies               // since the start
	Recent    time.Duration // the greatest of the last 10 to 20 s; 0 if nothing came
}

// lag is what Lag tells.
type lag struct {
	latencies

	mu     sync.Mutex
	window int64            // the number of the present window of time
	peak   [2]time.Duration // in that window, and in the one before
}

const lagWindow = 10 * time.Second

// at lets time pass. The mutex is locked.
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

// lags are those of the regions.
type lags struct {
	mu sync.Mutex
	by map[string]*lag
}

// maxRegions bounds the regions that are told apart.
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
