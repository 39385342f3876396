package replication

import (
	"context"
	"encoding/binary"
	"time"

	"cartd/internal/base/slots"
)

// session is one that this node opened.
type session struct {
	number      uint64
	shared      slotSet        // slots that it is about, and that both own
	pushOnly    slotSet        // the others that it is about
	handingOver slotSet        // of these, those in handover in which nothing has changed here since it began
	unindexed   slotSet        // slots that this node does not know all of
	unsaved     slotSet        // those in which the peer gets only what the database lacks
	unsavedSent slotSet        // of these, those in which it has refused nothing
	received    slotSet        // slots that were compared, those in which this node has refused nothing
	partial     bool           // it leaves out slots that both own
	todo        fifo[[16]byte] // where listings of slots that differ are to begin
	outstanding int            // listings that were sent and not answered
	failed      bool           // not every difference was dealt with
	gaps        bool           // nor may every one have been seen
	activeAt    time.Time      // when something happened last
}

func (c *Core) openSessionLocked(p *peer, now time.Time) {
	c.sessions++
	s := &session{number: c.sessions, activeAt: now}
	p.session = s
	p.routineAt = now.Add(routineEvery)
	p.counters.Repairs++
	c.o.Spawn(p.start, func(context.Context) { c.sendRoot(p, s) })
}

// session returns the session of a number, if it is going on, and notes that it is active. The mutex is held.
func (c *Core) sessionLocked(p *peer, number uint64) *session {
	if p.session == nil || p.session.number != number {
		return nil
	}
	p.session.activeAt = c.o.Now()
	return p.session
}

// sendRoot opens a session about what is known here.
func (c *Core) sendRoot(p *peer, s *session) {
	seeded := slotSet(c.o.Carts.Seeded())
	about, some := c.chooseSlots(p, s, &seeded)
	if !some {
		return
	}
	hash := root(c.o.Carts.Digests(), &about)
	c.mu.Lock()
	defer c.mu.Unlock()
	if p.session == s {
		c.sendItemLocked(p, item{kind: kindRoot, n: s.number, m: hash, body: encodeSlots(&s.shared, &s.pushOnly, &s.unindexed)})
	}
}

// chooseSlots finds out which slots a session is about. If there are none, and none that this node has not indexed, it is over.
// What changes in a slot from here on is not given by it.
func (c *Core) chooseSlots(p *peer, s *session, seeded *slotSet) (about slotSet, some bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if p.session != s {
		return slotSet{}, false
	}
	if p.region == nil { // which reads the same database
		s.unindexed = p.shared.without(seeded)
	}
	s.shared = p.shared.and(seeded)
	s.handingOver = c.toHandOverLocked(p)
	unindexed := s.unindexed.or(&p.unindexed)
	p.unsavedSent = p.unsavedSent.and(&unindexed)
	uncovered, unsent := c.uncoveredLocked(p), s.unindexed.without(&p.unsavedSent)
	s.pushOnly = s.handingOver.or(&uncovered)
	s.pushOnly = s.pushOnly.or(&unsent)
	s.shared = s.shared.without(&s.pushOnly)
	s.partial = s.shared != p.shared
	about = s.shared.or(&s.pushOnly)
	if about.empty() && s.unindexed.empty() {
		c.closeSessionLocked(p, c.o.Now())
		return about, false
	}
	return about, true
}

// takeDigests finds the slots that differ.
func (c *Core) handleDigests(p *peer, it *item) {
	ours := c.o.Carts.Digests()
	compared, uncompared, theirs, _ := decodeDigests(it.body) // it is valid
	c.mu.Lock()
	defer c.mu.Unlock()
	if it.n == noSession {
		p.complete = p.complete.or(&uncompared)
	}
	s := c.sessionLocked(p, it.n)
	if s == nil {
		return
	}
	if p.region != nil {
		uncompared = slotSet{} // it has another database
	}
	if left := s.shared.without(&compared); !left.empty() {
		s.partial = true
	}
	c.planUnsavedLocked(p, s, &compared, &uncompared)
	var peerComplete slotSet // the peer
	for slot := range compared.all() {
		digest := binary.BigEndian.Uint64(theirs)
		differ := ours[slot] != digest
		theirs = theirs[digestSize:]
		if differ && (s.shared.has(slot) || s.pushOnly.has(slot) && ours[slot] != 0) {
			s.todo.push(slots.First(slot))
		}
		if !differ || digest == 0 {
			p.complete.add(slot)
		}
		if !differ || ours[slot] == 0 {
			peerComplete.add(slot)
		}
	}
	if p.region != nil && p.needsSync {
		c.sendItemLocked(p, item{kind: kindDigests, n: noSession, body: encodeDigests(ours, &slotSet{}, &peerComplete)})
	}
	c.nextRoundLocked(p, s)
}

// nextRound sends the next listings when no state waits to be pushed. The mutex is held.
func (c *Core) nextRoundLocked(p *peer, s *session) {
	// Slots get other leaders while a session lasts, above all when nodes of a new region become active. Their carts
	// would cross twice.
	if still := s.shared.and(&p.shared); p.region != nil && still != s.shared {
		s.shared, s.failed = still, true
		s.todo.keep(func(from *[16]byte) bool { return still.has(slots.Of(*from)) })
		p.compareAgain()
	}
	c.queueStepLocked(p, func(context.Context) { c.sendListings(p, s) })
}

// sendListings sends a round of listings, or finish after the last one.
func (c *Core) sendListings(p *peer, s *session) {
	for size := 0; size+maxListing*listingSize <= maxRound; {
		from, some := c.nextListing(p, s)
		if !some {
			break
		}
		listing := item{kind: kindListing, id: from, n: s.number}
		versions := c.versionsFor(s, from, maxListing+1)
		if len(versions) > maxListing {
			versions, listing.m = versions[:maxListing], listingMore
		}
		listing.m |= s.listingFlags(slots.Of(from))
		if len(versions) == 0 && listing.m&listingUnsaved != 0 {
			c.skipListing(s)
			continue
		}
		listing.body = encodeListing(versions)
		size += len(listing.body)
		c.mu.Lock()
		if p.session == s {
			c.sendItemLocked(p, listing)
		}
		c.mu.Unlock()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if p.session == s && s.outstanding == 0 {
		c.sendItemLocked(p, item{kind: kindFinish, n: s.number, m: flag(s.failed)})
	}
}

// nextListing returns where the next listing begins, if this round has room for one.
func (c *Core) nextListing(p *peer, s *session) (from [16]byte, some bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if p.session != s || s.todo.len() == 0 || s.outstanding == roundSlots {
		return from, false
	}
	s.outstanding++
	s.activeAt = c.o.Now()
	return s.todo.pop(), true
}

// skipListing takes back a listing that would be empty.
func (c *Core) skipListing(s *session) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s.outstanding--
}

// takeVector finds out who has what the other lacks.
func (c *Core) handleVector(ctx context.Context, p *peer, it *item) {
	ahead, behind, err := c.o.Carts.Compare(ctx, it.id, it.body)
	c.mu.Lock()
	defer c.mu.Unlock()
	if err != nil && p.session != nil {
		p.session.failed, p.session.gaps, p.unloadable = true, true, true
	}
	if ahead && err == nil {
		c.queuePushLocked(p, it.id)
	}
	if behind && (err != nil || c.placement.own.has(slots.Of(it.id))) && !c.pullLocked(p, it.id) && p.session != nil {
		p.session.failed = true
		p.compareAgain()
	}
}

// takeListed takes the end of the answer to a listing. The mutex is held.
func (c *Core) handleListedLocked(p *peer, s *session, it *item) {
	if it.m&listedFailed != 0 {
		s.failed, s.gaps, p.unloadable = true, true, true
	}
	if it.m&listedMore != 0 {
		s.todo.push(it.id)
	}
	if s.outstanding--; s.outstanding == 0 {
		p.endRound(s)
		c.nextRoundLocked(p, s)
	}
}

// completeSession ends the session that this node opened, when both have what differed. The mutex is held.
func (c *Core) completeSessionLocked(p *peer, now time.Time) {
	s := p.session
	c.closeSessionLocked(p, now)
	if s.failed {
		return
	}
	p.handedOver = p.handedOver.or(&s.handingOver)
	p.unsavedSent, p.unsavedReceived = p.unsavedSent.or(&s.unsavedSent), p.unsavedReceived.or(&s.received)
	p.unloadable = false
	c.endHandoversLocked()
	if s.partial {
		p.compare = true
	} else {
		c.markInSyncLocked(p)
	}
}

// closeSession ends the session that this node opened. The mutex is held.
func (c *Core) closeSessionLocked(p *peer, now time.Time) {
	p.session = nil
	p.repairAt = now.Add(repairEvery)
}
