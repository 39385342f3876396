package replication

import (
	"context"
	"time"

	"cartd/internal/base/lookup"
	"cartd/internal/base/slots"
)

// A request asks for a [lookup.Verdict] with a flag in its number, and the response has the verdict in the bits below that flag.
// A kindLoad and a kindFetch from a remote region always get a verdict, but must have the flag for nodes of 0.11.0. A peer's
// kindFetch gets its number back, which reads as no verdict.
const (
	wantsVerdict = 1 << 62
	verdictShift = 59
	verdictMask  = 7
	requestMask  = 1<<verdictShift - 1
)

// verdictOf returns the verdict of a kindFetched item. Without an explicit one, a missing cart is not definitely absent.
func verdictOf(response *item) lookup.Verdict {
	verdict := lookup.Verdict(response.n >> verdictShift & verdictMask)
	switch {
	case response.m == 1:
		return lookup.Found
	case verdict == 0:
		return lookup.NotFound
	case verdict == lookup.Found: // it has no payload
		return lookup.Unavailable
	}
	return verdict
}

// serveWithVerdict starts the response to a requester that cannot read this region's database: a process of a remote region,
// or a peer that has sent kindLoad.
func (c *Core) serveWithVerdict(p *peer, id [16]byte, request uint64) {
	c.mu.Lock()
	link, remote := p.generation, p.region != nil
	wasFilling := c.fillingLocked(slots.Of(id)) // the cart may be filled in after the lookup
	c.mu.Unlock()
	c.o.Carts.Look(id, remote, func(reply lookup.Reply) {
		c.mu.Lock()
		defer c.mu.Unlock()
		if p.generation != link {
			return
		}
		switch {
		case reply.Verdict != lookup.Absent:
		case wasFilling:
			reply.Verdict = lookup.NotFound
		case remote && c.behindThirdRegionLocked(p.region):
			reply.Verdict = lookup.AbsentSoFar
		}
		c.sendVerdictLocked(p, id, request, reply)
	})
}

func (c *Core) sendVerdictLocked(p *peer, id [16]byte, request uint64, reply lookup.Reply) {
	response := item{kind: kindFetched, id: id, n: request&requestMask | uint64(reply.Verdict)<<verdictShift}
	if reply.Verdict == lookup.Found {
		response.m, response.body = 1, reply.Payload
	}
	if p.region != nil {
		c.sendItemLocked(p, response)
		return
	}
	c.offerLocked(p, entry{encoded: response.encode()}, time.Time{})
}

// maxReloads limits how many of a peer's fetches may wait for the local store. Further ones would time out anyway.
const maxReloads = 1024

// serveFetch responds to a fetch from a peer in this region. It responds immediately, unless the cart may be in the
// local store. That lookup runs in a job, so that the link never blocks on disk I/O.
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

// serveFetchFromDisk starts a job that responds to a fetch with the result of load. If p already has maxReloads such
// jobs, the fetch gets no response. The job does nothing if the fetch has timed out or the link has changed by the time
// it runs.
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

// sendFetchResponse sends p the response to its fetch request. The payload is included only if known is true.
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
