package replication

import (
	"context"
	"slices"
	"time"
)

// Repair makes the carts of two nodes equal, whatever was lost between them. One node opens a session:
//
//	opener                         other
//	root: slots, and a hash of their digests →
//	                             ← equal, and that was it; or later; or the digests of those it takes part with
//	listings of slots that differ →
//	                             ← vectors of the carts it has in another version, or alone
//	                             ← pull of those it lacks; listed
//	pull of the carts it is behind in →
//	states of those it is ahead in, or that are pulled →
//	                             ← states of those that are pulled
//	… the next listings …
//	finish →
//	                             ← finished
//
// Nobody takes the next step while it has a state to push, and what is on the link stays in order.
// So who has got finish, or finished, has got all that the other had when the digests were taken, but
// for carts that one of them could not load, or that a third node is about to send (see repair_pull.go), which
// both items tell; and neither has more than a few hundred states under way, however many carts differ.
//
// A session is about the slots that both own, and those that the opener hands over to the other. Of the latter only what
// the opener has is compared, and nothing goes back. The other leaves out what it does not own, as far as it knows;
// then neither takes the other for in sync, and the opener tries again. So it is where one of the two cannot tell of
// a slot: there the opener gives what the database lacks. See outage.go.
//
// The other remembers nothing of a session but its number and the slots that both own. The opener gives one up when
// nothing is heard of it for a while, when the link goes down, or when its own outbox overflows; what comes of
// it later does no harm.
const (
	repairEvery         = time.Second      // between sessions, when there is a reason for one
	routineEvery        = 10 * time.Second // between sessions, when there is none
	localSessionTimeout = 10 * time.Second // after the last message of a session

	maxRound       = 256 << 10 // bytes of listings that are not answered
	roundSlots     = 64        // listings that are not answered
	maxListing     = 4096      // carts in a listing
	maxDifferences = 256       // carts in the answer to a listing
	stateWindow    = 1 << 20   // bytes in the outbox beyond which no state is added
)

// repair is the part of a peer that repair is about.
type repair struct {
	// needsSync is set when something may have been lost, and cleared when a session that began
	// later has dealt with every difference.
	needsSync bool
	compare   bool      // a session is wanted, since the link came up
	repairAt  time.Time // not before then
	routineAt time.Time // routineEvery after this node opened the last one

	session       *session  // that this node opened; or nil
	serving       uint64    // the session of the peer that began after needsSync was set last; or 0
	compared      slotSet   // slots that it compares, of those that both own
	served        time.Time // the last message of a session of the peer
	skipped       bool      // that session left out carts that another peer is about to send
	skippedBefore bool      // the one before it did
	stateAt       time.Time // when the peer sent a whole cart last

	// pushes are carts whose state the peer is to get. A cart is in inPushes while it is there.
	pushes   fifo[[16]byte]
	inPushes map[[16]byte]struct{}
	pushing  bool // a job is at it

	steps    fifo[func(context.Context)] // to be done when no state waits to be pushed
	stepping bool                        // a job is at the last one

	// unloadable is set when a session failed since a cart cannot be loaded: what is handed over to the peer is then given
	// without that.
	unloadable bool

	queued int // bytes of items that wait for their job
}

// Synced reports whether no live peer may lack, or have, what this node has, or lacks, for any other
// reason than that it is under way.
func (c *Core) Synced() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !slices.ContainsFunc(c.peers, func(p *peer) bool { return p.up && p.needsSync })
}

// needSync notes that something may have been lost on the way to a peer. One that owns nothing of what this node
// owns needs no sync. The mutex is held.
func (c *Core) markNeedsSyncLocked(p *peer, reason string) {
	needed := !p.shared.empty()
	if needed && !p.needsSync {
		name := p.info.Name
		c.o.Spawn(p.start, func(ctx context.Context) {
			c.o.Logger.InfoContext(ctx, "gossip: peer needs sync; scheduling repair", "peer", name, "reason", reason)
		})
	}
	p.needsSync = needed
	p.serving = 0
	p.unsavedSent = slotSet{}
	if p.session != nil {
		p.session.failed, p.session.gaps = true, true
	}
}

// inSync notes that a session has dealt with every difference. The mutex is held.
func (c *Core) markInSyncLocked(p *peer) {
	if p.needsSync {
		name := p.info.Name
		c.o.Spawn(p.start, func(ctx context.Context) {
			c.o.Logger.InfoContext(ctx, "gossip: repair complete; peer is in sync", "peer", name)
		})
	}
	p.needsSync, p.compare = false, false
	p.fillProgress = fillProgress{}
}

// compareSoon wants a session of this node, of start id self, with the peer: here at once, or there, and here later.
func (p *peer) compareSoon(self uint64, now time.Time) {
	p.compare = true
	p.repairAt = now
	if p.start < self {
		p.repairAt = now.Add(repairEvery)
	}
}

// startRepairs opens the sessions that are due and gives up those that are stuck. The mutex is held.
func (c *Core) startRepairsLocked(now time.Time) {
	for p := range c.repairPeersLocked {
		if p.session != nil && p.waited(p.session.activeAt, now) > p.sessionTimeout() {
			c.closeSessionLocked(p, now)
		}
		if p.mayOpen(now) && c.wantsSessionLocked(p, now) {
			c.openSessionLocked(p, now)
		}
		if p.region != nil {
			c.startPushingLocked(p) // there may be room now in the outbox that it goes by
		}
	}
	if now.Before(c.repairAt) {
		return
	}
	c.repairAt = now.Add(repairEvery)
	c.forgetPullsLocked(now)
	routine := !now.Before(c.routineAt)
	var idle []*peer
	for _, p := range c.peers {
		if (routine || now.Sub(p.exchanged) >= repairEvery) && !p.shared.empty() && p.mayOpen(now) {
			idle = append(idle, p)
		}
	}
	if len(idle) == 0 {
		return
	}
	if routine {
		c.routineAt = now.Add(routineEvery)
	}
	// In turn, which bounds how long a difference lasts that nobody knows of.
	c.openSessionLocked(slices.MinFunc(idle, func(a, b *peer) int { return a.routineAt.Compare(b.routineAt) }), now)
}

// wantsSession reports whether there is a reason for a session with the peer. The mutex is held.
func (c *Core) wantsSessionLocked(p *peer, now time.Time) bool {
	if p.needsSync || p.compare || c.routineDueLocked(p, now) {
		return true
	}
	if p.region != nil { // nothing is handed over to it
		return false
	}
	pending, uncovered := c.toHandOverLocked(p), c.uncoveredLocked(p)
	return !pending.empty() || !uncovered.empty()
}

// mayOpen reports whether there is a link with the peer and no session on it, and there was none just now.
func (p *peer) mayOpen(now time.Time) bool {
	serving := p.serving != 0 && p.waited(p.served, now) <= p.sessionTimeout()
	return p.up && p.session == nil && !serving && !now.Before(p.repairAt)
}

// sessionTimeout is how long a session lasts after the last message of it.
func (p *peer) sessionTimeout() time.Duration {
	if p.region != nil {
		return remoteSessionTimeout
	}
	return localSessionTimeout
}

// abandonSessions gives up all sessions with a peer, since some of what belongs to them is lost; the peer is
// told so while the link is up. The mutex is held.
func (c *Core) abandonSessionsLocked(p *peer) {
	now := c.o.Now()
	if p.session != nil {
		c.closeSessionLocked(p, now)
	}
	serving := p.serving
	p.serving = 0
	p.steps.drop(p.steps.len())
	if p.up && serving != 0 {
		c.sendItemLocked(p, item{kind: kindLater, n: serving})
	}
}

// takeRepair takes an item of repair, in a job.
func (c *Core) handleRepair(ctx context.Context, p *peer, it *item) {
	switch it.kind {
	case kindRoot:
		c.handleRoot(p, it)
	case kindDigests:
		c.handleDigests(p, it)
	case kindVector:
		c.handleVector(ctx, p, it)
	case kindFetch:
		c.serveRemoteFetch(ctx, p, it)
	default:
		c.mu.Lock()
		defer c.mu.Unlock()
		c.handleControlLocked(p, it)
	}
}

// takeControl takes an item of repair that needs no cart, or not yet. The mutex is held.
func (c *Core) handleControlLocked(p *peer, it *item) {
	switch it.kind {
	case kindPull:
		c.queuePushLocked(p, it.id)
		return
	case kindListing:
		if p.steps.len() > roundSlots { // no session has so many
			p.counters.Dropped++
			return
		}
		c.queueStepLocked(p, func(ctx context.Context) { c.handleListing(ctx, p, it) })
		return
	case kindFinish:
		c.queueStepLocked(p, func(context.Context) { c.handleFinish(p, it) })
		return
	}
	s := c.sessionLocked(p, it.n)
	if s == nil {
		return
	}
	switch it.kind {
	case kindEqual:
		p.counters.RepairsEqual++
		s.received = s.shared
		about := s.shared.or(&s.pushOnly)
		p.setUnindexed(&about, &slotSet{}) // it has compared all of them
		c.completeSessionLocked(p, s.activeAt)
	case kindLater:
		c.closeSessionLocked(p, s.activeAt)
	case kindListed:
		c.handleListedLocked(p, s, it)
	case kindFinished:
		s.failed = s.failed || it.m == 1
		if !s.failed {
			p.counters.RepairsDone++
		}
		c.completeSessionLocked(p, s.activeAt)
	}
}

// repairPeers calls yield with all peers that repair deals with.
func (c *Core) repairPeersLocked(yield func(*peer) bool) {
	for _, p := range c.peers {
		if !yield(p) {
			return
		}
	}
	for _, r := range c.regions {
		for _, p := range r.remotes {
			if !yield(p) {
				return
			}
		}
	}
}

// routineDue reports whether a session with a remote peer is due, though there is no reason for one. One of both
// sides opens it. The mutex is held.
func (c *Core) routineDueLocked(p *peer, now time.Time) bool {
	return p.region != nil && !p.shared.empty() && c.o.Self.Start < p.start && !now.Before(p.routineAt)
}
