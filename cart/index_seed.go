package cart

import (
	"slices"
	"sync/atomic"
	"time"

	"cartd/cart/internal/sched"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
	"cartd/internal/base/slots"
)

const (
	// seedOver is how many carts of other nodes' slots are rather read than left out: a query more takes as long, and
	// longer over a network.
	maxSkippedCarts = 64
	scanRetry       = time.Second
	// seedAgain is how long it may take until a node learns of what only the database has: what a node
	// committed that could reach nobody else, and died. And of what the database has no more, because it was
	// taken back to an earlier state.
	scanEvery = time.Minute
	// seedProbe is how often it asks the store whether it is there, so as not to wait for that long when it was
	// not: an operator takes a database away to take it back.
	probeEvery = time.Second
	// catchUps is how many carts are read anew at once for that, and catchUpPause how long after the last ones.
	refreshBatch = 64
	refreshPause = 50 * time.Millisecond
)

// indexer fills the version index from the store, and keeps comparing the two to detect changes that bypassed this node.
type indexer struct {
	service      *Service
	recovery     recovery
	purged       atomic.Bool  // the local store was purged since the last full comparison
	erasurePager versionPager // for [Service.StoredErasures]
}

// seeding reads the versions of what is stored in the slots that this node owns: of those that it gains, and, where
// other nodes write to the store, of all again and again. A file of its own it reads again after each purge.
func (x *indexer) run() {
	s := x.service
	var incarnation int64
	pager := new(versionPager)
	probesLeft := 0 // probes, before all are read again
	for !s.tasks.Stopping() {
		gained := s.ownership.gained.Next()
		all := x.purged.Swap(false) || probesLeft == 0
		if all {
			incarnation = s.storeCaps.Incarnation()
		}
		c := comparison{service: s, stored: make(map[rules.ID]uint64)}
		invalid := x.scan(all, incarnation, pager, &c)
		first := incarnation == 0 // it was not read from before
		if first {
			incarnation = s.storeCaps.Incarnation()
		}
		if all {
			probesLeft = int(scanEvery / probeEvery)
		}
		if (all || first) && !invalid {
			x.noteComparison(incarnation, c.differed)
		}
		x.advanceRecovery()
		switch {
		case !s.mode.sharesStore():
			s.scheduler.Wait(gained, s.tasks.Context().Done(), nil)
		case invalid:
			probesLeft = 0
		default:
			over, stop := s.scheduler.After(probeEvery)
			s.scheduler.Wait(over, gained, s.tasks.Context().Done())
			stop()
			if !sched.Closed(over) {
				continue
			}
			if probesLeft--; s.mayHaveRolledBack(incarnation) {
				probesLeft = 0
			}
		}
	}
}

// mayHaveGoneBack reports whether the store is away, or not in the incarnation that it was in: it may be at an earlier
// state.
func (s *Service) mayHaveRolledBack(incarnation int64) bool {
	return s.storeUnreachable() || s.storeCaps.Incarnation() != incarnation
}

// storeAway asks the store whether it is there, which also brings its incarnation up to date.
func (s *Service) storeUnreachable() bool {
	_, err := s.store.Versions(s.tasks.Context(), rules.LastID, rules.LastID, 1)
	return err != nil
}

// seed reads the versions of what is stored in the slots that this node owns, all of them or those that it has not
// read since it does, and compares them with the index. Failed queries are retried. They void the pass only if the
// store may have gone back meanwhile: its incarnation is unknown, or has changed, which ends the pass early.
func (x *indexer) scan(all bool, incarnation int64, pager *versionPager, c *comparison) (invalid bool) {
	s := x.service
	failed := false
	wanted := x.slotsToScan(all)
	read, carts := 0, 0 // slots, and what was in them
	after := rules.ID{}
	for from := 0; ; {
		gap := slots.Count // until it is known how many carts a slot has
		if read > 0 {
			gap = maxSkippedCarts * read / max(1, carts)
		}
		first, last := wanted.run(from, gap)
		if first == slots.Count {
			break
		}
		if first > from {
			after = lastOf(first - 1)
		}
		page, full, err := pager.read(s.tasks.Context(), s, after, lastOf(last), maxVersionPage)
		if s.tasks.Stopping() || failed && incarnation != 0 && incarnation != s.storeCaps.Incarnation() {
			return true
		}
		if err != nil {
			if !failed {
				s.log.Warn("reading the versions of the stored carts", "error", err)
			}
			failed = true
			if !s.tasks.Sleep(scanRetry) {
				return true
			}
			continue
		}
		for _, v := range page {
			if !c.upTo(int(v.ID[0])) {
				return true
			}
			if wanted.has(slots.Of(v.ID)) {
				c.stored[v.ID] = v.Version
			}
		}
		if after, from = lastOf(last), last+1; full {
			after = page[len(page)-1].ID
			from = slots.Of(after) // which may have more
		}
		read, carts = read+slots.Of(after)-first+1, carts+len(page)
	}
	c.upTo(shards)
	return failed && incarnation == 0
}

// toRead returns the slots that are to be read now, of which the shards know it.
func (x *indexer) slotsToScan(all bool) (wanted slotSet) {
	for i := range x.service.shards {
		sh := &x.service.shards[i]
		sh.mu.Lock()
		if sh.scanning = sh.own; !all {
			sh.scanning &^= sh.indexed
		}
		wanted.addShard(i, sh.scanning)
		sh.mu.Unlock()
	}
	return wanted
}

// comparison goes through the shards, with what is stored of the carts of each.
type comparison struct {
	service   *Service
	next      int // the shard that stored is of
	stored    map[rules.ID]uint64
	refreshed int         // at so many carts that differed
	differed  []*resident // those of them that may still have to be read
}

// upTo compares the shards before one, and returns false when the Service is closed meanwhile.
func (c *comparison) upTo(shard int) bool {
	for ; c.next < shard; c.next++ {
		sh := &c.service.shards[c.next]
		differ := sh.compare(c.stored, c.service.mode.sharesStore())
		for i := range differ {
			differ[i].resident = sh.pin(differ[i].id)
		}
		for _, d := range differ {
			if d.resident != nil && !c.reconcile(d) {
				return false
			}
		}
		clear(c.stored)
	}
	return true
}

// catchUp looks after a cart that differs, and returns false when the Service is closed meanwhile.
func (c *comparison) reconcile(d difference) bool {
	c.service.indexer.reconcile(d.resident, d.first)
	c.differed = append(c.differed, d.resident)
	if c.refreshed++; c.refreshed%refreshBatch != 0 {
		return true
	}
	c.differed = slices.DeleteFunc(c.differed, (*resident).isCurrent) // or all would stay on the heap
	return c.service.tasks.Sleep(refreshPause)
}

// difference is a cart in memory of which the store has another version, or nothing.
type difference struct {
	id       rules.ID
	resident *resident // once it is awake
	first    bool      // it is stored, and its slot was not read before
}

// compare sets right what the index says of carts that are not in memory, and returns those that are and of
// which the store has another version, or nothing. Other nodes write to a shared store, and it may be taken
// back to an earlier state. It is about the slots that were read and are still own.
func (sh *shard) compare(stored map[rules.ID]uint64, shared bool) (differ []difference) {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	read := sh.scanning
	sh.scanning = 0
	if read == 0 {
		return nil
	}
	first := read &^ sh.indexed
	sh.indexed |= read
	for id, version := range stored {
		if _, known := sh.slot(id).versions.Get(id); !known && read.has(id) {
			sh.setVersionLocked(id, version)
		}
	}
	suspects := make(map[rules.ID]uint64)
	var gone []rules.ID
	for id, version := range sh.versionsInLocked(allOfShard) {
		is, found := stored[id]
		was, again := sh.suspects[id]
		switch {
		case !read.has(id):
			if again {
				suspects[id] = was
			}
		case found && is == version:
		case !shared && found != first.has(id): // a file's news is what it has at first, and later what was purged
		case sh.isResidentLocked(id):
			differ = append(differ, difference{id: id, first: found && first.has(id)})
		case !shared && found: // a peer's came before it was read: what both make, a load tells
			sh.setVersionLocked(id, is)
		case sh.fragments[id] != nil || sh.loads[id] != nil: // it may be on its way to the store
		case version == store.VersionHash(id, &crdt.State{Erased: true}):
			erased := &crdt.Delta{State: crdt.State{Erased: true}}
			sh.addFragmentLocked(id, erased, crdt.AppendDelta(nil, erased), true, 0)
		case !again || was != version:
			suspects[id] = version // but it may have come to the store while that was read
		case found:
			sh.setVersionLocked(id, is)
		default:
			gone = append(gone, id)
		}
	}
	for _, id := range gone {
		sh.unindexLocked(id)
	}
	sh.suspects = suspects
	return differ
}

// doubt returns the resident cart of id, or nil, and keeps it awake until catchUp has looked after it.
func (sh *shard) pin(id rules.ID) *resident {
	r := sh.lock(id)
	if r != nil {
		r.pinned = true
		r.mu.Unlock()
	}
	return r
}

// catchUp has a cart joined with what is stored of it, which nobody else may have: it was committed by a node
// that has died since. Or it is the store that lacks what it once had. A cart that is dirty differs from what
// is stored anyway, but at first, when it came from a peer.
func (x *indexer) reconcile(r *resident, first bool) {
	s := x.service
	r.mu.Lock()
	defer r.mu.Unlock()
	r.pinned = false
	switch {
	case !first && r.dirtyLocked():
		if s.mode.sharesStore() {
			r.stored = extent{} // it may have less than it had: all of the cart is saved, whatever others save of it
		}
	case s.clock.Moment().Purged(r.latest): // from the store as well
		s.dropLocked(r)
	default:
		s.loader.refreshLocked(r)
	}
}
