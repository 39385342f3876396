package replication

import (
	"slices"
	"time"

	"cartd/internal/base/slots"
)

// A region that is new, or was built again, is filled by repair, which takes as long as there are carts. Meanwhile a cart that
// is not here may well exist. So the leader of a slot tells its region when the slot was compared with another region. Until
// then every node asks there for a cart that it does not find, and where nobody answers it does not say that there is none.
// A region that was filled once serves alone when it is cut off.

// reviewEvery is how often a node looks how far its comparisons with a region are.
const reviewEvery = 100 * time.Millisecond

// reviewFill notes what this node has compared with a region. The mutex is held.
func (c *Core) reviewFillLocked(r *region, now time.Time) {
	if now.Before(r.reviewAt) {
		return
	}
	r.reviewAt = now.Add(reviewEvery)
	found, behind := regionState{epoch: r.epoch}, !r.reachable()
	for _, p := range r.remotes {
		switch {
		case !p.up:
		case p.needsSync:
			behind = true
			some := p.filledSlots()
			found.filled = found.filled.or(&some)
		default:
			found.filled = found.filled.or(&p.shared)
		}
	}
	c.mergeStateLocked(r, &found)
	if behind != r.behind {
		r.behind, c.advertiseAt = behind, now
	}
}

// hearBehind notes whether a peer of this region may lack something of another one.
func (r *region) setPeerBehind(p *peer, behind bool) {
	r.peersBehind = slices.DeleteFunc(r.peersBehind, func(known *peer) bool { return known == p || !known.up })
	if behind {
		r.peersBehind = append(r.peersBehind, p)
	}
}

// unfilled returns the slots of which a region may have carts that this one never got. One that was never reached is not
// waited for. The mutex is held.
func (c *Core) unfilledLocked(r *region) slotSet {
	if !r.reached {
		return slotSet{}
	}
	if slices.ContainsFunc(c.peers, func(p *peer) bool { return p.up && p.wire < wireRegionState }) { // which does not tell of its slots
		return c.placement.lead.without(&r.filled)
	}
	return allSlots.without(&r.filled)
}

// mayLack reports whether the leader of a slot in another region may have something of it that was lost on the way here. The
// mutex is held.
func (c *Core) mayBeBehindLocked(leader *peer, slot int) bool {
	if leader.shared.has(slot) {
		return leader.needsSync
	}
	r := leader.region
	return c.o.Now().Before(r.settlesAt) || slices.ContainsFunc(r.peersBehind, func(p *peer) bool { return p.up && p.owns.has(slot) })
}

// CaughtUp reports whether this node lacks nothing that any other has, but for what is under way: it is linked with all members
// and with all regions that are not forgotten, and repair has brought what they had when the links came up.
func (c *Core) CaughtUp() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	unsynced := func(p *peer) bool { return p.up && p.needsSync || !p.up && p.member && c.isRelevantLocked(p) }
	ahead := func(r *region) bool { return !r.forgotten() && !c.caughtUpWithLocked(r) }
	return !c.noRegionKnownYetLocked() && !slices.ContainsFunc(c.peers, unsynced) && !slices.ContainsFunc(c.regions, ahead)
}

// caughtUpWith reports whether every slot was compared with a region since anything may have been lost. The mutex is held.
func (c *Core) caughtUpWithLocked(r *region) bool {
	var compared slotSet
	for _, p := range r.remotes {
		if p.up && !p.needsSync {
			compared = compared.or(&p.leads)
		}
	}
	// For the slots that peers lead there is only their word, which lags behind a loss and behind a change of leaders.
	now := c.o.Now()
	unconfirmed := func(p *peer) bool {
		return now.Sub(p.left) < settleFor || p.up && (now.Before(r.settlesAt) || p.wire < wireRegionState || slices.Contains(r.peersBehind, p))
	}
	return compared == allSlots && r.filled == allSlots && !slices.ContainsFunc(c.peers, unconfirmed)
}

// Filling is how far this region is in its first comparison with another one.
type Filling struct {
	Region   string
	Compared int // slots, of [Slots]
}

// Filling tells of the regions that this one was not wholly compared with yet, by name.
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

// fillProgress is how far the sessions with a remote peer have filled this node. A slot does not wait for the end of a
// session: it is filled when all of it was listed, and what was pulled of it has come, from whichever region.
type fillProgress struct {
	complete  slotSet               // by their digests, the peer has nothing there that this node lacks
	listed    slotSet               // this node has pulled all that it lacks there
	uncertain slotSet               // it cannot tell what it lacks there
	awaited   map[[16]byte]struct{} // carts that it has pulled
}

// noSession is the number under which the opener of a session, who alone sees the digests of both, sends the other
// side the slots that are complete there, as those taken of a kindDigests. Earlier versions pass over it.
const noSession = 0

// filledSlots returns the slots of which this node has every cart that the peer had.
func (g *fillProgress) filledSlots() slotSet {
	open := g.uncertain
	for id := range g.awaited {
		open.add(slots.Of(id))
	}
	whole := g.listed.without(&open)
	return whole.or(&g.complete)
}

// await notes that this node lacks something of a cart that the peer has.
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

// filledCart notes that this node holds a whole cart from another region. The mutex is held.
func (c *Core) noteCartFilledLocked(id [16]byte) {
	for _, r := range c.regions {
		for _, p := range r.remotes {
			delete(p.awaited, id)
		}
	}
}

// answered notes that a listing of the peer's session was answered, with flags.
func (g *fillProgress) noteListed(slot int, flags uint64) {
	switch {
	case flags&listedFailed != 0:
		g.uncertain.add(slot)
	case flags&listedMore == 0:
		g.listed.add(slot)
	}
}

// endRound notes that all listings of this node's session have been answered so far.
func (p *peer) endRound(s *session) {
	if p.region == nil || s.gaps {
		return
	}
	var left slotSet
	for i := range s.todo.len() {
		left.add(slots.Of(*s.todo.at(i)))
	}
	done := s.shared.without(&left)
	p.listed = p.listed.or(&done)
}
