package replication

import (
	"cmp"
	"slices"
)

// Wire returns the highest wire version that all members of all regions support. Features of later versions must not be
// used. An unreachable region counts with its last known version until it is forgotten. Once this node has been active, it
// ignores the members of its own region that are too old to link with.
//
// The result is [UnknownWire] if a version is unknown or below [MinWire], because this node may then lack the others' data.
func (c *Core) Wire() uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	wire := c.localWireLocked()
	for _, r := range c.onlyRecalledLocked() {
		wire = min(wire, r.Wire)
	}
	for _, r := range c.regions {
		if !r.forgotten() {
			wire = min(wire, c.regionWireLocked(r))
		}
	}

	if wire < MinWire {
		return UnknownWire
	}
	return wire
}

// localWireLocked returns the highest wire version that all members of this region support.
func (c *Core) localWireLocked() uint64 {
	wire := uint64(MaxWire)
	for _, p := range c.outdatedLocked() {
		wire = min(wire, p.maxWire())
	}
	return wire
}

// regionWireLocked returns the highest wire version that all members of r support. It uses the advertised version if
// there is one, or else the lowest version of r's bridges, or else the recalled record, or else the lowest version of
// its former bridges. The result is at least UnknownWire.
func (c *Core) regionWireLocked(r *region) uint64 {
	wire := r.wire
	for _, p := range c.remoteBridges {
		if r.wire == 0 && p.info.Region == r.name {
			wire = min(cmp.Or(wire, MaxWire), p.maxWire())
		}
	}
	if wire == 0 {
		wire = cmp.Or(c.recalledRecordLocked(r).Wire, r.lowestBridgeWire)
	}
	return max(wire, UnknownWire)
}

// noteBridgeWireLocked remembers the wire version of a remote bridge. Otherwise a region that stops before its first link
// would count as UnknownWire once its bridges are dropped, which disables checkout.
func (c *Core) noteBridgeWireLocked(bridge *peer) {
	if r := c.regionLocked(regionHash(bridge.info.Region)); r != nil {
		r.lowestBridgeWire = min(cmp.Or(r.lowestBridgeWire, MaxWire), bridge.maxWire())
	}
}

// outdatedLocked returns the peers whose highest wire version is lower than this node's.
func (c *Core) outdatedLocked() (peers []*peer) {
	for _, p := range c.peers {
		if p.maxWire() < MaxWire && c.isRelevantLocked(p) {
			peers = append(peers, p)
		}
	}
	return peers
}

// isRelevantLocked reports whether p counts for the region's wire version, announcements and catch-up status. A peer
// that has just disappeared may be restarting with the same release and settings. It therefore counts for replaceAfter,
// or until another process at its address is linked. A stray node never counts.
func (c *Core) isRelevantLocked(p *peer) bool {
	if p.up {
		return true
	}
	if c.isStrayLocked(p) {
		return false
	}

	replaces := func(next *peer) bool { return next.up && next.info.GossipAddr == p.info.GossipAddr }
	return p.presence(c.o.Now()) != absent && !slices.ContainsFunc(c.peers, replaces)
}

// isStrayLocked reports whether p, a peer in this region, is too old to link with, and this node has joined the region without
// it. Such a peer is treated like a stopped one, or it could stop the whole cluster. A joining node cannot do that, because the
// old nodes may be the ones that have the region's data.
func (c *Core) isStrayLocked(p *peer) bool {
	return c.joined && p.info.MaxWire > 0 && p.info.MaxWire < MinWire
}

// maxWire returns the highest wire version that the peer is known to support.
func (p *peer) maxWire() uint64 { return max(UnknownWire, p.info.MaxWire, p.wire) }
