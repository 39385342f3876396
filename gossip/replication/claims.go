package replication

import (
	"slices"
	"time"

	"cartd/internal/base/slots"
)

// A node's claim is the set of slots in which it may have carts: those that it owns or is handing over, in its own view. It
// sends the claim to its peers, so that their fetches can skip it for other slots.
//
// A claim that is too large costs frames, but one that is too small can make a cart appear not to exist. So a node claims all
// slots as soon as it may hold a change in place of the owners, and narrows the claim only at a periodic review. That also
// limits how often claims are sent. A non-owner's own write waits for the review, because the owners get it directly.

const (
	// claimReviewEvery is also the least time for which a slot stays claimed. By then, a peer has either received the claims of
	// the slot's new holders or lost its links with them.
	claimReviewEvery = deadAfter

	// claimValidFor is how long a silent peer's claim counts. After a missed heartbeat, a newer claim may be stuck on the link.
	claimValidFor = heartbeatEvery + heartbeatEvery/4
)

// ownClaim is this node's claim.
type ownClaim struct {
	slots    slotSet
	recent   slotSet // the slots that were needed at the last review or since
	reviewAt time.Time
}

// linkClaims is the exchange of claims on the current link with a peer.
type linkClaims struct {
	unclaimed slotSet // the complement of the peer's claim, so that a new link starts with all slots claimed
	claimSent bool    // this node's current claim has been queued for the peer
}

// neededClaimLocked returns the slots in which this node may have carts now. A draining node creates carts in any slot. Without
// the database, a node keeps the carts of slots that it has released.
func (c *Core) neededClaimLocked() slotSet {
	if c.draining || c.logUnreadable {
		return allSlots
	}
	return c.placement.own.or(&c.handover.slots)
}

// claimLocked makes sure that the claim includes the needed slots.
func (c *Core) claimLocked(needed slotSet) {
	c.claim.recent = c.claim.recent.or(&needed)
	if more := needed.without(&c.claim.slots); !more.empty() {
		c.setClaimLocked(allSlots)
	}
}

// claimSlotLocked is claimLocked for one slot.
func (c *Core) claimSlotLocked(slot int) {
	c.claim.recent.add(slot)
	if !c.claim.slots.has(slot) {
		c.setClaimLocked(allSlots)
	}
}

// claimCart is claimSlotLocked for the slot of a cart.
func (c *Core) claimCart(id [16]byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.claimSlotLocked(slots.Of(id))
}

// reviewClaimLocked brings the claim up to date if that is due, and sends it to the peers that lack it.
func (c *Core) reviewClaimLocked(now time.Time) {
	if !now.Before(c.claim.reviewAt) {
		needed := c.neededClaimLocked()
		c.setClaimLocked(needed.or(&c.claim.recent))
		c.claim.recent = needed
		c.claim.reviewAt = now.Add(claimReviewEvery)
	}
	c.sendClaimLocked()
}

func (c *Core) setClaimLocked(claim slotSet) {
	if claim == c.claim.slots {
		return
	}
	c.claim.slots = claim
	for _, p := range c.peers {
		p.claimSent = false
	}
	c.sendClaimLocked()
}

func (c *Core) sendClaimLocked() {
	for _, p := range c.peers {
		if p.up && !p.claimSent {
			p.claimSent = true
			c.sendItemLocked(p, item{kind: kindClaim, body: c.claim.slots.append(nil)})
		}
	}
}

func decodeClaim(body []byte) (slotSet, error) {
	r := newReader(body)
	claim := r.slots()
	r.End()
	return claim, r.Err()
}

// setClaim records the peer's claim. The Core's mutex must be held.
func (p *peer) setClaim(body []byte) {
	claim, _ := decodeClaim(body) // validated when the frame was read
	p.unclaimed = allSlots.without(&claim)
}

// trustsClaimsLocked reports whether a fetch in a slot may skip any peer.
func (c *Core) trustsClaimsLocked(slot int) bool {
	isMissingOwner := func(p *peer) bool { return p.owns.has(slot) && !p.servesRequests() }
	return !c.logUnreadable && !slices.ContainsFunc(c.peers, isMissingOwner)
}

// mayHold reports whether a linked peer may have carts in a slot.
func (p *peer) mayHold(slot int, now time.Time) bool {
	unsure := p.leaving() || now.Sub(p.heard) > claimValidFor
	return unsure || p.owns.has(slot) || !p.unclaimed.has(slot)
}
