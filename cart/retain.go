package cart

import (
	"sync/atomic"
	"time"

	"cartd/cart/rules"
	"cartd/crdt"
)

// A database that fails over to an asynchronous standby loses its last commits. So whoever held a change retains it for
// [Options.DatabaseLag] after it was saved, also where its cart leaves memory or never was there. The next load of the cart takes
// it in again, and so shows it whatever has become of the database.

// period counts the eighths of the lag in which the database was seen to be the same, from 1. 0 was long ago.
type period int32

const (
	periodsPerLag = 8
	// generations are those of a lag, and the two in which it begins and ends.
	generations = periodsPerLag + 2

	// What is retained may take a quarter of the memory for carts, beside that, and at least minRetained.
	retainedShare = 4
	minRetained   = 32 << 20
	sizeRetained  = 64 // the place of a cart in a generation
	sizeRun       = 32 // of a run of changes there
)

// Retained tells of what is kept for a failover of the database, beside the carts in memory.
type Retained struct {
	Carts   int   // one that changed at different times may count for each
	Bytes   int64 // estimate of what they take
	Dropped int64 // carts that were let go before the lag was over, for want of memory, since the start
	Resaved int64 // carts that were given to the database again, since the start
}

// retention is what the shards share for that.
type retention struct {
	service *Service

	lag   time.Duration // 0: nothing is retained
	limit int64         // in bytes

	current  atomic.Int32 // the period; 0 without a lag
	resaved  atomic.Int64 // the incarnation of the store that has all that is retained
	counters struct{ carts, bytes, dropped, resaved atomic.Int64 }
}

func (t *retention) now() period { return period(t.current.Load()) }

// recent reports whether a standby may lack what was saved in a period.
func (t *retention) recent(saved period) bool { return saved > 0 && t.now()-saved < generations }

func (t *retention) read() Retained {
	c := &t.counters
	return Retained{int(c.carts.Load()), c.bytes.Load(), c.dropped.Load(), c.resaved.Load()}
}

// generation is what a shard retains of one period: for each cart runs of changes, encoded as in a fragment.
type generation struct {
	saved period
	carts map[rules.ID][][]byte
}

// retain keeps a fragment that the store has. The shard is locked.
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

// savedOr returns when a fragment was saved if it was retained before, and else the given period.
func (g *fragment) savedOr(now period) period {
	if g.savedIn != 0 {
		return g.savedIn
	}
	return now
}

// shed lets go the oldest of what the shard retains, until the limit is kept. The shard is locked.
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

// retainResident keeps the state of a clean cart that leaves memory, if it was saved lately. It is locked, and so is the shard.
func (sh *shard) retainResidentLocked(r *resident) {
	if d := r.recentStateLocked(); d != nil {
		f := fragment{savedIn: r.savedIn}
		f.append(crdt.AppendDelta(nil, d), spanOf(d))
		sh.retainLocked(r.id, &f)
	}
}

// recentState returns all of a cart that was saved lately, and else nil. r.mu is locked.
func (r *resident) recentStateLocked() *crdt.Delta {
	if r.savedIn == 0 || !r.service.retention.recent(r.savedIn) {
		return nil
	}
	return &crdt.Delta{State: *r.latest}
}

// recentIDs returns the ids of the resident carts that may have been saved lately.
func (sh *shard) recentIDs() []rules.ID {
	return sh.residentIDs(func(c idleCart) bool { return sh.service.retention.recent(c.savedIn()) })
}

// remove takes a cart out of a generation, and returns its runs.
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

// forgetRetained lets go the content of a cart that was erased. The shard is locked.
func (sh *shard) forgetRetainedLocked(id rules.ID) {
	for i := range sh.retained {
		sh.service.retention.removeLocked(&sh.retained[i], id)
	}
}

// expireRetained lets go what has outlasted the lag.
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

// retains reports whether the shard retains something of a cart.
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

// lendRetained has what is retained of a cart joined by the load that is under way. What that leaves is retained again.
func (sh *shard) lendRetained(id rules.ID) {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	sh.reinstateLocked(id)
}

// reinstate makes saved fragments of what is retained of a cart. The index has counted them before. The shard is locked.
func (sh *shard) reinstateLocked(id rules.ID) {
	s := sh.service
	for i := range sh.retained {
		g := &sh.retained[i]
		for _, run := range s.retention.removeLocked(g, id) {
			part := fragment{encoded: run, safe: true, saved: true, savedIn: g.saved}
			part.span = spanOf(part.delta())
			f := sh.fragmentsForLocked(id)
			if !f.unsaved {
				f.since = s.clock.Elapsed() // should the store turn out to lack it
			}
			f.deltas = append(f.deltas, part)
		}
	}
}
