package quote

import (
	"container/list"
	"context"
	"errors"
	"sync"
	"time"
	"unsafe"

	"cartd/cart"
	"cartd/cart/internal/sched"
	"cartd/cart/rules"
)

const (
	cacheTime = 5 * time.Second // how long a display quote of an unchanged cart reuses the shop's response
	cacheSize = 16 << 20        // bytes
)

// cache holds the shop's latest display response for each cart. Concurrent requests for one version of a cart share a
// call. Failures are not cached. The zero value is ready to use.
type cache struct {
	mu      sync.Mutex
	entries map[rules.ID]*entry
	queue   list.List // of the *entry values that have a response, oldest first
	size    int       // of the entries in queue
}

// entry is one call to the shop. Its results may be read once done is closed.
type entry struct {
	cart    rules.ID
	version uint64
	done    chan struct{}

	response  Response
	err       error
	abandoned bool // the call failed because its own request ended, which says nothing about the shop

	queued  *list.Element // nil while the call is in flight, and after the entry is removed
	expires time.Time
	size    int
}

// get returns the response for a version of a cart. It calls ask, which must end with ctx, unless another request has
// done so; shared reports that.
func (c *cache) get(ctx context.Context, id rules.ID, version uint64, ask func() (Response, error)) (r Response, shared bool, err error) {
	for {
		e, found := c.find(id, version)
		if !found {
			c.fill(ctx, e, ask)
			return e.response, false, e.err
		}
		if cart.IsCheckout(ctx) && !sched.Closed(e.done) { // that call may be held back behind other display quotes
			r, err = ask()
			return r, false, err
		}
		select {
		case <-e.done:
			if !e.abandoned {
				return e.response, true, e.err
			}
		case <-ctx.Done():
			return Response{}, true, ctx.Err()
		}
	}
}

// find returns the current entry for a version of a cart, or else a new one that the caller must fill.
func (c *cache) find(id rules.ID, version uint64) (e *entry, found bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.trimLocked()
	e = c.entries[id]
	if e != nil && e.version == version {
		return e, true
	}
	c.removeLocked(id)
	if c.entries == nil {
		c.entries = make(map[rules.ID]*entry)
	}
	e = &entry{cart: id, version: version, done: make(chan struct{})}
	c.entries[id] = e
	return e, false
}

func (c *cache) fill(ctx context.Context, e *entry, ask func() (Response, error)) {
	e.abandoned = true // in case ask panics
	defer c.settle(e)
	e.response, e.err = ask()
	e.abandoned = e.err != nil && errors.Is(ctx.Err(), context.Canceled)
}

// settle keeps or drops an entry whose call has ended, and wakes the requests that share it.
func (c *cache) settle(e *entry) {
	c.mu.Lock()
	defer c.mu.Unlock()
	close(e.done)
	switch {
	case c.entries[e.cart] != e: // the cart has changed meanwhile
	case e.err != nil || e.abandoned:
		c.removeLocked(e.cart)
	default:
		e.queued = c.queue.PushBack(e)
		e.expires = time.Now().Add(cacheTime)
		e.size = sizeOf(&e.response)
		c.size += e.size
		c.trimLocked()
	}
}

// forget drops the entry of a cart.
func (c *cache) forget(id rules.ID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.removeLocked(id)
}

// trimLocked drops the expired entries, and then the oldest ones until the rest fit into cacheSize.
func (c *cache) trimLocked() {
	for now := time.Now(); c.queue.Len() > 0; {
		oldest, _ := c.queue.Front().Value.(*entry)
		if c.size <= cacheSize && now.Before(oldest.expires) {
			return
		}
		c.removeLocked(oldest.cart)
	}
}

func (c *cache) removeLocked(id rules.ID) {
	if e := c.entries[id]; e != nil && e.queued != nil {
		c.queue.Remove(e.queued)
		c.size -= e.size
		e.queued = nil
	}
	delete(c.entries, id)
}

// sizeOf estimates the bytes of memory that the entry for r takes.
func sizeOf(r *Response) int {
	const overhead = 512 // the entry, its channel, and its places in the map and the queue
	const priceSize = 48 // a line ID and an amount, in a map that is half full
	n := overhead + len(r.Prices)*priceSize
	for _, a := range r.Adjustments {
		n += int(unsafe.Sizeof(a)) + len(a.Type) + len(a.Label) + len(a.DiscountCode)
		if a.Metadata != nil {
			for _, p := range *a.Metadata {
				n += int(unsafe.Sizeof(p)) + len(p.Name) + len(p.Value)
			}
		}
	}
	for _, o := range r.ShippingOptions {
		n += int(unsafe.Sizeof(o)) + len(o.ID) + len(o.Label)
	}
	for _, m := range r.Messages {
		n += int(unsafe.Sizeof(m)) + len(m.Code) + len(m.Severity) + len(m.Detail) + len(m.DiscountCode)
	}
	return n
}
