package cart

import (
	"context"
	"sync"

	"cartd/cart/internal/sched"
	"cartd/cart/rules"
	"cartd/crdt"
)

// resident is a cart in memory that is awake, under a replica id of its own for as long as it stays. What every request
// needs comes first: most carts are not in the processor's cache.
type resident struct {
	mu sync.Mutex // guards everything but id, replica and service

	phase        phase
	checkpointed bool      // the context in rendering may name checkpoints
	used         int64     // when it was last used, in ticks of the janitor
	rendering    Rendering // of durable, where a reader made one

	sequence
	saving
	syncing

	id           rules.ID
	replica      crdt.ReplicaID
	service      *Service
	versionShift uint64 // the difference between its version and the one that the shard has, whose lock guards it
	size         int64  // estimate of its memory, in bytes

	writers []chan struct{} // closed, in this order, when it is the turn of who waits for it
	changed chan struct{}   // closed when latest, durable or stored moves; nil where nobody waits
	waiting int             // requests that wait in await: the cart is in use
}

// phase tells who may change a resident cart. The package's doc has the drawing of this state and the others.
type phase uint8

const (
	available phase = iota
	writing         // a request is about to make the next state: no other may
	evicted         // or gone to rest: look the cart up again
)

func (r *resident) broadcastLocked() {
	if r.changed != nil {
		close(r.changed)
		r.changed = nil
	}
}

// await waits until the residence is ready, and reports whether it is when ctx is done or
// giveUp closed. r.mu is locked on the way in and out, but not while it waits.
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

// clean reports whether the cart is durable as it is, the store is known to have it, and nobody is at it. r.mu is
// locked.
func (r *resident) cleanLocked() bool {
	return len(r.pending) == 0 && r.waiting == 0 && r.phase != writing && r.queued == notQueued && r.taken == nil &&
		r.freshness == current && !r.pinned && !r.dirtyLocked()
}
