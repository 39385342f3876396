package backend

import (
	"context"
	"time"

	"cartd/cart/rules"
)

// StartLimits begins to fetch the items of lines that a back end has priced, for their sales limits. The caller must call
// wait once. It blocks no longer than the timeout, and returns a listing for each item, or nil if the lookup has failed.
//
// The shop may fail any request that names such an item, so each is sent alone. Items share a request only if the lane
// has a backlog, and are repeated alone if that request fails.
func (c *Catalog) StartLimits(ctx context.Context, currency string, items []rules.Item) (wait func() []*rules.Listing) {
	listings := make([]*rules.Listing, len(items))
	lookups, lane, err := c.enqueue(ctx, currency, items, forLimits)
	if err != nil {
		return func() []*rules.Listing { return listings }
	}
	ctx, cancel := context.WithTimeout(ctx, c.endpoint.opts.Timeout)
	return func() []*rules.Listing {
		defer cancel()
		defer c.leave(lane)
		for i, l := range lookups {
			if l.await(ctx) && l.err == nil {
				listings[i] = &l.listing
			}
		}
		return listings
	}
}

// await waits for the result, and reports whether there is one. A result counts even if ctx has already ended.
func (l *lookup) await(ctx context.Context) bool {
	select {
	case <-l.done:
	case <-ctx.Done():
	}
	select {
	case <-l.done:
		return true
	default:
		return false
	}
}

// repeatLimits queues the lookups of sales limits in a failed request again, each alone, because another item may have
// caused the failure. It returns the lookups that it does not repeat.
func (c *Catalog) repeatLimits(failed batch) (rest []*lookup) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(failed.lookups) == 1 || c.running.Err() != nil {
		return failed.lookups
	}
	for _, l := range failed.lookups {
		awaited := l.forLimit && time.Now().Before(l.deadline)
		if !awaited {
			rest = append(rest, l)
			continue
		}
		l.lane = limitLane
		l.taken = false
		single := batch{currency: failed.currency, span: failed.span, alone: true}
		single.add(l)
		c.pushLocked(&c.lanes[limitLane], &single)
	}
	return rest
}
