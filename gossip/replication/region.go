package replication

import (
	"cmp"
	"slices"
	"time"
)

const (
	advertiseEvery = 10 * time.Second // interval between adverts if nothing changes; a link loses adverts only on overflow
	settleFor      = 10 * time.Second // time allowed after a possible loss for the slots' leaders to finish repair

	maxRoutes = 8 // routes per region; exceeds maxBridges because old and new bridges overlap
)

// region holds this node's state for a remote region.
type region struct {
	name   string
	hash   uint64
	routes []route   // routes to the region, best first; empty while it is unreachable
	via    *peer     // next hop of the selected route, or nil
	since  time.Time // when the region last became reachable or unreachable

	// losses counts the possible losses of data on this node's own links to the region.
	losses    uint64
	settlesAt time.Time // until then, this node assumes that its own region may be behind this one

	pullState
	failedQueries int // selects the process to query

	regionState
	reviewAt    time.Time
	behind      bool    // this node may be missing changes from the region, as advertised to its peers
	peersBehind []*peer // peers that have advertised being behind the region

	roster    roster    // as last advertised on the selected route
	wire      uint64    // the region's wire version, from the selected route or, before that, any advert; 0 if unknown
	bulletin  bulletin  // the region's announcements, from the same sources as wire
	placement placement // the region's sites and slot owners
	remotes   []*peer   // the region's processes, sorted by start id
	past      Counters  // sum of the counters of its former processes
	holders   int       // number of its processes that can hold a change

	lowestBridgeWire uint64 // the lowest wire version that gossip has shown for any of its bridges; 0 if none

	traffic Crossings
}

// regionHash returns the hash that identifies a region in envelopes and congestion notices.
func regionHash(name string) uint64 { return hashAddr(name) }

// reachable reports whether this node has a route to the region.
func (r *region) reachable() bool { return len(r.routes) > 0 }

// divided reports whether this node is linked with bridges of the region whose rosters have no process in common.
// Either the region is partitioned, or two regions use the same name.
func (r *region) divided() bool {
	return slices.ContainsFunc(r.routes, func(w route) bool { return w.via.remoteBridge && w.advert.roster.disjoint(r.roster) })
}

// link returns the remote bridge through which this node reaches the region directly. It returns nil if the region is
// unreachable or is reached through a local peer.
func (r *region) link() *peer {
	if len(r.routes) > 0 && r.routes[0].via.remoteBridge {
		return r.routes[0].via
	}
	return nil
}

// regionLocked returns the remote region with the given hash, or nil.
func (c *Core) regionLocked(hash uint64) *region {
	for _, r := range c.regions {
		if r.hash == hash {
			return r
		}
	}
	return nil
}

// ensureRegionLocked returns the remote region with the given name, adding it if necessary. It returns nil if the
// region is new and the limit of maxRegions has been reached.
func (c *Core) ensureRegionLocked(name string) *region {
	if r := c.regionLocked(regionHash(name)); r != nil {
		return r
	}
	if !c.reserveRegionLocked() {
		return nil
	}
	r := &region{name: name, hash: regionHash(name), since: c.o.Now()}
	c.regions = append(c.regions, r)
	slices.SortFunc(c.regions, func(a, b *region) int { return cmp.Compare(a.name, b.name) })
	return r
}

// ReachesAll reports whether all known and recalled regions are reachable, ignoring forgotten ones.
func (c *Core) ReachesAll() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	unreachable := func(r *region) bool { return !r.forgotten() && !r.reachable() }
	return len(c.onlyRecalledLocked()) == 0 && !slices.ContainsFunc(c.regions, unreachable)
}

// noRegionKnownYetLocked reports whether remote regions are expected but this node has not yet learned of any.
func (c *Core) noRegionKnownYetLocked() bool { return c.o.ExpectsRegions && len(c.regions) == 0 }

// Regions returns the number of regions, including this one and the recalled ones, and excluding forgotten ones. If remote
// regions are expected, but none is known yet and nothing was recalled, it returns 2.
func (c *Core) Regions() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.noRegionKnownYetLocked() && c.recalled == nil {
		return 2
	}
	return 1 + len(c.regions) + len(c.onlyRecalledLocked()) - len(c.forgottenRegionsLocked())
}
