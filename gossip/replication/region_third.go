package replication

import (
	"bytes"
	"slices"
	"time"
)

// Bridges tell each other about third regions, so that a region which one of them has forgotten, or has never met, is known to
// all. In such an advert, the field reached says whether the sender reaches the third region now.

// reachedByTopic is in the bulletin of a bridge that cannot reach a region, although a neighbor can. The value is the unreachable
// region, and the node name is the neighbor's region.
const reachedByTopic = "cartd reached by"

// thirdRegions is what this node and a remote bridge have told each other about third regions on their current link.
type thirdRegions struct {
	sentAdverts map[*region][]byte // the last advert that was queued for each region
	reaches     map[*region]bool   // the regions that the remote bridge reaches
}

// advertiseThirdRegionLocked sends an advert for r to the bridges of the other regions. Repeating it would make the idle traffic of
// a link grow with the number of regions, so each link gets it only if it has changed or may have been dropped.
func (c *Core) advertiseThirdRegionLocked(r *region) {
	w := advert{region: r.name, state: regionState{epoch: r.epoch, reached: r.reachable()}, wire: r.wire, bulletin: r.bulletin}
	it := w.item()
	encoded := it.encode()

	for _, p := range c.remoteBridges {
		if !p.up || p.info.Region == r.name || bytes.Equal(encoded, p.sentAdverts[r]) {
			continue
		}
		if p.sentAdverts == nil {
			p.sentAdverts = make(map[*region][]byte)
		}
		p.sentAdverts[r] = encoded
		c.offerLocked(p, entry{encoded: encoded}, time.Time{})
	}
}

// noteThirdRegionLocked records whether the remote bridge p reaches r.
func (c *Core) noteThirdRegionLocked(p *peer, r *region, reaches bool) {
	if p.reaches[r] == reaches {
		return
	}
	if p.reaches == nil {
		p.reaches = make(map[*region]bool)
	}
	p.reaches[r] = reaches
	c.advertiseAt = c.o.Now()
}

// reachedByOthersLocked returns this bridge's announcements under reachedByTopic.
func (c *Core) reachedByOthersLocked() (all []Announcement) {
	for _, r := range c.regions {
		if r.reachable() {
			continue
		}
		for _, p := range c.remoteBridges {
			a := Announcement{Topic: reachedByTopic, Value: r.name, Node: p.info.Region}
			if p.up && p.reaches[r] && !slices.Contains(all, a) {
				all = append(all, a)
			}
		}
	}
	return all
}

// regionsThatReachLocked returns the sorted names of the neighbors that reach r, which this node cannot.
func (c *Core) regionsThatReachLocked(r *region) (names []string) {
	all := c.reachedByOthersLocked()
	for _, p := range c.peers {
		if p.up {
			all = append(all, p.bulletin.entries...)
		}
	}
	for _, a := range all {
		if a.Topic == reachedByTopic && a.Value == r.name {
			names = append(names, a.Node)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
