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
// The caller must serve a request that was already forwarded without calling Forward.
func (c *Core) Forward(id [16]byte, try func(owner Member) (answered bool)) (here bool) {
	slot := slots.Of(id)
	owners, own := c.forwardTargets(make([]Member, 0, maxTries), slot)
	if own {
		return true
	}
	unanswered := 0
	for _, owner := range owners[:min(len(owners), maxTries)] {
		if try(owner) {
			c.recordForward(unanswered)
			return false
		}
		unanswered++
	}
	c.recordTakeover(slot, unanswered)
	return true
}

// servesRequests reports whether requests may be forwarded to the peer. A process that restarts after a crash owns its
// slots at once, but until it is active it may not know the other regions, and would reject requests that a ready node
// accepts.
func (p *peer) servesRequests() bool { return p.available() && p.info.State != Joining }

// forwardTargets appends the peers to which a request in a slot may be forwarded, in order of preference. These are the
// owners that serve requests and have a correct clock. If this node's clock is skewed, suitable non-owners follow. own
// is true, and no peers are returned, if this node owns the slot and its clock is correct.
func (c *Core) forwardTargets(owners []Member, slot int) (_ []Member, own bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	at := &c.placement
	clocks := c.checkClocksLocked()
	if at.own.has(slot) && !clocks.selfSkewed() {
		return nil, true
	}
	suitable := func(p *peer) bool { return p.servesRequests() && !clocks.peerSkewed(p) }
	var withoutDatabase []Member // they could not tell that a cart does not exist yet
	for _, i := range at.of(slot) {
		switch p := at.sites[i].peer; {
		case p == nil || !suitable(p):
		case p.bulletin.has(unreadableTopic):
			withoutDatabase = append(withoutDatabase, p.info)
		default:
			owners = append(owners, p.info)
		}
	}
	owners = append(owners, withoutDatabase...)
	if clocks.selfSkewed() {
		for _, s := range c.sparesLocked(slot) {
			if suitable(s.peer) {
				owners = append(owners, s.peer.info)
			}
		}
	}
	return owners, false
}

// recordForward counts a request that an owner served, and the unanswered attempts before that.
func (c *Core) recordForward(unanswered int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.forwards.unanswered += uint64(unanswered)
	c.forwards.forwarded++
}

// recordTakeover counts a request to which no owner responded. This node will serve it, so a handover of the slot starts.
func (c *Core) recordTakeover(slot, unanswered int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.forwards.unanswered += uint64(unanswered)
	c.forwards.takenOver++
	c.keepForOwnersLocked(slot)
}
