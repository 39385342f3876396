package resident

import (
	"iter"
	"slices"
	"time"

	"cartd/cart/internal/source"
	"cartd/cart/rules"
)

const (
	// IdleTicks is how long a cart stays awake without being used. Tidy visits every shard once in that time.
	IdleTicks = 10
	// While more than maxAwake carts are awake, as when a crawler reads each cart once, carts become idle after only
	// crowdedIdleTicks. They would otherwise take gigabytes of heap, and each garbage collection would take seconds.
	maxAwake         = 50_000
	crowdedIdleTicks = 2
	// QuarantineTicks is the interval at which quarantined carts are retried.
	QuarantineTicks = 10
)

// Ticks returns the number of calls to [Table.Tick].
func (t *Table) Ticks() int64 { return t.ticks.Load() }

// Tick advances the coarse clock by which carts age, and returns its value. One goroutine must call Tick and then [Table.Tidy]
// once per [clock.Tick].
func (t *Table) Tick() (now int64) {
	now = t.ticks.Add(1)
	for i := range t.shards {
		t.shards[i].age(now)
	}
	t.reconfirm()
	t.expirePeerSave()
	return now
}

// Tidy makes unused carts idle, enforces the memory budget, and retries the work that has failed. now is the result of
// [Table.Tick].
func (t *Table) Tidy(now int64) {
	const perTick = (source.Shards + IdleTicks - 1) / IdleTicks
	t.limitAwake(maxAwake)
	t.trim() // carts also grow without a load: by changes, and by waking
	t.tendIdle(int(now%IdleTicks)*perTick, perTick)
	if now%QuarantineTicks == 0 {
		t.committer.RetryQuarantined()
	}
	if now%SearchTicks == 0 {
		t.Tasks.Go(t.searchIncomplete)
	}
}

// Tidy pauses for tidyPause after each tidyWork, so that it does not starve requests of CPU time.
const (
	tidyWork  = 500 * time.Microsecond
	tidyPause = time.Millisecond
)

// tendIdle visits n shards starting at first. It refreshes the carts that may lag behind the store, and makes the
// unused ones idle.
func (t *Table) tendIdle(first, n int) {
	leftUnread := false
	t.visitAwake(first, n, func(r *Cart) {
		switch {
		case r.behindLocked():
			t.refreshLocked(r)
		case r.freshness != unread:
		case !t.inUseLocked(r):
			leftUnread = true
		case t.Store.Failing(): // the peers may have a newer state than the standby had
			t.refreshLocked(r)
		default:
			t.refreshFromStoreLocked(r)
		}
		t.idleAfterLocked(r, IdleTicks)
	})

	if leftUnread && !t.Store.InOutage() {
		t.Tasks.Go(t.rereadAll)
	}
}

// limitAwake makes carts idle early, until at most limit are awake.
func (t *Table) limitAwake(limit int64) {
	if t.memory.awake.Load() <= limit {
		return
	}
	t.visitAwake(0, source.Shards, func(r *Cart) {
		if t.memory.awake.Load() > limit {
			t.idleAfterLocked(r, crowdedIdleTicks)
		}
	})
}

// idleAfterLocked makes r idle if it is clean and has been unused for the given number of ticks.
func (t *Table) idleAfterLocked(r *Cart, ticks int64) {
	unused := t.ticks.Load()-r.used >= ticks
	if unused && r.cleanLocked() && !r.behindLocked() {
		t.shard(r.id).makeIdleLocked(r)
	}
}

// visitAwake calls visit, with the cart's lock held, for the awake carts of n shards starting at first. It skips carts
// that are locked. It also compacts the idle carts of these shards.
func (t *Table) visitAwake(first, n int, visit func(*Cart)) {
	began := t.Clock.Elapsed()
	pace := func() {
		if t.Clock.Elapsed()-began > int64(tidyWork) {
			t.Tasks.Sleep(tidyPause)
			began = t.Clock.Elapsed()
		}
	}
	for i := first; i < first+n && i < source.Shards; i++ {
		for _, r := range t.shards[i].residents() {
			if !r.mu.TryLock() {
				continue
			}
			if r.phase != evicted {
				visit(r)
			}
			r.mu.Unlock()
			pace()
		}
		for t.shards[i].compact() {
			pace()
		}
	}
}

// WrittenIn iterates over the resident carts that this node has written to, and whose last write falls into one of the
// periods. It holds no lock while the loop's body runs, and ends when the tasks stop.
func (t *Table) WrittenIn(periods []rules.SlowPeriod) iter.Seq[rules.ID] {
	return func(yield func(rules.ID) bool) {
		for i := range t.shards {
			for _, id := range t.shards[i].residentIDs(func(idleCart) bool { return true }) {
				if t.Tasks.Stopping() {
					return
				}
				r := t.shards[i].peek(id)
				if r == nil || !r.writtenIn(periods) {
					continue
				}
				if !yield(id) {
					return
				}
			}
		}
	}
}

func (r *Cart) writtenIn(periods []rules.SlowPeriod) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	coversLastWrite := func(p rules.SlowPeriod) bool { return p.Covers(r.latest.Lifetime.Updated, 0) }
	return r.latest.VV.Get(r.replica) > 0 && slices.ContainsFunc(periods, coversLastWrite)
}
