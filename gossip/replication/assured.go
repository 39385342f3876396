package replication

import "slices"

// What this file has tells how far the others can be counted on, for what operators are told of carts.

// Covered reports whether a peer stays, and was given what this node has for it and the database lacks.
func (c *Core) Covered(start uint64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.peer(start)
	return p != nil && c.isCovered(p)
}

// CoveredPeers returns how many peers that is so of; none while a slot has too few live owners to hold a write.
func (c *Core) CoveredPeers() (n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range c.peers {
		if c.placement.short == 0 && c.isCovered(p) {
			n++
		}
	}
	return n
}

// isCovered is Covered. The mutex is held.
func (c *Core) isCovered(p *peer) bool {
	gives, lacking := c.gives(p), p.both.without(&p.covered)
	return p.stays() && (!p.needsSync || lacking.empty()) && gives.empty()
}

// ReachesAll reports whether every other region can be asked that is not forgotten.
func (c *Core) ReachesAll() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !slices.ContainsFunc(c.regions, func(r *region) bool { return !r.forgotten() && !r.reachable() })
}
