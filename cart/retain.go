package cart

import (
	"sync/atomic"
	"time"

	"cartd/cart/rules"
	"cartd/crdt"
)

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
	if runs = g.carts[id]; runs == nil {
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
