package replication

import (
	"context"
	"slices"
	"time"

	"cartd/internal/base/slots"
)

// How long the answers to a fetch are waited for.
const (
	fetchWait       = 150 * time.Millisecond
	fetchWaitRemote = 400 * time.Millisecond // where another region is asked, too
)

// fetch is a question to the peers, which not all have answered yet.
type fetch struct {
	request    uint64
	slot       int
	deadline   time.Time
	waiting    []uint64 // start ids of the peers that have not answered
	payloads   [][]byte
	incomplete bool // somebody who has to answer cannot be asked, or went away without an answer
	callback   func(payloads [][]byte, complete bool)
}

// answers are fetches that are over, and whose answer is to be called without the mutex.
type finishedFetches []*fetch

func (a finishedFetches) notify() {
	for _, f := range a {
		f.callback(f.payloads, len(f.waiting) == 0 && !f.incomplete)
	}
}

// Fetch asks all live peers for the durable state of a cart, as far as they have it in memory, and calls
// answer with what came: once, after Fetch has returned, from any goroutine, when all have answered, or
// after 150 ms. It is complete if every member has answered. Where this region is lacking something of the cart, or may
// be, who leads the cart's slot in each other region is asked, too, for 400 ms. One that cannot be reached is left
// out, unless this region is still being filled by it.
func (c *Core) Fetch(id [16]byte, lacking bool, callback func(payloads [][]byte, complete bool)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.requests++
	f := &fetch{request: c.requests, slot: slots.Of(id), deadline: c.o.Now().Add(fetchWait), callback: callback}
	it := item{kind: kindFetch, id: id, n: f.request}
	encoded := it.encode()
	for _, p := range c.peers {
		switch {
		case p.up:
			f.waiting = append(f.waiting, p.start)
			c.offerLocked(p, entry{encoded: encoded}, time.Time{})
		case p.member:
			f.incomplete = true
		}
	}
	c.askRegionsLocked(f, it, lacking)
	if len(f.waiting) == 0 {
		c.o.Spawn(0, func(context.Context) { finishedFetches{f}.notify() })
		return
	}
	c.fetches = append(c.fetches, f)
}

// askRegions asks the other regions that may have what this one lacks. The mutex is held.
func (c *Core) askRegionsLocked(f *fetch, it item, lacking bool) {
	for _, r := range c.regions {
		var leader *peer
		if r.reachable() {
			leader = r.placement.leader(f.slot)
		}
		switch needed := c.fetchRequiresLocked(f, r); {
		case leader == nil || !leader.up:
			f.incomplete = f.incomplete || needed
		case lacking || needed || c.mayBeBehindLocked(leader, f.slot):
			f.waiting = append(f.waiting, leader.start)
			f.deadline = c.o.Now().Add(fetchWaitRemote)
			c.sendItemLocked(leader, it)
		}
	}
}

// needs reports whether a fetch is not complete without the answer of a region. The mutex is held.
func (c *Core) fetchRequiresLocked(f *fetch, r *region) bool {
	unfilled := c.unfilledLocked(r)
	return unfilled.has(f.slot)
}

// answerFetch answers a fetch from another region, whose database this one's carts are not in. Who cannot tell is silent:
// an answer without a cart says that there is none.
func (c *Core) serveRemoteFetch(ctx context.Context, p *peer, it *item) {
	payload, err := c.o.Carts.Durable(ctx, it.id)
	if err != nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.sendItemLocked(p, item{kind: kindFetched, id: it.id, n: it.n, m: flag(payload != nil), body: payload})
}

// maxReloads is how many fetches of a peer wait for a file. More are not answered in time anyway.
const maxReloads = 1024

// recall answers a fetch: at once, or where the cart may be in a file in a job, since the link does not wait for a disk. The
// mutex is not held.
func (c *Core) serveFetch(p *peer, id [16]byte, request uint64) {
	payload, known := c.o.Carts.Recall(id)
	if !known {
		if load := c.o.Carts.Reload(id); load != nil {
			c.serveFetchFromDisk(p, id, request, load)
			return
		}
	}
	c.sendFetchResponse(p, id, request, payload, known)
}

// reload answers a fetch with what load returns, unless it comes to that so late that nobody waits for it. The mutex is not
// held.
func (c *Core) serveFetchFromDisk(p *peer, id [16]byte, request uint64, load func(context.Context) ([]byte, bool)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if p.reloads == maxReloads {
		return
	}
	p.reloads++
	came, link := c.o.Now(), p.generation
	c.o.Spawn(^p.start, func(ctx context.Context) {
		if c.o.Now().Sub(came) < fetchWait && c.isCurrent(p, link) {
			payload, known := load(ctx)
			c.sendFetchResponse(p, id, request, payload, known)
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		p.reloads--
	})
}

// answer answers a fetch. The mutex is not held.
func (c *Core) sendFetchResponse(p *peer, id [16]byte, request uint64, payload []byte, known bool) {
	reply := item{kind: kindFetched, id: id, n: request}
	if known {
		reply.m, reply.body = 1, payload
	}
	encoded := reply.encode()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.offerLocked(p, entry{encoded: encoded}, time.Time{})
}

// fetched takes a peer's answer and appends the fetch if it is the last one. The mutex is held.
func (c *Core) handleFetchedLocked(p *peer, it *item, finished finishedFetches) finishedFetches {
	for i, f := range c.fetches {
		if f.request != it.n || !f.stopWaitingFor(p.start) {
			continue
		}
		if it.m == 1 {
			f.payloads = append(f.payloads, it.body)
		}
		if len(f.waiting) == 0 {
			c.fetches = slices.Delete(c.fetches, i, i+1)
			finished = append(finished, f)
		}
		return finished
	}
	// A large cart is late on a narrow link each time that it is asked for: the next request is to find it here.
	if id, payload := it.id, it.body; p.region != nil && it.m == 1 && c.placement.own.has(slots.Of(id)) {
		c.o.Spawn(0, func(context.Context) { c.o.Carts.Arrive(p.region.name, true, id, payload) })
	}
	return finished
}

// stopWaitingFor takes a peer off those that are waited for, if it is one.
func (f *fetch) stopWaitingFor(start uint64) bool {
	i := slices.Index(f.waiting, start)
	if i < 0 {
		return false
	}
	f.waiting = slices.Delete(f.waiting, i, i+1)
	return true
}

// dropFromFetches takes a peer that went away off all fetches and returns those that are over. The mutex is held.
func (c *Core) dropFromFetchesLocked(p *peer) (finished finishedFetches) {
	c.fetches = slices.DeleteFunc(c.fetches, func(f *fetch) bool {
		if !f.stopWaitingFor(p.start) {
			return false
		}
		f.incomplete = f.incomplete || p.region == nil || c.fetchRequiresLocked(f, p.region)
		if len(f.waiting) > 0 {
			return false
		}
		finished = append(finished, f)
		return true
	})
	return finished
}

// expiredFetches returns the fetches whose time is over. The mutex is held.
func (c *Core) expiredFetchesLocked(now time.Time) finishedFetches {
	var finished finishedFetches
	c.fetches = slices.DeleteFunc(c.fetches, func(f *fetch) bool {
		if now.Before(f.deadline) {
			return false
		}
		finished = append(finished, f)
		return true
	})
	return finished
}
