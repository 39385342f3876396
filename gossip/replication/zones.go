package replication

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"cartd/internal/base/slots"
)

// inOtherZone reports whether p is known to be in another zone than this node. A node without a zone could be in any.
func (c *Core) inOtherZone(p *peer) bool {
	own, theirs := c.o.Self.Zone, p.info.Zone
	return own != "" && theirs != "" && own != theirs
}

// HoldsInOtherZone reports whether the peer with the given start id counts as a holder, and is in another zone.
func (c *Core) HoldsInOtherZone(holder uint64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.peerLocked(holder)
	return p != nil && p.available() && c.inOtherZone(p)
}

// ReachesOtherZone reports whether any peer in another zone can hold a change.
func (c *Core) ReachesOtherZone() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.ContainsFunc(c.peers, func(p *peer) bool { return p.available() && c.inOtherZone(p) })
}

// lostZoneCountsFor is how long a zone that was lost without draining still counts for [Core.PrefersOtherZone]. Each write waits
// for a commit meanwhile, which must end if the zone is gone for good.
const lostZoneCountsFor = time.Hour

// PrefersOtherZone reports whether a write should wait for a copy outside this node's zone. That is so if the region has another
// zone or has recently lost one, and a peer may be in this node's zone. Without such a peer, every write quorum spans two zones
// anyway. It takes no lock.
func (c *Core) PrefersOtherZone() bool { return c.prefersOtherZone.Load() }

// reviewZonesLocked updates the result of [Core.PrefersOtherZone].
func (c *Core) reviewZonesLocked(now time.Time) {
	if c.o.Self.Zone == "" {
		return
	}

	mayShareZone := slices.ContainsFunc(c.peers, func(p *peer) bool { return !c.inOtherZone(p) })
	c.prefersOtherZone.Store(mayShareZone && c.hasOtherZoneLocked(now))
}

// hasOtherZoneLocked reports whether another zone has a node that is not leaving, or was lost within lostZoneCountsFor.
func (c *Core) hasOtherZoneLocked(now time.Time) bool {
	for _, p := range c.peers {
		present := p.up || (p.member && !c.isStrayLocked(p))
		if present && !p.leaving() && c.inOtherZone(p) {
			return true
		}
	}

	// Older losses stay recorded, because LostZones needs them for as long as an outage lasts.
	for _, lostAt := range c.zoneLosses {
		if now.Sub(lostAt) < lostZoneCountsFor {
			return true
		}
	}
	return false
}

// SendToOtherZone sends a whole cart to one peer in another zone, if there is one. It prefers the cart's owners, but puts
// peers with overdue acknowledgements last. held is called as for [Core.Replicate].
func (c *Core) SendToOtherZone(id [16]byte, state []byte, held func(holder uint64)) {
	it := item{kind: kindDelta, id: id, body: state}
	encoded := it.encode()
	c.mu.Lock()
	defer c.mu.Unlock()
	if p := c.holderInOtherZoneLocked(slots.Of(id)); p != nil {
		c.offerLocked(p, entry{encoded: encoded, held: held}, time.Time{})
	}
}

// holderInOtherZoneLocked returns the best peer in another zone for a slot, or nil.
func (c *Core) holderInOtherZoneLocked(slot int) *peer {
	now := c.o.Now()
	var firstLate *peer
	suitable := func(p *peer) bool {
		if p == nil || !p.available() || !c.inOtherZone(p) {
			return false
		}
		if p.late(now) {
			firstLate = cmp.Or(firstLate, p)
			return false
		}
		return true
	}
	for _, i := range c.placement.of(slot) {
		if p := c.placement.sites[i].peer; suitable(p) {
			return p
		}
	}
	for _, s := range c.sparesLocked(slot) {
		if suitable(s.peer) {
			return s.peer
		}
	}
	return firstLate
}

// noteZoneLossLocked records that the link with p is down. The last peer of a zone decides whether the zone was lost or
// drained.
func (c *Core) noteZoneLossLocked(p *peer) {
	switch {
	case !c.inOtherZone(p):
	case p.leaving():
		delete(c.zoneLosses, p.info.Zone)
	default:
		c.zoneLosses[p.info.Zone] = p.left
	}
}

// LostZones returns the sorted names of the zones that this node lost after since, without their draining. It returns nil
// while any linked peer may be outside this node's zone.
func (c *Core) LostZones(since time.Time) []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if slices.ContainsFunc(c.peers, func(p *peer) bool { return p.up && p.info.Zone != c.o.Self.Zone }) {
		return nil
	}
	zones := slices.Sorted(maps.Keys(c.zoneLosses))
	return slices.DeleteFunc(zones, func(zone string) bool { return c.zoneLosses[zone].Before(since) })
}
