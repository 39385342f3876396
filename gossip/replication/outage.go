package replication

import (
	"context"

	"cartd/internal/base/slots"
)

// During a database outage, a node cannot index the slots that it gains. It can neither compare such an unindexed slot
// with its peers, nor load the carts that differ. Peers therefore send it only their unsaved changes in that slot, and
// it reads the rest from the database later. A node that has received these changes is covered, until a change for it
// is dropped.
//
// A node reports its unindexed slots when it responds to a repair session and when it opens one, which it may do for
// this purpose alone. Only a session's opener sends unsaved changes, so a node that learns of a peer's unindexed slots
// opens a session, unless that peer is already covered.

// outage tracks the exchange of unsaved changes with a peer while the peer or this node cannot read the database.
type outage struct {
	unindexed       slotSet // slots that the peer owns but has not indexed, as it last reported
	unsavedSent     slotSet // slots, unindexed on either side, in which the peer has all of this node's unsaved changes
	unsavedReceived slotSet // slots in which this node has all of the peer's unsaved changes, having rejected none
	receiving       slotSet // slots to add to unsavedReceived when the peer's current session succeeds
}

// uncoveredLocked returns the slots that p has not indexed and whose unsaved changes this node has yet to send to p.
func (c *Core) uncoveredLocked(p *peer) slotSet {
	if p.region != nil { // a remote region has its own database
		return slotSet{}
	}
	if p.unindexed.empty() || p.leaving() {
		return slotSet{}
	}
	here := c.placement.own.or(&c.handover.slots)
	here = here.and(&p.unindexed)
	return here.without(&p.unsavedSent)
}

// setUnindexed updates p.unindexed for the slots in asked: those in unindexed are added, and the others are removed.
func (p *peer) setUnindexed(asked, unindexed *slotSet) {
	others := p.unindexed.without(asked)
	p.unindexed = others.or(unindexed)
}

// noteRejectedLocally records that this node rejected a payload from p in a slot, so it may be missing some of p's
// unsaved changes there.
func (p *peer) noteRejectedLocally(slot int) {
	p.unsavedReceived.remove(slot)
	p.receiving.remove(slot)
	if p.session != nil {
		p.session.received.remove(slot)
	}
}

// Uncovered counts the peers that may have unsaved changes that this node is missing. linked counts linked peers that
// have not yet sent all of them, and away counts active members without a link. Draining peers are not counted.
func (c *Core) Uncovered() (linked, away int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range c.peers {
		left := p.shared.without(&p.unsavedReceived)
		switch {
		case p.leaving():
		case !p.up:
			if p.member && p.info.State == Active {
				away++
			}
		case p.needsSync && !left.empty():
			linked++
		}
	}
	return linked, away
}

// planUnsavedLocked updates the session s with the responder's sets of compared and uncompared slots, and selects the
// slots in which p gets only unsaved changes. These are the uncompared slots, which one side has not indexed. After a
// cart has failed to load, they also include all slots that are being handed over to p.
func (c *Core) planUnsavedLocked(p *peer, s *session, compared, uncompared *slotSet) {
	about := s.shared.or(&s.pushOnly)
	asked := about.without(&s.unindexed)
	unindexed := uncompared.and(&asked)
	p.setUnindexed(&asked, &unindexed)
	s.unsaved = about.and(uncompared)
	s.unsavedSent = s.unsaved
	accepted := compared.or(uncompared)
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

// listingFlags returns the flags with which the session lists the carts of a slot.
func (s *session) listingFlags(slot int) (flags uint64) {
	if s.pushOnly.has(slot) {
		flags = listingPushOnly
	}
	if s.unsaved.has(slot) {
		flags = listingPushOnly | listingUnsaved
	}
	if s.onlyUnsaved {
		flags |= listingUnsaved
	}
	return flags
}

// versionsFor returns up to limit carts for a listing of the session s, from the slot of from and starting at that id.
// If the session sends only unsaved changes in that slot, it returns only dirty carts.
func (c *Core) versionsFor(s *session, from [16]byte, limit int) []Version {
	if s.listingFlags(slots.Of(from))&listingUnsaved != 0 {
		return c.unsavedVersions(from, limit)
	}
	return c.versions(from, limit)
}

// unsavedVersions returns up to limit carts with unsaved changes, from the slot of from and starting at that id.
func (c *Core) unsavedVersions(from [16]byte, limit int) (versions []Version) {
	c.o.Carts.EachUnsaved(from, func(id [16]byte, version uint64) bool {
		versions = append(versions, Version{id, version})
		return len(versions) < limit
	})
	return versions
}

// pushPayloads returns the payloads to push to p for a cart. For pushUnsaved, they contain its unsaved changes and
// held is nil. Otherwise the only payload is the whole state, and held, if not nil, must be called when p holds it.
func (c *Core) pushPayloads(ctx context.Context, p *peer, id [16]byte, kind pushKind) (payloads [][]byte, held func(uint64), err error) {
	switch {
	case kind == pushUnsaved && p.region != nil:
		return c.o.Log.UnsavedDurable(id), nil, nil
	case kind == pushUnsaved:
		payloads, err = c.o.Carts.Unsaved(ctx, id)
		return payloads, nil, err
	}
	payload, held, err := c.stateFor(ctx, p, id)
	if payload != nil {
		payloads = [][]byte{payload}
	}
	return payloads, held, err
}

// Covered reports whether the peer with the given start id is linked, is not draining, and has received all of this
// node's unsaved changes in the slots that it owns.
func (c *Core) Covered(start uint64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.peerLocked(start)
	return p != nil && c.isCoveredLocked(p)
}

// CoveredPeers returns the number of peers for which [Core.Covered] is true. It returns 0 if any slot has too few live
// owners for a write quorum.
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

// isCoveredLocked implements Covered.
func (c *Core) isCoveredLocked(p *peer) bool {
	pending := c.toHandOverLocked(p)
	unsent := p.shared.without(&p.unsavedSent)
	hasUnsaved := !p.needsSync || unsent.empty()
	return p.available() && hasUnsaved && pending.empty()
}
