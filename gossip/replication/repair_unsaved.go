package replication

import (
	"bytes"
	"context"
	"slices"
)

// While the change log is used, a session begins with kindUnsavedRoot, and its digests and listings cover only the carts
// with unsaved changes. It has no vectors, so it loads no carts and works during a database outage. The responder pulls
// each listed cart that it has in another version or not at all, and pushes its own unsaved carts that differ. Either
// side sends only what is still unsaved, because the rest is in the log by then.

// digests returns the digests for a session that covers all carts, or only the unsaved ones.
func (c *Core) digests(onlyUnsaved bool) *[Slots]uint64 {
	if onlyUnsaved {
		return c.o.Log.UnsavedDigests()
	}
	return c.o.Carts.Digests()
}

// comparableSlots returns the slots in which such a session can compare this node's carts.
func (c *Core) comparableSlots(onlyUnsaved bool) slotSet {
	if onlyUnsaved {
		return allSlots
	}
	return c.o.Carts.Seeded()
}

// compareIfOverdueLocked requests a routine session with p, but only if this node has changes that the log should have
// shown by now.
func (c *Core) compareIfOverdueLocked(p *peer) {
	c.o.Spawn(0, func(context.Context) {
		if c.o.Log.Overdue() {
			c.mu.Lock()
			defer c.mu.Unlock()
			p.compareAgain()
		}
	})
}

// handleUnsavedListing is handleListing for a session that covers only unsaved changes.
func (c *Core) handleUnsavedListing(p *peer, it *item) {
	theirs := decodeListing(it.body)
	var unsaved []Version
	if it.m&listingPushOnly == 0 {
		unsaved = c.unsavedVersions(it.id, len(theirs)+maxDifferences+1)
	}
	ours := slices.DeleteFunc(c.versionsOf(theirs), func(v Version) bool { return lists(unsaved, v.ID) })
	ours = append(ours, unsaved...)
	slices.SortFunc(ours, func(a, b Version) int { return bytes.Compare(a.ID[:], b.ID[:]) })
	differ, reply := answerListing(it, ours, theirs)

	c.mu.Lock()
	defer c.mu.Unlock()
	p.served = c.o.Now()
	for _, d := range differ {
		if lists(theirs, d.id) { // each peer may have other changes, so it is asked even if another one was
			c.sendItemLocked(p, item{kind: kindPull, id: d.id})
		}
		if lists(unsaved, d.id) {
			c.queueLocked(p, d.id, pushUnsaved)
		}
	}
	c.sendItemLocked(p, reply)
}

// lists reports whether the sorted versions include a cart.
func lists(versions []Version, id [16]byte) bool {
	i := len(before(id, versions))
	return i < len(versions) && versions[i].ID == id
}
