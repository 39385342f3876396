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
	auditors   = 8 // carts that an audit looks at at a time
	auditAgain = 200 * time.Millisecond
)

// Verdict is what a last look at all carts found.
type Verdict struct {
	Acknowledged int64 // units that shoppers were told are in carts
	Found        int64 // what each region that has a node that is ready shows of these
	Unseen       int64 // units that are not among these, as nobody answered in time
}

// String says it in one line.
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

// Audit stops the shoppers and looks at all carts that are not known to be whole, until they are, or until ctx ends. Links
// should have been healed before.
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

// judge counts what all regions show of some carts now, and returns those that are not whole.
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
					lowest, highest, answered = min(lowest, s.units), max(highest, s.units), true
				}
			}
			switch {
			case ctx.Err() != nil: // and not all were asked
			case highest > c.requested: // something was counted twice
				l.count(c, c.acknowledged+highest-c.requested, false)
			case answered:
				l.count(c, lowest, false)
			}
		})
	}
	judging.Wait()
	return slices.DeleteFunc(carts, func(c *cart) bool { return c.found == c.acknowledged })
}
