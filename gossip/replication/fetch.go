package replication

import (
	"context"
	"slices"
	"time"

	"cartd/internal/base/lookup"
	"cartd/internal/base/slots"
)

// Timeouts for the responses to a fetch.
const (
	fetchWait       = 150 * time.Millisecond
	fetchWaitStores = 250 * time.Millisecond // if the owners read the database
	fetchWaitRemote = 400 * time.Millisecond // if a remote region is also asked
	searchWait      = time.Second            // for [Core.AskRegions], whose caller can use the earlier replies meanwhile
)

// fetch is a request to the peers for a cart's state that is still waiting for responses.
type fetch struct {
	request  uint64
	id       [16]byte
	slot     int
	lacking  bool // see Fetch
	deadline time.Time
	waiting  []uint64 // start ids of the peers that have not responded
	result   lookup.Result
	callback func(lookup.Result)
}

// finishedFetches lists fetches that have ended and whose callbacks must be invoked after the mutex is released.
type finishedFetches []*fetch

func (a finishedFetches) notify() {
	for _, f := range a {
		f.result.Silent += len(f.waiting)
		f.callback(f.result)
	}
}

// Fetch asks all linked peers for a cart's durable state. They respond from memory or from their local store. Fetch
// calls callback with the payloads once all peers have responded, or after 150 ms. It does so exactly once, after Fetch
// has returned, from any goroutine. complete reports whether every member responded.
//
// If lacking is true, or if this region may be behind a remote one, Fetch also asks the leader of the cart's slot in
// that region and waits up to 400 ms. An unreachable region is skipped. That makes the result incomplete only if the
// slot has not yet been filled from that region, or if no region has ever been reached.
func (c *Core) Fetch(id [16]byte, lacking bool, callback func(payloads [][]byte, complete bool)) {
	c.fetchWithRegions(id, lookup.AllPeers, lacking, callback)
}

// FetchFromHolders is like [Core.Fetch], but skips the peers that neither own the cart's slot nor hold it for handover. If
// that is uncertain, it asks them too. The caller must have read the store, which may have carts that those peers have released.
func (c *Core) FetchFromHolders(id [16]byte, callback func(payloads [][]byte, complete bool)) {
	const lacking = false
	c.fetchWithRegions(id, lookup.Holders, lacking, callback)
}

func (c *Core) fetchWithRegions(id [16]byte, reach lookup.Reach, lacking bool, callback func([][]byte, bool)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f := c.newFetchLocked(id, func(r lookup.Result) { callback(r.Payloads, r.Complete()) })
	f.lacking = lacking
	c.askPeersLocked(f, reach)
	c.askRegionsAheadLocked(f)
	c.awaitFetchLocked(f)
}

// AskPeers is like [Core.Fetch], but never asks a remote region.
func (c *Core) AskPeers(id [16]byte, reach lookup.Reach, callback func(lookup.Result)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f := c.newFetchLocked(id, callback)
	f.result.Filling = c.fillingLocked(f.slot)
	c.askPeersLocked(f, reach)
	c.awaitFetchLocked(f)
}

// AskRegions asks the leader of a cart's slot in every reachable remote region, and returns the number of those regions. It calls
// callback once for each of them, after at most a second, from any goroutine.
func (c *Core) AskRegions(id [16]byte, callback func(lookup.Result)) (asked int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, r := range c.regions {
		leader := r.reachableLeader(slots.Of(id))
		if leader == nil {
			continue
		}
		f := c.newFetchLocked(id, callback)
		c.askLeaderLocked(f, leader, searchWait)
		c.awaitFetchLocked(f)
		asked++
	}
	return asked
}

// AskRegionsAhead is like [Core.AskRegions], but asks only the regions that [Core.Fetch] would ask. An unreachable region counts
// too, with an immediate result that has no verdict.
func (c *Core) AskRegionsAhead(id [16]byte, callback func(lookup.Result)) (asked int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, r := range c.regions {
		f := c.newFetchLocked(id, callback)
		c.askIfAheadLocked(f, r, searchWait)

		unreachable := !r.forgotten() && r.reachableLeader(f.slot) == nil
		if len(f.waiting) > 0 || f.result.Silent > 0 || unreachable {
			c.awaitFetchLocked(f)
			asked++
		}
	}
	return asked
}

func (c *Core) newFetchLocked(id [16]byte, callback func(lookup.Result)) *fetch {
	c.requests++
	return &fetch{request: c.requests, id: id, slot: slots.Of(id), callback: callback}
}

// awaitFetchLocked keeps f until it has its responses, or ends it if no node was asked.
func (c *Core) awaitFetchLocked(f *fetch) {
	if len(f.waiting) == 0 {
		c.o.Spawn(0, func(context.Context) { finishedFetches{f}.notify() })
		return
	}
	c.fetches = append(c.fetches, f)
}

// askPeersLocked sends the request of f to the peers in this region.
func (c *Core) askPeersLocked(f *fetch, reach lookup.Reach) {
	now := c.o.Now()
	f.deadline = now.Add(fetchWait)
	if c.missesPeersLocked(now) {
		f.result.Silent++
	}

	request := item{kind: kindFetch, id: f.id, n: f.request}
	encoded := request.encode()
	maySkip := reach == lookup.Holders && c.trustsClaimsLocked(f.slot)
	strays := 0
	for _, p := range c.peers {
		readsStore := reach == lookup.OwnersStores && p.owns.has(f.slot)
		switch {
		case p.up && maySkip && !p.mayHold(f.slot, now):
		case p.up && readsStore:
			f.waiting = append(f.waiting, p.start)
			f.deadline = now.Add(fetchWaitStores)
			load := item{kind: kindLoad, id: f.id, n: f.request | wantsVerdict}
			c.offerLocked(p, entry{encoded: load.encode()}, time.Time{})
		case p.up:
			f.waiting = append(f.waiting, p.start)
			c.offerLocked(p, entry{encoded: encoded}, time.Time{})
		case p.member && c.isStrayLocked(p):
			strays++
		case p.member:
			f.result.Silent++
		}
	}

	// Stray nodes can have carts of their own only if they are enough to acknowledge each other's writes.
	if strays > c.o.Tolerate {
		f.result.Silent += strays
	}
}

// missesPeersLocked reports whether this node knows no peer, although undiscovered ones may have carts that its store lacks.
func (c *Core) missesPeersLocked(now time.Time) bool {
	expectsPeers := !c.discoversUntil.IsZero()
	knowsPeer := slices.ContainsFunc(c.peers, func(p *peer) bool { return !c.isStrayLocked(p) })
	if !expectsPeers || knowsPeer {
		return false
	}

	// A local store gets its carts only from other nodes. A node that knows none accepts no writes either, so it is not a
	// working region of one node.
	isolated := c.o.LocalStore && len(c.regions) == 0
	return isolated || now.Before(c.discoversUntil)
}

// maxDiscovery limits how long after its start a node takes a silent address for a peer. The machine may be gone for good, and
// a shopper whose cart has expired can start a new one only after a 404.
const maxDiscovery = time.Minute

// NoteSilentSeed reports that an address at which this node expects a peer neither accepts nor refuses connections. A peer may be
// running there, so fetches without any peer to ask stay incomplete. Repeat the call at each tick while the silence lasts.
func (c *Core) NoteSilentSeed() {
	c.mu.Lock()
	defer c.mu.Unlock()

	now := c.o.Now()
	if now.Sub(c.began) < maxDiscovery {
		c.discoversUntil = now.Add(discoveryTimeout)
	}
}

// askRegionsAheadLocked sends the request of f to the slot's leader in each remote region that may have changes that this
// region is missing. If f.lacking is set, it asks all reachable regions.
func (c *Core) askRegionsAheadLocked(f *fetch) {
	if c.reachedNoRegionLocked() {
		f.result.Silent++
	}
	for _, r := range c.regions {
		c.askIfAheadLocked(f, r, fetchWaitRemote)
	}
}

func (c *Core) askIfAheadLocked(f *fetch, r *region, wait time.Duration) {
	leader := r.reachableLeader(f.slot)
	required := c.fetchRequiresLocked(f, r)
	switch {
	case leader == nil && required:
		f.result.Silent++
	case leader == nil:
	case f.lacking || required || c.mayBeBehindLocked(leader, f.slot):
		c.askLeaderLocked(f, leader, wait)
	}
}

// askLeaderLocked sends the request of f to a process in a remote region.
func (c *Core) askLeaderLocked(f *fetch, leader *peer, wait time.Duration) {
	f.waiting = append(f.waiting, leader.start)
	f.deadline = c.o.Now().Add(wait)
	c.sendItemLocked(leader, item{kind: kindFetch, id: f.id, n: f.request | wantsVerdict})
}

// reachableLeader returns the leader of a slot in r, or nil if there is none or r is unreachable.
func (r *region) reachableLeader(slot int) *peer {
	if !r.reachable() {
		return nil
	}
	leader := r.placement.leader(slot)
	if leader == nil || !leader.up {
		return nil
	}
	return leader
}

// fetchRequiresLocked reports whether f is incomplete without a response from the region r. That is so if the cart's
// slot has not yet been filled from r.
func (c *Core) fetchRequiresLocked(f *fetch, r *region) bool {
	unfilled := c.unfilledLocked(r)
	return unfilled.has(f.slot)
}

// handleFetchedLocked records p's response to a fetch. If it was the last outstanding response, the fetch is appended
// to finished, which is returned.
func (c *Core) handleFetchedLocked(p *peer, it *item, finished finishedFetches) finishedFetches {
	for i, f := range c.fetches {
		if f.request != it.n&requestMask || !f.stopWaitingFor(p.start) {
			continue
		}
		c.recordResponseLocked(f, p, it)
		if len(f.waiting) == 0 {
			c.fetches = slices.Delete(c.fetches, i, i+1)
			finished = append(finished, f)
		}
		return finished
	}
	// The fetch has already ended. On a slow link, a large cart would arrive late every time, so keep it for the next
	// request.
	remoteCart := p.region != nil && it.m == 1
	if remoteCart && c.placement.own.has(slots.Of(it.id)) {
		id, payload := it.id, it.body
		c.o.Spawn(0, func(context.Context) { c.o.Carts.Arrive(p.region.name, true, id, payload) })
	}
	return finished
}

// recordResponseLocked adds p's response to the result of f.
func (c *Core) recordResponseLocked(f *fetch, p *peer, it *item) {
	switch verdictOf(it) {
	case lookup.Found:
		f.result.Payloads = append(f.result.Payloads, it.body)
	case lookup.Absent:
		f.result.Absent = true
	case lookup.AbsentSoFar:
		f.result.Absent = true
		f.result.Behind = true
	case lookup.NotFound:
	case lookup.NoStore:
		needsItsStore := p.region != nil && (f.lacking || c.fetchRequiresLocked(f, p.region))
		if needsItsStore {
			f.result.Silent++
		}
	default: // including the verdicts of later releases
		f.result.Unavailable = true
	}
}

// stopWaitingFor removes a peer from f.waiting and reports whether it was there.
func (f *fetch) stopWaitingFor(start uint64) bool {
	i := slices.Index(f.waiting, start)
	if i < 0 {
		return false
	}
	f.waiting = slices.Delete(f.waiting, i, i+1)
	return true
}

// dropFromFetchesLocked stops all fetches from waiting for the disconnected peer p. It returns the fetches that end as
// a result.
func (c *Core) dropFromFetchesLocked(p *peer) (finished finishedFetches) {
	c.fetches = slices.DeleteFunc(c.fetches, func(f *fetch) bool {
		if !f.stopWaitingFor(p.start) {
			return false
		}
		if p.region == nil || c.fetchRequiresLocked(f, p.region) {
			f.result.Silent++
		}
		if len(f.waiting) > 0 {
			return false
		}
		finished = append(finished, f)
		return true
	})
	return finished
}

// expiredFetchesLocked removes and returns the fetches whose deadline has passed.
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
