package cart

import (
	"math"
	"slices"
	"time"

	"cartd/cart/internal/commit"
	"cartd/cart/rules"
	"cartd/crdt"
)

// start enables retention, unless lag is zero.
func (t *retention) start(lag time.Duration) {
	if lag <= 0 {
		return
	}
	t.lag, t.limit = lag, max(t.service.memory.budget/retainedShare, minRetained)
	t.current.Store(1)
	t.service.tasks.Go(t.run)
}

// run advances the period and expires retained changes until the Service is closed. It resaves them whenever the
// database may have been rolled back. Outages do not count toward the lag, because no standby catches up during one.
func (t *retention) run() {
	s := t.service
	var passed time.Duration // in the current period
	var dropped int64        // the total at the start of the current period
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

// resave saves all changes from within the lag again, and waits until they are committed. It proceeds shard by shard,
// and pauses under overload so that requests still find capacity.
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

// resave queues the shard's recently saved changes for another commit, and returns the number of carts.
func (sh *shard) resave() (carts int) {
	for _, id := range sh.recentIDs() { // these first, so that the second loop finds any that are evicted meanwhile
		if sh.resaveResident(id) {
			carts++
		}
	}
	for _, id := range sh.unsaveRetained() {
		sh.flushFragments(id)
		if r := sh.lock(id); r != nil { // it was loaded from peers during the database outage
			sh.service.joinFragmentsLocked(r)
			r.mu.Unlock()
			sh.resaveResident(id)
		}
		carts++
	}
	sh.service.retention.counters.resaved.Add(int64(carts))
	return carts
}

// resaveResident queues a commit of a resident cart's whole state if it was saved recently, and reports whether it did.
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

// unsaveRetained turns all retained changes and saved fragments into unsaved fragments, and returns the ids of their
// carts.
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
