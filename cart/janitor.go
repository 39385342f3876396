package cart

import (
	"context"
	"sync/atomic"
	"time"
)

const (
	// tick is the janitor's: in idleTicks it goes through all shards and puts those carts to rest that were not used
	// for as long, and it purges every purgeTicks.
	tick       = time.Second
	idleTicks  = 10
	purgeTicks = 3600
	// While more than a crowd of carts are awake, as when a crawler reads each once, they rest after crowdedTicks: they would
	// take gigabytes, and each collection seconds.
	maxAwake         = 50_000
	crowdedIdleTicks = 2
	// refusedTicks is how often what the store refuses is offered to it again.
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

// janitor puts carts to rest that are not in use, purges those that expired long ago, and has the store scrubbed.
func (j *janitor) run() {
	s := j.service
	const perTick = (shards + idleTicks - 1) / idleTicks
	if scrubber := s.storeCaps.scrubber; scrubber != nil {
		s.tasks.Go(func() { j.runScrubs(scrubber) })
	}
	if s.storeCaps.lister != nil {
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
		s.memory.trim() // carts grow where they are, and when they wake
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

// The janitor works and pauses by turns: many carts in one go would take the processors from requests.
const (
	janitorWork  = 500 * time.Microsecond
	janitorPause = time.Millisecond
)

// restIdle puts the carts of some shards to rest that were not used for idleTicks, and refreshes those that the store has more of,
// or may have.
func (j *janitor) tendIdle(first, n int) {
	j.visitAwake(first, n, func(r *resident) {
		if r.behindLocked() || r.freshness == unread {
			j.service.loader.refreshLocked(r)
		}
		j.idleAfterLocked(r, idleTicks)
	})
}

// thinOut puts carts to rest early, until no more than so many are awake.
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

// restAfter puts a cart to rest if it can, and was not used for so many ticks. r.mu is locked.
func (j *janitor) idleAfterLocked(r *resident, ticks int64) {
	if j.tick.Load()-r.used >= ticks && r.cleanLocked() && !r.behindLocked() {
		j.service.shard(r.id).makeIdleLocked(r)
	}
}

// tend visits the carts of some shards that are awake and can be locked at once, and compacts those that rest.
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
