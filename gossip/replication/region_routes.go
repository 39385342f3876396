package replication

import (
	"cmp"
	"slices"
)

// route is how to get to a region: by a link of this node with a bridge there, or by a bridge of this region that has
// one. It is there as long as the link, unless the peer says otherwise.
type route struct {
	via    *peer
	advert advert
}

// byPreference orders routes, the best first: own links, and then bridges by election.
func byPreference(a, b route) int {
	return cmp.Or(cmp.Compare(flag(b.via.remoteBridge), flag(a.via.remoteBridge)), byElection(a.via.info, b.via.info))
}

// addRoute notes a route, which may be known. The mutex is held.
func (c *Core) addRouteLocked(r *region, w route) {
	i := slices.IndexFunc(r.routes, func(known route) bool { return known.via == w.via })
	switch {
	case i >= 0:
		if r.routes[i].advert.losses != w.advert.losses {
			c.noteLossLocked(r, false)
		}
		r.routes[i] = w
	case len(r.routes) == maxRoutes:
		c.rejectedEnvelopes++
		return
	default:
		r.routes = append(r.routes, w)
	}
	slices.SortFunc(r.routes, byPreference)
	c.selectRouteLocked(r)
}

// dropRoute notes that a route is no more, and reports whether it was one. What was on it may be lost. The mutex is held.
func (c *Core) dropRouteLocked(r *region, via *peer) (was bool) {
	i := slices.IndexFunc(r.routes, func(w route) bool { return w.via == via })
	if i < 0 {
		return false
	}
	r.routes = slices.Delete(r.routes, i, i+1)
	c.noteLossLocked(r, via.remoteBridge)
	c.selectRouteLocked(r)
	return true
}

// dropRoutes drops those that a peer was on. If it was a bridge of this region, what it passed on to owners may have come to
// some of them only. The mutex is held.
func (c *Core) dropRoutesLocked(via *peer) {
	was := false
	for _, r := range c.regions {
		was = c.dropRouteLocked(r, via) || was
	}
	if !was || via.remoteBridge {
		return
	}
	now := c.o.Now()
	for _, p := range c.peers {
		if p.up {
			p.compareSoon(c.o.Self.Start, now)
		}
	}
}

// selectRoute goes by the best route there is now, and believes what that tells of the region. The mutex is held.
func (c *Core) selectRouteLocked(r *region) {
	now := c.o.Now()
	var via *peer
	if r.reachable() {
		via = r.routes[0].via
	}
	switched := via != r.via
	if switched {
		if via == nil || r.via == nil {
			r.since = now
		}
		if via != nil && r.via != nil {
			c.noteLossLocked(r, false) // what goes by two routes may come in any order
		}
		r.via = via
		c.advertiseAt = now
	}
	if via != nil {
		if wire := max(MinWire, r.routes[0].advert.wire); wire != r.wire {
			r.wire, c.advertiseAt = wire, now
		}
		c.updateBulletinLocked(&r.bulletin, r.routes[0].advert.bulletin)
	}
	rosterChanged := via != nil && !r.routes[0].advert.roster.equal(r.roster)
	if rosterChanged {
		r.roster = r.routes[0].advert.roster
		c.advertiseAt = now // so do those who go by way of this node
	}
	if rosterChanged || switched {
		c.applyRosterLocked(r)
	}
}

// noteLossVia notes that something was dropped that was to go to a peer, maybe what this node tells of regions, or what goes to
// other regions by way of it. The mutex is held.
func (c *Core) noteLossViaLocked(via *peer) {
	if soon := c.o.Now().Add(repairEvery); soon.Before(c.advertiseAt) {
		c.advertiseAt = soon
	}
	for _, r := range c.regions {
		if r.via == via {
			c.noteLossLocked(r, via.remoteBridge)
		}
	}
}

// noteLoss notes that something may have been lost on the way to a region: on an own link, of which the others of this
// region are told, or elsewhere. The mutex is held.
func (c *Core) noteLossLocked(r *region, own bool) {
	now := c.o.Now()
	r.settlesAt = now.Add(settleFor)
	if own {
		r.losses++
		c.advertiseAt = now
	}
	for _, p := range r.remotes {
		c.markNeedsSyncLocked(p, "changes sent to the peer's region may have been lost")
		p.compareSoon(c.o.Self.Start, now)
	}
}
