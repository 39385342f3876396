package cart

import (
	"context"
	"slices"

	"cartd/cart/internal/sched"
	"cartd/cart/rules"
)

// maxWriters limits how many requests may queue for one cart's write lock.
const maxWriters = 256

// writeExclusivelyLocked calls write while holding r's write lock, which is granted in FIFO order. It returns
// [rules.ErrBusy] if the queue is full or ctx ends first.
//
// The write lock is separate from r.mu, so that write can release r.mu during a slow edit without letting another
// writer in. r.mu is released while waiting, and held when write is called.
func (r *resident) writeExclusivelyLocked(ctx context.Context, write func() error) error {
	if err := r.beginWriteLocked(ctx); err != nil {
		return err
	}
	defer r.endWriteLocked()
	return write()
}

func (r *resident) beginWriteLocked(ctx context.Context) error {
	if r.phase != writing {
		r.phase = writing
		return nil
	}
	if len(r.writers) == maxWriters {
		return rules.ErrBusy
	}
	granted := make(chan struct{})
	r.writers = append(r.writers, granted)
	r.mu.Unlock()
	r.service.scheduler.Wait(granted, ctx.Done(), nil)
	r.mu.Lock()
	if sched.Closed(granted) {
		return nil
	}
	i := slices.Index(r.writers, granted)
	r.writers = slices.Delete(r.writers, i, i+1)
	return rules.ErrBusy
}

func (r *resident) endWriteLocked() {
	if len(r.writers) == 0 {
		r.phase = available
		return
	}
	close(r.writers[0])
	r.writers = slices.Delete(r.writers, 0, 1)
}
