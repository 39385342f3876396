package cart

import (
	"maps"
	"slices"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
)

const (
	// The change log is read every probeEvery, but only every idleLogEvery once nothing has happened for logActiveFor.
	idleLogEvery = 2 * time.Second
	logActiveFor = 10 * time.Second
	// A standalone node rarely finds entries other than its own. After an empty page, it waits for standaloneLogEvery.
	standaloneLogEvery = 5 * time.Second
	// logOutageAfter is how long a coordinator may fail to read the log before another node takes over.
	logOutageAfter = 5 * time.Second
	// logRefreshPause follows each batch of refreshes. It is short because readers see stale carts meanwhile.
	logRefreshPause = 10 * time.Millisecond
)

// UsesLog reports whether this node finds missed changes through the store's change log. Otherwise a node of a cluster
// indexes all stored carts of its slots, because its store has no log or some other node writes none.
func (s *Service) UsesLog() bool { return s.usesLog() }

func (s *Service) usesLog() bool {
	return s.writesLog() && (!s.mode.clustered() || s.replicatorCaps.log.UsesLog())
}

// writesLog reports whether this node's commits are logged, which does not depend on the other nodes.
func (s *Service) writesLog() bool {
	return s.mode.sharesStore() && s.storeCaps.log != nil && (!s.mode.clustered() || s.replicatorCaps.log != nil)
}

// setLogReadable tells the peers, if there are any, whether this node can read the log and so be their coordinator.
func (s *Service) setLogReadable(readable bool) {
	if s.replicatorCaps.log != nil {
		s.replicatorCaps.log.SetLogReadable(readable)
	}
}

// upgraded reports whether no node is known to run an earlier release. Unlike AllKnow, it holds while a node of a cluster
// with a change log has not heard from the others yet.
func (s *Service) upgraded() bool { return s.AllKnow(rules.WireSelling) || s.usesLog() }

// coordinates reports whether this node does the work that is needed once per store.
func (s *Service) coordinates() bool {
	return s.mode != clusterShared || s.replicatorCaps.log == nil || s.replicatorCaps.log.Coordinates()
}

// Repaired tells the Service that a peer has sent all its unsaved changes. The log has the rest of what this node
// missed, so it is read at once.
func (s *Service) Repaired() { s.indexer.readSoon() }

// readSoon makes the indexer read the change log without waiting for its timer.
func (x *indexer) readSoon() {
	x.readWanted.Store(true)
	x.wake.Notify()
}

// compareSoon makes the indexer compare all carts in memory with the store, at full speed.
func (x *indexer) compareSoon() {
	x.compareWanted.Store(true)
	x.wake.Notify()
}

// justRewound reports whether the store may have lost carts so recently that the coordinator has not announced it yet. A
// partial index does not show which carts.
func (x *indexer) justRewound() bool {
	recently := x.rewinds.Load() > 0 && x.service.clock.Elapsed()-x.rewoundAt.Load() < int64(logActiveFor)
	return x.following.Load() && (recently || x.recovering())
}

// followLog keeps the carts in memory up to date with the store, until the cluster needs the full index or the Service is
// closed.
func (x *indexer) followLog() {
	s := x.service
	s.setPartialIndex(true)
	defer s.setPartialIndex(false)
	defer x.following.Store(false)
	defer s.setLogReadable(true)
	t := tail{service: s, activeAt: s.clock.Elapsed(), readAt: s.clock.Elapsed(), busy: make(map[rules.ID]loggedChange)}
	check := recheck{service: s}
	var incarnation int64
	for s.usesLog() && !s.tasks.Stopping() {
		wake := x.wake.Next()
		if x.readWanted.Swap(false) {
			t.due, t.activeAt = 0, s.clock.Elapsed()
		}
		first := t.position == nil
		page, read := t.step()
		if read {
			x.following.Store(true)
		}
		if page.Gap && x.recalling.CompareAndSwap(false, true) {
			s.tasks.Go(s.recallErasures)
		}
		s.setLogReadable(!t.failing || s.clock.Elapsed()-t.readAt < int64(logOutageAfter))
		was := incarnation
		incarnation = s.storeCaps.Incarnation()
		lost := page.Rewound || page.Gap && !first || was != 0 && incarnation != was
		if lost {
			x.rewoundAt.Store(s.clock.Elapsed())
			x.rewinds.Add(1)
		}
		if page.Rewound {
			x.noteRewind()
		}
		if x.compareWanted.Swap(false) || lost || page.Gap || incarnation != was {
			check.restart(true)
		}
		hurry := t.position != nil && !t.failing && check.step()
		x.advanceRecovery()
		if !hurry && !page.More && s.awaitProbe(wake) && s.clock.Elapsed() < t.due {
			s.probeFails() // to learn of a new incarnation
		}
	}
}

// tail reads the change log, and refreshes the resident carts that lack a logged change. It thereby finds the changes
// whose deltas never arrived, because a link was down or because only the database has them.
type tail struct {
	service  *Service
	position store.LogPosition // nil until the log has been read
	pager    versionPager
	due      int64                     // when to read next, in elapsed nanoseconds
	activeAt int64                     // when there were last entries or a repair, in elapsed nanoseconds
	readAt   int64                     // when the last successful read began, in elapsed nanoseconds
	failing  bool                      // the last read failed
	busy     map[rules.ID]loggedChange // of the carts that were being read from the store, perhaps too early
}

// loggedChange is a cart's last entry in the change log.
type loggedChange struct {
	version uint64
	// refreshed means that the entry has caused a refresh. If the cart still lacks the version afterward, the store may
	// have returned an earlier state, so it is read once more. It may also have a later one, so there is no third read.
	refreshed bool
}

// step reads and applies one page of the log if that is due. read reports whether it did.
func (t *tail) step() (page store.LogPage, read bool) {
	s := t.service
	began := s.clock.Elapsed()
	if began < t.due {
		return page, false
	}
	page, err := s.storeCaps.log.Changes(s.tasks.Context(), t.position, t.pager.limit(maxVersionPage))
	t.pager.adapt(err, page.More, time.Duration(s.clock.Elapsed()-began))
	if err != nil {
		if !t.failing && !s.tasks.Stopping() {
			s.log.Warn("cannot read the change log; retrying", "error", err)
		}
		t.failing = true
		return store.LogPage{}, false
	}
	t.position, t.readAt, t.failing = page.Next, began, false
	if len(page.Changes) > 0 {
		t.activeAt = began
		s.indexer.logged.Notify()
	}
	t.apply(page.Changes)
	activeFor, idleEvery := logActiveFor, idleLogEvery
	if !s.mode.clustered() {
		activeFor, idleEvery = 0, standaloneLogEvery
	}
	t.due = 0
	if len(t.busy) == 0 && !page.More && began-t.activeAt > int64(activeFor) {
		t.due = began + int64(idleEvery-probeEvery/2) // so that jitter does not cost a whole further probe
	}
	return page, true
}

// apply checks the last entry of each cart, including the carts that were busy at the previous call.
func (t *tail) apply(entries []store.StoredVersion) {
	s := t.service
	logged := t.busy
	t.busy = make(map[rules.ID]loggedChange)
	for _, e := range entries {
		if s.shard(e.ID).noteLogged(e) {
			logged[e.ID] = loggedChange{version: e.Version}
		}
	}
	refreshed := 0
	for _, id := range slices.SortedFunc(maps.Keys(logged), compareIDs) {
		if !t.check(id, logged[id]) {
			continue
		}
		refreshed++
		if refreshed%refreshBatch == 0 && !s.tasks.Sleep(logRefreshPause) {
			return
		}
	}
}

// noteLogged handles the part of a log entry that needs no cart. It reports whether the cart is resident or being loaded.
// Any later load reads the logged change itself.
func (sh *shard) noteLogged(e store.StoredVersion) (inUse bool) {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	if e.Version == erasedVersion(e.ID) {
		sh.rememberErasureLocked(e.ID)
	}
	inUse = sh.isResidentLocked(e.ID) || sh.loads[e.ID] != nil
	if !inUse {
		sh.followed[e.ID].notifyLocked()
	}
	return inUse
}

// check starts refreshing a resident cart unless it is known to include the logged version, and reports whether it did.
func (t *tail) check(id rules.ID, change loggedChange) (refreshes bool) {
	version := change.version
	sh := t.service.shard(id)
	sh.mu.Lock()
	loading := sh.loads[id] != nil
	sh.mu.Unlock()
	held, resident := sh.residentVersion(id)
	same := resident && held == version
	if loading && !same {
		t.busy[id] = change
	}
	if loading || same {
		return false
	}
	r := sh.lock(id)
	if r == nil {
		return false
	}
	defer r.mu.Unlock()
	switch {
	case r.stored.version(id) == version && !r.behindLocked(): // it has changed again since it was saved
		return false
	case r.freshness == refreshing:
		t.busy[id] = change
		return false
	}
	t.service.loader.refreshLocked(r)
	if !change.refreshed {
		t.busy[id] = loggedChange{version: version, refreshed: true}
	}
	return true
}
