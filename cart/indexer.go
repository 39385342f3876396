package cart

import (
	"slices"
	"sync/atomic"
	"time"

	"cartd/cart/internal/sched"
	"cartd/cart/rules"
	"cartd/internal/base/slots"
)

// indexer detects changes of the store that bypassed this node. If all nodes write a change log, it follows that log; see
// tail.go. Otherwise it fills the version index from the store, and keeps comparing the two.
type indexer struct {
	service      *Service
	recovery     recovery
	purged       atomic.Bool  // the local store was purged since the last full comparison
	erasurePager versionPager // for [Service.StoredErasures]

	following atomic.Bool  // it follows the change log, and has read it
	recalling atomic.Bool  // recallErasures is running
	logged    sched.Signal // notified when the log has new entries
	rewinds   atomic.Int64 // grows when the store may have lost commits, while it follows the log
	rewoundAt atomic.Int64 // when rewinds last grew, in elapsed nanoseconds

	wake          sched.Signal // notified when one of the following is set
	readWanted    atomic.Bool
	compareWanted atomic.Bool
}

const (
	// maxSkippedCarts is how many carts of other nodes' slots a scan reads and discards to avoid a further query. A
	// query costs about as much, and more over a network.
	maxSkippedCarts = 64
	scanRetry       = time.Second
	// scanEvery is the interval between full scans of a shared store. A scan finds changes that only the database has,
	// because their author was partitioned and then died. It also finds changes that the database lost in a rollback.
	scanEvery = time.Minute
	// Background work reloads refreshBatch carts at a time, with refreshPause between batches.
	refreshBatch = 64
	refreshPause = 50 * time.Millisecond
)

// run follows the log or scans the store, whichever the cluster needs, until the Service is closed.
func (x *indexer) run() {
	for s := x.service; !s.tasks.Stopping(); {
		if s.usesLog() {
			x.followLog()
			continue
		}
		if s.mode == clusterShared && s.storeCaps.logDropper != nil {
			s.tasks.Go(s.dropLog)
		}
		x.runScans()
	}
}

// runScans scans the stored versions of newly gained slots, until the log can be used or the Service is closed. It
// rescans all owned slots periodically if the store is shared, and after each purge if it is local.
func (x *indexer) runScans() {
	s := x.service
	var incarnation int64
	pager := new(versionPager)
	probesLeft := 0 // until the next full scan
	for !s.tasks.Stopping() && !s.usesLog() {
		gained := s.ownership.gained.Next()
		all := x.purged.Swap(false) || probesLeft == 0
		if all {
			incarnation = s.storeCaps.Incarnation()
		}
		c := comparison{service: s, stored: make(map[rules.ID]uint64)}
		invalid := x.scan(all, incarnation, pager, &c)
		first := incarnation == 0 // the store had not been contacted before this scan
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
			if !s.awaitProbe(gained) {
				continue
			}
			probesLeft--
			if x.compareWanted.Swap(false) || s.probeFails() || s.storeCaps.Incarnation() != incarnation {
				probesLeft = 0
			}
		}
	}
}

// scan reads the stored versions of the owned slots, and compares them with the index. Unless all is set, it reads only
// the slots that are not indexed yet. Failed queries are retried. They make the scan invalid only if the store may have
// been rolled back meanwhile: its incarnation is unknown, or has changed, which ends the scan early.
func (x *indexer) scan(all bool, incarnation int64, pager *versionPager, c *comparison) (invalid bool) {
	s := x.service
	failed := false
	wanted := x.slotsToScan(all)
	read, carts := 0, 0 // the slots scanned so far, and the carts in them
	after := rules.ID{}
	for from := 0; ; {
		gap := slots.Count // until the number of carts per slot is known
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
		if s.tasks.Stopping() || s.usesLog() || failed && incarnation != 0 && incarnation != s.storeCaps.Incarnation() {
			return true
		}
		if err != nil {
			if !failed {
				s.log.Warn("cannot read the versions of the stored carts; retrying", "error", err)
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
		after, from = lastOf(last), last+1
		if full {
			after = page[len(page)-1].ID
			from = slots.Of(after) // this slot may have more carts
		}
		read, carts = read+slots.Of(after)-first+1, carts+len(page)
	}
	c.upTo(shards)
	return failed && incarnation == 0
}

// slotsToScan returns the slots for the next scan, and marks them as being scanned in their shards.
func (x *indexer) slotsToScan(all bool) (wanted slotSet) {
	for i := range x.service.shards {
		sh := &x.service.shards[i]
		sh.mu.Lock()
		sh.scanning = sh.own
		if !all {
			sh.scanning &^= sh.indexed
		}
		wanted.addShard(i, sh.scanning)
		sh.mu.Unlock()
	}
	return wanted
}

// comparison compares the result of a scan with the index, one shard at a time.
type comparison struct {
	service   *Service
	next      int // the shard whose versions are being collected in stored
	stored    map[rules.ID]uint64
	refreshed int         // the number of carts reconciled so far
	differed  []*resident // the reconciled carts whose refresh may not have finished
}

// upTo compares all remaining shards before the given one. It returns false if the Service is closed meanwhile.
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

// reconcile starts reconciling one cart, and pauses after each batch. It returns false if the Service is closed
// meanwhile.
func (c *comparison) reconcile(d difference) bool {
	c.service.indexer.reconcile(d)
	c.differed = append(c.differed, d.resident)
	c.refreshed++
	if c.refreshed%refreshBatch != 0 {
		return true
	}
	c.differed = slices.DeleteFunc(c.differed, (*resident).isCurrent) // so that the finished ones can be garbage collected
	return c.service.tasks.Sleep(refreshPause)
}

// difference is a resident cart that the store lacks or has in another version.
type difference struct {
	id       rules.ID
	resident *resident // set once the cart is pinned
	first    bool      // the cart is stored, and this is the first scan of its slot
	missed   bool      // the store may have changes that the change log will not show
}

// compare checks the index against the stored versions, for the slots that were scanned and are still owned. It
// corrects the entries of carts that are not in memory, and returns the resident carts that differ. With a shared
// store, differences arise from other nodes' commits and from rollbacks.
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
		case !shared && found != first.has(id): // a local store differs only by its contents at the first scan, and by purges later
		case sh.isResidentLocked(id):
			differ = append(differ, difference{id: id, first: found && first.has(id)})
		case !shared && found: // a peer's delta arrived before the scan; the next load computes the combined version
			sh.setVersionLocked(id, is)
		case sh.fragments[id] != nil || sh.loads[id] != nil: // a commit or load may be in progress
		case version == erasedVersion(id):
			sh.eraseAgainLocked(id)
		case !again || was != version:
			suspects[id] = version // it may have been committed during the scan, so wait for the next one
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

// pin returns a resident cart, or nil. The cart stays awake until indexer.reconcile has handled it.
func (sh *shard) pin(id rules.ID) *resident {
	r := sh.lock(id)
	if r != nil {
		r.pinned = true
		r.mu.Unlock()
	}
	return r
}

// reconcile handles a resident cart whose stored version differs. Either the store has changes from a node that has
// died since, or it has lost changes. A dirty cart differs anyway and is not refreshed, except in the first scan of its
// slot, when it came from a peer rather than from the store, and after entries of the log may have been missed.
func (x *indexer) reconcile(d difference) {
	s, r := x.service, d.resident
	r.mu.Lock()
	defer r.mu.Unlock()
	r.pinned = false
	switch {
	case !d.first && r.dirtyLocked():
		if s.mode.sharesStore() {
			r.stored = extent{} // the store may have lost changes, so save the whole cart regardless of other nodes' watermarks
		}
		if d.missed {
			s.loader.refreshLocked(r)
		}
	case s.clock.Moment().Purged(r.latest): // the store has purged it too
		s.dropLocked(r)
	default:
		s.loader.refreshLocked(r)
	}
}
