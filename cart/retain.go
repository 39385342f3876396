package cart

import (
	"context"
	"log/slog"
	"math"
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
// never loaded. The next load of the cart joins the retained changes, so they stay visible. If the database may have
// been rolled back, they are saved again. The changes themselves are kept in the shards.
type retention struct {
	service *Service

	lag   time.Duration // 0 disables retention
	limit int64         // in bytes

	current  atomic.Int32 // the current period; 0 if retention is disabled
	resaved  atomic.Int64 // the incarnation of the store that is known to have all retained changes
	counters struct{ carts, bytes, dropped, resaved atomic.Int64 }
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
	sizeRetained  = 64 // a cart's entry in a generation
	sizeRun       = 32 // one run of deltas in that entry
)

// Retained describes the saved changes that a node keeps in case the database fails over, apart from its resident
// carts.
type Retained struct {
	Carts   int   // a cart that changed at different times may count several times
	Bytes   int64 // estimated memory
	Dropped int64 // carts dropped early for lack of memory, since startup
	Resaved int64 // carts saved again after a possible rollback, since startup
}

func (t *retention) now() period { return period(t.current.Load()) }

// recent reports whether a standby may still lack changes that were saved in the given period.
func (t *retention) recent(saved period) bool { return saved > 0 && t.now()-saved < generations }

func (t *retention) read() Retained {
	c := &t.counters
	return Retained{int(c.carts.Load()), c.bytes.Load(), c.dropped.Load(), c.resaved.Load()}
}

// generation holds a shard's retained changes from one period. Each cart has a list of runs, encoded like
// fragment.encoded.
type generation struct {
	saved period
	carts map[rules.ID][][]byte
}

// retainLocked retains a saved fragment. A tombstone replaces the cart's earlier retained changes.
func (sh *shard) retainLocked(id rules.ID, f *fragment) {
	t := &sh.service.retention
	if f.end.erased {
		sh.forgetRetainedLocked(id)
	}
	saved := f.savedOr(t.now())
	if !t.recent(saved) {
		return
	}
	g := &sh.retained[saved%generations]
	if g.saved != saved {
		t.clearLocked(g)
		*g = generation{saved, make(map[rules.ID][][]byte)}
	}
	runs := g.carts[id]
	if runs == nil {
		t.counters.carts.Add(1)
		t.counters.bytes.Add(sizeRetained)
	}
	g.carts[id] = append(runs, f.encoded)
	if t.counters.bytes.Add(int64(sizeRun+cap(f.encoded))) > t.limit {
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

// shedLocked drops the shard's oldest retained changes until the total is within the limit.
func (sh *shard) shedLocked() {
	t := &sh.service.retention
	for i := range period(generations) {
		g := &sh.retained[(t.now()+1+i)%generations]
		for id := range g.carts {
			if t.counters.bytes.Load() <= t.limit {
				return
			}
			t.removeLocked(g, id)
			t.counters.dropped.Add(1)
		}
	}
}

// retainResidentLocked retains the state of a clean cart that is being evicted, if it was saved recently. The caller
// must hold r.mu and the shard's lock.
func (sh *shard) retainResidentLocked(r *resident) {
	if d := r.recentStateLocked(); d != nil {
		f := fragment{savedIn: r.savedIn}
		f.append(crdt.AppendDelta(nil, d), spanOf(d))
		sh.retainLocked(r.id, &f)
	}
}

// recentStateLocked returns r's whole state as a delta if r was saved recently, and nil otherwise.
func (r *resident) recentStateLocked() *crdt.Delta {
	if r.savedIn == 0 || !r.service.retention.recent(r.savedIn) {
		return nil
	}
	return &crdt.Delta{State: *r.latest}
}

// recentIDs returns the ids of the resident carts that may have been saved recently.
func (sh *shard) recentIDs() []rules.ID {
	return sh.residentIDs(func(c idleCart) bool { return sh.service.retention.recent(c.savedIn()) })
}

// removeLocked removes a cart from g and returns its runs. The caller must hold the lock of g's shard.
func (t *retention) removeLocked(g *generation, id rules.ID) (runs [][]byte) {
	runs = g.carts[id]
	if runs == nil {
		return nil
	}
	delete(g.carts, id)
	size := sizeRetained
	for _, run := range runs {
		size += sizeRun + cap(run)
	}
	t.counters.carts.Add(-1)
	t.counters.bytes.Add(int64(-size))
	return runs
}

// clearLocked drops all changes of g. The caller must hold the lock of g's shard.
func (t *retention) clearLocked(g *generation) {
	for id := range g.carts {
		t.removeLocked(g, id)
	}
	*g = generation{}
}

// forgetRetainedLocked drops all retained changes of a cart, because it was erased.
func (sh *shard) forgetRetainedLocked(id rules.ID) {
	for i := range sh.retained {
		sh.service.retention.removeLocked(&sh.retained[i], id)
	}
}

// expireRetained drops the changes that have been retained for the whole lag.
func (sh *shard) expireRetained() {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	t := &sh.service.retention
	for i := range sh.retained {
		if g := &sh.retained[i]; !t.recent(g.saved) {
			t.clearLocked(g)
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
	s := sh.service
	for i := range sh.retained {
		g := &sh.retained[i]
		for _, run := range s.retention.removeLocked(g, id) {
			part := fragment{encoded: run, safe: true, saved: true, savedIn: g.saved}
			part.span = spanOf(part.delta())
			f := sh.fragmentsForLocked(id)
			if !f.unsaved {
				f.since = s.clock.Elapsed() // in case the store turns out to have lost it
			}
			f.deltas = append(f.deltas, part)
		}
	}
}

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
	for running := true; running; running = s.awaitProbe(nil) && !s.tasks.Stopping() {
		fails := s.probeFails
		if passed+probeEvery >= t.lag/periodsPerLag { // changes are about to expire, so an earlier check is not enough
			fails = s.storeUnreachable
		}
		if fails() {
			unreachable = true
			continue
		}
		if incarnation := s.storeCaps.Incarnation(); incarnation != t.resaved.Load() || unreachable && incarnation == 0 {
			t.resave()
			t.resaved.Store(incarnation)
		}
		unreachable = false
		passed += probeEvery
		if passed < t.lag/periodsPerLag {
			continue
		}
		passed = 0
		t.current.Add(1)
		for i := range s.shards {
			s.shards[i].expireRetained()
		}
		more := t.counters.dropped.Load() - dropped
		if more > 0 && !dropping {
			s.log.Warn("failover buffer full; dropping writes younger than --database-lag (raise --memory to keep them)", "carts", more, "limit", t.limit)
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
	s.log.Info("the database may have been rolled back; saving recent writes again", "carts", carts)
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

const (
	// A stopping node waits shortStandbyWait for the standbys before it hands its retained changes to peers. If that
	// fails, it waits up to longStandbyWait more.
	shortStandbyWait = time.Second
	longStandbyWait  = 10 * time.Second
	standbyPoll      = 100 * time.Millisecond

	// A handover sends handoverWindow bytes at a time. Peers reject payloads until they have saved enough to have
	// capacity, so unconfirmed ones are resent every handoverResend. It fails after handoverWait without progress.
	handoverWindow = 256 << 10
	handoverResend = 250 * time.Millisecond
	handoverWait   = 5 * time.Second
)

// relinquish makes sure that the database's standbys or other nodes have a stopping node's retained changes: those that
// are saved, but still kept in memory in case a database failover loses them. Nodes that started later do not have
// them, so a rolling restart would otherwise leave the primary with the only copy.
//
// It hands them over even if the database lists no standby, because a standby that reads the archive or has lost its
// connection is not listed. If that fails and the database may already have lost the changes, relinquish marks them as
// unsaved and returns true.
func (t *retention) relinquish(ctx context.Context) (unsaved bool) {
	s := t.service
	switch {
	case t.lag == 0, t.awaitStandbys(ctx, shortStandbyWait), t.handOver(ctx), t.awaitStandbys(ctx, min(t.lag, longStandbyWait)):
		return false
	case !s.mayHaveRolledBack(t.resaved.Load()):
		level := slog.LevelInfo // routine for the last node of a database without standbys
		if s.mode.clustered() && s.replicator.Peers() > 0 || t.hasStandbys() {
			level = slog.LevelWarn
		}
		s.log.Log(ctx, level, "dropping retained writes: no standby or other node is known to have them; a failover within --database-lag may lose them, although the primary has saved them")
		return false
	}
	for i := range s.shards {
		s.shards[i].resave()
	}
	return true
}

// hasStandbys reports whether the database lists a standby.
func (t *retention) hasStandbys() bool {
	standbys := t.service.storeCaps.standbys
	if standbys == nil {
		return false
	}
	status, err := standbys.Replication(t.service.tasks.Context())
	return err == nil && status.Standbys
}

// awaitStandbys waits until all standbys have reached the primary's current position. It returns false after timeout,
// if their position is unknown, or if the database may have been rolled back.
func (t *retention) awaitStandbys(ctx context.Context, timeout time.Duration) bool {
	s := t.service
	standbys := s.storeCaps.standbys
	if standbys == nil {
		return false
	}
	ctx, cancel := s.scheduler.WithTimeout(ctx, timeout)
	defer cancel()
	status, err := standbys.Replication(ctx)
	for goal := status.Written; err == nil && status.Copied > 0 && s.storeCaps.Incarnation() == t.resaved.Load(); status, err = standbys.Replication(ctx) {
		if status.Copied >= goal {
			return true
		}
		if !s.tasks.Sleep(standbyPoll) {
			break
		}
	}
	return false
}

// handOver sends the recently saved changes to their owners, which save and retain them like any other change. It
// reports whether each was acknowledged by at least one owner.
func (t *retention) handOver(ctx context.Context) bool {
	var window []*parcel
	size, all := 0, true
	for i := range t.service.shards {
		for _, c := range t.service.shards[i].recentChanges() {
			p := &parcel{id: c.ID, payload: crdt.AppendDelta(nil, c.Delta)}
			window, size = append(window, p), size+len(p.payload)
			if size < handoverWindow {
				continue
			}
			left := t.sendParcels(ctx, window)
			if left == len(window) {
				return false
			}
			window, size, all = nil, 0, all && left == 0
		}
	}
	return t.sendParcels(ctx, window) == 0 && all
}

// parcel is one payload of a handover.
type parcel struct {
	id      rules.ID
	payload []byte
	held    atomic.Bool
}

// sendParcels sends parcels until all are acknowledged or the peers stop making progress. It returns how many are left.
func (t *retention) sendParcels(ctx context.Context, unconfirmed []*parcel) (left int) {
	s := t.service
	var sent int64
	for lastProgress := s.clock.Elapsed(); len(unconfirmed) > 0 && s.mode.clustered() && s.replicator.Peers() > 0; {
		if now := s.clock.Elapsed(); sent == 0 || now-max(sent, lastProgress) >= int64(handoverResend) {
			sent = now
			for _, p := range unconfirmed {
				s.replicator.Replicate(p.id, p.payload, func(uint64) { p.held.Store(true) })
			}
		}
		if ctx.Err() != nil || s.clock.Elapsed()-lastProgress > int64(handoverWait) || !s.tasks.Sleep(flushTick) {
			break
		}
		before := len(unconfirmed)
		unconfirmed = slices.DeleteFunc(unconfirmed, func(p *parcel) bool { return p.held.Load() })
		if len(unconfirmed) < before {
			lastProgress = s.clock.Elapsed()
		}
	}
	return len(unconfirmed)
}

// recentChanges returns the shard's recently saved changes as deltas. The retained deltas of a cart are in order,
// oldest first.
func (sh *shard) recentChanges() (all []store.Change) {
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
	oldest := sh.service.retention.now() + 1
	for i := range period(generations) {
		for id, runs := range sh.retained[(oldest+i)%generations].carts {
			for _, run := range runs {
				all = append(all, store.Change{ID: id, Delta: (&fragment{encoded: run}).delta()})
			}
		}
	}
	return all
}
