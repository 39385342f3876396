package replication

import "cartd/internal/base/slots"

// maxTries is how many owners a request is passed on to, one after the other.
const maxTries = 3

// forwards counts what came of requests for carts that this node does not own.
type forwards struct {
	forwarded  uint64 // an owner answered
	takenOver  uint64 // none did, and this node answered
	unanswered uint64 // an owner was asked and did not answer
}

// Forward finds out who is to answer a request for a cart. Where that is this node, as it is for a request that
// another node has passed on, here is true. Otherwise Forward calls try with one active owner after the other, the
// best first and three at most, until one has answered. Where none has, this node answers for them, and keeps
// what it has of the cart until they have it. A node whose clock is off is not asked, and asks others itself even for what
// it owns: it would take carts for expired, and makes no events.
//
// The parameter forwarded is deprecated: pass false, and answer a request that another node has passed on without asking.
func (c *Core) Forward(id [16]byte, forwarded bool, try func(owner Member) (answered bool)) (here bool) {
	owners, own := c.forwardTargets(slots.Of(id))
	if own || forwarded {
		return true
	}
	unanswered := 0
	for _, owner := range owners[:min(len(owners), maxTries)] {
		if try(owner) {
			c.recordForward(slots.Of(id), true, unanswered)
			return false
		}
		unanswered++
	}
	c.recordForward(slots.Of(id), false, unanswered)
	return true
}

// serves reports whether requests may be forwarded to the peer. A process that restarts after a crash owns its slots at
// once, but until it is active it may not know the other regions, and would reject requests that a ready node accepts.
func (p *peer) servesRequests() bool { return p.available() && p.info.State != Joining }

// answering returns the peers that may answer for a slot, the best first: owners that serve requests, followed by other such
// peers if this node's clock is off. Or it reports that this node is an owner, and needs none.
func (c *Core) forwardTargets(slot int) (owners []Member, own bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	at, t := &c.placement, c.checkClocksLocked()
	if at.own.has(slot) && !t.selfSkewed() {
		return nil, true
	}
	for _, i := range at.of(slot) {
		if p := at.sites[i].peer; p != nil && p.servesRequests() && !t.peerSkewed(p) {
			owners = append(owners, p.info)
		}
	}
	if t.selfSkewed() {
		for _, s := range c.sparesLocked(slot) {
			if s.peer.servesRequests() && !t.peerSkewed(s.peer) {
				owners = append(owners, s.peer.info)
			}
		}
	}
	return owners, false
}

// noteForward counts what came of passing on a request, and pins the slot where this node answers it instead.
func (c *Core) recordForward(slot int, answered bool, unanswered int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.forwards.unanswered += uint64(unanswered)
	if answered {
		c.forwards.forwarded++
		return
	}
	c.forwards.takenOver++
	c.keepForOwnersLocked(slot)
}
