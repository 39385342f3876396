package resident

import (
	"context"
	"slices"
	"sync"
	"time"

	"cartd/cart/internal/sched"
	"cartd/cart/rules"
	"cartd/crdt"
)

// Cart is an awake cart in memory. It is one replica of the cart, and keeps its replica id until it is evicted, or for a day
// if it is a customer's.
//
// Other packages get a Cart only from [Table.Acquire], locked, and may call its methods until Unlock. The methods that wait
// release the lock meanwhile, so the cart's states may have changed when they return. Take, Saved and Rejected are only for the
// committer, and take the lock themselves.
type Cart struct {
	// The fields that every request uses come first, because most carts are not in the CPU cache.
	mu sync.Mutex // guards all fields except id, table and versionShift

	phase     phase
	used      int64     // the tick of the last use
	rendering Rendering // cached for the durable state, or nil

	sequence
	saving
	syncing

	id           rules.ID
	replica      crdt.ReplicaID
	table        *Table
	versionShift uint64 // XOR of the cart's version and the one in the shard's table; guarded by the shard's lock
	size         int64  // estimated bytes of memory

	writers []chan struct{} // the queue for the write lock; closing a channel grants it
	changed chan struct{}   // closed when latest, durable or stored changes; nil if there are no waiters
	waiting int             // the number of requests in awaitLocked; they keep the cart from being evicted
}

// phase says whether a resident cart may be written. The package documentation shows its transitions.
type phase uint8

const (
	available phase = iota
	writing         // a request holds the write lock
	evicted         // evicted or made idle; look the cart up again
)

// Unlock releases a cart that [Table.Acquire] returned. The caller must not use it afterward.
func (r *Cart) Unlock() { r.mu.Unlock() }

// Latest returns the state with every change that this replica knows. Commands are applied to it.
func (r *Cart) Latest() *crdt.State { return r.latest }

// Durable returns the newest state whose changes are all safe, or nil if there is none yet. Readers see only that state.
func (r *Cart) Durable() *crdt.State { return r.durable }

func (r *Cart) broadcastLocked() {
	if r.changed != nil {
		close(r.changed)
		r.changed = nil
	}
}

// awaitLocked waits until ready returns true, ctx ends or giveUp is closed, and returns the last result of ready. It
// releases r.mu while it waits, and holds it while it calls ready.
func (r *Cart) awaitLocked(ctx context.Context, giveUp <-chan struct{}, ready func() bool) bool {
	r.waiting++
	defer func() { r.waiting-- }()
	for over := false; !ready(); {
		if over {
			return false
		}
		if r.changed == nil {
			r.changed = make(chan struct{})
		}
		changed := r.changed
		r.mu.Unlock()
		r.table.Scheduler.Wait(changed, giveUp, ctx.Done())
		over = sched.Closed(giveUp) || ctx.Err() != nil
		r.mu.Lock()
	}
	return true
}

// awaitForLocked is like awaitLocked, but gives up after the timeout.
func (r *Cart) awaitForLocked(ctx context.Context, timeout time.Duration, ready func() bool) bool {
	over, stop := r.table.Scheduler.After(timeout)
	defer stop()
	return r.awaitLocked(ctx, over, ready)
}

// cleanLocked reports whether r can be evicted: all its changes are durable and saved, and no request or background
// task is using it.
func (r *Cart) cleanLocked() bool {
	inUse := r.waiting > 0 || r.phase == writing || r.freshness != current || r.searching || r.pinned
	inFlight := len(r.pending) > 0 || r.committingLocked()
	return !inUse && !inFlight && !r.dirtyLocked()
}

// sequence holds the states of a resident cart, and the changes between them.
type sequence struct {
	// latest includes every change that this replica knows, and commands are applied to it. durable is the newest state
	// whose changes are all safe, and is the only one that readers see. It is nil until the first change is safe.
	latest, durable *crdt.State
	pending         []*Change   // the changes between durable and latest, oldest first
	outbound        *crdt.Delta // durable changes that have not been sent to remote regions yet
	overtaken       bool        // durable includes safe changes that follow a pending one; see overtakeLocked
	display         display
	zones           *zoneCopies // nil until a write waits for another zone
}

// Change is one step in a cart's sequence, with its progress toward durability. The cart's lock guards it.
type Change struct {
	resident *Cart
	state    *crdt.State   // the state after the change; nil if the next change supersedes it
	delta    *crdt.Delta   // nil if the change is a concealed state
	events   extent        // the extent of its delta
	serial   uint64        // identifies a pending change among all of the Table's; a later change has a greater one
	size     int64         // its share of memory.abandoned
	inline   [1]*Change    // backing array for Cart.pending, which usually holds only this change
	author   bool          // this node created it
	holders  []uint64      // the start ids of the peers that have it
	safe     bool          // a write quorum or a surviving store has it
	durable  bool          // it and all earlier changes are safe, or a later change has absorbed it
	overtook bool          // it is visible although an earlier change is pending
	verified bool          // this node counted the quorum itself, rather than learning of it from a watermark
	done     chan struct{} // closed when it is durable, or its request has failed; nil if no request waits for it
	closed   bool          // closeLocked has been called
	asked    bool          // remote regions were asked to hold it
	retried  bool          // a later request has waited for it since its last resend
	spread   bool          // non-owners were asked to hold it
	regions  uint8         // how many regions hold it, if its author waited for them
}

// State returns the cart's state after the change.
func (c *Change) State() *crdt.State { return c.state }

// pushLocked appends c to r's sequence and makes its state the latest.
func (r *Cart) pushLocked(c *Change) {
	c.resident = r
	r.latest = c.state
	if c.safe && len(r.pending) == 0 {
		r.markDurableLocked(c)
	} else {
		if r.pending == nil {
			r.pending = c.inline[:0]
		}
		c.serial = r.table.serials.Add(1)
		if last := len(r.pending) - 1; last >= 0 && c.supersedesLocked(r.pending[last]) {
			r.pending[last].state = nil // many such changes can follow one slow write
		}
		r.pending = append(r.pending, c)
		r.tendBlockedLocked()
	}
	r.broadcastLocked()
}

// markDurableLocked marks c as durable and publishes its state. All earlier changes must be durable. A partial state,
// which lacks the cart's first event, is not published.
func (r *Cart) markDurableLocked(c *Change) {
	c.retireLocked()
	state := c.state
	switch {
	case state == nil:
		return
	case state == r.latest:
		r.overtaken = false
	case r.overtaken:
		state = crdt.Join(r.durable, state)
	}
	if !isPartial(state) {
		r.publishLocked(state)
	}
}

// publishLocked makes state the one that readers see, and notifies the cart's followers.
func (r *Cart) publishLocked(state *crdt.State) {
	if state.Erased && r.durable != nil {
		// The erasing node may not have known all merged guest carts.
		for _, guest := range rules.Guests(r.durable, time.Time{}) {
			r.table.observer.Changed(guest)
		}
		r.display.tally = nil
	}
	r.table.observer.Observe(r.id, state)
	r.durable = state
	if r.rendering != nil {
		r.rendering = nil
		r.table.memory.resizeLocked(r)
	}
	r.table.shard(r.id).notify(r.id)
}

// concealLocked hides r.latest from readers until a write quorum is known to hold it. It is for a state from a local
// store that is not verified.
func (r *Cart) concealLocked() {
	c := &Change{state: r.latest, events: extentOf(r.latest)}
	r.pushLocked(c)
	r.table.queue.Watch(c)
	r.resendLocked()

	if c.needsRegionsToRevealLocked() {
		c.askRegionsLocked()
	}
}

// needsRegionsToRevealLocked reports whether c is a concealed state that this region has too few nodes to make safe. Nodes of
// remote regions then count as its holders, as they do for a write.
func (c *Change) needsRegionsToRevealLocked() bool {
	concealed := c.delta == nil && !c.safe
	return concealed && !c.resident.table.Peers.QuorumReachable()
}

// addHolderLocked counts a holder of c, and marks c as safe if that completes a write quorum.
func (r *Cart) addHolderLocked(c *Change, holder uint64) {
	if c.safe {
		return
	}
	if !slices.Contains(c.holders, holder) {
		c.holders = append(c.holders, holder)
	}
	c.safe = r.table.enoughAcks(c.holders, c.author)
	c.verified = c.safe
}

// confirmLocked marks the pending changes within durable as safe, because another node has reported them as durable.
func (r *Cart) confirmLocked(durable extent) {
	for _, c := range r.pending {
		if durable.nonEmpty() && durable.includes(c.events) {
			c.safe = true
		}
	}
	r.advanceLocked()
}

// advanceLocked makes the leading safe changes of r.pending durable, and unblocks their requests.
func (r *Cart) advanceLocked() {
	// Stop at the first change that is not safe. Each state includes all earlier changes, so publishing a later one would
	// show a write that can still be lost.
	n, announce := 0, false
	for n < len(r.pending) && r.pending[n].safe {
		c := r.pending[n]
		r.markDurableLocked(c)
		c.closeLocked()
		r.sendToRegionsLocked(c)
		announce = announce || c.author || c.verified
		n++
	}
	if n == 0 {
		r.tendBlockedLocked()
		return
	}

	clear(r.pending[:n])
	if n == len(r.pending) {
		r.pending = nil
	} else {
		r.pending = r.pending[n:]
		r.tendBlockedLocked()
	}
	r.broadcastLocked()

	// With a tolerance above 1, a peer cannot tell from receiving a change that a write quorum has it.
	if announce && r.table.Peers.Tolerate > 1 {
		r.table.announceLocked(r)
	}
}

// retireLocked ends the escalation of a change that is no longer pending, and stops counting its memory.
func (c *Change) retireLocked() {
	c.durable = true
	if c.size != 0 {
		c.resident.table.memory.addAbandoned(-c.size)
		c.size = 0
	}
}

// closeLocked unblocks the request that waits for c.
func (c *Change) closeLocked() {
	if !c.closed {
		c.closed = true
		if c.done != nil {
			close(c.done)
		}
	}
}
