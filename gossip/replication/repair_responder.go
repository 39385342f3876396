package replication

import (
	"context"

	"cartd/internal/base/slots"
)

// answerRoot answers the opening of a session. Of two that are opened from both sides, the one of the
// smaller start id goes on, and the other side opens its own again after that, if it still needs one.
func (c *Core) handleRoot(p *peer, it *item) {
	seeded := slotSet(c.o.Carts.Seeded())
	both, pushOnly, unindexed, _ := decodeSlots(it.body) // it is valid
	about, asked := both.or(&pushOnly), both.or(&unindexed)
	c.mu.Lock()
	p.setUnindexed(&asked, &unindexed)
	accepted := about.and(&c.placement.own)
	if p.region != nil { // which has another database
		accepted = accepted.and(&seeded)
	}
	if accepted.empty() || p.session != nil && c.o.Self.Start < p.start {
		if uncovered := c.uncoveredLocked(p); !uncovered.empty() {
			p.repairAt = c.o.Now()
		}
		c.sendItemLocked(p, item{kind: kindLater, n: it.n})
		c.mu.Unlock()
		return
	}
	p.session = nil
	p.serving, p.served = it.n, c.o.Now()
	p.skippedBefore, p.skipped = p.skipped, false
	compared := accepted.and(&seeded)
	compared = compared.without(&unindexed)
	p.compared, p.receiving = compared.and(&both), accepted
	c.mu.Unlock()

	digests := c.o.Carts.Digests()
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

// answerListing says of each cart that differs what is here, or pulls it.
func (c *Core) handleListing(ctx context.Context, p *peer, it *item) {
	reply := item{kind: kindListed, n: it.n}
	if !c.ownsSlot(slots.Of(it.id)) { // any more
		reply.m = listedFailed
		c.mu.Lock()
		defer c.mu.Unlock()
		c.sendItemLocked(p, reply)
		return
	}
	theirs := decodeListing(it.body)
	var ours []Version
	if it.m&listingPushOnly != 0 {
		ours = c.versionsOf(theirs)
	} else {
		// If there are more of ours than this, more than maxAnswer differ before the last one.
		ours = c.versions(it.id, len(theirs)+maxDifferences+1)
	}
	if it.m&listingMore != 0 {
		reply.id, reply.m = successor(theirs[len(theirs)-1].ID), listedMore
		ours = before(reply.id, ours)
	}
	differ := differences(ours, theirs)
	if len(differ) > maxDifferences {
		reply.id, reply.m = differ[maxDifferences].id, listedMore
		differ = differ[:maxDifferences]
	}
	responses := make([]item, 0, len(differ))
	for _, d := range differ {
		d.local = d.local && it.m&listingUnsaved == 0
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
	for _, about := range responses {
		if about.kind == kindPull && (it.m&listingUnsaved == 0 || !p.skippedBefore) {
			p.skipped = !c.pullLocked(p, about.id) || p.skipped
			continue
		}
		c.sendItemLocked(p, about)
	}
	p.noteListed(slots.Of(it.id), reply.m)
	c.sendItemLocked(p, reply)
}

// describe returns what to say of a cart that differs.
func (c *Core) describe(ctx context.Context, d difference) (item, error) {
	if d.local {
		vector, known, err := c.o.Carts.Vector(ctx, d.id)
		if err != nil || known {
			return item{kind: kindVector, id: d.id, body: vector}, err
		}
	}
	return item{kind: kindPull, id: d.id}, nil
}

// answerFinish ends a session of the peer.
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

// endServing ends the session of a peer, when both have what differed. The mutex is held.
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
