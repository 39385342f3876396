// Package admission grants access to a ledger's database connections in order of priority.
package admission

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"cartd/cart/checkout"
)

// ErrBusy reports that a call got no slot early enough to finish before its deadline. The call was not started.
var ErrBusy = errors.New("all database connections are busy")

// Queue is a semaphore whose waiters are served by [checkout.Priority], and then in order of arrival.
type Queue struct {
	mu      sync.Mutex
	free    int
	waiters []*waiter     // in the order in which they are served
	typical time.Duration // moving average of the time for which a slot is held
}

type waiter struct {
	priority checkout.Priority
	admitted chan struct{}
}

// New returns a Queue with the given number of slots.
func New(slots int) *Queue { return &Queue{free: slots} }

// Enter waits for a slot, which the caller must return by calling leave.
//
// It gives up before the deadline of ctx. Otherwise, under overload, every call would be admitted just before its deadline,
// and would occupy a connection for a result that comes too late.
func (q *Queue) Enter(ctx context.Context) (leave func(), err error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	if w, typical := q.enqueue(checkout.PriorityOf(ctx)); w != nil {
		if err := q.wait(ctx, w, typical); err != nil {
			return nil, err
		}
	}
	start := time.Now()
	return func() {
		q.mu.Lock()
		defer q.mu.Unlock()
		q.typical = cmp.Or(q.typical, time.Since(start))
		q.typical += (time.Since(start) - q.typical) / 8
		q.releaseLocked()
	}, nil
}

// enqueue takes a free slot and returns nil, or else adds a waiter.
func (q *Queue) enqueue(p checkout.Priority) (_ *waiter, typical time.Duration) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.free > 0 {
		q.free--
		return nil, 0
	}
	w, i := &waiter{p, make(chan struct{})}, len(q.waiters)
	for i > 0 && q.waiters[i-1].priority < p {
		i--
	}
	q.waiters = slices.Insert(q.waiters, i, w)
	return w, q.typical
}

func (q *Queue) wait(ctx context.Context, w *waiter, typical time.Duration) error {
	if deadline, ok := ctx.Deadline(); ok {
		reserve := time.Until(deadline) / 2
		if typical > 0 {
			reserve = min(reserve, 2*typical)
		}
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadlineCause(ctx, deadline.Add(-reserve), ErrBusy)
		defer cancel()
	}
	select {
	case <-w.admitted:
		return nil
	case <-ctx.Done():
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if i := slices.Index(q.waiters, w); i >= 0 {
		q.waiters = slices.Delete(q.waiters, i, i+1)
	} else { // admitted at the same moment
		q.releaseLocked()
	}
	return context.Cause(ctx)
}

func (q *Queue) releaseLocked() {
	if len(q.waiters) == 0 {
		q.free++
		return
	}
	close(q.waiters[0].admitted)
	q.waiters = slices.Delete(q.waiters, 0, 1)
}
