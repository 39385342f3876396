package cart

import (
	"context"
	"sync"

	"cartd/cart/internal/sched"
	"cartd/cart/rules"
	"cartd/crdt"
)

// resident is an awake cart in memory. It is one replica of the cart, and keeps its replica id until it is evicted. The
// fields that every request uses come first, because most carts are not in the CPU cache.
type resident struct {
	mu sync.Mutex // guards all fields except id, replica, service and versionShift

	phase        phase
	checkpointed bool      // the context in rendering may refer to checkpoints
	used         int64     // the janitor tick of the last use
	rendering    Rendering // cached for the durable state, or nil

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
