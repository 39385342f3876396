package backend

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/trace"
	"golang.org/x/time/rate"

	"cartd/cart"
	"cartd/cart/rules"
)

// Catalog is the client of the shop's catalog endpoint, with a cache. It is safe for concurrent use.
//
// An item is in at most one request at a time, so a late response never replaces a newer result.
type Catalog struct {
	endpoint *endpoint
	cache    *cache
	limits   limitReview
	lost     lostLimits

	hits, expired, misses atomic.Int64

	responses  atomic.Int64 // usable ones
	lastListed atomic.Pointer[listedItem]

	running context.Context // of all requests; canceled by Close
	stop    context.CancelFunc
	senders sync.WaitGroup

	mu      sync.Mutex
	pending map[string]*lookup // queued or in flight, by key
	lanes   [lanes]lane
}

var _ cart.LiveCatalog = (*Catalog)(nil)

// NewCatalog returns a client with an empty cache. The caller must call [Catalog.Close].
func NewCatalog(o Options) *Catalog {
	c := &Catalog{cache: newCache(segmentBudgets), pending: make(map[string]*lookup)}
	c.running, c.stop = context.WithCancel(context.Background())
	conns := 0
	for i, limit := range laneLimits {
		c.lanes[i] = lane{limit: limit, pace: rate.NewLimiter(limit.perSecond, requestBurst)}
		conns += limit.requests
	}
	c.endpoint = newEndpoint("catalog", o, conns)
	return c
}

// Close fails all pending lookups, and waits for the goroutines that send them.
func (c *Catalog) Close() {
	c.mu.Lock()
	c.stop()
	c.mu.Unlock()
	c.senders.Wait()
	c.endpoint.client.CloseIdleConnections()
}

// normalized returns item with the form of its SKU that the shop is asked for.
func normalized(item rules.Item) rules.Item {
	item.SKU = cmp.Or(rules.CanonicalSKU(item.SKU), item.SKU)
	return item
}

// Cached implements [cart.LiveCatalog]. It reports an expired "not for sale" as missing, so that an old result does not
// reject the first shopper who wants a newly released product.
func (c *Catalog) Cached(currency string, item rules.Item) (rules.Listing, cart.Freshness) {
	var buf [256]byte
	e := c.cache.get(appendKey(buf[:0], currency, normalized(item)))
	if e != nil && !e.used.Load() { // writing on every hit would make the cores contend
		e.used.Store(true)
	}
	switch {
	case e != nil && time.Until(e.expires) > 0:
		c.hits.Add(1)
		return e.listing, cart.Fresh
	case e != nil && e.listing.ForSale:
		c.expired.Add(1)
		return e.listing, cart.Stale
	}
	c.misses.Add(1)
	if e != nil {
		return e.listing, cart.Missing // empty, except for a kept sales limit
	}
	return rules.Listing{}, cart.Missing
}

// Refresh implements [cart.LiveCatalog].
func (c *Catalog) Refresh(currency string, items []rules.Item) {
	_, _, _ = c.enqueue(context.Background(), currency, items, inBackground) // a later add tries again
}

// Fetch implements [cart.LiveCatalog]. It waits no longer than the timeout. If any item has no result it returns an
// error, but still caches the others.
func (c *Catalog) Fetch(ctx context.Context, currency string, items []rules.Item) ([]rules.Listing, error) {
	lookups, lane, err := c.enqueue(ctx, currency, items, asWaiter)
	if err != nil {
		return nil, err
	}
	defer c.leave(lane)
	timeout := time.NewTimer(c.endpoint.opts.Timeout)
	defer timeout.Stop()
	listings := make([]rules.Listing, len(items))
	for i, l := range lookups {
		select {
		case <-l.done:
		case <-timeout.C:
			return nil, c.endpoint.timeoutError()
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		if l.err != nil {
			return nil, l.err
		}
		listings[i] = l.listing
	}
	return listings, nil
}

// leave removes the caller from a lane's waiters.
func (c *Catalog) leave(lane *lane) {
	c.mu.Lock()
	defer c.mu.Unlock()
	lane.waiters--
}

// lookupMode says whether the caller of enqueue waits for the results.
type lookupMode uint8

const (
	inBackground lookupMode = iota
	asWaiter
	forLimits // like asWaiter, in limitLane
)

// enqueue returns a lookup for each item, and queues those that are not pending yet. It has counted a caller that
// waits among the returned lane's waiters, unless there is an error.
func (c *Catalog) enqueue(ctx context.Context, currency string, items []rules.Item, mode lookupMode) ([]*lookup, *lane, error) {
	keys, priority := make([]string, len(items)), knownLane
	var key []byte
	for i, item := range items {
		key = appendKey(key[:0], currency, normalized(item))
		keys[i] = string(key)
		if e := c.cache.get(key); e == nil || !e.listing.ForSale {
			priority = unknownLane
		}
	}
	switch {
	case mode == forLimits:
		priority = limitLane
	case cart.IsCheckout(ctx):
		priority += unknownCheckoutLane - unknownLane
	}
	lane := &c.lanes[priority]

	c.mu.Lock()
	if err := c.running.Err(); err != nil {
		c.mu.Unlock()
		return nil, nil, err
	}
	lookups, queued := c.queueLocked(priority, batch{currency: currency, span: trace.SpanFromContext(ctx)}, items, keys)
	waits := mode != inBackground
	tooManyWaiters := waits && lane.waiters >= lane.limit.waiters
	admitted := queued && !tooManyWaiters
	if admitted && waits {
		lane.waiters++
	}
	c.mu.Unlock()
	if !admitted {
		return nil, nil, c.endpoint.shed()
	}
	return lookups, lane, nil
}

// queueLocked returns the lookups of the items with the given keys. It queues, in copies of the empty batch b, those that
// are new or are waiting in a lower lane. It returns false if that is necessary and the lane's queue is full.
func (c *Catalog) queueLocked(priority int, b batch, items []rules.Item, keys []string) ([]*lookup, bool) {
	lane := &c.lanes[priority]
	full, deadline := lane.size >= maxQueued, time.Now().Add(c.endpoint.opts.Timeout)
	needsQueue := func(key string) bool {
		l := c.pending[key]
		return l == nil || !l.taken && l.lane < priority
	}
	if full && slices.ContainsFunc(keys, needsQueue) {
		return nil, false
	}
	lookups := make([]*lookup, len(items))
	var added []*lookup
	for i, key := range keys {
		l, queue := c.pending[key], needsQueue(key)
		if l == nil {
			l = &lookup{key: key, item: normalized(items[i]), queuedAt: time.Now(), done: make(chan struct{})}
			l.item.Options = slices.Clone(l.item.Options) // the lookup may outlive the call
			c.pending[key] = l
		}
		if queue {
			l.lane, added = priority, append(added, l)
		}
		lookups[i], l.deadline = l, deadline
		l.forLimit = l.forLimit || priority == limitLane
	}
	perBatch := maxItems
	if lane.limit.separate {
		perBatch = 1
	}
	for chunk := range slices.Chunk(added, perBatch) {
		next := b
		for _, l := range chunk {
			next.add(l)
		}
		c.pushLocked(lane, &next)
	}
	return lookups, true
}

// pushLocked queues a batch, and starts a sender if the lane allows another.
func (c *Catalog) pushLocked(lane *lane, b *batch) {
	lane.push(b)
	if lane.senders < lane.limit.requests {
		lane.senders++
		c.senders.Go(func() { c.drain(lane) })
	}
}

// drain sends a lane's lookups, one request at a time, until its queue is empty.
func (c *Catalog) drain(lane *lane) {
	for more := true; more; {
		_ = lane.pace.Wait(c.running) // fails only after Close, and so will the request
		c.mu.Lock()
		b, abandoned := lane.take(time.Now())
		c.mu.Unlock()
		if len(abandoned) > 0 {
			c.finish(abandoned, c.endpoint.shed())
		}
		if len(b.lookups) > 0 {
			c.send(b)
		}
		c.mu.Lock()
		more = len(lane.queue) > 0
		if !more {
			lane.senders--
		}
		c.mu.Unlock()
	}
}

// send asks the shop for a batch, caches the results and finishes the lookups.
func (c *Catalog) send(b batch) {
	items := make([]rules.Item, len(b.lookups))
	for i, l := range b.lookups {
		items[i] = l.item
	}
	var response catalogResponse
	sent := time.Now() // the ttl counts from here, because the shop may have read its prices at once
	err := c.endpoint.call(trace.ContextWithSpan(c.running, b.span), encodeLookup(b.currency, items), func(body []byte) (failure *Error) {
		response, failure = decodeLookup(body, b.currency, items)
		return failure
	}, attribute.Int("cartd.items", len(items)))
	if response.results == nil {
		c.finish(c.repeatLimits(b), err)
		return
	}
	c.responses.Add(1)
	if response.warning != nil {
		c.endpoint.warn(response.warning)
	}
	c.warnOfLimits(c.limits.check(response.limited))

	var ready, unprobed []*lookup
	for i, l := range b.lookups {
		r := response.results[i]
		if r.err != nil {
			l.err = r.err
			ready = append(ready, l)
			continue
		}

		l.listing = c.followLimit(l, r.listing)
		if c.recallSpelling(l) {
			unprobed = append(unprobed, l)
		} else {
			ready = append(ready, l)
		}
	}

	expires := sent.Add(response.ttl)
	c.publish(b.currency, ready, expires)
	if len(unprobed) > 0 {
		c.probeAndPublish(b.currency, unprobed, expires)
	}
}

// publish caches the listings of the lookups that have one, and finishes all.
func (c *Catalog) publish(currency string, lookups []*lookup, expires time.Time) {
	for _, l := range lookups {
		if l.err != nil {
			continue
		}

		c.cache.put(l.item, &entry{key: l.key, listing: l.listing, expires: expires, probedAt: l.probedAt})
		if l.listing.ForSale {
			c.lastListed.Store(&listedItem{currency, l.item})
		}
	}
	c.finish(lookups, nil)
}

// finish wakes the callers that wait for the given lookups. If err is not nil, it becomes the result of all of them.
func (c *Catalog) finish(lookups []*lookup, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, l := range lookups {
		l.err = cmp.Or(err, l.err)
		delete(c.pending, l.key)
		close(l.done)
	}
}

// CatalogStats describes the requests to the catalog endpoint, and the cache.
type CatalogStats struct {
	Stats
	Hits, Expired, Misses int64 // calls of [Catalog.Cached], by result
	Entries, Bytes        int   // in the cache; Bytes is an estimate
}

// Stats returns the current statistics.
func (c *Catalog) Stats() CatalogStats {
	s := CatalogStats{Stats: c.endpoint.stats(), Hits: c.hits.Load(), Expired: c.expired.Load(), Misses: c.misses.Load()}
	s.Entries, s.Bytes = c.cache.usage()
	return s
}
