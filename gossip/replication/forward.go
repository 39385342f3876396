package replication

import "cartd/internal/base/slots"

// maxTries is the maximum number of owners to which one request is forwarded, one at a time.
const maxTries = 3

// forwards counts the outcomes of requests for carts that this node does not own.
type forwards struct {
	forwarded  uint64 // requests that an owner served
	takenOver  uint64 // requests that this node served because no owner responded
	unanswered uint64 // attempts to which an owner did not respond
}

// Forward decides which node serves a request for a cart, and reports whether it is this node.
//
// If this node owns the cart, Forward returns true immediately. Otherwise it calls try with up to three active owners
// in rank order, and returns false as soon as try reports a response. If no owner responds, Forward returns true, and
// this node keeps the cart's changes until the owners have them.
//
// A node with a skewed clock creates no events and might treat live carts as expired. It is therefore never passed to
// try, and it forwards requests even for carts that it owns.
//
// The parameter forwarded is deprecated. Pass false, and serve a request that was already forwarded without calling
// Forward. If it is true, Forward always returns true.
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

// servesRequests reports whether requests may be forwarded to the peer. A process that restarts after a crash owns its
// slots at once, but until it is active it may not know the other regions, and would reject requests that a ready node
// accepts.
func (p *peer) servesRequests() bool { return p.available() && p.info.State != Joining }

// forwardTargets returns the peers to which a request in a slot may be forwarded, in order of preference. These are the
// owners that serve requests and have a correct clock. If this node's clock is skewed, suitable non-owners follow. own
// is true, and no peers are returned, if this node owns the slot and its clock is correct.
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

// recordForward counts the outcome of forwarding a request. If no owner responded, this node will serve the request, so
// it starts a handover of the slot.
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
