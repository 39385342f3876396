package cart

import (
	"math"
	"slices"
	"time"

	"cartd/cart/internal/commit"
	"cartd/cart/rules"
	"cartd/crdt"
)

// This file lets the lag pass for what is retained, and saves that again where the database may have gone back.

// startRetaining has changes retained for a lag, if there is any.
func (t *retention) start(lag time.Duration) {
	if lag <= 0 {
		return
	}
	t.lag, t.limit = lag, max(t.service.memory.budget/retainedShare, minRetained)
	t.current.Store(1)
	t.service.tasks.Go(t.run)
}

// retaining watches the database until Close. Time in which that is away does not count: no standby catches up then.
func (t *retention) run() {
	s := t.service
	var passed time.Duration // of the period
	var dropped int64        // before it
	unreachable, dropping := false, false
	for running := true; running; running = s.tasks.Sleep(probeEvery) {
		if s.storeUnreachable() {
			unreachable = true
			continue
		}
		if incarnation := s.storeCaps.Incarnation(); incarnation != t.resaved.Load() || unreachable && incarnation == 0 {
			t.resave()
			t.resaved.Store(incarnation)
		}
		unreachable = false
		if passed += probeEvery; passed < t.lag/periodsPerLag {
			continue
		}
		passed = 0
		t.current.Add(1)
		for i := range s.shards {
			s.shards[i].expireRetained()
		}
		more := t.counters.dropped.Load() - dropped
		if more > 0 && !dropping {
			s.log.Warn("saved carts are let go before the lag of the database is over, for want of memory", "carts", more, "limit", t.limit)
		}
		dropped, dropping = dropped+more, more > 0
	}
}

// resave gives the store all that was saved within the lag, a shard at a time so that requests find room, and waits until it has that.
func (t *retention) resave() {
	s := t.service
	const maxWaitPerShard = int64(time.Second)
	carts := 0
	for i := range s.shards {
		n := s.shards[i].resave()
		carts += n
		for begin := s.clock.Elapsed(); n > 0 && t.overloaded() && s.clock.Elapsed()-begin < maxWaitPerShard; {
			if !s.tasks.Sleep(flushTick) {
				return
			}
		}
	}
	if carts == 0 {
		return
	}
	s.log.Info("the database may have gone back: what was saved lately is saved again", "carts", carts)
	for end := s.clock.Elapsed(); !s.storedUpTo(end) && s.tasks.Sleep(minPause); {
		s.flusher.flushDue(math.MaxInt64)
	}
}

func (t *retention) overloaded() bool {
	return t.service.committer.Backlog().Carts >= commit.MaxBatch || !t.service.memory.trim()
}

// resave has the store given what was saved lately of the shard, and returns of how many carts.
func (sh *shard) resave() (carts int) {
	for _, id := range sh.recentIDs() { // first, so that one which is evicted meanwhile is among the retained
		if sh.resaveResident(id) {
			carts++
		}
	}
	for _, id := range sh.unsaveRetained() {
		sh.flushFragments(id)
		if r := sh.lock(id); r != nil { // it came from peers while the database was away
			sh.service.joinFragmentsLocked(r)
			r.mu.Unlock()
			sh.resaveResident(id)
		}
		carts++
	}
	sh.service.retention.counters.resaved.Add(int64(carts))
	return carts
}

// resaveResident has all of a cart saved, and reports whether it was saved lately: else it does nothing.
func (sh *shard) resaveResident(id rules.ID) bool {
	r := sh.lock(id)
	if r == nil {
		return false
	}
	defer r.mu.Unlock()
	s := r.service
	if !s.retention.recent(r.savedIn) {
		return false
	}
	r.stored = extent{}
	if !s.mode.sharesStore() {
		r.unsaved = &crdt.Delta{State: *r.latest}
	}
	s.saveLocked(r, required)
	r.settleLocked(s.clock.Elapsed())
	return true
}

// unsaveRetained turns all that is retained into fragments that the store lacks, and returns of which carts.
func (sh *shard) unsaveRetained() (ids []rules.ID) {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	for i := range sh.retained {
		for id := range sh.retained[i].carts {
			sh.reinstateLocked(id)
		}
	}
	for id, f := range sh.fragments {
		if !slices.ContainsFunc(f.deltas, func(g fragment) bool { return g.saved }) {
			continue
		}
		for i := range f.deltas {
			g := &f.deltas[i]
			before := g.size()
			g.saved, g.savedIn = false, 0
			sh.service.memory.used.Add(g.size() - before)
		}
		f.markUnsavedLocked()
		ids = append(ids, id)
	}
	return ids
}
