package cart

import (
	"slices"

	"cartd/cart/rules"
)

// renewMisdated touches the resident carts that were last written while the wall clock was days behind, so that they
// get their full lifetime. It does nothing unless the clock was stepped forward since the last call.
func (j *janitor) renewMisdated() {
	s := j.service
	r, _ := s.clock.Read()
	if r.Steps == j.renewed || r.Offset != 0 {
		return
	}
	j.renewed = r.Steps
	s.tasks.Go(func() {
		for i := range s.shards {
			for _, id := range s.shards[i].residentIDs(func(idleCart) bool { return true }) {
				if s.tasks.Stopping() {
					return
				}
				if cart := s.shards[i].peek(id); cart == nil || !cart.writtenIn(r.Slow) {
					continue
				}
				ctx, cancel := s.scheduler.WithTimeout(s.tasks.Context(), loadWait)
				err := s.touch(ctx, id, internalAccess)
				cancel()
				if err != nil {
					s.log.Warn("a cart was made while the clock was behind, and seems older than it is", "cart", id.String(), "error", err)
				}
			}
		}
	})
}

// writtenIn reports whether this replica has written to the cart, and the cart's last write falls into one of the
// periods.
func (r *resident) writtenIn(periods []rules.SlowPeriod) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.latest.VV.Get(r.replica) > 0 && slices.ContainsFunc(periods, func(p rules.SlowPeriod) bool { return p.Covers(r.latest.Lifetime.Updated, 0) })
}
