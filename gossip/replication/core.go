package replication

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"
)

const (
	heartbeatEvery = time.Second     // interval between heartbeats, which carry the sender's clock
	deadAfter      = 3 * time.Second // a link is stale if a frame, acknowledgement or echo is overdue this long
	forgetAfter    = time.Minute     // how long a peer is remembered after it has left
)

// CoreOptions configures a [Core].
type CoreOptions struct {
	Self      Member
	Carts     Carts
	Log       LogCarts // nil unless the region's nodes share a store that keeps a change log
	Replicas  int      // number of owners of each cart in the region
	Tolerate  int      // number of simultaneous node failures to survive
	MaxOutbox int      // limit on the bytes queued or in flight to one peer, which repair may exceed; 0 means 64 MiB
	Logger    *slog.Logger

	LocalStore     bool // each node has a store of its own, and Carts.Seeded covers the slots in handover too
	ExpectsRegions bool // remote regions are configured, so assume that some exist before any is known

	Now  func() time.Time // monotonic clock
	Wall func() time.Time // wall clock, which may step at any time; defaults to Now
	Rand *rand.Rand

	// Spawn queues a job, which must run after Spawn has returned and may block. Jobs with the same peer value must run
	// one at a time, in order. The value 0 is used for jobs that concern no peer. The complement of a start id (^start)
	// is used for jobs that the peer is waiting for, so that they do not queue behind repair. Spawn is called with the
	// Core's mutex held.
	Spawn func(peer uint64, job func(context.Context))

	// Wake signals that the caller should call [Core.Next] for a peer, because a frame may be ready or its due time has
	// changed. Wake is called with the Core's mutex held, so it must not block or call the Core.
	Wake func(peer uint64)
}

// Core is the replication state machine of one node. Its inputs are frames, membership changes and ticks. Its outputs
// are frames and calls to [Carts]. It is deterministic: the same calls at the same times, with jobs run at the same
// points, give the same results.
//
// Its methods may be called from any goroutine, unless their documentation says otherwise. One mutex guards the state.
// Unexported methods whose names end in Locked require that mutex, and all others must be called without it. The Core
// never calls Carts or a completion callback while it holds the mutex, but it does call Spawn and Wake.
type Core struct {
	o CoreOptions

	began time.Time

	mu            sync.Mutex
	peers         []*peer   // peers in this region, sorted by start id
	remoteBridges []*peer   // bridges of remote regions, sorted by start id
	bridge        bool      // this node is a bridge
	regions       []*region // known remote regions, sorted by name
	advertiseAt   time.Time // when to send the next adverts
	receipts      receipts
	placement     placement
	handover      handover

	discoversUntil time.Time // until then, the region may have members that this new process has not heard of

	claim         ownClaim
	forwards      forwards
	pulls         map[[16]byte]pull
	fetches       []*fetch // fetches in progress, oldest first
	queries       []*query // queries in progress
	requests      uint64   // number of fetches and queries started
	sessions      uint64   // number of repair sessions opened
	repairAt      time.Time
	routineAt     time.Time
	draining      bool // this node is about to stop
	usesLog       bool // the last result of usesLogLocked
	allLog        bool // this node itself knows of no node without a change log
	logUnreadable bool // see SetLogReadable

	zoneLosses       map[string]time.Time // when the last link to each other zone went down
	prefersOtherZone atomic.Bool          // see PrefersOtherZone; written with the mutex held

	state     MemberState       // see SetState; 0 before the first call
	joined    bool              // state is or has been Active
	announced map[string]string // this process's announcements, by topic
	recalled  []RegionRecord    // records saved by an earlier process; nil if it knew no remote region

	recalledForgotten []string // regions that an earlier process had forgotten
	recalledAlone     bool     // an earlier process ran without remote regions, and with the same settings
	heardPeersOnce    bool     // this node has had bulletins from all its peers at least once

	agreedClock   clockReading // this node's clock when it last agreed with another, or at startup
	databaseClock clockReading // last reading of the database's clock
	clockRange    clockRange   // covers the last readings of the database's and the peers' clocks
	clocks        []clockView  // last result of knownClocksLocked
	skewed        bool         // this node's clock was skewed at the last tick
	reportedClock clockReading // this node's clock when it last stepped, became skewed or recovered

	pastCounters Counters // sum of the counters of forgotten peers

	remoteHolders     atomic.Int64 // number of reachable remote processes that can hold a change
	rejectedEnvelopes uint64       // items rejected because their region is unknown or not allowed for the sender
}

// NewCore returns a Core that has no peers yet.
func NewCore(o CoreOptions) *Core {
	if o.MaxOutbox == 0 {
		o.MaxOutbox = defaultMaxOutbox
	}
	if o.Wall == nil {
		o.Wall = o.Now
	}
	c := &Core{
		o:          o,
		began:      o.Now(),
		usesLog:    o.Log != nil,
		allLog:     o.Log != nil,
		pulls:      make(map[[16]byte]pull),
		zoneLosses: make(map[string]time.Time),
		announced:  make(map[string]string),
	}
	c.agreedClock = clockReading{clock: o.Wall().Round(0), at: c.began}
	c.reportedClock = c.agreedClock
	c.updatePlacementLocked()
	return c
}

// SetSelf sets this process's identity, if it was not known when the Core was created. It must be called before any
// other method.
//
// others reports whether other members are expected. If so, the first call to Carts.Keep is delayed until a peer is
// linked or 2 s have passed, because a node that knows no peers would own all slots. For at least as long, a fetch
// without any peer to ask is incomplete.
func (c *Core) SetSelf(self Member, others bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.o.Self = self
	c.updatePlacementLocked()
	if others {
		c.discoversUntil = c.o.Now().Add(discoveryTimeout)
		c.handover.notifyAt = c.discoversUntil
	}
}

// Tick runs the Core's timers. Call it every 5 to 50 ms. It returns the start ids of peers whose links are stale. The
// caller must close those links and call [Core.Down] for each.
func (c *Core) Tick() (stale []uint64) {
	c.mu.Lock()
	now := c.o.Now()
	c.reportClockChangeLocked(now)
	for _, peers := range c.linkPeersLocked() {
		for _, p := range peers {
			switch {
			case !p.up:
			case p.stale(now):
				stale = append(stale, p.start)
			case !now.Before(p.heartbeatAt):
				c.o.Wake(p.start)
			}
		}
	}
	c.peers = c.forgetPeersLocked(c.peers, now)
	c.remoteBridges = c.forgetPeersLocked(c.remoteBridges, now)
	if out := c.placement.expires; !out.IsZero() && !now.Before(out) {
		c.updatePlacementLocked()
	}
	if at := c.handover.notifyAt; !at.IsZero() && !now.Before(at) {
		c.notifyCartsLocked()
	}
	c.reviewZonesLocked(now)
	c.usesLogLocked()
	c.advertiseLocked(now)
	c.reviewClaimLocked(now)
	c.expireReceiptsLocked(now)
	c.expireQueriesLocked(now)
	c.sendProbesLocked(now)
	c.startRepairsLocked(now)
	finished := c.expiredFetchesLocked(now)
	c.mu.Unlock()
	finished.notify()
	return stale
}
