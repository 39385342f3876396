package load

import (
	"context"
	"net/http"
	"slices"
	"sync"
	"time"

	"cartd/internal/base/retry"
)

const (
	// settled is how long a region may take to show what gets there. After a partition it takes up to 5 s.
	settleTime = 10 * time.Second
	// compareEvery is how often a shopper stops to compare its cart in all regions.
	compareEvery = 10 * time.Second
	// compareAgain is when it looks again where a region does not show all yet, for the first time; then it takes twice as
	// long each time.
	compareAgain = 50 * time.Millisecond

	// cleanEvery is how often carts that were left are looked at: each again after cleanAgain, or a quarter of the time
	// since it was written, so that many that wait for a region are no load.
	cleanEvery = 200 * time.Millisecond
	cleanAgain = 2 * time.Second
	// maxLeft bounds the carts that were left and wait for a region: those that were left first are let go, which the other
	// regions have shown.
	maxRetired = 10_000
)

// sight is what a region shows of a cart.
type regionView struct {
	node  int // that was asked, or -1 where none answered
	units int64
}

// show reads a cart in all regions.
func (l *Load) readAllRegions(ctx context.Context, c *cart) []regionView {
	sights := make([]regionView, len(l.regions))
	var reading sync.WaitGroup
	for i := range sights {
		sights[i].node = l.readyNode(i)
		if sights[i].node < 0 {
			continue
		}
		reading.Go(func() {
			a, err := l.send(ctx, sights[i].node, c.request(http.MethodGet, ""))
			if err != nil || a.status != http.StatusOK && a.status != http.StatusNotFound {
				sights[i].node = -1
			}
			sights[i].units = a.Total
		})
	}
	reading.Wait()
	return sights
}

// look looks at a cart that nobody writes to, and counts what is found where that is certain: decided. It reports whether
// all regions show all of it.
func (l *Load) check(ctx context.Context, c *cart) (decided, all bool) {
	now := time.Now()
	c.checked = now
	// The least that is shown by any region, by one that the cart gets to, and by one that it got to in time.
	lowest, lowestReachable, late := c.acknowledged, c.acknowledged, c.acknowledged
	answers, reached := 0, 0
	for _, s := range l.readAllRegions(ctx, c) {
		if s.node < 0 {
			continue
		}
		if s.units > c.requested { // something was counted twice
			l.count(c, c.acknowledged+s.units-c.requested, false)
			return true, false
		}
		answers++
		lowest = min(lowest, s.units)
		since := l.reaches(c.wrote, s.node)
		if since.IsZero() {
			continue
		}
		reached++
		lowestReachable = min(lowestReachable, s.units)
		if now.Sub(since) > settleTime && now.Sub(c.written) > settleTime {
			late = min(late, s.units)
		}
	}
	all = answers == len(l.regions) && lowest == c.acknowledged
	switch {
	case late < c.acknowledged:
		l.count(c, late, false)
		return true, false
	case c.found != c.counted && !all: // what was missing has to be seen everywhere
		return false, false
	case answers > 0 && lowest == c.acknowledged, reached > 0 && lowestReachable == c.acknowledged:
		l.count(c, c.acknowledged, all)
		return true, all
	}
	return false, false
}

// count makes what was acknowledged of a cart, and what was found of that, part of what the load tells. With all, every
// region has shown that much.
func (l *Load) count(c *cart, found int64, all bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.acknowledged += c.acknowledged - c.counted
	l.found += found - c.found
	c.counted, c.found = c.acknowledged, found
	if all || found < c.everywhere {
		l.everywhere += found - c.everywhere
		c.everywhere = found
	}
}

// compare waits until all regions that the shopper's cart gets to show all of it. One that does not in time makes the
// shopper leave the cart.
func (s *shopper) compare(c *cart) {
	l := s.load
	delays := retry.Backoff{Min: compareAgain, Max: 2 * settleTime}
	for wait := delays.Next(); wait < delays.Max && l.stopping.Err() == nil; wait = delays.Next() {
		if decided, _ := l.check(l.stopping, c); decided {
			break
		}
		retry.Sleep(l.stopping, wait)
	}
	if c.found != c.counted {
		s.retire(c)
	}
}

// clean looks at the carts that were left until the load stops, and erases those that are whole.
func (l *Load) clean() {
	ticker := time.NewTicker(cleanEvery)
	defer ticker.Stop()
	for {
		select {
		case <-l.stopping.Done():
			return
		case <-ticker.C:
		}
		now := time.Now()
		l.updateReach(now)
		l.mu.Lock()
		left := slices.Clone(l.retired)
		l.mu.Unlock()
		gone := make(map[*cart]bool)
		for i, c := range left {
			if time.Since(now) > cleanEvery {
				break
			}
			c.converged = c.converged || len(left)-i > maxRetired
			if !c.converged && now.Sub(c.checked) > max(cleanAgain, now.Sub(c.written)/4) {
				_, c.converged = l.check(l.stopping, c)
			}
			gone[c] = c.converged && l.erase(c)
		}
		l.mu.Lock()
		l.retired = slices.DeleteFunc(l.retired, func(c *cart) bool { return gone[c] })
		l.mu.Unlock()
	}
}

// erase erases a cart, and reports whether it is gone.
func (l *Load) erase(c *cart) bool {
	for i := range l.regions {
		if node := l.readyNode(i); node >= 0 {
			a, err := l.send(l.stopping, node, c.request(http.MethodDelete, ""))
			return err == nil && (a.status == http.StatusNoContent || a.status == http.StatusNotFound)
		}
	}
	return false
}
