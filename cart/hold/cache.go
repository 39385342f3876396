package hold

import (
	"context"
	"iter"
	"slices"
	"strings"
	"sync"
	"time"

	"cartd/internal/base/retry"
)

const (
	maxCached    = 4096                    // SKUs
	maxIdle      = 256                     // SKUs that are refreshed without demand
	maxAge       = 2900 * time.Millisecond // from the start of a read; the API adds up to 100 ms
	refreshEvery = time.Second
	watchFor     = time.Minute           // after the last request for a SKU
	maxWait      = 80 * time.Millisecond // for the first read of a SKU
	batchPause   = 20 * time.Millisecond // between such reads, so that many new SKUs share one
)

// Cache has a node's recent readings of the usage of limited products, by canonical SKU. It serves only to inform shoppers.
//
// One read a second refreshes all SKUs that are in demand, so the load on the ledger does not depend on the number of
// shoppers. That read also covers some idle SKUs, because their next shopper cannot wait for a distant ledger.
// A nil *Cache knows nothing.
type Cache struct {
	listed func() iter.Seq2[string, int64]
	wake   chan struct{} // signals that an entry needs its first read

	mu      sync.Mutex
	entries map[string]*entry
}

type entry struct {
	usage  *Usage    // the result of the latest read, plus this node's later sales; nil before the first
	readAt time.Time // when that read began
	soldAt time.Time // when this node last recorded a sale
	usedAt time.Time

	loading   chan struct{} // closed and cleared when the first read after an idle period ends
	waitUntil time.Time     // for that read
}

// Reading is the last known usage of a SKU.
type Reading struct {
	Usage
	// Fresh means that the usage is at most 3 s old. Otherwise Sold is only a lower bound.
	Fresh bool
}

// NewCache returns an empty cache, which [Cache.Run] fills. listed returns the current limits of the products file, whose SKUs
// are read before anyone asks for them. It may be nil.
func NewCache(listed func() iter.Seq2[string, int64]) *Cache {
	return &Cache{listed: listed, wake: make(chan struct{}, 1), entries: make(map[string]*entry)}
}

// Read returns a reading for each SKU. It waits up to 80 ms for those that were not in demand.
func (c *Cache) Read(ctx context.Context, skus []string) []Reading {
	readings := make([]Reading, len(skus))
	if c == nil || len(skus) == 0 {
		return readings
	}
	loading, until := c.fill(skus, readings)
	if len(loading) == 0 {
		return readings
	}
	ctx, cancel := context.WithDeadline(ctx, until)
	defer cancel()
	for _, done := range loading {
		select {
		case <-done:
		case <-ctx.Done():
		}
	}
	c.fill(skus, readings)
	return readings
}

// fill sets the readings of the SKUs. It returns the reads that are worth waiting for, and for how long.
func (c *Cache) fill(skus []string, readings []Reading) (loading []chan struct{}, until time.Time) {
	now := time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	for i, sku := range skus {
		e := c.watchLocked(sku, now)
		if e.usage != nil {
			readings[i] = Reading{Usage: *e.usage, Fresh: now.Sub(e.readAt) < maxAge}
		}
		if e.loading == nil || !now.Before(e.waitUntil) {
			continue
		}
		loading = append(loading, e.loading)
		if e.waitUntil.After(until) {
			until = e.waitUntil
		}
	}
	return loading, until
}

func (e *entry) inDemand(now time.Time) bool { return now.Sub(e.usedAt) < watchFor }

// watchLocked returns the entry of a SKU, and marks it as in demand.
func (c *Cache) watchLocked(sku string, now time.Time) *entry {
	e := c.entries[sku]
	if e == nil {
		if len(c.entries) == maxCached {
			c.evictLocked()
		}
		e = new(entry)
		c.entries[strings.Clone(sku)] = e // sku may be a part of a large request
	}
	if e.loading == nil && !e.inDemand(now) {
		e.loading = make(chan struct{})
		e.waitUntil = now.Add(maxWait)
		select {
		case c.wake <- struct{}{}:
		default:
		}
	}
	e.usedAt = now
	return e
}

// evictLocked removes the least recently used of a few arbitrary entries.
func (c *Cache) evictLocked() {
	const sampleSize = 8
	oldest, seen := "", 0
	for sku, e := range c.entries {
		if seen == 0 || e.usedAt.Before(c.entries[oldest].usedAt) {
			oldest = sku
		}
		seen++
		if seen == sampleSize {
			break
		}
	}
	delete(c.entries, oldest)
}

// Source reads the ledger for a [Cache]. It may leave out the SKUs that are unused.
type Source func(ctx context.Context, skus []string) (map[string]Usage, error)

// Run keeps the cache up to date until ctx is done. It reads nothing while it knows no limited SKU.
func (c *Cache) Run(ctx context.Context, source Source) {
	ticker := time.NewTicker(refreshEvery)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case now := <-ticker.C:
			c.addListed()
			idle := c.recentIdle(now)
			c.refresh(ctx, source, func(e *entry) bool { return e.inDemand(now) || idle[e] })
		case <-c.wake:
			c.refresh(ctx, source, func(e *entry) bool { return e.loading != nil })
			retry.Sleep(ctx, batchPause)
		}
	}
}

// addListed adds idle entries for the limited SKUs of the products file, as far as they would be refreshed.
func (c *Cache) addListed() {
	if c.listed == nil {
		return
	}
	limits := c.listed()
	c.mu.Lock()
	defer c.mu.Unlock()
	for sku := range limits {
		if len(c.entries) >= maxIdle {
			return
		}
		if c.entries[sku] == nil {
			c.entries[strings.Clone(sku)] = new(entry)
		}
	}
}

// recentIdle returns the maxIdle most recently used entries that are not in demand.
func (c *Cache) recentIdle(now time.Time) map[*entry]bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	var idle []*entry
	for _, e := range c.entries {
		if !e.inDemand(now) {
			idle = append(idle, e)
		}
	}
	slices.SortFunc(idle, func(a, b *entry) int { return b.usedAt.Compare(a.usedAt) })
	recent := make(map[*entry]bool)
	for _, e := range idle[:min(len(idle), maxIdle)] {
		recent[e] = true
	}
	return recent
}

// refresh reads the entries that are due. After a failure they just grow stale, because other jobs report a ledger's errors.
func (c *Cache) refresh(ctx context.Context, source Source, due func(*entry) bool) {
	var skus []string
	var entries []*entry
	c.mu.Lock()
	for sku, e := range c.entries {
		if due(e) {
			skus = append(skus, sku)
			entries = append(entries, e)
		}
	}
	c.mu.Unlock()
	if len(skus) == 0 {
		return
	}

	began := time.Now()
	usages, err := source(ctx, skus)

	c.mu.Lock()
	defer c.mu.Unlock()
	for i, e := range entries {
		if err == nil {
			e.update(usages[skus[i]], began)
		}
		if e.loading != nil {
			close(e.loading)
			e.loading = nil
		}
	}
}

// update stores the result of a read. Sold can go down, as after a restore, unless the read may have missed a sale.
func (e *entry) update(read Usage, began time.Time) {
	if !e.soldAt.Before(began) {
		read.raiseSold(e.usage.Sold)
	}
	e.usage = &read
	e.readAt = began
}

// raiseSold makes Sold at least sold. Most units are pending before they are sold.
func (u *Usage) raiseSold(sold int64) {
	more := max(sold-u.Sold, 0)
	u.Sold += more
	u.Pending = max(u.Pending-more, 0)
}

// BeginSale must be called before the ledger is asked for a sale with the given holds. Call record if that request has made
// the sale.
//
// The units are added to the reading from before the request, because a later one may already include them.
func (c *Cache) BeginSale(holds []Hold) (record func()) {
	if c == nil || len(holds) == 0 {
		return func() {}
	}
	type part struct {
		entry    *entry
		before   *Usage
		quantity int64
	}
	var parts []part
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, h := range holds {
		sku, ofProduct := strings.CutPrefix(h.Key, skuPrefix)
		if e := c.entries[sku]; ofProduct && e != nil && e.usage != nil {
			parts = append(parts, part{e, e.usage, h.Quantity})
		}
	}
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		for _, p := range parts {
			p.before.raiseSold(p.before.Sold + p.quantity)
			p.entry.usage.raiseSold(p.before.Sold)
			p.entry.soldAt = time.Now()
		}
	}
}
