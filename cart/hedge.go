package cart

import (
	"time"
)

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
	if *from = (*from)[n:]; len(*from) == 0 {
		*from = nil
	}
	return taken
}

// hedge commits a local change to the shared database, and asks remote regions to hold it if the database is not
// committing. If the change is safe but an earlier one is not, it resends the whole cart instead. It reports whether
// the change is still pending.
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

// giveUp fails the request that waits for c, and reports whether c is still pending. It returns again instead if c may
// yet become safe: while the database is committing, or until giveUpOnPeers while enough peers or regions can be asked.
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
