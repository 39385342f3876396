package customer

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"cartd/cart/internal/sched"
	"cartd/cart/rules"
	"cartd/cart/store"
)

const (
	firstPassAfter = 100 * time.Millisecond // the delay of the first pass over the queue
	queueTick      = time.Second            // the shortest interval between two passes
	idlePoll       = 30 * time.Second       // the interval while nothing suggests that there are new entries
	queuePageSize  = 256
	queueWorkers   = 4                // few, to leave the store's connections to requests
	storeTimeout   = 10 * time.Second // for each call that reads or changes a queue

	// maxPostponed limits the failed entries whose backoff is remembered. Beyond it, passes are idlePoll apart instead.
	maxPostponed = 10_000
	// discardEvery is the interval at which a node without a ledger empties the erasure queue.
	discardEvery = time.Hour
)

// queueStatus is what other goroutines share with the worker of the review queues.
type queueStatus struct {
	pending        atomic.Int64 // see [Manager.Pending]
	erasuresWanted atomic.Bool  // [Manager.QueuedErasures] has been called
}

// backoff is when a failed entry is tried again.
type backoff struct {
	due   int64 // in elapsed nanoseconds
	delay time.Duration
}

// queueWorker processes [store.CustomerQueue].
type queueWorker struct {
	*Manager
	postponed map[int64]backoff // by entry key
}

// Pending returns the number of entries that this node's last pass over the customer queue could not finish.
func (m *Manager) Pending() int { return int(m.queue.pending.Load()) }

// Review does the work that the repair queue loses in a crash, or never learns of, by processing the store's review queues.
// It returns when the task group stops.
func (m *Manager) Review() {
	m.o.Tasks.Go(m.discardErasures)
	m.runQueue()
}

// runQueue makes a pass over the customer queue at startup, whenever there may be new entries, and when a failed entry
// is due. It returns when the task group stops.
func (m *Manager) runQueue() {
	w := queueWorker{Manager: m}
	var due, enqueued int64
	var gained, logged <-chan struct{}
	for pause := firstPassAfter; m.o.Tasks.Sleep(pause); {
		count := m.o.Store.Enqueued(store.CustomerQueue)
		pause = queueTick
		mayHaveNewEntries := count != enqueued || sched.Closed(gained) || sched.Closed(logged)
		if m.o.Clock.Elapsed() < due && !mayHaveNewEntries {
			continue
		}
		var placed bool
		gained, placed = m.o.Carts.SlotsGained()
		if !placed {
			continue
		}
		enqueued, logged = count, m.o.Carts.Logged()
		due = w.pass()
		if m.Pending() > maxPostponed {
			pause = idlePoll
		}
	}
}

// pass processes each entry that is this node's to review and not postponed. It returns when the next pass is due, in
// elapsed nanoseconds.
func (w *queueWorker) pass() (due int64) {
	postponed, pending := make(map[int64]backoff), 0
	due = w.o.Clock.Elapsed() + int64(idlePoll)
	for after, more := int64(0), true; more; {
		page, err := w.queued(w.o.Tasks.Context(), store.CustomerQueue, after, queuePageSize)
		if err != nil { // the store logs its own errors
			return w.o.Clock.Elapsed() + int64(5*queueTick)
		}
		more = len(page) == queuePageSize
		if more {
			after = page[len(page)-1].Key
		}
		page = slices.DeleteFunc(page, func(e store.QueueEntry) bool { return w.leftToFirstOwner(e.ID) })
		for _, e := range w.process(page) {
			b, now := w.postponed[e.Key], w.o.Clock.Elapsed()
			if b.due <= now {
				b.delay = min(max(2*b.delay, queueTick), maxRepairBackoff)
				b.due = now + int64(b.delay)
			}
			pending++
			if pending <= maxPostponed {
				postponed[e.Key], due = b, min(due, b.due)
			}
		}
	}
	w.postponed = postponed
	w.queue.pending.Store(int64(pending))
	return due
}

// process reviews the carts of those entries that are due, and removes the entries that are finished. It returns the
// others.
func (w *queueWorker) process(entries []store.QueueEntry) (left []store.QueueEntry) {
	now := w.o.Clock.Elapsed()
	var ids []rules.ID
	for _, e := range entries {
		if w.postponed[e.Key].due <= now && !slices.Contains(ids, e.ID) {
			ids = append(ids, e.ID)
		}
	}
	errs := make([]error, len(ids))
	sched.ForEach(w.scheduler(), queueWorkers, len(ids), func(i int) { errs[i] = w.reviewQueued(ids[i]) })
	var finished []store.QueueEntry
	for _, e := range entries {
		if i := slices.Index(ids, e.ID); i >= 0 && errs[i] == nil {
			finished = append(finished, e)
		} else {
			left = append(left, e)
		}
	}
	if err := w.dequeue(w.o.Tasks.Context(), store.CustomerQueue, finished); err != nil {
		return entries
	}
	return left
}

// reviewQueued does the work that a stored cart needs, and returns nil once the store has the result. It starts from
// the stored state, because the copy in memory may not have the change that caused the entry yet.
func (m *Manager) reviewQueued(id rules.ID) error {
	ctx, cancel := m.scheduler().WithTimeout(m.o.Tasks.Context(), m.o.Timeout)
	defer cancel()
	want := store.Database
	if m.o.PartialStore { // the other carts may not belong in this store, and their owners save changes immediately
		want = store.Default
	}
	state, err := m.o.Store.Load(ctx, id)
	switch {
	case errors.Is(err, rules.ErrNotFound), errors.Is(err, store.ErrDamaged), errors.Is(err, store.ErrIncomplete):
		return nil // the store enqueues the cart again if it gets a usable snapshot
	case err != nil:
		return err
	}
	if customer, ok := rules.CustomerOf(state); ok && m.o.Key != nil {
		if _, err := m.Key(); err != nil {
			return err
		}
		erased, err := m.eraseIfMarked(ctx, id, customer, rules.CurrencyOf(state), want)
		if erased || err != nil {
			return err
		}
	}
	into, merged := m.targetOf(state)
	if !merged {
		return nil
	}
	// Nearly all carts need no repair. Reading them from the store keeps them from evicting carts that are in use.
	switch target, err := m.o.Store.Load(ctx, into); {
	case err == nil && isSettled(state, target):
		return nil
	case err != nil && !m.o.PartialStore: // the customer cart is not saved yet, or has not reached this region
		return err
	}
	return m.carryOver(ctx, id, m.o.Clock.Moment().Show(state), want)
}

// QueuedErasures returns a page of [store.ErasureQueue].
func (m *Manager) QueuedErasures(ctx context.Context, after int64, limit int) ([]store.QueueEntry, error) {
	m.queue.erasuresWanted.Store(true)
	return m.queued(ctx, store.ErasureQueue, after, limit)
}

// DequeueErasures removes entries that QueuedErasures returned.
func (m *Manager) DequeueErasures(ctx context.Context, entries []store.QueueEntry) error {
	return m.dequeue(ctx, store.ErasureQueue, entries)
}

// discardErasures keeps the erasure queue from growing forever if nothing reads it, because there is no ledger.
func (m *Manager) discardErasures() {
	ctx := m.o.Tasks.Context()
	for m.o.Tasks.Sleep(discardEvery) {
		if m.queue.erasuresWanted.Load() {
			return
		}
		for {
			page, err := m.queued(ctx, store.ErasureQueue, 0, queuePageSize)
			if err != nil || len(page) == 0 {
				break
			}
			if err := m.DequeueErasures(ctx, page); err != nil {
				break
			}
		}
	}
}

func (m *Manager) queued(ctx context.Context, q store.Queue, after int64, limit int) ([]store.QueueEntry, error) {
	ctx, cancel := m.scheduler().WithTimeout(ctx, storeTimeout)
	defer cancel()
	return m.o.Store.Queued(ctx, q, after, limit)
}

func (m *Manager) dequeue(ctx context.Context, q store.Queue, entries []store.QueueEntry) error {
	if len(entries) == 0 {
		return nil
	}
	ctx, cancel := m.scheduler().WithTimeout(ctx, storeTimeout)
	defer cancel()
	return m.o.Store.Dequeue(ctx, q, entries)
}
