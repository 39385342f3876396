package replication

import (
	"context"
	"slices"
	"time"
)

// Repair is the anti-entropy protocol. It makes the carts of two nodes converge, regardless of which messages were
// lost. One node, the opener, starts a session with the other, the responder:
//
//	opener                           responder
//	root: slots, and a hash of their digests →
//	                               ← equal (done), later (retry), or the digests of the accepted slots
//	listings of the slots that differ →
//	                               ← vectors of the carts that differ or that only it has
//	                               ← pulls of the carts that it is missing, then listed
//	pulls of the carts in which it is behind →
//	states of the carts in which it is ahead, or that were pulled →
//	                               ← states of the carts that were pulled
//	… further rounds of listings …
//	finish →
//	                               ← finished
//
// Neither side takes its next step while it has states to push, and the link preserves order. A node that receives
// finish or finished therefore has everything that the other node had when the digests were computed. The exceptions
// are carts that either side could not load, and carts that a third node is about to send (see repair_pull.go); a flag
// in both messages reports these. The same rule limits each side to a few hundred outstanding states per listing,
// however many carts differ.
//
// A session covers the slots that both nodes own, and those that the opener is handing over to the responder. Slots in
// handover are push-only: only the opener's carts are compared, and no states are sent back. The responder leaves out
// slots that it does not believe it owns. In that case neither node considers the other in sync, and the opener
// retries. The same applies to slots that either node has not indexed, in which the opener sends only its unsaved
// changes. See outage.go.
//
// The responder keeps little state for a session: mainly its number and the slots that both nodes own. The opener
// abandons a session if it times out, if the link goes down or if the opener's outbox overflows. Late messages from an
// abandoned session are harmless.
const (
	repairEvery         = time.Second      // interval between sessions while there is a reason for repair
	routineEvery        = 10 * time.Second // interval between routine sessions, which run without a reason
	localSessionTimeout = 10 * time.Second // how long a session within the region may be silent

	maxRound       = 256 << 10 // maximum bytes of listings in one round
	roundSlots     = 64        // maximum listings in one round
	maxListing     = 4096      // maximum carts in one listing
	maxDifferences = 256       // maximum carts in the response to one listing
	stateWindow    = 1 << 20   // no state is pushed while this many bytes are queued or in flight to the peer
)

// repair holds the state of anti-entropy with one peer.
type repair struct {
	// needsSync is set when a change may have been lost. It is cleared when a session that began after that has
	// resolved every difference.
	needsSync bool
	compare   bool      // a session is wanted even without a known loss, for example because the link came up
	repairAt  time.Time // earliest time to open the next session
	routineAt time.Time // when the next routine session is due: routineEvery after this node last opened one

	session       *session  // the session that this node opened, or nil
	serving       uint64    // number of the peer's session, if it began after needsSync was last set; or 0
	compared      slotSet   // the shared slots that the peer's session compares
	servesUnsaved bool      // the peer's session covers only unsaved changes
	served        time.Time // when this node last handled a message of the peer's session
	skipped       bool      // the peer's session skipped carts that another peer is about to send
	skippedBefore bool      // the peer's previous session skipped such carts
	stateAt       time.Time // when the peer last sent a whole cart

	// pushes queues the carts whose states must be sent to the peer. inPushes holds the same ids, with what to
	// send.
	pushes   fifo[[16]byte]
	inPushes map[[16]byte]pushKind
	pushing  bool // a job is sending the queued states

	steps    fifo[func(context.Context)] // session steps that wait until pushes is empty
	stepping bool                        // a job is running a step

	// unloadable is set when a session failed because a cart could not be loaded. Handovers to the peer then send only
	// unsaved changes, which need no load.
	unloadable bool

	queued int // bytes of received items that are waiting to be processed in a job
}

// Synced reports whether this node is in sync with all linked peers in its region. That means that no differences are
// suspected, apart from changes in flight.
func (c *Core) Synced() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !slices.ContainsFunc(c.peers, func(p *peer) bool { return p.up && p.needsSync })
}

// markNeedsSyncLocked records that a change for p may have been lost, so that repair is required. Sessions in progress
// no longer count, because they may have missed the change. A peer that shares no slots with this node never needs
// sync.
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

// markInSyncLocked records that a repair session with p has resolved every difference.
func (c *Core) markInSyncLocked(p *peer) {
	if c.usesLog {
		c.o.Spawn(p.start, func(context.Context) { c.o.Log.Repaired() })
	}
	if p.needsSync {
		name := p.info.Name
		c.o.Spawn(p.start, func(ctx context.Context) {
			c.o.Logger.InfoContext(ctx, "gossip: repair complete; peer is in sync", "peer", name)
		})
	}
	p.needsSync, p.compare = false, false
	p.fillProgress = fillProgress{}
}

// compareSoon requests a repair session with p. self is this node's start id. The node with the smaller start id opens
// its session immediately, and the other waits for repairEvery, so that the two do not collide.
func (p *peer) compareSoon(self uint64, now time.Time) {
	p.compare = true
	p.repairAt = now
	if p.start < self {
		p.repairAt = now.Add(repairEvery)
	}
}

// startRepairsLocked abandons sessions that have timed out and opens those that are due. Once per repairEvery, it also
// opens a routine session with one peer whose link is idle. Once per routineEvery, it considers busy peers too.
func (c *Core) startRepairsLocked(now time.Time) {
	for p := range c.repairPeersLocked {
		if p.session != nil && p.waited(p.session.activeAt, now) > p.sessionTimeout() {
			c.closeSessionLocked(p, now)
		}
		if p.mayOpen(now) && c.wantsSessionLocked(p, now) {
			c.openSessionLocked(p, now)
		}
		if p.region != nil {
			c.startPushingLocked(p) // the next hop's outbox may have free capacity again
		}
	}
	if now.Before(c.repairAt) {
		return
	}
	c.repairAt = now.Add(repairEvery)
	c.forgetPullsLocked(now)
	c.startRoutineSessionLocked(now)
}

// startRoutineSessionLocked starts a routine session with one peer in this region, if any is eligible.
func (c *Core) startRoutineSessionLocked(now time.Time) {
	routine := !now.Before(c.routineAt)
	var candidates []*peer
	for _, p := range c.peers {
		idle := !c.usesLog && now.Sub(p.exchanged) >= repairEvery
		if !routine && !idle {
			continue
		}
		if !p.shared.empty() && p.mayOpen(now) {
			candidates = append(candidates, p)
		}
	}
	if len(candidates) == 0 {
		return
	}
	if routine {
		c.routineAt = now.Add(routineEvery)
	}
	// Choose peers round-robin, which bounds how long an undetected difference can last.
	p := slices.MinFunc(candidates, func(a, b *peer) int { return a.routineAt.Compare(b.routineAt) })
	if c.usesLog {
		c.compareIfOverdueLocked(p)
	} else {
		c.openSessionLocked(p, now)
	}
}

// wantsSessionLocked reports whether a repair session with p is needed: after a possible loss or a request, for a
// handover or unsaved changes, or as a routine check of a remote peer.
func (c *Core) wantsSessionLocked(p *peer, now time.Time) bool {
	if p.needsSync || p.compare {
		return true
	}
	if p.region != nil { // slots are never handed over to a remote region
		return c.routineDueLocked(p, now)
	}
	pending, uncovered := c.toHandOverLocked(p), c.uncoveredLocked(p)
	return !pending.empty() || !uncovered.empty()
}

// mayOpen reports whether this node may open a session with p now: p is up, neither side has an active session, and
// p.repairAt has passed.
func (p *peer) mayOpen(now time.Time) bool {
	serving := p.serving != 0 && p.waited(p.served, now) <= p.sessionTimeout()
	busy := p.session != nil || serving
	return p.up && !busy && !now.Before(p.repairAt)
}

// sessionTimeout returns how long a session with p may be silent before it is abandoned.
func (p *peer) sessionTimeout() time.Duration {
	if p.region != nil {
		return remoteSessionTimeout
	}
	return localSessionTimeout
}

// abandonSessionsLocked ends both this node's session with p and p's session with this node, because some of their
// messages were lost. If p is still up, it is asked to retry later.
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

// handleRepair processes a repair message, a query or a remote fetch from p. It runs in a job, because it may load carts.
func (c *Core) handleRepair(ctx context.Context, p *peer, it *item) {
	switch it.kind {
	case kindRoot, kindUnsavedRoot:
		c.handleRoot(p, it)
	case kindQuery:
		c.serveQuery(ctx, p, it)
	case kindDigests:
		c.handleDigests(p, it)
	case kindVector:
		c.handleVector(ctx, p, it)
	case kindFetch:
		c.serveWithVerdict(p, it.id, it.n)
	default:
		c.mu.Lock()
		defer c.mu.Unlock()
		c.handleControlLocked(p, it)
	}
}

// handleControlLocked processes the repair messages that need no immediate access to Carts. Listings, pulls and finish
// messages are queued for later jobs.
func (c *Core) handleControlLocked(p *peer, it *item) {
	switch it.kind {
	case kindPull:
		if p.session != nil && p.session.onlyUnsaved {
			c.queueLocked(p, it.id, pushUnsaved)
		} else {
			c.queuePushLocked(p, it.id)
		}
		return
	case kindListing:
		if p.steps.len() > roundSlots { // a valid session never has this many outstanding listings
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
		p.setUnindexed(&about, &slotSet{}) // the peer compared all these slots, so it has indexed them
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

// repairPeersLocked iterates over all peers that take part in repair: those in this region, then the processes of
// remote regions.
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

// routineDueLocked reports whether this node should open a routine session with the remote peer p. Only the side with
// the smaller start id opens these. With the change log, the coordinator's routine pull takes their place.
func (c *Core) routineDueLocked(p *peer, now time.Time) bool {
	opens := !c.usesLog && c.o.Self.Start < p.start
	return opens && !p.shared.empty() && !now.Before(p.routineAt)
}
