package replication

import (
	"context"
	"encoding/binary"
	"time"

	"cartd/internal/base/slots"
)

// session is the state of a repair session that this node opened.
type session struct {
	number      uint64
	onlyUnsaved bool           // it covers only unsaved changes; see repair_unsaved.go
	shared      slotSet        // slots in the session that both nodes own, which are repaired in both directions
	pushOnly    slotSet        // the session's other slots, in which this node only sends
	handingOver slotSet        // push-only slots in handover that have not changed here since the session began
	unindexed   slotSet        // shared slots that this node has not indexed
	unsaved     slotSet        // slots in which the peer gets only unsaved changes
	unsavedSent slotSet        // slots to add to the peer's unsavedSent on success; a rejection by the peer removes its slot
	received    slotSet        // compared slots in which this node has rejected nothing
	partial     bool           // the session omits some slots that both nodes own
	todo        fifo[[16]byte] // starting ids of the listings that remain to be sent
	outstanding int            // number of listings that await a response
	failed      bool           // some differences may be unresolved
	gaps        bool           // some differences may not even have been detected
	activeAt    time.Time      // time of the last activity, for the timeout
}

func (c *Core) openSessionLocked(p *peer, now time.Time) {
	c.sessions++
	s := &session{number: c.sessions, onlyUnsaved: c.usesLogLocked(), activeAt: now}
	p.session = s
	p.routineAt = now.Add(routineEvery)
	p.counters.Repairs++
	c.o.Spawn(p.start, func(context.Context) { c.sendRoot(p, s) })
}

// sessionLocked returns this node's current session with p if it has the given number, and restarts its timeout.
// Otherwise it returns nil.
func (c *Core) sessionLocked(p *peer, number uint64) *session {
	if p.session == nil || p.session.number != number {
		return nil
	}
	p.session.activeAt = c.o.Now()
	return p.session
}

// sendRoot chooses the slots of the session s and sends its first message, which carries a hash of their digests. It
// runs in a job.
func (c *Core) sendRoot(p *peer, s *session) {
	seeded := c.comparableSlots(s.onlyUnsaved)
	about, some := c.chooseSlots(p, s, &seeded)
	if !some {
		return
	}
	hash := root(c.digests(s.onlyUnsaved), &about)
	opening := kindRoot
	if s.onlyUnsaved {
		opening = kindUnsavedRoot
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if p.session == s {
		c.sendItemLocked(p, item{kind: opening, n: s.number, m: hash, body: encodeSlots(&s.shared, &s.pushOnly, &s.unindexed)})
	}
}

// chooseSlots determines the slots that the session s covers, given the indexed slots in seeded. some is false if the
// session has ended, or if it is closed here because there are no slots to repair or to report as unindexed. A change
// that arrives after this call does not count as handed over by s.
func (c *Core) chooseSlots(p *peer, s *session, seeded *slotSet) (about slotSet, some bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if p.session != s {
		return slotSet{}, false
	}
	if p.region == nil { // only peers in this region share the database
		s.unindexed = p.shared.without(seeded)
	}
	s.shared = p.shared.and(seeded)
	s.handingOver = c.toHandOverLocked(p)
	unindexed := s.unindexed.or(&p.unindexed)
	p.unsavedSent = p.unsavedSent.and(&unindexed)
	uncovered := c.uncoveredLocked(p)
	unsent := s.unindexed.without(&p.unsavedSent)
	s.pushOnly = s.handingOver.or(&uncovered)
	s.pushOnly = s.pushOnly.or(&unsent)
	if c.o.LocalStore { // in other slots, the session misses the stored carts
		s.handingOver = s.handingOver.and(seeded)
	}
	s.shared = s.shared.without(&s.pushOnly)
	s.partial = s.shared != p.shared
	about = s.shared.or(&s.pushOnly)
	if about.empty() && s.unindexed.empty() {
		c.closeSessionLocked(p, c.o.Now())
		return about, false
	}
	return about, true
}

// handleDigests compares the responder's digests with this node's, and starts listing the slots that differ.
func (c *Core) handleDigests(p *peer, it *item) {
	c.mu.Lock()
	onlyUnsaved := c.usesLog // the session was abandoned if this has changed
	c.mu.Unlock()
	ours := c.digests(onlyUnsaved)
	compared, uncompared, theirs, _ := decodeDigests(it.body) // validated when the frame was read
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
		uncompared = slotSet{} // a remote region has its own database, so unsaved changes alone would not suffice
	}
	if left := s.shared.without(&compared); !left.empty() {
		s.partial = true
	}
	c.planUnsavedLocked(p, s, &compared, &uncompared)
	var peerComplete slotSet // slots in which the peer needs nothing from this node
	for slot := range compared.all() {
		digest := binary.BigEndian.Uint64(theirs)
		differ := ours[slot] != digest
		theirs = theirs[digestSize:]
		hasCartsToPush := s.pushOnly.has(slot) && ours[slot] != 0
		repairable := s.shared.has(slot) || hasCartsToPush
		if differ && repairable {
			s.todo.push(slots.First(slot))
		}
		if onlyUnsaved { // the digests say nothing about filled slots
			continue
		}
		if !differ || digest == 0 {
			p.complete.add(slot)
		}
		if !differ || ours[slot] == 0 {
			peerComplete.add(slot)
		}
	}
	fills := p.region != nil && !onlyUnsaved
	if fills && p.needsSync {
		c.sendItemLocked(p, item{kind: kindDigests, n: noSession, body: encodeDigests(ours, &slotSet{}, &peerComplete)})
	}
	c.nextRoundLocked(p, s)
}

// nextRoundLocked schedules the session's next round of listings, to be sent once all queued states have been pushed.
func (c *Core) nextRoundLocked(p *peer, s *session) {
	// A slot's leader can change during a session, especially when the nodes of a new region become active. Drop such
	// slots, or their carts would be sent between the regions twice.
	if still := s.shared.and(&p.shared); p.region != nil && still != s.shared {
		s.shared = still
		s.failed = true
		s.todo.keep(func(from *[16]byte) bool { return still.has(slots.Of(*from)) })
		p.compareAgain()
	}
	c.queueStepLocked(p, func(context.Context) { c.sendListings(p, s) })
}

// sendListings sends one round of listings, or the finish message if none remain.
func (c *Core) sendListings(p *peer, s *session) {
	for size := 0; size+maxListing*listingSize <= maxRound; {
		from, some := c.nextListing(p, s)
		if !some {
			break
		}
		listing := item{kind: kindListing, id: from, n: s.number}
		versions := c.versionsFor(s, from, maxListing+1)
		if len(versions) > maxListing {
			versions = versions[:maxListing]
			listing.m = listingMore
		}
		listing.m |= s.listingFlags(slots.Of(from))
		onlyPushesUnsaved := listing.m&listingUnsaved != 0 && listing.m&listingPushOnly != 0
		if onlyPushesUnsaved && len(versions) == 0 {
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

// nextListing returns the starting id of the session's next listing and counts it as outstanding. some is false if none
// remain, the round is full or the session has ended.
func (c *Core) nextListing(p *peer, s *session) (from [16]byte, some bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	roundComplete := s.todo.len() == 0 || s.outstanding == roundSlots
	if p.session != s || roundComplete {
		return from, false
	}
	s.outstanding++
	s.activeAt = c.o.Now()
	return s.todo.pop(), true
}

// skipListing uncounts an outstanding listing that turned out to be empty and was not sent.
func (c *Core) skipListing(s *session) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s.outstanding--
}

// handleVector compares a cart's version vector from the responder with this node's copy. It pushes the cart if this
// node is ahead, and pulls it if this node is behind.
func (c *Core) handleVector(ctx context.Context, p *peer, it *item) {
	ahead, behind, err := c.o.Carts.Compare(ctx, it.id, it.body)
	c.mu.Lock()
	defer c.mu.Unlock()
	if err != nil && p.session != nil {
		p.session.failed, p.session.gaps = true, true
		p.unloadable = true
	}
	if ahead && err == nil {
		c.queuePushLocked(p, it.id)
	}
	wanted := err != nil || c.placement.own.has(slots.Of(it.id))
	if !behind || !wanted {
		return
	}
	asked := c.pullLocked(p, it.id)
	if !asked && p.session != nil {
		p.session.failed = true
		p.compareAgain()
	}
}

// handleListedLocked processes the message that ends the response to a listing. After the round's last response, it
// starts the next round.
func (c *Core) handleListedLocked(p *peer, s *session, it *item) {
	if it.m&listedFailed != 0 {
		s.failed, s.gaps = true, true
		p.unloadable = true
	}
	if it.m&listedMore != 0 {
		s.todo.push(it.id)
	}
	s.outstanding--
	if s.outstanding == 0 {
		p.endRound(s)
		c.nextRoundLocked(p, s)
	}
}

// completeSessionLocked ends this node's session with p after its final message. Unless the session failed, it records
// the completed handovers and exchanged unsaved changes. It marks p as in sync only if the session covered all shared
// slots.
func (c *Core) completeSessionLocked(p *peer, now time.Time) {
	s := p.session
	c.closeSessionLocked(p, now)
	if s.failed {
		return
	}
	p.handedOver = p.handedOver.or(&s.handingOver)
	p.unsavedSent = p.unsavedSent.or(&s.unsavedSent)
	p.unsavedReceived = p.unsavedReceived.or(&s.received)
	p.unloadable = false
	c.endHandoversLocked()
	if s.partial {
		p.compare = true
	} else {
		c.markInSyncLocked(p)
	}
}

// closeSessionLocked ends this node's session with p without recording a result, and delays the next one by
// repairEvery.
func (c *Core) closeSessionLocked(p *peer, now time.Time) {
	p.session = nil
	p.repairAt = now.Add(repairEvery)
}
