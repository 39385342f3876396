package replication

import (
	"context"
	"slices"
	"time"
)

// If every node's store keeps a change log, saved changes need no repair sessions. A node finds those of its own region
// in the log, and each region's coordinator pulls those of the other regions from their logs; see region_query.go.
// Sessions then cover only unsaved changes; see repair_unsaved.go.

const (
	// wireChangeLog is the first wire version whose nodes write a change log. Saved records can have an earlier one, and so can
	// a member that is too old to link with, but writes to the same store.
	wireChangeLog = 4
	// logTopic is in the bulletin of a process that has a change log, and of a region whose processes all do.
	logTopic = "cartd change log"
	// indexTopic is in the bulletin of a process or region that knows of a node without a log. Its neighbors then use the
	// index too, even if they know better, because repair between two nodes needs the same kind on both.
	indexTopic = "cartd needs index"
	// unreadableTopic is in the bulletin of a process that cannot read its log, and of a region whose processes all cannot.
	unreadableTopic = "cartd log unreadable"
)

// LogCarts is the part of a node's carts that replication needs if their store keeps a change log.
type LogCarts interface {
	// UnsavedDigests is like [Carts.Digests] for the carts that [Carts.EachUnsaved] yields.
	UnsavedDigests() *[Slots]uint64

	// UnsavedDurable is like [Carts.Unsaved], but leaves out the changes that are not durable.
	UnsavedDurable(id [16]byte) (payloads [][]byte)

	// Overdue reports whether there are changes that should have been saved by now.
	Overdue() bool

	// Repaired reports that a peer has sent all its unsaved changes, so the rest of what was lost is in a log.
	Repaired()

	// Answer returns the response to a request that a remote region passed to [Core.QueryRegion].
	Answer(ctx context.Context, request []byte) (response []byte, err error)
}

// pullState tracks whether the coordinator has pulled a remote region's saved changes.
type pullState struct {
	pullLosses uint64 // counts the events after which changes from the region may be missing
	pulled     bool   // this node coordinates, and has pulled everything that was saved before the last of them

	// pulledSinceCut is set if the coordinator has caught up since the region was last unreachable while it could save changes.
	pulledSinceCut bool
}

// needPull records that changes from the region may be missing until the next pull.
func (s *pullState) needPull() {
	s.pullLosses++
	s.pulled = false
}

// UsesLog reports whether this node has [CoreOptions.Log], and no node of any region is known to lack it.
func (c *Core) UsesLog() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.usesLogLocked()
}

// usesLogLocked updates c.usesLog and returns it. After a change, no earlier session counts, because it covered the wrong
// carts.
func (c *Core) usesLogLocked() bool {
	allLog := c.localLogLocked() && c.remoteLogsLocked()
	if allLog != c.allLog {
		c.allLog = allLog
		c.advertiseAt = c.o.Now()
	}
	uses := allLog && !c.indexRequestedLocked()
	if uses == c.usesLog {
		return uses
	}
	c.usesLog = uses
	c.o.Spawn(0, func(ctx context.Context) {
		if uses {
			c.o.Logger.InfoContext(ctx, "gossip: all nodes have a change log; repair compares only what has changed")
		} else {
			c.o.Logger.InfoContext(ctx, "gossip: a node has no change log; repair compares all stored carts")
		}
	})
	for p := range c.repairPeersLocked {
		c.abandonSessionsLocked(p)
		c.markNeedsSyncLocked(p, "the kind of repair has changed")
		p.compareSoon(c.o.Self.Start, c.o.Now())
	}
	for _, r := range c.regions {
		r.needPull()
	}
	return uses
}

// indexRequestedLocked reports whether a linked peer or a reachable region announces indexTopic.
func (c *Core) indexRequestedLocked() bool {
	return slices.ContainsFunc(c.peers, func(p *peer) bool { return p.up && p.bulletin.has(indexTopic) }) ||
		slices.ContainsFunc(c.regions, func(r *region) bool { return r.reachable() && r.bulletin.has(indexTopic) })
}

// localLogLocked reports whether no process of this region is known to lack a change log.
func (c *Core) localLogLocked() bool {
	return c.o.Log != nil && !slices.ContainsFunc(c.peers, func(p *peer) bool {
		return lacksLog(p.maxWire(), p.bulletin) && c.isRelevantLocked(p)
	})
}

// remoteLogsLocked reports whether no remote region is known to lack a change log. Mere ignorance must not count, or every
// start would begin to index the store.
func (c *Core) remoteLogsLocked() bool {
	for _, r := range c.onlyRecalledLocked() {
		if lacksLog(r.Wire, bulletin{r.Announced, r.Announcements}) {
			return false
		}
	}
	for _, r := range c.regions {
		if r.forgotten() {
			continue
		}
		record := c.recalledRecordLocked(r)
		board := r.bulletin
		if !board.known {
			board = bulletin{record.Announced, record.Announcements}
		}
		isItsBridge := func(p *peer) bool { return p.info.Region == r.name }
		wireKnown := r.wire != 0 || record.Wire != 0 || slices.ContainsFunc(c.remoteBridges, isItsBridge)
		if wireKnown && lacksLog(c.regionWireLocked(r), board) {
			return false
		}
	}
	return true
}

// lacksLog reports whether a process or region with the given wire version and bulletin is known to have no change log.
func lacksLog(wire uint64, b bulletin) bool {
	if wire < wireChangeLog {
		return true
	}
	return b.known && !b.has(logTopic)
}

func (b bulletin) has(topic string) bool {
	return slices.ContainsFunc(b.entries, func(a Announcement) bool { return a.Topic == topic })
}

// with returns b with a single announcement of topic if present is set, and otherwise with none.
func (b bulletin) with(topic string, present bool) bulletin {
	b.entries = slices.DeleteFunc(b.entries, func(a Announcement) bool { return a.Topic == topic })
	if present {
		b.entries = append(b.entries, Announcement{Topic: topic})
	}
	return b
}

// withLogLocked returns b with the announcements of a process or region that has a change log or not.
func (c *Core) withLogLocked(b bulletin, hasLog bool) bulletin {
	return b.with(logTopic, hasLog).with(indexTopic, hasLog && !c.allLog)
}

// SetLogReadable sets whether this node can read its change log. If it cannot, it leaves the coordinator's work to a
// node that can.
func (c *Core) SetLogReadable(readable bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.logUnreadable == readable {
		c.logUnreadable = !readable
		c.claimLocked(c.neededClaimLocked())
		c.advertiseAt = c.o.Now()
	}
}

// regionLacksDatabaseLocked reports whether neither this node nor any linked peer can read the log.
func (c *Core) regionLacksDatabaseLocked() bool {
	canRead := func(p *peer) bool { return p.up && !p.bulletin.has(unreadableTopic) }
	return c.logUnreadable && !slices.ContainsFunc(c.peers, canRead)
}

// Coordinates reports whether this node does the work that is needed once per region. Two nodes may briefly both believe
// so.
func (c *Core) Coordinates() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.coordinatesLocked()
}

func (c *Core) coordinatesLocked() bool {
	p, found := c.coordinatorLocked()
	return found && p == nil
}

// coordinatorLocked returns the first live owner of slot 0 that can read its log or, if none can, the first live one. The
// result is nil for this node.
func (c *Core) coordinatorLocked() (coordinator *peer, found bool) {
	at := &c.placement
	for _, i := range at.of(0) {
		p := at.sites[i].peer
		if p != nil && !p.available() {
			continue
		}
		unreadable := c.logUnreadable
		if p != nil {
			unreadable = p.bulletin.has(unreadableTopic)
		}
		if !unreadable {
			return p, true
		}
		if !found {
			coordinator, found = p, true
		}
	}
	return coordinator, found
}

// RemoteRegions returns the sorted names of the known remote regions that are not forgotten.
func (c *Core) RemoteRegions() (names []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, r := range c.regions {
		if !r.forgotten() {
			names = append(names, r.name)
		}
	}
	return names
}

// Losses returns a count that grows whenever changes from a region may have been lost, and whether it is reachable.
func (c *Core) Losses(region string) (losses uint64, reachable bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	r := c.regionLocked(regionHash(region))
	if r == nil {
		return 0, false
	}
	return r.pullLosses, r.reachable()
}

// Pulled records the coordinator's progress with a region. The first slots have been compared with it in full. current
// means that the store has everything that the region had saved after [Core.Losses] returned losses.
func (c *Core) Pulled(region string, losses uint64, slots int, current bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	r := c.regionLocked(regionHash(region))
	if r == nil || r.forgotten() {
		return
	}
	r.pulled = current && losses == r.pullLosses
	found := regionState{epoch: r.epoch}
	for slot := range min(slots, Slots) {
		found.filled.add(slot)
	}
	c.mergeStateLocked(r, &found)
}

// reviewPullLocked reports whether this node coordinates and has yet to pull from r.
func (c *Core) reviewPullLocked(r *region) (wanted bool) {
	if !c.coordinatesLocked() && r.pulled { // so that it pulls again before it next vouches for the region
		r.needPull()
	}
	return c.usesLog && c.coordinatesLocked() && !r.pulled
}

// reviewCutLocked updates r.pulledSinceCut.
func (c *Core) reviewCutLocked(r *region, now time.Time) {
	settled := !now.Before(r.settlesAt) // until then, the coordinator's advert may be out of date
	switch {
	case r.lacksDatabase():
	case !r.reachable():
		r.pulledSinceCut = false
	case settled && !c.unpulledLocked(r):
		r.pulledSinceCut = true
	}
}

// unpulledLocked reports whether this region's store may lack changes that r has saved, according to the coordinator.
func (c *Core) unpulledLocked(r *region) bool {
	if !c.usesLog {
		return false
	}
	p, found := c.coordinatorLocked()
	switch {
	case !found:
		return true
	case p == nil: // this node coordinates
		return !r.pulled
	}
	return slices.Contains(r.peersBehind, p)
}

// noteDropLocked records that a change from r has arrived in this region, but was not kept. Without the log, a routine
// session finds it.
func (c *Core) noteDropLocked(r *region, scope lossScope) {
	if c.usesLog {
		c.noteLossLocked(r, scope)
	}
}

// compareSurvivorsLocked schedules repair with all other processes after a peer was lost. Its last changes may have
// reached only some of them, and may stay unsaved for long during an outage.
func (c *Core) compareSurvivorsLocked() {
	if !c.usesLog {
		return
	}
	for p := range c.repairPeersLocked {
		if p.up && !p.shared.empty() {
			p.compareSoon(c.o.Self.Start, c.o.Now())
		}
	}
}
