package cart

import (
	"context"
	"slices"

	"cartd/cart/internal/sched"
	"cartd/cart/rules"
)

// maxAuthors bounds how many requests wait for their turn at one cart.
const maxWriters = 256

// inTurn calls author when nobody else makes the next state of the residence, or returns an error
// when that is not before ctx is done. r.mu is locked on the way in and out and when author is called,
// which may let it go: what commits and reads the cart does not wait for its author.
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
