package cart

import (
	"slices"
	"time"

	"cartd/cart/rules"
	"cartd/crdt"
)

// sequence is the states that a resident cart goes through.
type sequence struct {
	// latest is what commands observe: everything that this residence knows. durable is what
	// readers see: the newest state in this residence's sequence whose events are all safe, and nil
	// before the first one is.
	latest, durable *crdt.State
	pending         []*change   // the changes between durable and latest, oldest first
	outbound        *crdt.Delta // the durable changes that other regions are to be sent
	overtaken       bool        // durable has changes that are safe, and lacks others before them that are not
	display         display
}

// change is a step in the sequence of a residence, on its way to being safe.
type change struct {
	resident *resident
	state    *crdt.State   // that it led to
	delta    *crdt.Delta   // the step to it; nil where it is the whole cart
	events   extent        // what its delta reaches up to
	inline   [1]*change    // room for the list of unsafe changes, which is most often this one
	author   bool          // this node made it
	holders  []uint64      // other nodes that have it
	safe     bool          // so many have it, or the store
	durable  bool          // it is safe, and all before it are
	overtook bool          // it is, and something before it is not
	verified bool          // this node has found out itself that it is safe
	done     chan struct{} // closed when it is durable, or when nobody makes it so in time; nil where nobody waits
	closed   bool          // done is
	asked    bool          // other regions were asked to hold it
	spread   bool          // nodes were that do not own the cart
	regions  uint8         // that hold it, where its author waited for them
}

// push appends a change to the residence's sequence. r.mu is locked.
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

// show notes that a change is durable, and all before it. What has come without the beginning of the cart yet is a part of
// it, which nobody is shown. r.mu is locked.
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

// reveal has readers see a state. r.mu is locked.
func (r *resident) publishLocked(state *crdt.State) {
	if state.Erased && r.durable != nil {
		for _, guest := range rules.Guests(r.durable, time.Time{}) { // who erased it may not have known of all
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

// conceal keeps the latest state from readers until enough other nodes are known to have it. r.mu is locked.
func (r *resident) concealLocked() {
	c := &change{state: r.latest, events: extentOf(r.latest)}
	r.pushLocked(c)
	r.service.flusher.watch(c)
	r.resendLocked()
}

// heldBy tells that a peer has the change.
func (r *resident) acknowledge(c *change, holder uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.addHolderLocked(c, holder)
	r.advanceLocked()
}

// credit counts a holder of a change. r.mu is locked.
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

// confirm notes that what others hold is safe. r.mu is locked.
func (r *resident) confirmLocked(durable extent) {
	for _, c := range r.pending {
		c.safe = c.safe || durable.nonEmpty() && durable.includes(c.events)
	}
	r.advanceLocked()
}

// advance moves durable over the changes that are safe without a gap. r.mu is locked.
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

// close lets go who waits for the change. r.mu is locked.
func (c *change) closeLocked() {
	if !c.closed {
		c.closed = true
		if c.done != nil {
			close(c.done)
		}
	}
}

// overtake shows what others made and is safe, though something before it in this residence is not, and may never be: who
// could tell is gone. It builds on nothing of that. r.mu is locked.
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
			continue // it needs what is not safe
		}
		c.overtook, r.overtaken = true, true
		r.publishLocked(state)
		r.broadcastLocked()
	}
}
