package replication

import "cartd/internal/base/slots"

// maxTries is how many owners a request is passed on to, one after the other.
const maxTries = 3

// forwards counts what came of requests for carts that this node does not own.
type forwards struct {
	forwarded uint64 // an owner answered
	takenOver uint64 // none did, and this node answered
	unheeded  uint64 // an owner was asked and did not answer
}

// Forward finds out who is to answer a request for a cart. Where that is this node, as it is for a request that
// another node has passed on, here is true. Otherwise Forward calls try with one active owner after the other, the
// best first and three at most, until one has answered. Where none has, this node answers for them, and keeps
// what it has of the cart until they have it. A node whose clock is off is not asked, and asks others itself even for what
// it owns: it would take carts for expired, and makes no events.
//
// The parameter forwarded is deprecated: pass false, and answer a request that another node has passed on without asking.
func (c *Core) Forward(id [16]byte, forwarded bool, try func(owner Member) (answered bool)) (here bool) {
	owners, own := c.answering(slots.Of(id))
	if own || forwarded {
		return true
	}
	unheeded := 0
	for _, owner := range owners[:min(len(owners), maxTries)] {
		if try(owner) {
			c.noteForward(slots.Of(id), true, unheeded)
			return false
		}
		unheeded++
	}
	c.noteForward(slots.Of(id), false, unheeded)
	return true
}

// serves reports whether requests may be forwarded to the peer. A process that restarts after a crash owns its slots at
// once, but until it is active it may not know the other regions, and would reject requests that a ready node accepts.
func (p *peer) serves() bool { return p.stays() && p.who.State != Joining }

// answering returns the peers that may answer for a slot, the best first: owners that serve requests, followed by other such
// peers if this node's clock is off. Or it reports that this node is an owner, and needs none.
func (c *Core) answering(slot int) (owners []Member, own bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	at, t := &c.placement, c.times()
	if at.own.has(slot) && !t.off() {
		return nil, true
	}
	for _, i := range at.of(slot) {
		if p := at.sites[i].peer; p != nil && p.serves() && !t.offAt(p) {
			owners = append(owners, p.who)
		}
	}
	if t.off() {
		for _, s := range c.spares(slot) {
			if s.peer.serves() && !t.offAt(s.peer) {
				owners = append(owners, s.peer.who)
			}
		}
	}
	return owners, false
}

// noteForward counts what came of passing on a request, and pins the slot where this node answers it instead.
func (c *Core) noteForward(slot int, answered bool, unheeded int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.forwards.unheeded += uint64(unheeded)
	if answered {
		c.forwards.forwarded++
		return
	}
	c.forwards.takenOver++
	c.keepForOwners(slot)
}
