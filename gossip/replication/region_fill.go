package replication

import (
	"slices"
	"time"

	"cartd/internal/base/slots"
)

// A new or rebuilt region is filled by repair, which takes time proportional to the number of carts. Until then, a cart
// that is missing locally may still exist. The leader of each slot therefore notifies its region once the slot has been
// compared with a remote region. Before that, a node that cannot find a cart asks the remote region, and does not
// report the cart as nonexistent unless it gets a response. A region that has been filled once serves requests on its
// own when it is cut off.

// reviewEvery is the interval at which a node checks the progress of its repair with a remote region.
const reviewEvery = 100 * time.Millisecond

// reviewFillLocked marks the slots that this node has finished comparing with r as filled, and updates r.behind. It
// runs at most once per reviewEvery.
func (c *Core) reviewFillLocked(r *region, now time.Time) {
	if now.Before(r.reviewAt) {
		return
	}
	r.reviewAt = now.Add(reviewEvery)
	found := regionState{epoch: r.epoch}
	pullWanted := c.reviewPullLocked(r)
	behind := pullWanted || !r.reachable()
	for _, p := range r.remotes {
		switch {
		case !p.up:
		case c.usesLog: // only the coordinator's pull fills slots
			behind = behind || p.needsSync
		case p.needsSync:
			behind = true
			some := p.filledSlots()
			found.filled = found.filled.or(&some)
		default:
			found.filled = found.filled.or(&p.shared)
		}
	}
	c.mergeStateLocked(r, &found)
	c.reviewCutLocked(r, now)
	if behind != r.behind {
		r.behind = behind
		c.advertiseAt = now
	}
}

// setPeerBehind records whether the local peer p may be missing changes from the region r.
func (r *region) setPeerBehind(p *peer, behind bool) {
	r.peersBehind = slices.DeleteFunc(r.peersBehind, func(known *peer) bool { return known == p || !known.up })
	if behind {
		r.peersBehind = append(r.peersBehind, p)
	}
}

// unfilledLocked returns the slots in which r may have carts that this region has never received. It returns none if r
// has never been reached, so that such a region is not waited for.
func (c *Core) unfilledLocked(r *region) slotSet {
	if !r.reached {
		return slotSet{}
	}
	return allSlots.without(&r.filled)
}

// reachedNoRegionLocked reports whether remote regions are expected, but this region has never reached one. If it was
// rebuilt, its database is missing their carts. The result is false once a remote region has been forgotten.
func (c *Core) reachedNoRegionLocked() bool {
	ranBefore := c.recalled != nil || c.recalledAlone
	settled := func(r *region) bool { return r.reached || r.forgotten() }
	return c.o.ExpectsRegions && !ranBefore && !slices.ContainsFunc(c.regions, settled)
}

// fillingLocked reports whether this region has yet to receive the carts of a slot from some remote region.
func (c *Core) fillingLocked(slot int) bool {
	return c.reachedNoRegionLocked() || slices.ContainsFunc(c.regions, func(r *region) bool {
		unfilled := c.unfilledLocked(r)
		return unfilled.has(slot)
	})
}

// mayBeBehindLocked reports whether this region may be missing changes in a slot that leader, the slot's leader in a remote
// region, could provide.
func (c *Core) mayBeBehindLocked(leader *peer, slot int) bool {
	r := leader.region
	switch {
	case r.lacksDatabase() && r.pulledSinceCut: // no pull can finish, but only unsaved changes can have been missed
		return leader.needsSync
	case c.unpulledLocked(r):
		return true
	case leader.shared.has(slot):
		return leader.needsSync
	}
	settling := c.o.Now().Before(r.settlesAt)
	return settling || slices.ContainsFunc(r.peersBehind, func(p *peer) bool { return p.up && p.owns.has(slot) })
}

// lacksDatabase reports whether r has announced that none of its processes can read its database.
func (r *region) lacksDatabase() bool { return r.bulletin.has(unreadableTopic) }

// RegionsBehind returns the sorted names of the remote regions whose carts may be missing from this region's store: those that
// are unreachable or have no database, and those with which this region has not caught up. Forgotten regions do not count.
func (c *Core) RegionsBehind() (names []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, r := range c.regions {
		if !r.forgotten() && c.isBehindLocked(r) {
			names = append(names, r.name)
		}
	}
	for _, record := range c.onlyRecalledLocked() {
		names = append(names, record.Region)
	}
	slices.Sort(names)
	return names
}

// behindThirdRegionLocked reports whether this region is behind any region other than asker.
func (c *Core) behindThirdRegionLocked(asker *region) bool {
	return slices.ContainsFunc(c.regions, func(r *region) bool { return r != asker && !r.forgotten() && c.isBehindLocked(r) })
}

func (c *Core) isBehindLocked(r *region) bool {
	if !r.reachable() || r.lacksDatabase() || c.unpulledLocked(r) {
		return true
	}
	unfilled := c.unfilledLocked(r)
	needsSync := func(p *peer) bool { return p.up && p.needsSync }
	return !unfilled.empty() || slices.ContainsFunc(r.remotes, needsSync)
}

// CaughtUp reports whether this node has every change that any other node has, apart from changes in flight. That
// requires links with all members, routes to all regions that are not forgotten, and a successful repair since those
// links came up.
func (c *Core) CaughtUp() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.noRegionKnownYetLocked() || len(c.onlyRecalledLocked()) > 0 {
		return false
	}
	unsynced := func(p *peer) bool {
		if p.up {
			return p.needsSync
		}
		return p.member && c.isRelevantLocked(p)
	}
	ahead := func(r *region) bool { return !r.forgotten() && !c.caughtUpWithLocked(r) }
	return !slices.ContainsFunc(c.peers, unsynced) && !slices.ContainsFunc(c.regions, ahead)
}

// caughtUpWithLocked reports whether every slot has been compared with r since data may last have been lost.
func (c *Core) caughtUpWithLocked(r *region) bool {
	var compared slotSet
	for _, p := range r.remotes {
		if p.up && !p.needsSync {
			compared = compared.or(&p.leads)
		}
	}
	if compared != allSlots || r.filled != allSlots {
		return false
	}
	// For slots that peers lead, this node relies on their adverts, which lag behind a loss or a change of leader.
	now := c.o.Now()
	unconfirmed := func(p *peer) bool {
		if now.Sub(p.left) < settleFor {
			return true
		}
		mayBeBehind := now.Before(r.settlesAt) || slices.Contains(r.peersBehind, p)
		return p.up && mayBeBehind
	}
	return !c.unpulledLocked(r) && !slices.ContainsFunc(c.peers, unconfirmed)
}

// Filling describes the progress of this region's first comparison with a remote region.
type Filling struct {
	Region   string
	Compared int // number of slots compared so far, out of [Slots]
}

// Filling returns the progress for each remote region with which this region has not yet compared all slots, sorted by
// name.
func (c *Core) Filling() (all []Filling) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, r := range c.regions {
		if unfilled := c.unfilledLocked(r); !unfilled.empty() {
			all = append(all, Filling{r.name, Slots - unfilled.len()})
		}
	}
	return all
}

// fillProgress tracks which slots repair with a remote peer has filled on this node. A slot can be filled before its
// session ends: it is enough that the whole slot was listed and that every pulled cart has arrived, from any region.
type fillProgress struct {
	complete  slotSet               // slots whose digests show that the peer has nothing that this node is missing
	listed    slotSet               // slots in which this node has requested every missing cart
	uncertain slotSet               // slots in which this node cannot determine which carts are missing
	awaited   map[[16]byte]struct{} // carts that were pulled but have not arrived
}

// noSession is the session number of a kindDigests item that belongs to no session. Only a session's opener sees both
// sides' digests, so it uses such an item to send the responder the slots that are already complete there, in place of
// the uncompared slots.
const noSession = 0

// filledSlots returns the slots in which this node has every cart that the peer had.
func (g *fillProgress) filledSlots() slotSet {
	open := g.uncertain
	for id := range g.awaited {
		open.add(slots.Of(id))
	}
	whole := g.listed.without(&open)
	return whole.or(&g.complete)
}

// await records that this node needs a cart from the remote peer p, so the cart's slot is not filled until it arrives.
// If too many carts are awaited, the slot is marked as uncertain instead.
func (p *peer) await(id [16]byte) {
	switch slot := slots.Of(id); {
	case p.region == nil || p.region.filled.has(slot):
	case len(p.awaited) == maxPulls:
		p.uncertain.add(slot)
	case p.awaited == nil:
		p.awaited = map[[16]byte]struct{}{id: {}}
	default:
		p.awaited[id] = struct{}{}
	}
}

// noteCartFilledLocked records that a whole cart has arrived from a remote region, so it is no longer awaited from any
// remote peer.
func (c *Core) noteCartFilledLocked(id [16]byte) {
	for _, r := range c.regions {
		for _, p := range r.remotes {
			delete(p.awaited, id)
		}
	}
}

// noteListed records that this node has responded to the peer's listing of a slot, with the given kindListed flags.
func (g *fillProgress) noteListed(slot int, flags uint64) {
	switch {
	case flags&listedFailed != 0:
		g.uncertain.add(slot)
	case flags&listedMore == 0:
		g.listed.add(slot)
	}
}

// endRound updates the fill progress once all outstanding listings of this node's session s have responses. Shared
// slots with no listings left count as listed, unless the session may have missed differences.
func (p *peer) endRound(s *session) {
	fills := p.region != nil && !s.onlyUnsaved
	if !fills || s.gaps {
		return
	}
	var left slotSet
	for i := range s.todo.len() {
		left.add(slots.Of(*s.todo.at(i)))
	}
	done := s.shared.without(&left)
	p.listed = p.listed.or(&done)
}
