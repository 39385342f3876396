package load

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"cartd/internal/base/retry"
)

const (
	auditors   = 8 // number of carts that an audit reads concurrently
	auditAgain = 200 * time.Millisecond
)

// Verdict is the result of the final audit of all carts.
type Verdict struct {
	Acknowledged int64 // units whose adds were acknowledged
	Found        int64 // acknowledged units that every region with a ready node shows
	Unseen       int64 // further acknowledged units that could not be checked in time
}

// String summarizes the verdict in one line.
func (v Verdict) String() string {
	s := fmt.Sprintf("acknowledged = found: %d units", v.Found)
	if v.Acknowledged != v.Found {
		s = fmt.Sprintf("acknowledged %d units, found %d", v.Acknowledged, v.Found)
	}
	if v.Unseen > 0 {
		s += fmt.Sprintf("; %d more could not be checked in time", v.Unseen)
	}
	return s
}

// Audit stops the shoppers and rereads every cart that has not converged, until all have or ctx ends. Heal the links
// before calling it.
func (l *Load) Audit(ctx context.Context) Verdict {
	l.stop()
	l.visits.Wait()
	defer l.Stop()
	carts := slices.DeleteFunc(slices.Clone(l.retired), func(c *cart) bool { return c.converged })
	for _, s := range l.shoppers {
		if c := s.cart.Load(); c != nil {
			carts = append(carts, c)
		}
	}
	for ; len(carts) > 0 && ctx.Err() == nil; retry.Sleep(ctx, auditAgain) {
		carts = l.auditCarts(ctx, carts)
	}
	v := Verdict{Acknowledged: l.acknowledged, Found: l.found}
	for _, c := range carts {
		v.Unseen += c.acknowledged - c.counted
	}
	return v
}

// auditCarts reads the carts in all regions and updates the totals. It returns the carts whose found and acknowledged
// units still differ.
func (l *Load) auditCarts(ctx context.Context, carts []*cart) (left []*cart) {
	var judging sync.WaitGroup
	slots := make(chan struct{}, auditors)
	for _, c := range carts {
		slots <- struct{}{}
		judging.Go(func() {
			defer func() { <-slots }()
			lowest, highest, answered := c.acknowledged, int64(0), false
			for _, s := range l.readAllRegions(ctx, c) {
				if s.node >= 0 {
					lowest = min(lowest, s.units)
					highest = max(highest, s.units)
					answered = true
				}
			}
			switch {
			case ctx.Err() != nil: // some regions were not read, so count nothing
			case highest > c.requested: // an add was applied twice
				l.count(c, c.acknowledged+highest-c.requested, false)
			case answered:
				l.count(c, lowest, false)
			}
		})
	}
	judging.Wait()
	return slices.DeleteFunc(carts, func(c *cart) bool { return c.found == c.acknowledged })
}
