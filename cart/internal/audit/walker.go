package audit

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
)

const (
	// A range has the carts of one second, up to maxPage. Each row may cost a random disk read, so an error halves the
	// size, and a range that took less than fastRange doubles it again.
	maxPage    = 4096
	maxShrinks = 8
	fastRange  = 250 * time.Millisecond

	callTimeout   = 30 * time.Second // for reading, comparing or reviewing one range
	maxRetryDelay = 10 * time.Second

	// A region is left out after regionTries failures in a row. It is tried again after minLeftOut, or after leftOutRatio
	// times as long as the last attempt took, so that waiting for it takes a small share of the pass.
	regionTries  = 4
	minLeftOut   = 10 * time.Second
	leftOutRatio = 10
)

// walker advances one pass, a range at a time.
type walker struct {
	o        *Options
	shrinks  int // how often the size of a range is halved
	failures int // in a row
	regions  map[string]regionFailures
}

// regionFailures describes a region whose last comparison failed.
type regionFailures struct {
	count   int
	retryAt int64 // in elapsed nanoseconds
}

// advance audits the next range of p, and returns the cost in carts. After an error, the same range is next.
func (w *walker) advance(p *Pass, rate int) (cost int, err error) {
	cost, err = w.audit(p, max(1, min(rate, maxPage)>>w.shrinks))
	if err != nil {
		w.failures++
		w.shrinks = min(w.shrinks+1, maxShrinks)
		return cost, err
	}
	w.failures = 0
	return cost, nil
}

func (w *walker) retryDelay() time.Duration {
	return min(time.Duration(w.failures)*time.Second, maxRetryDelay)
}

func (w *walker) audit(p *Pass, limit int) (cost int, err error) {
	began := w.o.Clock.Elapsed()
	r, err := w.read(p.After, rules.LastID, limit)
	if err != nil {
		return 0, err
	}
	cost = len(r.Stored)
	repaired, waited := p.Repaired, w.o.Clock.Elapsed()
	for _, region := range w.o.Regions() {
		c, err := w.compare(p, region, r, limit)
		if err != nil {
			return cost, err
		}
		r, cost = r.upTo(c.Last), max(cost, c.Carts)
	}
	waited = w.o.Clock.Elapsed() - waited // a region's distance says nothing about the size of a range
	if p.Repaired > repaired {
		r, err = w.read(r.After, r.Last, 2*limit)
		if err != nil {
			return cost, err
		}
	}
	ctx, cancel := w.call()
	defer cancel()
	reviewed, err := w.o.Review(ctx, r)
	cost += reviewed.Cost
	if err != nil {
		return cost, fmt.Errorf("review the stored carts: %w", err)
	}
	p.After = r.Last
	p.Carts += int64(len(r.Stored))
	p.Queued += int64(reviewed.Queued)
	if w.o.Clock.Elapsed()-began-waited < int64(fastRange) {
		w.shrinks = max(w.shrinks-1, 0)
	}
	return cost, nil
}

// read returns the range of the first limit stored carts in (after, last].
func (w *walker) read(after, last rules.ID, limit int) (Range, error) {
	ctx, cancel := w.call()
	defer cancel()
	stored, err := w.o.Store.Versions(ctx, after, last, limit)
	if err != nil {
		return Range{}, fmt.Errorf("read the stored carts: %w", err)
	}
	if len(stored) == limit {
		last = stored[limit-1].ID
	}
	return Range{After: after, Last: last, Stored: stored}, nil
}

// compare compares r with a region, and records the outcome in p. It returns an error only if the region deserves
// another try.
func (w *walker) compare(p *Pass, region string, r Range, limit int) (Compared, error) {
	failed, began := w.regions[region], w.o.Clock.Elapsed()
	if began < failed.retryAt {
		return Compared{Last: r.Last}, nil
	}
	ctx, cancel := w.call()
	defer cancel()
	// The region may have a few more carts in the range. A limit without slack would then cut each range short.
	c, err := w.o.Compare(ctx, region, r, limit+limit/8+1)
	p.Repaired += int64(c.Repaired)
	if err == nil {
		delete(w.regions, region)
		return c, nil
	}
	if w.regions == nil {
		w.regions = make(map[string]regionFailures)
	}
	failed.count++
	w.regions[region] = failed
	if failed.count < regionTries || w.o.Tasks.Stopping() {
		return c, fmt.Errorf("compare with region %s: %w", region, err)
	}
	now := w.o.Clock.Elapsed()
	failed.retryAt = now + max(int64(minLeftOut), leftOutRatio*(now-began))
	w.regions[region] = failed
	if i, found := slices.BinarySearch(p.LeftOut, region); !found {
		p.LeftOut = slices.Insert(slices.Clone(p.LeftOut), i, region) // the old slice is shared with Status
		w.o.Logger.Warn("the audit cannot compare with a region, and continues without it; run cartd audit when it is back",
			"region", region, "error", err)
	}
	return Compared{Last: r.Last}, nil
}

func (w *walker) call() (context.Context, context.CancelFunc) {
	return w.o.Tasks.Scheduler().WithTimeout(w.o.Tasks.Context(), callTimeout)
}

// upTo returns the part of r that ends at last.
func (r Range) upTo(last rules.ID) Range {
	n, found := slices.BinarySearchFunc(r.Stored, last, func(v store.StoredVersion, id rules.ID) int { return bytes.Compare(v.ID[:], id[:]) })
	if found {
		n++
	}
	return Range{After: r.After, Last: last, Stored: r.Stored[:n]}
}
