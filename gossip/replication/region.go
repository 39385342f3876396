package replication

import (
	"cmp"
	"slices"
	"time"
)

const (
	advertiseEvery = 10 * time.Second // a bridge, unless something changed: a link loses no advert but where it overflows
	settleFor      = 10 * time.Second // after a loss, until those who compare have done so

	maxRoutes = 8 // to a region: more than there are bridges while they change
)

// region is another region, as this node knows it.
type region struct {
	name       string
	hash       uint64
	routes     []route   // to it, the best first; none while it cannot be reached
	via        *peer     // of the first one, when it was looked at last; or nil
	since      time.Time // when it became reachable, or ceased to be
	advertised bool      // this node told its own region that it reaches it

	// losses counts how often something may have been lost on this node's own links with the region.
	losses    uint64
	settlesAt time.Time // until then, this node does not know whether its region lacks something of it

	regionState
	reviewAt    time.Time
	behind      bool    // this node may lack something of it, as it told its peers
	peersBehind []*peer // those that told so

	roster    roster    // as the first route told last
	wire      uint64    // likewise, or as anybody told before there was one; 0 if nobody did
	bulletin  bulletin  // likewise
	placement placement // the sites and the owners of slots there
	remotes   []*peer   // the processes there, by start id
	past      Counters  // of those that were there before
	holders   int       // how many of them are to hold a change

	traffic Crossings
}

// regionHash stands for the name of a region.
func regionHash(name string) uint64 { return hashAddr(name) }

// reachable reports whether there is a route.
func (r *region) reachable() bool { return len(r.routes) > 0 }

// divided reports whether this node has links with bridges of the region that know nothing of each other.
func (r *region) divided() bool {
	return slices.ContainsFunc(r.routes, func(w route) bool { return w.via.remoteBridge && w.advert.roster.disjoint(r.roster) })
}

// link returns this node's own link with the region, or nil.
func (r *region) link() *peer {
	if len(r.routes) > 0 && r.routes[0].via.remoteBridge {
		return r.routes[0].via
	}
	return nil
}

// region returns another region by its hash, or nil.
func (c *Core) regionLocked(hash uint64) *region {
	for _, r := range c.regions {
		if r.hash == hash {
			return r
		}
	}
	return nil
}

// meetRegion returns another region by its name, which may be a new one. It is nil where there are so many that no
// more are told apart. The mutex is held.
func (c *Core) ensureRegionLocked(name string) *region {
	if r := c.regionLocked(regionHash(name)); r != nil || !c.reserveRegionLocked() {
		return r
	}
	r := &region{name: name, hash: regionHash(name), since: c.o.Now()}
	c.regions = append(c.regions, r)
	slices.SortFunc(c.regions, func(a, b *region) int { return cmp.Compare(a.name, b.name) })
	return r
}

// ReachesAll reports whether every other region can be asked that is not forgotten.
func (c *Core) ReachesAll() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !slices.ContainsFunc(c.regions, func(r *region) bool { return !r.forgotten() && !r.reachable() })
}

// missesRegions reports whether there are other regions, and this node has heard of none yet. The mutex is held.
func (c *Core) noRegionKnownYetLocked() bool { return c.o.ExpectsRegions && len(c.regions) == 0 }

// Regions returns how many there are that are not forgotten, this one included. Where others are expected, that is at least 2
// before any was heard of, unless an earlier process had forgotten all of them.
func (c *Core) Regions() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.noRegionKnownYetLocked() && (c.recalled == nil || len(c.recalled) > 0) {
		return 2
	}
	return 1 + len(c.regions) - len(c.forgottenRegionsLocked())
}
