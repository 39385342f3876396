package resident

import (
	"slices"
	"sync/atomic"
	"time"

	"cartd/cart/internal/commit"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// retention protects saved changes against a failover to an asynchronous standby, which loses the last commits.
//
// Every holder of a change retains it for [Options.DatabaseLag] after it was saved, even if the cart is evicted or was
// never loaded. The next load of the cart joins the retained changes, so they stay visible. Package failover saves them again
// if the database may have been rolled back. The changes themselves are kept in the shards.
//
// The node that saves changes from another region's log retains them too. They have a limit of their own, because one pull can
// exceed all memory.
type retention struct {
	periodLength time.Duration // 0 if retention is disabled
	limit        int64         // in bytes

	current  atomic.Int32 // the current period; 0 if retention is disabled
	counters struct{ carts, bytes, pulledBytes, dropped, resaved atomic.Int64 }

	// unretained counts the pulled carts that did not fit, for each of the recent periods.
	unretained [generations]atomic.Int64

	// Only AdvancePeriod uses these.
	droppedBefore int64 // the total at the start of the current period
	dropping      bool  // carts were dropped in the previous period
}

// init enables retention, unless lag is zero.
func (ret *retention) init(lag time.Duration, budget int64) {
	if lag <= 0 {
		return
	}
	ret.periodLength = lag / periodsPerLag
	ret.limit = max(budget/retainedShare, minRetained)
	ret.current.Store(1)
}

// period measures time for retention, in eighths of the database lag, starting at 1. It advances only while the
// database is reachable. Zero means long ago.
type period int32

const (
	periodsPerLag = 8
	// generations covers one lag, plus the partial periods at its start and end.
	generations = periodsPerLag + 2

	// Retained changes may use 1/retainedShare of the memory budget in addition to it, but at least minRetained.
	retainedShare = 4
	minRetained   = 32 << 20
	// Pulled changes may use a further 1/pulledShare of that.
	pulledShare  = 4
	sizeRetained = 64 // a cart's entry in a generation
	sizeRun      = 32 // one run of deltas in that entry
)

// Retained describes the saved changes that a node keeps in case the database fails over, apart from its resident
// carts.
type Retained struct {
	Carts   int   // a cart that changed at different times may count several times
	Bytes   int64 // estimated memory
	Dropped int64 // carts dropped early for lack of memory, since startup
	Resaved int64 // carts saved again after a possible rollback, since startup

	Unretained int64 // carts that were pulled from other regions within the lag, but did not fit
}

func (ret *retention) now() period { return period(ret.current.Load()) }

// recent reports whether a standby may still lack changes that were saved in the given period.
func (ret *retention) recent(saved period) bool { return saved > 0 && ret.now()-saved < generations }

func (ret *retention) read() Retained {
	c := &ret.counters
	r := Retained{Carts: int(c.carts.Load()), Bytes: c.bytes.Load() + c.pulledBytes.Load(), Dropped: c.dropped.Load(), Resaved: c.resaved.Load()}
	for i := range ret.unretained {
		r.Unretained += ret.unretained[i].Load()
	}
	return r
}

// Period returns the interval at which [Table.AdvancePeriod] must be called while the database is reachable.
func (t *Table) Period() time.Duration { return t.retention.periodLength }

// AdvancePeriod drops the changes that have been retained for the whole lag. Calls must not overlap.
func (t *Table) AdvancePeriod() {
	ret := &t.retention
	ret.unretained[(ret.now()+1)%generations].Store(0)
	ret.current.Add(1)
	for i := range t.shards {
		t.shards[i].expireRetained()
	}
	dropped := ret.counters.dropped.Load() - ret.droppedBefore
	if dropped > 0 && !ret.dropping {
		t.Log.Warn("failover buffer full; dropping writes younger than --database-lag (raise --memory to keep them)",
			"carts", dropped, "limit", ret.limit)
	}
	ret.droppedBefore += dropped
	ret.dropping = dropped > 0
}

// generation holds a shard's retained changes from one period. Each cart has a list of runs, encoded like
// fragment.encoded.
type generation struct {
	saved  period
	pulled bool
	carts  map[rules.ID][][]byte
}

// bytesOf returns the counter that g's changes belong to.
func (ret *retention) bytesOf(g *generation) *atomic.Int64 {
	if g.pulled {
		return &ret.counters.pulledBytes
	}
	return &ret.counters.bytes
}

// RetainPulled retains a state from another region that has just been saved without loading its cart.
func (t *Table) RetainPulled(id rules.ID, state *crdt.State) {
	if t.retention.now() == 0 {
		return
	}
	d := &crdt.Delta{State: *state}
	f := fragment{pulled: true}
	f.append(crdt.AppendDelta(nil, d), spanOf(d), t.Clock.Elapsed())
	sh := t.shard(id)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	sh.retainLocked(id, &f)
}

// retainLocked retains a saved fragment. A tombstone replaces the cart's earlier retained changes.
func (sh *shard) retainLocked(id rules.ID, f *fragment) {
	ret := &sh.table.retention
	if f.end.erased {
		sh.forgetRetainedLocked(id)
	}
	saved := f.savedOr(ret.now())
	if !ret.recent(saved) {
		return
	}
	g := &sh.retained[saved%generations]
	size := int64(sizeRun + cap(f.encoded))
	if f.pulled {
		g = &sh.retained[generations+saved%generations]
		if ret.counters.pulledBytes.Load()+size > ret.limit/pulledShare {
			ret.unretained[saved%generations].Add(1)
			return
		}
	}
	if g.saved != saved {
		ret.clearLocked(g)
		*g = generation{saved: saved, pulled: f.pulled, carts: make(map[rules.ID][][]byte)}
	}
	runs := g.carts[id]
	if runs == nil {
		ret.counters.carts.Add(1)
		size += sizeRetained
	}
	g.carts[id] = append(runs, f.encoded)
	ret.bytesOf(g).Add(size)
	if ret.counters.bytes.Load() > ret.limit {
		sh.shedLocked()
	}
}

// savedOr returns the period in which g was saved if it comes from the retained changes, and now otherwise.
func (g *fragment) savedOr(now period) period {
	if g.savedIn != 0 {
		return g.savedIn
	}
	return now
}

// shedLocked drops the oldest of the region's own retained changes in the shard, until their total is within the limit.
func (sh *shard) shedLocked() {
	ret := &sh.table.retention
	for i := range period(generations) {
		g := &sh.retained[(ret.now()+1+i)%generations]
		for id := range g.carts {
			if ret.counters.bytes.Load() <= ret.limit {
				return
			}
			ret.removeLocked(g, id)
			ret.counters.dropped.Add(1)
		}
	}
}

// retainResidentLocked retains the state of a clean cart that is being evicted, if it was saved recently. The caller
// must hold r.mu and the shard's lock.
func (sh *shard) retainResidentLocked(r *Cart) {
	if d := r.recentStateLocked(); d != nil {
		f := fragment{savedIn: r.savedIn}
		f.append(crdt.AppendDelta(nil, d), spanOf(d), sh.table.Clock.Elapsed())
		sh.retainLocked(r.id, &f)
	}
}

// recentStateLocked returns r's whole state as a delta if r was saved recently, and nil otherwise.
func (r *Cart) recentStateLocked() *crdt.Delta {
	if r.savedIn == 0 || !r.table.retention.recent(r.savedIn) {
		return nil
	}
	return &crdt.Delta{State: *r.latest}
}

// recentIDs returns the ids of the resident carts that may have been saved recently.
func (sh *shard) recentIDs() []rules.ID {
	return sh.residentIDs(func(c idleCart) bool { return sh.table.retention.recent(c.savedIn()) })
}

// removeLocked removes a cart from g. The caller must hold the lock of g's shard.
func (ret *retention) removeLocked(g *generation, id rules.ID) {
	runs := g.carts[id]
	if runs == nil {
		return
	}
	delete(g.carts, id)
	size := sizeRetained
	for _, run := range runs {
		size += sizeRun + cap(run)
	}
	ret.counters.carts.Add(-1)
	ret.bytesOf(g).Add(int64(-size))
}

// clearLocked drops all changes of g. The caller must hold the lock of g's shard.
func (ret *retention) clearLocked(g *generation) {
	for id := range g.carts {
		ret.removeLocked(g, id)
	}
	*g = generation{}
}

// forgetRetainedLocked drops all retained changes of a cart.
func (sh *shard) forgetRetainedLocked(id rules.ID) {
	for i := range sh.retained {
		sh.table.retention.removeLocked(&sh.retained[i], id)
	}
}

// expireRetained drops the changes that have been retained for the whole lag.
func (sh *shard) expireRetained() {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	ret := &sh.table.retention
	for i := range sh.retained {
		if g := &sh.retained[i]; !ret.recent(g.saved) {
			ret.clearLocked(g)
		}
	}
}

// retains reports whether the shard has retained changes of a cart.
func (sh *shard) retains(id rules.ID) bool {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	for i := range sh.retained {
		if sh.retained[i].carts[id] != nil {
			return true
		}
	}
	return false
}

// retainedPartsLocked returns a cart's retained changes as saved fragments, and leaves them in place.
func (sh *shard) retainedPartsLocked(id rules.ID) (parts []fragment) {
	for i := range sh.retained {
		g := &sh.retained[i]
		for _, run := range g.carts[id] {
			part := fragment{encoded: run, safe: true, saved: true, pulled: g.pulled, savedIn: g.saved}
			part.span = spanOf(part.delta())
			parts = append(parts, part)
		}
	}
	return parts
}

// lendRetained turns a cart's retained changes into fragments, so that the load in progress joins them. Any that it
// does not join are retained again afterward.
func (sh *shard) lendRetained(id rules.ID) {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	sh.reinstateLocked(id)
}

// reinstateLocked turns a cart's retained changes into saved fragments. It leaves the index alone, which has counted
// them already.
func (sh *shard) reinstateLocked(id rules.ID) {
	t := sh.table
	parts := sh.retainedPartsLocked(id)
	if len(parts) == 0 {
		return
	}
	sh.forgetRetainedLocked(id)
	f := sh.fragmentsForLocked(id)
	if !f.unsaved {
		f.since = t.Clock.Elapsed() // in case the store turns out to have lost it
	}
	f.deltas = append(f.deltas, parts...)
}

// Overloaded reports whether more unsaved changes would take capacity from requests.
func (t *Table) Overloaded() bool {
	return t.committer.Backlog().Carts >= commit.MaxBatch || !t.trim()
}

// Resave queues a shard's recently saved changes for another commit, and returns the number of carts.
func (t *Table) Resave(shard int) (carts int) {
	defer t.committer.StartRound()

	sh := &t.shards[shard]
	for _, id := range sh.recentIDs() { // these first, so that the second loop finds any that are evicted meanwhile
		if sh.resaveResident(id) {
			carts++
		}
	}
	for _, id := range sh.unsaveRetained() {
		sh.resaveFragments(id)
		if r := sh.lock(id); r != nil { // it was loaded from peers during the database outage
			t.joinFragmentsLocked(r)
			r.mu.Unlock()
			sh.resaveResident(id)
		}
		carts++
	}
	t.retention.counters.resaved.Add(int64(carts))
	return carts
}

// resaveResident queues a commit of a resident cart's whole state if it was saved recently, and reports whether it did.
func (sh *shard) resaveResident(id rules.ID) bool {
	r := sh.lock(id)
	if r == nil {
		return false
	}
	defer r.mu.Unlock()
	t := r.table
	if !t.retention.recent(r.savedIn) {
		return false
	}
	r.stored = extent{}
	if !t.Mode.SharesStore() {
		r.unsaved = &crdt.Delta{State: *r.latest}
	}
	t.saveInRoundLocked(r)
	r.settleLocked(t.Clock.Elapsed())
	return true
}

// resaveFragments queues a commit of a cart's fragments, if it has any.
func (sh *shard) resaveFragments(id rules.ID) {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	if f := sh.fragments[id]; f != nil {
		f.saveInRoundLocked()
	}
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
			sh.table.memory.used.Add(g.size() - before)
		}
		f.markUnsavedLocked()
		ids = append(ids, id)
	}
	return ids
}

// RecentChanges returns a shard's recently saved changes as deltas. The retained deltas of a cart are in order,
// oldest first.
func (t *Table) RecentChanges(shard int) (all []store.Change) {
	sh := &t.shards[shard]
	for _, id := range sh.recentIDs() {
		r := sh.peek(id)
		if r == nil {
			continue // it was just evicted, so the retained changes include it
		}
		r.mu.Lock()
		if d := r.recentStateLocked(); d != nil {
			all = append(all, store.Change{ID: r.id, Delta: d})
		}
		r.mu.Unlock()
	}
	sh.mu.Lock()
	defer sh.mu.Unlock()
	oldest := t.retention.now() + 1
	for i := range period(generations) {
		at := (oldest + i) % generations
		all = sh.retained[generations+at].appendTo(all)
		all = sh.retained[at].appendTo(all)
	}
	return all
}

// appendTo appends the changes of g as deltas. The caller must hold the lock of g's shard.
func (g *generation) appendTo(all []store.Change) []store.Change {
	for id, runs := range g.carts {
		for _, run := range runs {
			all = append(all, store.Change{ID: id, Delta: (&fragment{encoded: run}).delta()})
		}
	}
	return all
}
