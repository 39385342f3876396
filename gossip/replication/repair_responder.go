package replication

import (
	"context"

	"cartd/internal/base/slots"
)

// handleRoot responds to the first message of a session that p opened. If both nodes have opened a session, the one
// opened by the smaller start id continues. The other node opens a new session afterward if it still needs one.
func (c *Core) handleRoot(p *peer, it *item) {
	onlyUnsaved := it.kind == kindUnsavedRoot
	seeded := c.comparableSlots(onlyUnsaved)
	both, pushOnly, unindexed, _ := decodeSlots(it.body) // validated when the frame was read
	about, asked := both.or(&pushOnly), both.or(&unindexed)
	c.mu.Lock()
	p.setUnindexed(&asked, &unindexed)
	accepted := about.and(&c.placement.own)
	if p.region != nil { // a remote region has its own database, so accept only indexed slots
		accepted = accepted.and(&seeded)
	}
	if onlyUnsaved && p.region != nil { // the opener suspects a loss that this region may not have noticed
		p.region.needPull()
	}
	if !c.acceptsSessionLocked(p, &accepted, onlyUnsaved) {
		if uncovered := c.uncoveredLocked(p); !uncovered.empty() {
			p.repairAt = c.o.Now()
		}
		c.sendItemLocked(p, item{kind: kindLater, n: it.n})
		c.mu.Unlock()
		return
	}
	p.session = nil
	p.serving = it.n
	p.servesUnsaved = onlyUnsaved
	p.served = c.o.Now()
	p.skippedBefore = p.skipped
	p.skipped = false
	compared := accepted.and(&seeded)
	compared = compared.without(&unindexed)
	p.compared = compared.and(&both)
	p.receiving = accepted
	c.mu.Unlock()

	digests := c.digests(onlyUnsaved)
	equal := compared == about && root(digests, &compared) == it.m

	c.mu.Lock()
	defer c.mu.Unlock()
	if equal {
		c.endServingLocked(p, it.n)
		c.sendItemLocked(p, item{kind: kindEqual, n: it.n})
		return
	}
	uncompared := accepted.without(&compared)
	c.sendItemLocked(p, item{kind: kindDigests, n: it.n, body: encodeDigests(digests, &compared, &uncompared)})
}

// acceptsSessionLocked reports whether this node serves the session that p has opened for the accepted slots.
func (c *Core) acceptsSessionLocked(p *peer, accepted *slotSet, onlyUnsaved bool) bool {
	if accepted.empty() {
		return false
	}
	usesLog := c.usesLogLocked() // may abandon p.session
	ownSessionWins := p.session != nil && c.o.Self.Start < p.start
	return onlyUnsaved == usesLog && !ownSessionWins
}

// handleListing compares the opener's listing with this node's carts. For each cart that differs, it sends its own
// version vector or pulls the cart. It ends the response with a kindListed item.
func (c *Core) handleListing(ctx context.Context, p *peer, it *item) {
	owned := c.ownsSlot(slots.Of(it.id))
	c.mu.Lock()
	onlyUnsaved := p.servesUnsaved
	if !owned { // ownership changed during the session
		c.sendItemLocked(p, item{kind: kindListed, n: it.n, m: listedFailed})
	}
	c.mu.Unlock()
	switch {
	case !owned:
	case onlyUnsaved:
		c.handleUnsavedListing(p, it)
	default:
		c.handleFullListing(ctx, p, it)
	}
}

// handleFullListing is handleListing for a session that covers all carts.
func (c *Core) handleFullListing(ctx context.Context, p *peer, it *item) {
	theirs := decodeListing(it.body)
	var ours []Version
	if it.m&listingPushOnly != 0 {
		ours = c.versionsOf(theirs)
	} else {
		// This limit suffices: if there are more local carts, more than maxDifferences of them differ before the limit
		// is reached.
		ours = c.versions(it.id, len(theirs)+maxDifferences+1)
	}
	differ, reply := answerListing(it, ours, theirs)
	listsUnsaved := it.m&listingUnsaved != 0
	responses := make([]item, 0, len(differ))
	for _, d := range differ {
		d.local = d.local && !listsUnsaved
		about, err := c.describe(ctx, d)
		if err != nil {
			reply.m |= listedFailed
			continue
		}
		responses = append(responses, about)
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	p.served = c.o.Now()
	mustNotSkip := listsUnsaved && p.skippedBefore // see repair_pull.go
	for _, about := range responses {
		if about.kind != kindPull || mustNotSkip {
			c.sendItemLocked(p, about)
			continue
		}
		if asked := c.pullLocked(p, about.id); !asked {
			p.skipped = true
		}
	}
	p.noteListed(slots.Of(it.id), reply.m)
	c.sendItemLocked(p, reply)
}

// answerListing returns up to maxDifferences carts that differ within the range of a listing, and the item that ends the
// response. theirs are the listed versions.
func answerListing(listing *item, ours, theirs []Version) (differ []difference, reply item) {
	reply = item{kind: kindListed, n: listing.n}
	if listing.m&listingMore != 0 {
		reply.id, reply.m = successor(theirs[len(theirs)-1].ID), listedMore
		ours = before(reply.id, ours)
	}
	differ = differences(ours, theirs)
	if len(differ) > maxDifferences {
		reply.id, reply.m = differ[maxDifferences].id, listedMore
		differ = differ[:maxDifferences]
	}
	return differ, reply
}

// describe returns the response for a cart that differs: its version vector if d.local is set and the cart still
// exists, or else a pull.
func (c *Core) describe(ctx context.Context, d difference) (item, error) {
	if d.local {
		vector, known, err := c.o.Carts.Vector(ctx, d.id)
		if err != nil || known {
			return item{kind: kindVector, id: d.id, body: vector}, err
		}
	}
	return item{kind: kindPull, id: d.id}, nil
}

// handleFinish ends the session that p opened, and replies whether differences may remain.
func (c *Core) handleFinish(p *peer, it *item) {
	c.mu.Lock()
	defer c.mu.Unlock()
	failed := it.m == 1 || p.serving != it.n || p.skipped
	if failed {
		p.serving = 0
	} else {
		c.endServingLocked(p, it.n)
	}
	if p.skipped {
		p.compareAgain()
	}
	c.sendItemLocked(p, item{kind: kindFinished, n: it.n, m: flag(failed)})
}

// endServingLocked records that p's session with the given number has resolved all differences, unless the session was
// invalidated meanwhile. It marks p as in sync if the session compared all shared slots.
func (c *Core) endServingLocked(p *peer, number uint64) {
	if p.serving != number {
		return
	}
	p.serving = 0
	p.unsavedReceived = p.unsavedReceived.or(&p.receiving)
	if uncompared := p.shared.without(&p.compared); uncompared.empty() {
		c.markInSyncLocked(p)
	}
}
