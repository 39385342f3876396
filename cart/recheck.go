package cart

import (
	"maps"
	"slices"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

const (
	recheckPage = 1000 // carts
	// recheckRate bounds a routine pass, in carts per second. It costs the database about 0.2% of a core.
	recheckRate = 250
)

// recheck compares the carts in memory and the remembered erasures with the store, one page at a time. The change log
// shows what a store has gained, but not what it has lost. So a pass runs at full speed whenever the store may have been
// rolled back, and slowly all the time, for rows that vanish or change without a trace.
type recheck struct {
	service *Service
	pager   versionPager

	urgent      bool
	incarnation int64 // of the store when the pass began
	beganAt     int64 // in elapsed nanoseconds
	due         int64 // when to check the next page, in elapsed nanoseconds
	nextShard   int
	ids         []rules.ID // the unchecked carts of the shards before nextShard
	comparison  comparison
}

// restart begins a new pass at once.
func (c *recheck) restart(urgent bool) {
	s := c.service
	c.urgent, c.incarnation, c.beganAt, c.due = urgent, s.storeCaps.Incarnation(), s.clock.Elapsed(), 0
	c.nextShard, c.ids, c.comparison = 0, nil, comparison{service: s}
}

// step checks one page if that is due, and reports whether the next one is due at once.
func (c *recheck) step() (hurry bool) {
	s := c.service
	began := s.clock.Elapsed()
	if began < c.due {
		return false
	}
	if c.finished() {
		c.restart(false)
	}
	limit := c.pager.limit(recheckPage)
	for ; len(c.ids) < limit && c.nextShard < shards; c.nextShard++ {
		c.ids = s.shards[c.nextShard].appendCheckable(c.ids)
	}
	page := c.ids[:min(limit, len(c.ids))]
	if len(page) > 0 {
		stored, err := s.storeCaps.log.VersionsOf(s.tasks.Context(), page)
		c.pager.adapt(err, len(page) == limit, time.Duration(s.clock.Elapsed()-began))
		if err != nil || !c.check(page, stored) {
			return false
		}
		c.ids = c.ids[len(page):]
	}
	if !c.urgent {
		c.due = began + int64(len(page))*int64(time.Second/recheckRate)
	}
	if !c.finished() {
		return c.urgent
	}
	s.indexer.noteComparison(c.incarnation, c.comparison.differed)
	c.due, c.ids, c.comparison.differed = max(c.due, c.beganAt+int64(scanEvery)), nil, nil
	return false
}

func (c *recheck) finished() bool { return c.nextShard == shards && len(c.ids) == 0 }

// check reconciles the carts that differ from their stored versions. It returns false if the Service is closed meanwhile.
func (c *recheck) check(ids []rules.ID, stored []store.StoredVersion) bool {
	versions := make(map[rules.ID]uint64, len(stored))
	for _, v := range stored {
		versions[v.ID] = v.Version
	}
	var differ []difference
	for _, id := range ids {
		if sh := c.service.shard(id); sh.differsFromStore(id, versions[id]) {
			differ = append(differ, difference{id: id, resident: sh.pin(id), missed: c.urgent})
		}
	}
	before := len(c.ids)
	for _, d := range differ {
		if d.resident == nil {
			continue
		}
		if c.urgent && d.resident.isRefreshing() { // that refresh may have read the store before it went back
			c.ids = append(c.ids, d.id)
		}
		if !c.comparison.reconcile(d) {
			return false
		}
	}
	return len(c.ids) == before || c.service.tasks.Sleep(refreshPause)
}

// appendCheckable appends the ids of the shard's resident carts, and of the remembered erasures that are in owned slots or
// have fragments. It also forgets the erasures that are too old.
func (sh *shard) appendCheckable(ids []rules.ID) []rules.ID {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	from := len(ids)
	ids = slices.AppendSeq(ids, maps.Keys(sh.carts))
	for i := range sh.slots {
		for id := range sh.slots[i].idle.All() {
			ids = append(ids, id)
		}
	}
	var old []rules.ID
	for id, at := range sh.erasures.All() {
		switch {
		case sh.service.janitor.tick.Load()-int64(at) > int64(store.ErasureLogAge/tick):
			old = append(old, id)
		case !sh.isResidentLocked(id) && (sh.own.has(id) || sh.fragments[id] != nil):
			ids = append(ids, id)
		}
	}
	for _, id := range old {
		sh.erasures.Delete(id)
	}
	slices.SortFunc(ids[from:], compareIDs) // the store then reads its index in order
	return ids
}

// differsFromStore reports whether a cart is resident with a version other than the stored one, which is 0 if there is
// none. If the store has lost the cart's erasure, it erases the cart again.
func (sh *shard) differsFromStore(id rules.ID, stored uint64) bool {
	sh.mu.Lock()
	_, erased := sh.erasures.Get(id)
	erasureLost := erased && stored != erasedVersion(id)
	if erasureLost {
		sh.eraseAgainLocked(id)
	}
	sh.mu.Unlock()
	if !erasureLost {
		version, resident := sh.residentVersion(id)
		return resident && version != stored
	}
	r := sh.lock(id)
	if r == nil {
		return false
	}
	defer r.mu.Unlock()
	sh.service.joinStateLocked(r, &crdt.State{Erased: true}, true) // it may have been loaded from the restored store
	return true
}

// eraseAgainLocked saves the tombstone of a cart.
func (sh *shard) eraseAgainLocked(id rules.ID) {
	erased := &crdt.Delta{State: crdt.State{Erased: true}}
	sh.addFragmentLocked(id, erased, crdt.AppendDelta(nil, erased), true, 0)
}

// rememberErasureLocked records that a cart was erased, so that a restore of the database does not bring it back.
func (sh *shard) rememberErasureLocked(id rules.ID) {
	if _, known := sh.erasures.Get(id); !known {
		sh.erasures.Set(id, uint64(sh.service.janitor.tick.Load()))
	}
}

// recallErasures remembers the erasures that the tail has not seen, because it has just started or found a gap.
func (s *Service) recallErasures() {
	defer s.indexer.recalling.Store(false)
	var pager versionPager
	var after store.LogPosition
	for {
		began, pause := s.clock.Elapsed(), refreshPause
		ids, next, err := s.storeCaps.log.Erasures(s.tasks.Context(), after, pager.limit(maxVersionPage))
		pager.adapt(err, true, time.Duration(s.clock.Elapsed()-began))
		for _, id := range ids {
			sh := s.shard(id)
			sh.mu.Lock()
			sh.rememberErasureLocked(id)
			sh.mu.Unlock()
		}
		switch {
		case err != nil: // the tail reports an outage
			pause = scanRetry
		case len(next) == 0:
			return
		default:
			after = next
		}
		if !s.tasks.Sleep(pause) {
			return
		}
	}
}
