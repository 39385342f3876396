package replication

import (
	"context"

	"cartd/internal/base/slots"
)

// During an outage of the database a node cannot index the slots that it gains, so it can neither compare them with others
// nor load what they have in another version. Whoever has something of such an unindexed slot gives it only what the database
// lacks: the rest it will read itself. With that the peer is covered, until something for it is dropped.
//
// A node names its unindexed slots when it opens a session, be it about nothing else, and when it answers one. It is the opener
// who gives: so whoever hears of unindexed slots opens a session, unless the peer is covered.

// outage is what is known of a peer while one of the two cannot read the database.
type outage struct {
	unindexed       slotSet // slots that it owns and has not indexed, as it said last
	unsavedSent     slotSet // of these and of those that this node has not indexed: it has what the database lacks and this node has
	unsavedReceived slotSet // slots of which this node has what the database lacks and the peer has, for it refused nothing
	receiving       slotSet // what the session that is being served adds to covers
}

// uncovered returns the slots of which a peer wants what the database lacks. The mutex is held.
func (c *Core) uncoveredLocked(p *peer) slotSet {
	if p.unindexed.empty() || p.leaving() || p.region != nil { // another region has another database
		return slotSet{}
	}
	here := c.placement.own.or(&c.handover.slots)
	here = here.and(&p.unindexed)
	return here.without(&p.unsavedSent)
}

// hearUnindexed notes which of the asked slots a peer has not indexed.
func (p *peer) setUnindexed(asked, unindexed *slotSet) {
	others := p.unindexed.without(asked)
	p.unindexed = others.or(unindexed)
}

// refusedHere notes that this node did not take something of a slot that the peer sent.
func (p *peer) noteRejectedLocally(slot int) {
	var one slotSet
	one.add(slot)
	p.unsavedReceived, p.receiving = p.unsavedReceived.without(&one), p.receiving.without(&one)
	if p.session != nil {
		p.session.received = p.session.received.without(&one)
	}
}

// Uncovered returns how many of the other nodes may hold what neither the database has nor this node: those with a
// link that do not leave, and active members without one.
func (c *Core) Uncovered() (linked, away int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range c.peers {
		left := p.shared.without(&p.unsavedReceived)
		switch {
		case p.leaving():
		case p.up && p.needsSync && !left.empty():
			linked++
		case !p.up && p.member && p.info.State == Active:
			away++
		}
	}
	return linked, away
}

// takeUnindexed finds out in which slots of a session the peer gets only what the database lacks: those that it takes
// without a comparison, since one of the two has not indexed them, and once a cart could not be loaded, all that is handed
// over to it. The mutex is held.
func (c *Core) planUnsavedLocked(p *peer, s *session, compared, uncompared *slotSet) {
	about := s.shared.or(&s.pushOnly)
	asked, unindexed, accepted := about.without(&s.unindexed), uncompared.without(&s.unindexed), compared.or(uncompared)
	unindexed = unindexed.and(&asked)
	p.setUnindexed(&asked, &unindexed)
	s.unsaved = about.and(uncompared)
	s.unsavedSent = s.unsaved
	s.handingOver = s.handingOver.and(&accepted)
	s.shared = s.shared.and(compared)
	s.received = s.shared
	known := p.unsavedSent.without(&s.pushOnly)
	for slot := range s.unsaved.all() {
		if !known.has(slot) {
			s.todo.push(slots.First(slot))
		}
	}
	if p.unloadable {
		s.unsaved = s.unsaved.or(&s.handingOver)
	}
}

// mode tells how the carts of a slot are listed.
func (s *session) listingFlags(slot int) (flags uint64) {
	if s.pushOnly.has(slot) {
		flags = listingPushOnly
	}
	if s.unsaved.has(slot) {
		flags = listingPushOnly | listingUnsaved
	}
	return flags
}

// versionsFor returns the first carts of a slot, from an id on, that a session lists: limit of them at most.
func (c *Core) versionsFor(s *session, from [16]byte, limit int) []Version {
	if s.listingFlags(slots.Of(from))&listingUnsaved != 0 {
		return c.unsavedVersions(from, limit)
	}
	return c.versions(from, limit)
}

// unsaved returns the first carts of a slot, from an id on, of which the database lacks something: limit of them at
// most.
func (c *Core) unsavedVersions(from [16]byte, limit int) (versions []Version) {
	c.o.Carts.EachUnsaved(from, func(id [16]byte, version uint64) bool {
		versions = append(versions, Version{id, version})
		return len(versions) < limit
	})
	return versions
}

// payloads returns what is pushed of a cart: all, as one payload and with what to call when the peer
// holds it; or what the database lacks, and held is nil.
func (c *Core) pushPayloads(ctx context.Context, p *peer, id [16]byte, unsaved bool) (payloads [][]byte, held func(uint64), err error) {
	if unsaved {
		payloads, err = c.o.Carts.Unsaved(ctx, id)
		return payloads, nil, err
	}
	payload, held, err := c.stateFor(ctx, p, id)
	if payload != nil {
		payloads = [][]byte{payload}
	}
	return payloads, held, err
}

// Covered reports whether a peer stays, and was given what this node has for it and the database lacks.
func (c *Core) Covered(start uint64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.peerLocked(start)
	return p != nil && c.isCoveredLocked(p)
}

// CoveredPeers returns how many peers that is so of; none while a slot has too few live owners to hold a write.
func (c *Core) CoveredPeers() (n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range c.peers {
		if c.placement.short == 0 && c.isCoveredLocked(p) {
			n++
		}
	}
	return n
}

// isCovered is Covered. The mutex is held.
func (c *Core) isCoveredLocked(p *peer) bool {
	pending, unsent := c.toHandOverLocked(p), p.shared.without(&p.unsavedSent)
	return p.available() && (!p.needsSync || unsent.empty()) && pending.empty()
}
