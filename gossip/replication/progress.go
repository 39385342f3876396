package replication

import "cartd/internal/slots"

// progress is how far the sessions with a remote peer have filled this node. A slot does not wait for the end of a
// session: it is filled when all of it was listed, and what was wanted of it has come, from whichever region.
type progress struct {
	spared  slotSet               // by their digests, the peer has nothing there that this node lacks
	listed  slotSet               // this node has wanted all that it lacks there
	doubted slotSet               // it cannot tell what it lacks there
	awaited map[[16]byte]struct{} // carts that it has wanted
}

// noSession is the number under which the opener of a session, who alone sees the digests of both, sends the other
// side the slots that it is spared, as those taken of a kindDigests. Earlier versions pass over it.
const noSession = 0

// filledSlots returns the slots of which this node has every cart that the peer had.
func (g *progress) filledSlots() slotSet {
	open := g.doubted
	for id := range g.awaited {
		open.add(slots.Of(id))
	}
	whole := g.listed.without(&open)
	return whole.or(&g.spared)
}

// await notes that this node lacks something of a cart that the peer has.
func (p *peer) await(id [16]byte) {
	switch slot := slots.Of(id); {
	case p.region == nil || p.region.filled.has(slot):
	case len(p.awaited) == maxWants:
		p.doubted.add(slot)
	case p.awaited == nil:
		p.awaited = map[[16]byte]struct{}{id: {}}
	default:
		p.awaited[id] = struct{}{}
	}
}

// gained notes that this node holds a whole cart from another region. The mutex is held.
func (c *Core) gained(id [16]byte) {
	for _, r := range c.regions {
		for _, p := range r.remotes {
			delete(p.awaited, id)
		}
	}
}

// answered notes that a listing of the peer's session was answered, with flags.
func (g *progress) answered(slot int, flags uint64) {
	switch {
	case flags&listedFailed != 0:
		g.doubted.add(slot)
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
	done := s.both.without(&left)
	p.listed = p.listed.or(&done)
}
