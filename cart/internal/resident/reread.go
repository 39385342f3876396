package resident

import (
	"slices"
	"time"

	"cartd/cart/internal/clock"
	"cartd/cart/internal/source"
)

// A long outage of the store leaves most resident carts unread, and a refresh fetches a whole cart from the peers. Tidy
// therefore refreshes only the unread carts that are in use, which may have come from a lagging standby. Once the store is
// back, rereadAll reads the rest, at a pace that leaves room for requests and for the backlog of saves.

// failedRereadPause follows a batch if reads fail although the store responds to its probes.
const failedRereadPause = time.Second

// inUseLocked reports whether a request has used r since Tidy's previous visit, or an event stream follows it.
func (t *Table) inUseLocked(r *Cart) bool {
	if t.ticks.Load()-r.used <= IdleTicks {
		return true
	}

	sh := t.shard(r.id)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	return sh.followed[r.id] != nil
}

// rereadAll reads every unread cart, one batch at a time. It ends early if the store is down, and does nothing while another
// call is running.
func (t *Table) rereadAll() {
	if !t.rereading.TryLock() {
		return
	}
	defer t.rereading.Unlock()

	anyFailed := false
	for batch := range slices.Chunk(t.unreadCarts(), source.RefreshBatch) {
		if t.Store.InOutage() {
			return
		}

		began := t.Clock.Elapsed()
		failed := t.reread(batch)

		// A batch takes longer if this node or the store is busy, so the pause grows with their load.
		pause := time.Duration(t.Clock.Elapsed() - began)
		if failed {
			anyFailed = true
			pause = max(pause, failedRereadPause)
		}
		if !t.Tasks.Sleep(pause) {
			return
		}
	}

	if anyFailed {
		t.Tasks.Sleep(IdleTicks * clock.Tick) // Tidy would otherwise start the next pass within a tick
	}
}

// unreadCarts returns the unread carts that are not locked, in the order of their ids.
func (t *Table) unreadCarts() (carts []*Cart) {
	t.visitAwake(0, source.Shards, func(r *Cart) {
		if r.freshness == unread {
			carts = append(carts, r)
		}
	})
	slices.SortFunc(carts, func(a, b *Cart) int { return source.CompareIDs(a.id, b.id) })
	return carts
}

// reread refreshes those of the carts that are still unread, waits for the results, and reports whether a read has failed.
func (t *Table) reread(carts []*Cart) (failed bool) {
	for _, r := range carts {
		r.mu.Lock()
		if r.freshness == unread && r.phase != evicted {
			t.refreshFromStoreLocked(r)
		}
		r.mu.Unlock()
	}

	for _, r := range carts {
		r.mu.Lock()
		r.awaitLocked(t.Tasks.Context(), nil, func() bool { return r.freshness != refreshing })
		failed = failed || r.freshness == unread
		r.mu.Unlock()
	}
	return failed
}
