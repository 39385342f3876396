package cart

import (
	"time"
)

// What is done when, for a write that is not safe.
const (
	// hedgeAfter is when a write that the peers have not acknowledged goes to the database.
	hedgeAfter = 20 * time.Millisecond
	// spreadAfter is when others get the whole cart in the place of owners that hang. Owners that are only busy answer before:
	// else it would be more to do for all, the busier they are.
	spreadAfter = 250 * time.Millisecond
	// giveUpAfter is when a write is refused that neither peers nor database have acknowledged: while enough
	// peers are there, which may be slow, as late as giveUpOnPeers. Packet loss can stall the links and the connection
	// to the database at once for longer than giveUpAfter (make chaos NEMESIS=loss).
	giveUpAfter   = 450 * time.Millisecond
	giveUpOnPeers = 2 * time.Second
	// reassureAfter is when the peers get the whole cart, because of a write that is still not known to be
	// safe: the news may be lost, or who acknowledged it.
	resendAfter = 5 * time.Second
)

// hedge is a change that is to be safe in time.
type watched struct {
	at int64 // when it was made
	c  *change
}

// watch has something done for a change that is not safe in time: one that this node made goes to the
// database, and is given up if that does not help.
func (f *flusher) watch(c *change) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.wakeLocked()
	f.beforeHedge = append(f.beforeHedge, watched{f.service.clock.Elapsed(), c})
}

// hedge sends changes that are late elsewhere, gives up those that are too late, and sends the peers
// again what is still not safe.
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

// cut takes off all hedges up to a time.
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

// hedge has the database save a change that this node made, or other regions hold it while that does not. It reports whether
// the change is not durable yet. Where it is only what came before that is not known to be safe, the peers get the whole cart.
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

// spreadOut has nodes hold what is not safe of a cart that do not own it, for the sake of a change that its owners do not
// acknowledge, nor the database. They get the whole cart: of one that they have a part of they could not tell later that it is
// safe. It reports whether the change is not durable yet.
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

// giveUp lets go who waits for a change, made at a time, that is not going to be safe. A database that
// commits is waited for, and for a while so are peers: then it is to be looked at again.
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

// reassure sends the peers the whole cart, or other regions where this one cannot hold it, if the change is the first
// that is not safe, and reports whether it is not safe.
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
		c.asked = false // what was asked, or the answer, may be lost
		c.askRegionsLocked()
	}
	return true
}

// resend sends the peers the whole cart, whose acknowledgement is one of all changes. r.mu is locked.
func (r *resident) resendLocked() {
	payload, held := r.wholeLocked()
	r.service.replicator.Replicate(r.id, payload, held)
}
