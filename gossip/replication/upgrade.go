package replication

import (
	"cmp"
	"slices"
)

// Wire returns the greatest version that all members of all regions know: nothing of a later one is to be used. A region that
// cannot be reached counts as it was, until it is forgotten.
func (c *Core) Wire() uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	wire := c.localWireLocked()
	for _, r := range c.onlyRecalledLocked() {
		wire = min(wire, max(r.Wire, MinWire))
	}
	for _, r := range c.regions {
		if !r.forgotten() {
			wire = min(wire, c.regionWireLocked(r))
		}
	}
	return wire
}

// wireHere returns the greatest version that all members of this region know. The mutex is held.
func (c *Core) localWireLocked() uint64 {
	wire := uint64(MaxWire)
	for _, p := range c.outdatedLocked() {
		wire = min(wire, p.maxWire())
	}
	return wire
}

// wireOf returns the same of another region: what that has told, or before that what its bridges know, or what is recalled.
// The mutex is held.
func (c *Core) regionWireLocked(r *region) uint64 {
	wire := r.wire
	for _, p := range c.remoteBridges {
		if r.wire == 0 && p.info.Region == r.name {
			wire = min(cmp.Or(wire, MaxWire), p.maxWire())
		}
	}
	if wire == 0 {
		wire = c.recalledRecordLocked(r).Wire
	}
	return max(wire, MinWire)
}

// outdated returns the peers that know less than this node. The mutex is held.
func (c *Core) outdatedLocked() (peers []*peer) {
	for _, p := range c.peers {
		if p.maxWire() < MaxWire && c.isRelevantLocked(p) {
			peers = append(peers, p)
		}
	}
	return peers
}

// counts reports whether a peer is to be reckoned with. One that has just gone may be restarting as it was, and counts until
// another process is in its place. The mutex is held.
func (c *Core) isRelevantLocked(p *peer) bool {
	replaces := func(next *peer) bool { return next.up && next.info.GossipAddr == p.info.GossipAddr }
	return p.up || p.presence(c.o.Now()) != absent && !slices.ContainsFunc(c.peers, replaces)
}

// knows returns the greatest version that a peer does.
func (p *peer) maxWire() uint64 { return max(MinWire, p.info.MaxWire, p.wire) }
