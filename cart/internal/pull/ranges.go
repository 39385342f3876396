package pull

import (
	"context"
	"slices"
	"sync"
	"time"

	"cartd/cart/internal/sched"
	"cartd/cart/rules"
)

// maxClaimWait allows for a range with several large carts on a slow link. A dead region delays the others for less,
// because its query fails.
const maxClaimWait = time.Minute

// ranges keeps two regions from sending the same carts at once. A range is copied from one region at a time, so the
// next one finds only versions to compare. The faster region has the larger pages and gets ahead, after which neither
// waits. The zero value is ready to use.
type ranges struct {
	mu       sync.Mutex
	claimed  []*idRange
	released sched.Signal
}

type idRange struct{ first, last rules.ID }

func (r *idRange) overlaps(o *idRange) bool {
	return compareIDs(r.first, o.last) <= 0 && compareIDs(o.first, r.last) <= 0
}

// claim waits up to maxClaimWait until no other claim overlaps the ids from first to last, and claims them.
func (r *ranges) claim(ctx context.Context, s sched.Scheduler, first, last rules.ID) (release func()) {
	own := &idRange{first, last}
	timeout, stop := s.After(maxClaimWait)
	defer stop()
	r.mu.Lock()
	defer r.mu.Unlock()
	mayWait := func() bool { return !sched.Closed(timeout) && ctx.Err() == nil }
	for slices.ContainsFunc(r.claimed, own.overlaps) && mayWait() {
		released := r.released.Next()
		r.mu.Unlock()
		s.Wait(released, timeout, ctx.Done())
		r.mu.Lock()
	}
	r.claimed = append(r.claimed, own)
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.claimed = slices.DeleteFunc(r.claimed, func(o *idRange) bool { return o == own })
		r.released.Notify()
	}
}
