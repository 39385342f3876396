package repair

import (
	"slices"
	"sync/atomic"

	"cartd/cart/internal/sched"
	"cartd/cart/internal/source"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/internal/base/slots"
)

// Carts is the part of the carts in memory that repair uses. Package resident documents the methods.
type Carts interface {
	// Both kinds of repair use these.
	Reconcile(source.Difference)
	IsCurrent(id rules.ID) bool
	DeferredUpTo(at int64) bool
	StoredUpTo(at int64) bool

	// The scanner uses these.
	SlotsGained() (next <-chan struct{}, placed bool)
	RevisitSlots()
	BeginScan(all bool) [slots.Count / 64]uint64
	CompareScan(shard int, stored map[rules.ID]uint64) []source.Difference

	// The log reader uses these.
	SetPartialIndex(partial bool)
	NoteLogged(store.StoredVersion) (inUse bool)
	CatchUp(id rules.ID, version uint64) (started, busy bool)
	RememberErasure(id rules.ID)
	AppendCheckable(ids []rules.ID, shard int) []rules.ID
	PinIfDifferent(id rules.ID, stored uint64) bool
	IsRefreshing(id rules.ID) bool

	// PollFollowed uses these.
	Watched() []rules.ID
	NotePolled(store.StoredVersion)
}

// Job repairs the carts in one node's memory.
type Job struct {
	*source.Env
	carts    Carts
	recovery recovery

	purged    atomic.Bool  // the local store was purged since the last full comparison
	recalling atomic.Bool  // recallErasures is running
	logged    sched.Signal // notified when the log has new entries

	wake          sched.Signal // notified when one of the following is set
	readWanted    atomic.Bool
	compareWanted atomic.Bool
}

// New returns a Job. It starts no goroutine.
func New(env *source.Env, carts Carts) *Job { return &Job{Env: env, carts: carts} }

// Run follows the log or scans the store, whichever the cluster needs, until the tasks stop.
func (j *Job) Run() {
	for !j.Tasks.Stopping() {
		if j.UsesLog() {
			newLogReader(j).run()
			continue
		}
		if j.Mode == source.ClusterShared {
			j.Tasks.Go(j.dropLog)
		}
		(&scanner{Job: j}).run()
	}
}

// ReadSoon makes the job read the change log without waiting for its timer.
func (j *Job) ReadSoon() {
	j.readWanted.Store(true)
	j.wake.Notify()
}

// CompareSoon makes the job compare all carts in memory with the store, at full speed.
func (j *Job) CompareSoon() {
	j.compareWanted.Store(true)
	j.wake.Notify()
}

// NotePurge makes the job compare the index with a local store, from which carts were deleted.
func (j *Job) NotePurge() {
	if !j.Mode.SharesStore() {
		j.purged.Store(true)
		j.carts.RevisitSlots()
	}
}

// Logged returns a channel that is closed when the job next finds new entries in the change log.
func (j *Job) Logged() <-chan struct{} { return j.logged.Next() }

// comparison is one pass that compares the carts in memory with the store.
type comparison struct {
	reconciled int        // the number of carts so far
	differed   []rules.ID // the reconciled carts whose refresh may not have finished
}

// reconcile starts reconciling one cart, and pauses after each batch. It returns false if the tasks stop meanwhile.
func (j *Job) reconcile(c *comparison, d source.Difference) bool {
	j.carts.Reconcile(d)
	c.differed = append(c.differed, d.ID)
	c.reconciled++
	if c.reconciled%source.RefreshBatch != 0 {
		return true
	}
	c.differed = slices.DeleteFunc(c.differed, j.carts.IsCurrent) // so that the list stays short
	return j.Tasks.Sleep(source.RefreshPause)
}

// recovery tracks whether a database that may have been rolled back has regained all of this node's changes. The result goes to
// [source.Rollbacks]. Only Run uses it.
type recovery struct {
	compared    int64      // the incarnation of the last full comparison
	refreshing  []rules.ID // carts that differed in that comparison and are still being refreshed
	refreshedAt int64      // when the last of those refreshes ended, in elapsed nanoseconds
}

// rewoundIncarnation stands for an incarnation that no comparison has covered.
const rewoundIncarnation = -1

// recoverFromRewind starts a recovery after the change log has shown that the store lost commits. The incarnation does not
// change if the store was restored under its open connections.
func (j *Job) recoverFromRewind() {
	j.recovery.compared = rewoundIncarnation
	j.Rollbacks.Recovered.Store(rewoundIncarnation)
}

// noteComparison records a full comparison of the given incarnation, and the carts that differed. A new incarnation starts a
// recovery.
func (j *Job) noteComparison(incarnation int64, differed []rules.ID) {
	c := &j.recovery
	first := j.Rollbacks.Recovered.CompareAndSwap(0, incarnation)
	if !first && incarnation != c.compared {
		c.refreshing = differed
		c.refreshedAt = j.Clock.Elapsed()
	}
	c.compared = incarnation
}

// advanceRecovery ends a recovery once all carts that differed have been refreshed and saved.
func (j *Job) advanceRecovery() {
	c := &j.recovery
	if len(c.refreshing) > 0 {
		c.refreshing = slices.DeleteFunc(c.refreshing, j.carts.IsCurrent)
		c.refreshedAt = j.Clock.Elapsed()
	}
	saved := !j.carts.DeferredUpTo(c.refreshedAt) && j.carts.StoredUpTo(c.refreshedAt)
	if len(c.refreshing) == 0 && saved {
		c.refreshing = nil
		j.Rollbacks.Recovered.Store(c.compared)
	}
}
