package cart

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"cartd/cart/rules"
)

const (
	// tick is the janitor's interval. It visits every shard once in idleTicks, and makes the carts idle that were
	// unused for that long. It starts a purge every purgeTicks.
	tick       = time.Second
	idleTicks  = 10
	purgeTicks = 3600
	// While more than maxAwake carts are awake, as when a crawler reads each cart once, carts become idle after only
	// crowdedIdleTicks. They would otherwise take gigabytes of heap, and each garbage collection would take seconds.
	maxAwake         = 50_000
	crowdedIdleTicks = 2
	// quarantineTicks is the interval at which quarantined carts are retried.
	quarantineTicks = 10
)

// janitor runs the periodic maintenance of a Service. Its ticks are also the coarse clock by which carts age.
type janitor struct {
	service *Service
	tick    atomic.Int64

	// Only the janitor's loop uses these.
	unconfirmed unconfirmed
	renewed     int // the [clock.Reading.Steps] that carts were last renewed for
}

// run starts the scrub and the review of merged carts, and then does the work of each tick until the Service is closed.
func (j *janitor) run() {
	s := j.service
	const perTick = (shards + idleTicks - 1) / idleTicks
	if scrubber := s.storeCaps.scrubber; scrubber != nil {
		s.tasks.Go(func() { j.runScrubs(scrubber) })
	}
	if s.storeCaps.lister != nil || s.storeCaps.queues != nil {
		s.tasks.Go(s.customers.Review)
	}
	timers := s.storeCaps.purgeTimers
	keepsTimers := timers != nil
	syncTimers := func() { s.purger.syncTimers(s.tasks.Context(), timers, timersTimeout) }
	if keepsTimers {
		s.purger.nextRound()
		s.tasks.Go(syncTimers)
		defer s.purger.syncTimers(context.WithoutCancel(s.tasks.Context()), timers, lastTimersTimeout)
	}
	for s.tasks.Sleep(tick) {
		now := j.tick.Add(1)
		for i := range s.shards {
			s.shards[i].age(now)
		}
		j.reconfirm()
		j.renewMisdated()
		j.limitAwake(maxAwake)
		s.memory.trim() // carts also grow without a load: by changes, and by waking
		j.tendIdle(int(now%idleTicks)*perTick, perTick)
		if now%quarantineTicks == 0 {
			s.committer.RetryQuarantined()
		}
		if now%searchTicks == 0 {
			s.tasks.Go(s.loader.searchIncomplete)
		}
		if keepsTimers && now%saveTimersTicks == 0 {
			s.tasks.Go(syncTimers)
		}
		if (now-s.purger.phase.Load())%purgeTicks == 0 {
			s.tasks.Go(s.purger.purge)
		}
	}
}

// The janitor pauses for janitorPause after each janitorWork, so that it does not starve requests of CPU time.
const (
	janitorWork  = 500 * time.Microsecond
	janitorPause = time.Millisecond
)

// tendIdle visits n shards starting at first. It refreshes the carts that may lag behind the store, and makes the
// unused ones idle.
func (j *janitor) tendIdle(first, n int) {
	j.visitAwake(first, n, func(r *resident) {
		if r.behindLocked() || r.freshness == unread {
			j.service.loader.refreshLocked(r)
		}
		j.idleAfterLocked(r, idleTicks)
	})
}

// limitAwake makes carts idle early, until at most limit are awake.
func (j *janitor) limitAwake(limit int64) {
	if j.service.memory.awake.Load() <= limit {
		return
	}
	j.visitAwake(0, shards, func(r *resident) {
		if j.service.memory.awake.Load() > limit {
			j.idleAfterLocked(r, crowdedIdleTicks)
		}
	})
}

// idleAfterLocked makes r idle if it is clean and has been unused for the given number of ticks.
func (j *janitor) idleAfterLocked(r *resident, ticks int64) {
	if j.tick.Load()-r.used >= ticks && r.cleanLocked() && !r.behindLocked() {
		j.service.shard(r.id).makeIdleLocked(r)
	}
}

// visitAwake calls visit, with the cart's lock held, for the awake carts of n shards starting at first. It skips carts
// that are locked. It also compacts the idle carts of these shards.
func (j *janitor) visitAwake(first, n int, visit func(*resident)) {
	s := j.service
	began := s.clock.Elapsed()
	pace := func() {
		if s.clock.Elapsed()-began > int64(janitorWork) {
			s.tasks.Sleep(janitorPause)
			began = s.clock.Elapsed()
		}
	}
	for i := first; i < first+n && i < shards; i++ {
		for _, r := range s.shards[i].residents() {
			if !r.mu.TryLock() {
				continue
			}
			if r.phase != evicted {
				visit(r)
			}
			r.mu.Unlock()
			pace()
		}
		for s.shards[i].compact() {
			pace()
		}
	}
}

// renewMisdated touches the resident carts that were last written while the wall clock was days behind, so that they
// get their full lifetime. It does nothing unless the clock was stepped forward by a day or more since the last
// renewal, and waits while other nodes outvote the clock.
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
					s.log.Warn("cannot renew a cart that was written while the clock was behind; it may expire early unless it is written again", "cart", id.String(), "error", err)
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
