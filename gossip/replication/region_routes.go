package replication

import (
	"cmp"
	"slices"
)

// route is a path to a remote region. Its next hop, via, is either a bridge of that region or a local bridge that is
// linked with one. A route lasts until the link with via goes down or via withdraws it.
type route struct {
	via    *peer
	advert advert
}

// byPreference orders routes from best to worst: this node's own links to the region first, then routes through local
// bridges. Ties are broken in election order.
func byPreference(a, b route) int {
	return cmp.Or(cmp.Compare(flag(b.via.remoteBridge), flag(a.via.remoteBridge)), byElection(a.via.info, b.via.info))
}

// addRouteLocked adds a route to r, or updates the existing route with the same next hop. A changed loss counter in the
// route's advert triggers repair.
func (c *Core) addRouteLocked(r *region, w route) {
	i := slices.IndexFunc(r.routes, func(known route) bool { return known.via == w.via })
	switch {
	case i >= 0:
		if r.routes[i].advert.losses != w.advert.losses {
			c.noteLossLocked(r, keepLossLocal)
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

// dropRouteLocked removes the route to r through via and reports whether there was one. Envelopes on that route may
// have been lost, so it triggers repair.
func (c *Core) dropRouteLocked(r *region, via *peer) (dropped bool) {
	i := slices.IndexFunc(r.routes, func(w route) bool { return w.via == via })
	if i < 0 {
		return false
	}
	r.routes = slices.Delete(r.routes, i, i+1)
	c.noteLossLocked(r, scopeOfLossVia(via))
	c.selectRouteLocked(r)
	return true
}

// dropRoutesLocked removes all routes through via. If via was a bridge of this region, it may have relayed a change to
// only some of the owners, so repair with all local peers is scheduled too.
func (c *Core) dropRoutesLocked(via *peer) {
	dropped := false
	for _, r := range c.regions {
		if c.dropRouteLocked(r, via) {
			dropped = true
		}
	}
	if !dropped || via.remoteBridge {
		return
	}
	now := c.o.Now()
	for _, p := range c.peers {
		if p.up {
			p.compareSoon(c.o.Self.Start, now)
		}
	}
}

// selectRouteLocked switches to the best current route to r, and adopts the roster, wire version and bulletin from that
// route's advert.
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
			c.noteLossLocked(r, keepLossLocal) // envelopes on different routes may arrive out of order
		}
		r.via = via
		c.advertiseAt = now
	}
	if via != nil {
		if wire := max(UnknownWire, r.routes[0].advert.wire); wire != r.wire {
			r.wire = wire
			c.advertiseAt = now
		}
		c.updateBulletinLocked(&r.bulletin, r.routes[0].advert.bulletin)
	}
	rosterChanged := via != nil && !r.routes[0].advert.roster.equal(r.roster)
	if rosterChanged {
		r.roster = r.routes[0].advert.roster
		c.advertiseAt = now // pass the roster on to the peers that route through this node
	}
	if rosterChanged || switched {
		r.needPull()
		c.applyRosterLocked(r)
	}
}

// noteLossViaLocked records that items for the peer via were dropped or rejected. They may have included adverts, so
// these are resent soon. They may also have included envelopes, so it triggers repair with the regions routed through
// via.
func (c *Core) noteLossViaLocked(via *peer) {
	if soon := c.o.Now().Add(repairEvery); soon.Before(c.advertiseAt) {
		c.advertiseAt = soon
	}
	clear(via.sentAdverts)
	for _, r := range c.regions {
		if r.via == via {
			c.noteLossLocked(r, scopeOfLossVia(via))
		}
	}
}

// lossScope says whether this node advertises a possible loss of envelopes to the rest of its region.
type lossScope uint8

const (
	keepLossLocal lossScope = iota
	advertiseLoss           // the loss was on this node's own link, so its peers cannot have noticed it
)

// scopeOfLossVia returns the scope of a loss on the link with via.
func scopeOfLossVia(via *peer) lossScope {
	if via.remoteBridge {
		return advertiseLoss
	}
	return keepLossLocal
}

// noteLossLocked records that envelopes for r may have been lost, and schedules repair with r's processes.
func (c *Core) noteLossLocked(r *region, scope lossScope) {
	now := c.o.Now()
	r.settlesAt = now.Add(settleFor)
	r.needPull()
	c.loseQueriesLocked(r)
	if scope == advertiseLoss {
		r.losses++
		c.advertiseAt = now
	}
	for _, p := range r.remotes {
		c.markNeedsSyncLocked(p, "changes sent to the peer's region may have been lost")
		p.compareSoon(c.o.Self.Start, now)
	}
}
