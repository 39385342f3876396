package repair

import (
	"time"

	"cartd/cart/internal/source"
	"cartd/cart/rules"
	"cartd/internal/base/slots"
)

const (
	// ScanEvery is the interval between full scans of a shared store. A scan finds changes that only the database has,
	// because their author was partitioned and then died. It also finds changes that the database lost in a rollback.
	ScanEvery = time.Minute
	// ScanRetry is the pause after a failed query.
	ScanRetry = time.Second
	// maxSkippedCarts is how many carts of other nodes' slots a scan reads and discards to avoid a further query. A
	// query costs about as much, and more over a network.
	maxSkippedCarts = 64
)

// scanner is the repair without a change log.
type scanner struct {
	*Job
	pager       source.Pager
	incarnation int64 // of the store when the last full scan began; 0 if it had not been contacted

	// The state of the current scan.
	comparison comparison
	shard      int // the shard whose versions are being collected in stored
	stored     map[rules.ID]uint64
}

// run scans the stored versions of newly gained slots, until the log can be used or the tasks stop. It rescans all owned slots
// periodically if the store is shared, and after each purge if it is local.
func (s *scanner) run() {
	probesLeft := 0 // until the next full scan
	for !s.finished() {
		gained, _ := s.carts.SlotsGained()
		purged := s.purged.Swap(false)
		all := purged || probesLeft == 0
		if all {
			s.incarnation = s.Store.Incarnation()
			probesLeft = int(ScanEvery / source.ProbeEvery)
		}
		valid := s.scan(s.carts.BeginScan(all))
		first := s.incarnation == 0
		if first {
			s.incarnation = s.Store.Incarnation()
		}
		full := all || first
		if full && valid {
			s.noteComparison(s.incarnation, s.comparison.differed)
		}
		s.advanceRecovery()

		if !s.Mode.SharesStore() {
			s.Scheduler.Wait(gained, s.Tasks.Context().Done(), nil)
			continue
		}
		if !valid {
			probesLeft = 0
			continue
		}
		if !s.Store.AwaitProbe(gained) {
			continue
		}
		probesLeft--
		wanted := s.compareWanted.Swap(false)
		if wanted || s.Store.ProbeFails() || s.Store.Incarnation() != s.incarnation {
			probesLeft = 0
		}
	}
}

func (s *scanner) finished() bool { return s.Tasks.Stopping() || s.UsesLog() }

// scan reads the stored versions of some slots, and compares them with the index. Failed queries are retried. They make the scan
// invalid only if the store may have been rolled back meanwhile: its incarnation is unknown, or has changed, which ends the
// scan early.
func (s *scanner) scan(wanted slotSet) (valid bool) {
	s.comparison = comparison{}
	s.shard = 0
	s.stored = make(map[rules.ID]uint64)
	failed := false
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
		page, full, err := s.pager.Read(s.Tasks.Context(), s.Store, after, lastOf(last), source.MaxVersionPage)
		rolledBack := failed && s.incarnation != 0 && s.incarnation != s.Store.Incarnation()
		if rolledBack || s.finished() {
			return false
		}
		if err != nil {
			if !failed {
				s.Log.Warn("cannot read the versions of the stored carts; retrying", "error", err)
			}
			failed = true
			if !s.Tasks.Sleep(ScanRetry) {
				return false
			}
			continue
		}
		for _, v := range page {
			if !s.compareUpTo(int(v.ID[0])) {
				return false
			}
			if wanted.has(slots.Of(v.ID)) {
				s.stored[v.ID] = v.Version
			}
		}
		after, from = lastOf(last), last+1
		if full {
			after = page[len(page)-1].ID
			from = slots.Of(after) // this slot may have more carts
		}
		read += slots.Of(after) - first + 1
		carts += len(page)
	}
	s.compareUpTo(source.Shards)
	return !failed || s.incarnation != 0
}

// compareUpTo compares all remaining shards before the given one. It returns false if the tasks stop meanwhile.
func (s *scanner) compareUpTo(shard int) bool {
	for ; s.shard < shard; s.shard++ {
		for _, d := range s.carts.CompareScan(s.shard, s.stored) {
			if !s.reconcile(&s.comparison, d) {
				return false
			}
		}
		clear(s.stored)
	}
	return true
}

// lastOf returns the largest id in a slot.
func lastOf(slot int) rules.ID { return slots.Into(rules.LastID, slot) }

// slotSet is a bit set of all slots.
type slotSet [slots.Count / 64]uint64

func (set *slotSet) has(slot int) bool { return set[slot/64]>>(slot%64)&1 != 0 }

// run returns the first and last slot of the next run in the set, starting at from. A run may contain gaps of up to gap
// slots. If there is none, first is slots.Count.
func (set *slotSet) run(from, gap int) (first, last int) {
	for first = from; first < slots.Count && !set.has(first); {
		first++
	}
	last = first
	for i := first + 1; i < slots.Count && i <= last+gap+1; i++ {
		if set.has(i) {
			last = i
		}
	}
	return first, last
}
