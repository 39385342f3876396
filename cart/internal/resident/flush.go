package resident

import (
	"math"
	"slices"

	"cartd/cart/internal/commit"
	"cartd/cart/internal/flush"
)

// RunFlusher saves the carts that are due and escalates pending changes, until the tasks stop. Only a cluster needs it.
func (t *Table) RunFlusher() {
	for {
		delay, wake := t.queue.SleepTime()
		if !t.Tasks.SleepUnless(wake, delay) {
			return
		}
		if !t.ownership.verified.Load() {
			t.markVerified()
		}
		now := t.Clock.Elapsed()
		t.queue.Escalate(now, escalationSteps)
		t.queue.AdaptPause(now, t.committer.RoundAge(now))
		if t.queue.RoundDue(now) {
			t.flushRound(now)
		}
	}
}

// scheduleFlushLocked queues r for a flush, unless it is already queued or being saved.
func (t *Table) scheduleFlushLocked(r *Cart) {
	if t.Mode.DefersSaves() && !r.scheduled && !r.committingLocked() {
		r.scheduled = true
		t.queue.Add(r.id, r.oldestAt)
	}
}

// FlushNow passes all carts that wait for a flush to the committer. It does not wait for the commit.
func (t *Table) FlushNow() { t.flushRound(math.MaxInt64) }

// flushEarly lets the carts that will soon be due join an urgent commit.
func (t *Table) flushEarly() {
	if at, ok := t.queue.EarlyRound(t.Clock.Elapsed()); ok {
		t.flushRound(at)
	}
}

// flushRound passes all carts that belong to a round at now to the committer.
func (t *Table) flushRound(now int64) {
	defer t.queue.Inspected()
	for _, e := range t.queue.TakeRound(now) {
		sh := t.shard(e.ID)
		if r := sh.awake(e.ID); r != nil {
			t.flushCart(r, e, now)
		}
		sh.flushFragments(e, now)
	}
	t.committer.StartRound()
}

func (t *Table) flushCart(r *Cart, e flush.Entry, now int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.scheduled = false
	switch {
	case r.phase == evicted || !r.dirtyLocked():
	case t.superseded(e, r.oldestAt, now):
		t.scheduleFlushLocked(r)
	default:
		t.saveInRoundLocked(r)
	}
}

// flushFragments passes the fragments that e was queued for to the committer.
func (sh *shard) flushFragments(e flush.Entry, now int64) {
	sh.mu.Lock()
	defer sh.mu.Unlock()

	f := sh.fragments[e.ID]
	if f == nil || !f.scheduled || f.scheduledSince != e.Since {
		return // e is for the resident cart, or for earlier fragments
	}

	f.scheduled = false
	if sh.table.superseded(e, f.since, now) {
		f.scheduleLocked()
	} else {
		f.saveInRoundLocked()
	}
}

// superseded reports whether the change that e was queued for has been saved, and the cart, which has been dirty since the given
// time, belongs to a later round.
func (t *Table) superseded(e flush.Entry, since, now int64) bool {
	return since > e.Since && !t.queue.Ready(e.ID, since, now)
}

// Drained reports whether no cart waits for a flush or a commit.
func (t *Table) Drained() bool {
	idle, before := t.queue.Idle()
	if !idle || !t.committer.Drained() {
		return false
	}
	_, after := t.queue.Idle()
	return after == before // no cart moved between the queue and the committer during the check
}

// MayLeave reports whether the store has made no progress for a while since the elapsed time since, and enough other nodes hold
// all unsaved changes.
func (t *Table) MayLeave(since int64) bool {
	waited := t.Clock.Elapsed() - max(since, t.counters.lastCommit.Load())
	return waited > int64(flush.GiveUpAfter) && t.Peers.HandedOver() && !t.hasUnsavedGaps()
}

// Lost reports that the peer with the given start id has failed or is about to stop. It may have held unsaved changes,
// so they are all saved without the usual pause.
func (t *Table) Lost(holder uint64) {
	t.peerLosses.Add(1)
	if t.Mode.DefersSaves() {
		lost := flush.Loss{At: t.Clock.Elapsed(), Peers: max(t.Peers.Tolerate, t.Peers.Peers()+1)}
		t.losses.Add(holder, lost, t.backlog.All())
		t.queue.Expedite()
	}
}

// Backlog summarizes the carts with unsaved changes.
func (t *Table) Backlog() commit.Backlog {
	if t.Mode.DefersSaves() {
		return t.backlog.All()
	}
	return t.committer.Backlog()
}

// DeferredUpTo reports whether a change that this node held at the elapsed time at still waits for a deferred save. Unlike
// [Table.StoredUpTo], it counts quarantined carts.
func (t *Table) DeferredUpTo(at int64) bool { return t.backlog.UpTo(at).Carts > 0 }

// StoredUpTo reports whether all changes that this node held at the elapsed time at are saved, apart from quarantined
// carts.
func (t *Table) StoredUpTo(at int64) bool {
	b := t.committer.Backlog()
	if t.Mode.DefersSaves() {
		b = t.backlog.UpTo(at)
	}
	return b.Since > at || b.Carts <= len(t.committer.Rejections().Carts)
}

// replaced reports whether another process has taken a lost peer's place and received all unsaved changes.
func (t *Table) replaced(lost flush.Loss) bool {
	return t.Peers.CoveredPeers() >= lost.Peers
}

// underReplicated returns the number of carts with an unsaved change that too few live nodes are known to hold. Changes
// count only once they are older than flush.GiveUpAfter. There are three cases:
//
//   - All unsaved changes, while no write quorum is reachable.
//   - Changes that a lost peer may have held, until that peer is replaced.
//   - Writes that failed because no peer acknowledged them, and others that have been pending for flush.GiveUpOnPeers.
func (t *Table) underReplicated() int {
	cutoff := int64(math.MinInt64) // carts that were already dirty at this time are under-replicated
	if t.Mode.DefersSaves() {
		if lost := t.losses.Last(t.Peers.Alive); !t.replaced(lost) {
			cutoff = lost.At
		}
		if !t.Peers.QuorumReachable() {
			cutoff = math.MaxInt64
		}
		cutoff = min(cutoff, t.Clock.Elapsed()-int64(flush.GiveUpAfter))
	}
	carts := make(map[*Cart]bool)
	old, recent := t.queue.Overdue()
	for i, c := range slices.Concat(old, recent) {
		r := c.resident
		r.mu.Lock()
		failed := c.author && c.closed
		inFlight := i >= len(old) && !failed
		countedInBacklog := r.oldest != nil && r.oldestAt/flush.AgeStep <= cutoff/flush.AgeStep
		if !c.durable && !inFlight && !countedInBacklog {
			carts[r] = true
		}
		r.mu.Unlock()
	}
	return len(carts) + t.backlog.UpTo(cutoff).Carts
}
