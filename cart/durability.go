package cart

import (
	"bytes"
	"slices"
	"time"

	"cartd/cart/rules"
	"cartd/crdt"
)

// storeTrusted reports whether the stored state of a cart that is not in memory is known to be safe.
//
// In a cluster, a local store may contain a failed write that no other node has. A slot is therefore unverified at
// startup, and is verified once anti-entropy has shown that enough peers have everything in it. It then stays verified,
// even if those peers die, because carts with pending changes never leave memory.
func (s *Service) storeTrusted(id rules.ID) bool {
	if s.mode.commitIsSafe() {
		return true
	}
	sh := s.shard(id)
	if sh.isVerified(id) {
		return true
	}
	s.markVerified()
	return sh.isVerified(id)
}

func (sh *shard) isVerified(id rules.ID) bool {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	return sh.verified.has(id)
}

// markVerified marks all owned slots as verified if this node is in sync with a write quorum.
func (s *Service) markVerified() {
	// Synced is checked twice, because a peer that links between the first two checks is not in sync yet.
	if s.mode.commitIsSafe() || !s.replicator.Synced() || !s.quorumReachable() || !s.replicator.Synced() {
		return
	}
	s.ownership.verified.Store(true) // first, so that a slot gained during the loop resets it
	for i := range s.shards {
		sh := &s.shards[i]
		sh.mu.Lock()
		sh.verified |= sh.own
		sh.mu.Unlock()
	}
}

// enoughAcks reports whether the given peers, together with this node, form a write quorum for a change. Holders must
// be alive. If too few peers remain, a non-author also counts dead holders, as the failures that were to be tolerated.
// The author never does, so no client is acknowledged on that basis.
func (s *Service) enoughAcks(holders []uint64, author bool) bool {
	if len(holders) < s.tolerate {
		return false
	}
	if s.tolerate == 1 {
		return true // the one holder has just acknowledged it, so it is alive
	}
	alive := 0
	for _, h := range holders {
		if s.replicator.Alive(h) {
			alive++
		}
	}
	return alive >= s.tolerate || !author && !s.quorumReachable()
}

// unconfirmed is the janitor's record, from its last tick, of the peer count and the carts with fragments that are not
// known to be safe.
type unconfirmed struct {
	peers int
	carts []rules.ID // sorted
}

// reconfirm establishes the durability of peers' changes whose author has not confirmed it and may have died. It loads
// their carts, which sends the whole state to the other holders; an acknowledgement then covers all changes. If the
// number of peers is unchanged, it first gives the author one tick, and leaves resident carts to the flusher.
func (j *janitor) reconfirm() {
	s := j.service
	if !s.mode.clustered() {
		return
	}
	was := j.unconfirmed
	j.unconfirmed = unconfirmed{s.replicator.Peers(), j.unconfirmedFragments()}
	carts := slices.Clone(j.unconfirmed.carts)
	if j.unconfirmed.peers != was.peers {
		s.flusher.resendUnconfirmed()
	} else {
		carts = slices.DeleteFunc(carts, func(id rules.ID) bool {
			_, found := slices.BinarySearchFunc(was.carts, id, compareIDs)
			return !found
		})
	}
	if len(carts) > 0 {
		s.tasks.Go(func() { j.loadUnconfirmed(carts) })
	}
}

func compareIDs(a, b rules.ID) int { return bytes.Compare(a[:], b[:]) }

// unconfirmedFragments returns the sorted ids of the carts that are not resident and have fragments that are neither
// safe nor saved.
func (j *janitor) unconfirmedFragments() (ids []rules.ID) {
	s := j.service
	if s.tolerate == 1 {
		return nil // the sender and this node are a quorum
	}
	for i := range s.shards {
		sh := &s.shards[i]
		sh.mu.Lock()
		for id, f := range sh.fragments {
			if !sh.isResidentLocked(id) && slices.ContainsFunc(f.deltas, func(g fragment) bool { return !g.safe && !g.saved }) {
				ids = append(ids, id)
			}
		}
		sh.mu.Unlock()
	}
	slices.SortFunc(ids, compareIDs)
	return ids
}

// loadUnconfirmed loads carts in batches. Joining their unconfirmed fragments makes this node ask the peers to
// acknowledge them.
func (j *janitor) loadUnconfirmed(ids []rules.ID) {
	s := j.service
	for i, id := range ids {
		if i%refreshBatch == refreshBatch-1 && !s.tasks.Sleep(refreshPause) {
			return
		}
		s.tasks.Go(func() {
			if r, err := s.loader.acquire(s.tasks.Context(), id, false); err == nil { // if the load fails, no reader can see the cart either
				r.mu.Unlock()
			}
		})
	}
}

// resendUnconfirmed resends every resident cart that has a pending change from another node.
func (f *flusher) resendUnconfirmed() {
	f.mu.Lock()
	changes := slices.Concat(f.beforeHedge, f.beforeSpread, f.beforeGiveUp, f.extended, f.abandoned)
	f.mu.Unlock()
	sent := make(map[*resident]bool)
	for _, h := range changes {
		r := h.c.resident
		if h.c.author || sent[r] {
			continue
		}
		sent[r] = true
		r.mu.Lock()
		if r.phase != evicted && len(r.pending) > 0 {
			r.resendLocked()
		}
		r.mu.Unlock()
	}
}

// creditSenderLocked counts the sender of a whole state as a holder of all pending changes in it. A delta with a base
// proves nothing about that base, because the sender may only have relayed it.
func (r *resident) creditSenderLocked(peer uint64, d *crdt.Delta) {
	if peer == 0 || len(r.pending) == 0 || len(d.Base) > 0 || !r.service.replicator.Alive(peer) {
		return
	}
	has := extentOf(&d.State)
	for _, c := range r.pending {
		if has.includes(c.events) {
			r.addHolderLocked(c, peer)
		}
	}
	r.advanceLocked()
}

// quorumReachable reports whether enough peers are linked to form a write quorum.
func (s *Service) quorumReachable() bool {
	return s.mode.clustered() && s.replicator.Peers() >= s.tolerate
}

// databaseCommitting reports whether the store is shared and has committed within the last giveUpAfter, so that a hedge
// is likely to succeed.
func (s *Service) databaseCommitting() bool {
	return s.mode.sharesStore() && s.committer.Unavailable() == nil && s.clock.Elapsed()-s.counters.lastCommit.Load() < int64(giveUpAfter)
}

// The escalation steps for a change that does not become safe, measured from its creation.
const (
	// hedgeAfter is when a write that peers have not acknowledged is also committed to the database.
	hedgeAfter = 20 * time.Millisecond
	// spreadAfter is when non-owners get the whole cart, in place of owners that hang. It is long enough for merely
	// busy owners to respond; otherwise load would cause more load.
	spreadAfter = 250 * time.Millisecond
	// giveUpAfter is when a write fails that neither peers nor the database have acknowledged. While a write quorum is
	// linked, the limit is giveUpOnPeers instead: packet loss can stall the links and the database connection together
	// for longer than giveUpAfter (make chaos NEMESIS=loss).
	giveUpAfter   = 450 * time.Millisecond
	giveUpOnPeers = 2 * time.Second
	// resendAfter is the interval at which a cart with an abandoned change is resent to the peers. An acknowledgement,
	// or the peer that sent it, may have been lost.
	resendAfter = 5 * time.Second
)

// watched is a pending change in one of the flusher's escalation lists.
type watched struct {
	at int64 // when it was created, or last abandoned or resent
	c  *change
}

// watch starts the escalation of c. Unless it becomes durable first, a local change is hedged, then spread to
// non-owners, and then abandoned. Any change that stays pending is resent periodically.
func (f *flusher) watch(c *change) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.wakeLocked()
	f.beforeHedge = append(f.beforeHedge, watched{f.service.clock.Elapsed(), c})
}

// escalate performs the next step for each watched change whose time has come.
func (f *flusher) escalate(now int64) {
	f.mu.Lock()
	toHedge := takeUntil(&f.beforeHedge, now-int64(hedgeAfter))
	toSpread := takeUntil(&f.beforeSpread, now-int64(spreadAfter))
	toGiveUp := append(f.extended, takeUntil(&f.beforeGiveUp, now-int64(giveUpAfter))...)
	f.extended = nil
	toResend := takeUntil(&f.abandoned, now-int64(resendAfter))
	f.mu.Unlock()

	var beforeSpread, beforeGiveUp, extended, abandoned []watched
	for _, h := range toHedge {
		if h.c.hedge() {
			beforeSpread = append(beforeSpread, h)
		}
	}
	for _, h := range toSpread {
		if h.c.spreadToNonOwners() {
			beforeGiveUp = append(beforeGiveUp, h)
		}
	}
	for _, h := range toGiveUp {
		switch pending, again := h.c.giveUp(h.at, now); {
		case again:
			extended = append(extended, h)
		case pending:
			abandoned = append(abandoned, watched{now, h.c})
		}
	}
	for _, h := range toResend {
		if h.c.resendIfPending() {
			abandoned = append(abandoned, watched{now, h.c})
		}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.beforeSpread = append(f.beforeSpread, beforeSpread...)
	f.beforeGiveUp, f.extended, f.abandoned = append(f.beforeGiveUp, beforeGiveUp...), append(f.extended, extended...), append(f.abandoned, abandoned...)
}

// takeUntil removes and returns the leading entries of *from whose time is not after upTo.
func takeUntil(from *[]watched, upTo int64) []watched {
	n := 0
	for n < len(*from) && (*from)[n].at <= upTo {
		n++
	}
	if n == 0 {
		return nil
	}
	taken := (*from)[:n:n]
	*from = (*from)[n:]
	if len(*from) == 0 {
		*from = nil
	}
	return taken
}

// hedge commits a local change to the shared database, and asks remote regions to hold it if the database is not
// committing. If the change is safe but an earlier one is not, it also resends the whole cart. It reports whether the
// change is still pending.
func (c *change) hedge() bool {
	r := c.resident
	s := r.service
	r.mu.Lock()
	defer r.mu.Unlock()
	if c.durable {
		return false
	}
	if c.author && s.mode.sharesStore() {
		s.counters.hedges.Add(1)
		s.saveLocked(r, tentative)
	}
	if c.author && !c.safe && !s.databaseCommitting() {
		c.askRegionsLocked()
	}
	if c.author && c.safe && s.quorumReachable() {
		r.resendLocked()
	}
	return true
}

// spreadToNonOwners asks non-owners to hold a local change that neither the owners nor the database have acknowledged.
// They get the whole cart, because they could not later establish that a mere fragment is safe. It reports whether the
// change is still pending.
func (c *change) spreadToNonOwners() bool {
	r := c.resident
	s := r.service
	r.mu.Lock()
	defer r.mu.Unlock()
	if c.durable {
		return false
	}
	if c.author && !c.safe && !c.spread && !s.databaseCommitting() {
		payload, held := r.wholeLocked()
		for _, other := range r.pending {
			other.spread = true
		}
		s.replicator.Spread(r.id, payload, held)
	}
	return true
}

// giveUp fails the request that waits for c, and reports whether c is still pending. For a local change it first asks
// remote regions, unless the database is committing. It returns again, without failing the request, if that change may
// yet become safe: while the database is committing, or until giveUpOnPeers if a write quorum is linked or remote
// regions were asked.
func (c *change) giveUp(createdAt, now int64) (pending, again bool) {
	r := c.resident
	r.mu.Lock()
	defer r.mu.Unlock()
	committing := r.service.mode.sharesStore() && !r.rejected && now-r.service.counters.lastCommit.Load() < int64(giveUpAfter)
	if !c.durable && c.author && !committing {
		c.askRegionsLocked()
	}
	peers := now-createdAt < int64(giveUpOnPeers) && (r.service.quorumReachable() || c.asked)
	if !c.durable && c.author && (committing || peers) {
		return true, true
	}
	pending = !c.durable
	c.closeLocked()
	r.overtakeLocked()
	return pending, false
}

// resendIfPending reports whether c is still pending. If c is the cart's oldest pending change, it also resends the
// whole cart: to the peers, or to remote regions if this region cannot hold it.
func (c *change) resendIfPending() bool {
	r := c.resident
	s := r.service
	r.mu.Lock()
	defer r.mu.Unlock()
	if c.durable {
		return false
	}
	if r.pending[0] != c {
		return true
	}
	switch {
	case s.quorumReachable() || !c.author:
		r.resendLocked()
	case !s.databaseCommitting():
		c.asked = false // the request or its receipt may have been lost
		c.askRegionsLocked()
	}
	return true
}

// resendLocked sends the whole cart to the peers. One acknowledgement then covers all pending changes.
func (r *resident) resendLocked() {
	payload, held := r.wholeLocked()
	r.service.replicator.Replicate(r.id, payload, held)
}
