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
	heartbeatEvery = time.Second     // between two clocks sent to a peer
	deadAfter      = 3 * time.Second // without a word, an acknowledgement or an echo that is due
	forgetAfter    = time.Minute     // after a process has left the region
)

// CoreOptions are what a Core is made with.
type CoreOptions struct {
	Self      Member
	Carts     Carts
	Replicas  int // owners of a cart in the region
	Tolerate  int // how many nodes may fail at once
	MaxOutbox int // bytes on their way to a peer, beside what repair sends; 64 MiB if 0
	Logger    *slog.Logger

	ExpectsRegions bool // this node was told that there are others: it does not take its own for the only one

	Now  func() time.Time // tells how much time passes
	Wall func() time.Time // what the clock on the wall says, which may be set at any time; Now if nil
	Rand *rand.Rand

	// Spawn runs a job for a peer, after Spawn has returned: the jobs of one peer in order, one at a
	// time. They may block. Peer 0 has the jobs that are for none, and ^peer those that a peer waits for, which are not to
	// wait for repair. The Core's mutex is held.
	Spawn func(peer uint64, job func(context.Context))

	// Wake tells that Next may have something to send to a peer, or to say when. It returns at once and
	// does not call the Core, whose mutex is held.
	Wake func(peer uint64)
}

// Core is the state of the replication with all peers of a node: frames, members and the passing of time
// come in, frames and calls of Carts go out. All methods may be called from any goroutine, within the
// bounds that they tell. No method calls Carts, or anything it was given, while it holds the mutex, but
// for Spawn and Wake.
//
// Equal calls at equal times, with jobs run at equal points, have equal results.
type Core struct {
	o CoreOptions

	began time.Time

	mu            sync.Mutex
	peers         []*peer   // of the region, by start id
	remoteBridges []*peer   // bridges of other regions, by start id
	bridge        bool      // this node talks to other regions
	regions       []*region // the others that this node has heard of, by name
	advertiseAt   time.Time // when it is to tell of regions
	receipts      receipts
	placement     placement
	handover      handover
	forwards      forwards
	pulls         map[[16]byte]pull
	fetches       []*fetch // not answered, oldest first
	requests      uint64   // fetches ever begun
	sessions      uint64   // sessions of repair ever begun
	repairAt      time.Time
	routineAt     time.Time
	draining      bool // this node is about to leave

	announced map[string]string // by this process, by topic
	recalled  []RegionRecord    // nil where no earlier process has heard of another region

	recalledForgotten []string // regions that an earlier process had forgotten
	heardPeersOnce    bool     // it has heard all of its peers once

	agreedClock   clockReading // of this node's clock, when another one agreed with it last, or at the start
	databaseClock clockReading // of the database's clock
	clocks        []clockView  // those that were looked at last
	skewed        bool         // this node's clock was, at the last tick
	reportedClock clockReading // of this node's clock, when it was last found to be off, right, or set

	pastCounters Counters // of the peers that were forgotten

	remoteHolders     atomic.Int64 // processes of other regions that are there to hold a change
	rejectedEnvelopes uint64       // that name no region that is known, or may be told of
}

// NewCore returns a Core without peers.
func NewCore(o CoreOptions) *Core {
	if o.MaxOutbox == 0 {
		o.MaxOutbox = defaultMaxOutbox
	}
	if o.Wall == nil {
		o.Wall = o.Now
	}
	c := &Core{o: o, began: o.Now(), pulls: make(map[[16]byte]pull), announced: make(map[string]string)}
	c.agreedClock = clockReading{clock: o.Wall().Round(0), at: c.began}
	c.reportedClock = c.agreedClock
	c.updatePlacementLocked()
	return c
}

// SetSelf tells what this process is, where that was not known when the Core was made, and whether there are others
// to meet: then Carts are told of no slots before one of them is met, or a while has passed. It comes before
// anything else.
func (c *Core) SetSelf(self Member, others bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.o.Self = self
	c.updatePlacementLocked()
	if others {
		c.handover.notifyAt = c.o.Now().Add(discoveryTimeout)
	}
}

// Tick lets time pass. It is to be called every 5 to 50 ms. It returns the peers whose link is of no use
// any more: the caller closes these and calls Down.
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
	c.peers, c.remoteBridges = c.forgetPeersLocked(c.peers, now), c.forgetPeersLocked(c.remoteBridges, now)
	if out := c.placement.expires; !out.IsZero() && !now.Before(out) {
		c.updatePlacementLocked()
	}
	if at := c.handover.notifyAt; !at.IsZero() && !now.Before(at) {
		c.notifyCartsLocked()
	}
	c.advertiseLocked(now)
	c.expireReceiptsLocked(now)
	c.startRepairsLocked(now)
	finished := c.expiredFetchesLocked(now)
	c.mu.Unlock()
	finished.notify()
	return stale
}
