package backend

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"time"

	"cartd/cart"
	"cartd/cart/rules"
)

// StartLimits begins to fetch the items of lines that a back end has priced, for their sales limits. The caller must call
// wait once. It blocks no longer than the timeout, and returns a result for each item.
//
// The shop may fail any request that names such an item, so each is sent alone. Items share a request only if the lane
// has a backlog, and are repeated alone if that request fails.
func (c *Catalog) StartLimits(ctx context.Context, currency string, items []rules.Item) (wait func() []cart.LimitResult) {
	results := make([]cart.LimitResult, len(items))
	responses := c.responses.Load()
	lookups, lane, err := c.enqueue(ctx, currency, items, forLimits)
	if err != nil {
		for i, item := range items {
			results[i].Hidden = !c.hasCached(currency, item)
		}
		return func() []cart.LimitResult { return results }
	}

	ctx, cancel := context.WithTimeout(ctx, c.endpoint.opts.Timeout)
	return func() []cart.LimitResult {
		defer cancel()
		defer c.leave(lane)
		works := sync.OnceValue(func() bool { return c.worksSince(ctx, responses) })
		for i, l := range lookups {
			done := l.await(ctx)
			switch {
			case done && l.err == nil:
				results[i].Listing = &l.listing
			case c.hasCached(currency, items[i]):
			case done && isBusy(l.err):
				results[i].Hidden = true
			default:
				results[i].Hidden = !works()
			}
		}
		return results
	}
}

// hasCached reports whether the shop has ever responded for an item, as far as the cache remembers.
func (c *Catalog) hasCached(currency string, item rules.Item) bool {
	return c.cache.get(appendKey(nil, currency, normalized(item))) != nil
}

// isBusy reports whether err is due to load, and so says nothing about the requested items.
func isBusy(err error) bool {
	e, ok := errors.AsType[*Error](err)
	if !ok {
		return false
	}
	return e.Cause == Overload || e.StatusCode == http.StatusTooManyRequests || e.StatusCode == http.StatusServiceUnavailable
}

// listedItem is an item that the shop has listed for sale.
type listedItem struct {
	currency string
	item     rules.Item
}

// worksSince reports whether the shop has sent a usable response since it had sent the given number of them. If there is
// none yet, it asks for the product that was listed last. That tells an outage from a shop that fails for unknown SKUs.
func (c *Catalog) worksSince(ctx context.Context, responses int64) bool {
	listed := c.lastListed.Load()
	if c.responses.Load() == responses && listed != nil && ctx.Err() == nil {
		_, _ = c.Fetch(ctx, listed.currency, []rules.Item{listed.item}) // a response is counted
	}
	return c.responses.Load() != responses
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
