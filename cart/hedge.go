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
	reassureAfter = 5 * time.Second
)

// hedge is a change that is to be safe in time.
type hedge struct {
	at int64 // when it was made
	c  *change
}

// watch has something done for a change that is not safe in time: one that this node made goes to the
// database, and is given up if that does not help.
func (f *flusher) watch(c *change) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.rouse()
	f.young = append(f.young, hedge{f.service.clock.Elapsed(), c})
}

// hedge sends changes that are late elsewhere, gives up those that are too late, and sends the peers
// again what is still not safe.
func (f *flusher) hedge(now int64) {
	f.mu.Lock()
	young := cut(&f.young, now-int64(hedgeAfter))
	hanging := cut(&f.late, now-int64(spreadAfter))
	overdue := append(f.waiting, cut(&f.old, now-int64(giveUpAfter))...)
	f.waiting = nil
	unsure := cut(&f.unsure, now-int64(reassureAfter))
	f.mu.Unlock()

	var late, old, waiting, lost []hedge
	for _, h := range young {
		if h.c.hedge() {
			late = append(late, h)
		}
	}
	for _, h := range hanging {
		if h.c.spreadOut() {
			old = append(old, h)
		}
	}
	for _, h := range overdue {
		switch unsafe, again := h.c.giveUp(h.at, now); {
		case again:
			waiting = append(waiting, h)
		case unsafe:
			lost = append(lost, hedge{now, h.c})
		}
	}
	for _, h := range unsure {
		if h.c.reassure() {
			lost = append(lost, hedge{now, h.c})
		}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.late = append(f.late, late...)
	f.old, f.waiting, f.unsure = append(f.old, old...), append(f.waiting, waiting...), append(f.unsure, lost...)
}

// cut takes off all hedges up to a time.
func cut(from *[]hedge, upTo int64) []hedge {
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
		s.save(r, tentative)
	}
	if c.author && !c.safe && !s.saves() {
		c.askRegions()
	}
	if c.author && c.safe && s.reachable() {
		r.resend()
	}
	return true
}

// spreadOut has nodes hold what is not safe of a cart that do not own it, for the sake of a change that its owners do not
// acknowledge, nor the database. They get the whole cart: of one that they have a part of they could not tell later that it is
// safe. It reports whether the change is not durable yet.
func (c *change) spreadOut() bool {
	r := c.resident
	s := r.service
	r.mu.Lock()
	defer r.mu.Unlock()
	if c.durable {
		return false
	}
	if c.author && !c.safe && !c.spread && !s.saves() {
		payload, held := r.whole()
		for _, other := range r.unsafe {
			other.spread = true
		}
		s.replicator.Spread(r.id, payload, held)
	}
	return true
}

// giveUp lets go who waits for a change, made at a time, that is not going to be safe. A database that
// commits is waited for, and for a while so are peers: then it is to be looked at again.
func (c *change) giveUp(made, now int64) (unsafe, again bool) {
	r := c.resident
	r.mu.Lock()
	defer r.mu.Unlock()
	commits := r.service.mode.sharesStore() && !r.rejected && now-r.service.counters.lastCommit.Load() < int64(giveUpAfter)
	if !c.durable && c.author && !commits {
		c.askRegions()
	}
	peers := now-made < int64(giveUpOnPeers) && (r.service.reachable() || c.asked)
	if !c.durable && c.author && (commits || peers) {
		return true, true
	}
	unsafe = !c.durable
	c.close()
	r.overtake()
	return unsafe, false
}

// reassure sends the peers the whole cart, or other regions where this one cannot hold it, if the change is the first
// that is not safe, and reports whether it is not safe.
func (c *change) reassure() bool {
	r := c.resident
	s := r.service
	r.mu.Lock()
	defer r.mu.Unlock()
	if c.durable {
		return false
	}
	if r.unsafe[0] != c {
		return true
	}
	switch {
	case s.reachable() || !c.author:
		r.resend()
	case !s.saves():
		c.asked = false // what was asked, or the answer, may be lost
		c.askRegions()
	}
	return true
}

// resend sends the peers the whole cart, whose acknowledgement is one of all changes. r.mu is locked.
func (r *resident) resend() {
	payload, held := r.whole()
	r.service.replicator.Replicate(r.id, payload, held)
}
