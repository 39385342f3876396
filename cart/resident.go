package cart

import (
	"context"
	"slices"
	"sync"
	"time"

	"cartd/cart/internal/sched"
	"cartd/cart/rules"
	"cartd/crdt"
)

// resident is an awake cart in memory. It is one replica of the cart, and keeps its replica id until it is evicted, or
// for a day if it is a customer's. The fields that every request uses come first, because most carts are not in the CPU
// cache.
type resident struct {
	mu sync.Mutex // guards all fields except id, service and versionShift

	phase     phase
	format    contextFormat // of the context in rendering
	used      int64         // the janitor tick of the last use
	rendering Rendering     // cached for the durable state, or nil

	sequence
	saving
	syncing

	id           rules.ID
	replica      crdt.ReplicaID
	service      *Service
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

func (r *resident) broadcastLocked() {
	if r.changed != nil {
		close(r.changed)
		r.changed = nil
	}
}

// awaitLocked waits until ready returns true, ctx ends or giveUp is closed, and returns the last result of ready. It
// releases r.mu while it waits, and holds it while it calls ready.
func (r *resident) awaitLocked(ctx context.Context, giveUp <-chan struct{}, ready func() bool) bool {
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
		r.service.scheduler.Wait(changed, giveUp, ctx.Done())
		over = sched.Closed(giveUp) || ctx.Err() != nil
		r.mu.Lock()
	}
	return true
}

// cleanLocked reports whether r can be evicted: all its changes are durable and saved, and no request or background
// task is using it.
func (r *resident) cleanLocked() bool {
	return len(r.pending) == 0 && r.waiting == 0 && r.phase != writing && r.queued == notQueued && r.taken == nil &&
		r.freshness == current && !r.pinned && !r.dirtyLocked()
}

// sequence holds the states of a resident cart, and the changes between them.
type sequence struct {
	// latest includes every change that this replica knows, and commands are applied to it. durable is the newest state
	// whose changes are all safe, and is the only one that readers see. It is nil until the first change is safe.
	latest, durable *crdt.State
	pending         []*change   // the changes between durable and latest, oldest first
	outbound        *crdt.Delta // durable changes that have not been sent to remote regions yet
	overtaken       bool        // durable includes safe changes that follow a pending one; see overtakeLocked
	display         display
}

// change is one step in a resident cart's sequence, with its progress toward durability. The resident's lock guards it.
type change struct {
	resident *resident
	state    *crdt.State   // the state after the change
	delta    *crdt.Delta   // nil if the change is the cart's whole state
	events   extent        // the extent of its delta
	inline   [1]*change    // backing array for resident.pending, which usually holds only this change
	author   bool          // this node created it
	holders  []uint64      // the start ids of the peers that have it
	safe     bool          // a write quorum or a surviving store has it
	durable  bool          // it and all earlier changes are safe
	overtook bool          // it is visible although an earlier change is pending
	verified bool          // this node counted the quorum itself, rather than learning of it from a watermark
	done     chan struct{} // closed when it is durable, or its request has failed; nil if no request waits for it
	closed   bool          // closeLocked has been called
	asked    bool          // remote regions were asked to hold it
	spread   bool          // non-owners were asked to hold it
	regions  uint8         // how many regions hold it, if its author waited for them
}

// pushLocked appends c to r's sequence and makes its state the latest.
func (r *resident) pushLocked(c *change) {
	c.resident = r
	r.latest = c.state
	if c.safe && len(r.pending) == 0 {
		r.markDurableLocked(c)
	} else {
		if r.pending == nil {
			r.pending = c.inline[:0]
		}
		r.pending = append(r.pending, c)
		r.overtakeLocked()
	}
	r.broadcastLocked()
}

// markDurableLocked marks c as durable and publishes its state. All earlier changes must be durable. A partial state,
// which lacks the cart's first event, is not published.
func (r *resident) markDurableLocked(c *change) {
	c.durable = true
	state := c.state
	switch {
	case state == r.latest:
		r.overtaken = false
	case r.overtaken:
		state = crdt.Join(r.durable, state)
	}
	if state.Erased || state.Lifetime.Created != 0 {
		r.publishLocked(state)
	}
}

// publishLocked makes state the one that readers see, and notifies the cart's followers.
func (r *resident) publishLocked(state *crdt.State) {
	if state.Erased && r.durable != nil {
		for _, guest := range rules.Guests(r.durable, time.Time{}) { // the erasing node may not have known all merged guest carts
			r.service.customers.Changed(guest)
		}
		r.display.tally = nil
	}
	r.service.customers.Observe(r.id, state)
	r.durable = state
	if r.rendering != nil {
		r.rendering = nil
		r.service.memory.resizeLocked(r)
	}
	r.service.shard(r.id).notify(r.id)
}

// concealLocked hides r.latest from readers until a write quorum is known to hold it. It is for a state from a local
// store that is not verified.
func (r *resident) concealLocked() {
	c := &change{state: r.latest, events: extentOf(r.latest)}
	r.pushLocked(c)
	r.service.flusher.watch(c)
	r.resendLocked()
}

// acknowledge records that the peer with the start id holder has c.
func (r *resident) acknowledge(c *change, holder uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.addHolderLocked(c, holder)
	r.advanceLocked()
}

// addHolderLocked counts a holder of c, and marks c as safe if that completes a write quorum.
func (r *resident) addHolderLocked(c *change, holder uint64) {
	if c.safe {
		return
	}
	if !slices.Contains(c.holders, holder) {
		c.holders = append(c.holders, holder)
	}
	c.safe = r.service.enoughAcks(c.holders, c.author)
	c.verified = c.safe
}

// confirmLocked marks the pending changes within durable as safe, because another node has reported them as durable.
func (r *resident) confirmLocked(durable extent) {
	for _, c := range r.pending {
		c.safe = c.safe || durable.nonEmpty() && durable.includes(c.events)
	}
	r.advanceLocked()
}

// advanceLocked makes the leading safe changes of r.pending durable, and unblocks their requests.
func (r *resident) advanceLocked() {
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
		r.overtakeLocked()
		return
	}
	if n == len(r.pending) {
		r.pending = nil
	} else {
		r.pending = r.pending[n:]
		r.overtakeLocked()
	}
	r.broadcastLocked()
	if announce && r.service.tolerate > 1 {
		r.service.announceLocked(r)
	}
}

// closeLocked unblocks the request that waits for c.
func (c *change) closeLocked() {
	if !c.closed {
		c.closed = true
		if c.done != nil {
			close(c.done)
		}
	}
}

// overtakeLocked publishes safe changes from other nodes that follow an abandoned change and do not depend on it.
// Otherwise a change whose author died before confirming it could hide them forever.
func (r *resident) overtakeLocked() {
	if r.durable == nil || len(r.pending) == 0 || !r.pending[0].closed {
		return
	}
	for _, c := range r.pending[1:] {
		if !c.safe || c.overtook || c.author || c.delta == nil || !canJoin(r.durable, spanOf(c.delta)) {
			continue
		}
		state, err := r.durable.Apply(c.delta)
		if err != nil {
			continue // it depends on a pending change
		}
		c.overtook, r.overtaken = true, true
		r.publishLocked(state)
		r.broadcastLocked()
	}
}
