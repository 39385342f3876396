package cart

import (
	"cmp"
	"container/heap"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"cartd/cart/rules"
)

// The flush pause is how long a change that is safe in memory may stay unsaved. It grows from minPause to maxPause with
// the database's load, so that one commit covers many changes to a busy cart.
const (
	minPause = 250 * time.Millisecond
	maxPause = 5 * time.Second

	// The pause grows while commits take more than maxCommitShare of the time, and shrinks while they take less than
	// half of that.
	maxCommitShare = 0.05

	// flushEarly is how far ahead of schedule a cart may be saved, in order to share a commit with one that is due.
	flushEarly = 50 * time.Millisecond

	// A cart's first owner saves it. Each further owner waits one more pause plus ownerStagger, and saves the cart only
	// if it is still dirty.
	ownerStagger = 500 * time.Millisecond
	// After a holder is lost, the owners flush without a pause, lossStagger apart.
	lossStagger = 250 * time.Millisecond
	// minExpediteInterval limits how often memory pressure may expedite the flushes.
	minExpediteInterval = 50 * time.Millisecond

	flushTick = 5 * time.Millisecond
)

// flusher decides when a cluster's shared database gets the changes that peers hold in memory. Its loop also escalates
// changes that do not become safe in time; see watch.
type flusher struct {
	service *Service
	backlog ageHistogram
	losses  losses

	draining atomic.Int32 // calls of Flush in progress; no pulled carts are saved meanwhile, so that the committer drains

	mu          sync.Mutex
	queue       dueHeap
	inspecting  int    // entries that have left the queue and are being processed
	scheduled   uint64 // the number of entries ever added
	expeditedAt int64  // carts that were already dirty at this time skip the pause
	pause       time.Duration
	adaptedAt   int64 // when the pause was last adapted; busy is the committer's busy time then
	busy        int64
	wake        chan struct{} // closed to wake the loop; nil while it has work

	// The watched changes, oldest first, grouped by their next escalation step. Abandoned ones are no longer awaited by
	// a request, but are still resent.
	beforeHedge, beforeSpread, beforeGiveUp, abandoned []watched
	extended                                           []watched // past giveUpAfter, but the database or the peers may still acknowledge them
}

// dueCart is an entry in the flusher's queue. Another node may have saved the cart by the time it is due.
type dueCart struct {
	at       int64 // in elapsed nanoseconds
	sequence uint64
	id       rules.ID
	since    int64 // when the cart became dirty
}

type dueHeap []dueCart

func (h dueHeap) Len() int      { return len(h) }
func (h dueHeap) Swap(i, k int) { h[i], h[k] = h[k], h[i] }
func (h *dueHeap) Push(x any)   { *h = append(*h, x.(dueCart)) }
func (h dueHeap) Less(i, k int) bool {
	return cmp.Or(cmp.Compare(h[i].at, h[k].at), cmp.Compare(h[i].sequence, h[k].sequence)) < 0
}

func (h *dueHeap) Pop() any {
	last := len(*h) - 1
	d := (*h)[last]
	*h = (*h)[:last]
	return d
}

// scheduleLocked queues r for a flush, unless it is already queued or being saved. The caller must hold r.mu.
func (f *flusher) scheduleLocked(r *resident) {
	if f.service.mode.defersSaves() && !r.scheduled && r.queued == notQueued && r.taken == nil {
		r.scheduled = true
		f.add(f.dueEntry(r.id, r.oldestAt))
	}
}

// dueEntry returns the queue entry for a cart that became dirty at since. The delay depends on this node's rank among
// the cart's owners.
func (f *flusher) dueEntry(id rules.ID, since int64) dueCart {
	rank := int64(f.service.replicator.Rank(id))
	f.mu.Lock()
	defer f.mu.Unlock()
	at := since + int64(f.pause)*(rank+1) + int64(ownerStagger)*rank
	if since <= f.expeditedAt {
		at = min(at, f.expeditedAt+int64(lossStagger)*rank)
	}
	return dueCart{at: at, id: id, since: since}
}

func (f *flusher) add(d dueCart) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.wakeLocked()
	f.scheduled++
	d.sequence = f.scheduled
	heap.Push(&f.queue, d)
}

// sleepTime returns how long the loop may sleep, and a channel that is closed if work arrives earlier.
func (f *flusher) sleepTime() (d time.Duration, wake <-chan struct{}) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.queue)+len(f.beforeHedge)+len(f.beforeSpread)+len(f.beforeGiveUp)+len(f.abandoned)+len(f.extended) > 0 {
		return flushTick, nil
	}
	f.wake = make(chan struct{})
	return minPause, f.wake
}

// wakeLocked ends the loop's sleep. The caller must hold f.mu.
func (f *flusher) wakeLocked() {
	if f.wake != nil {
		close(f.wake)
		f.wake = nil
	}
}

func (f *flusher) isDue(now int64) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.queue) > 0 && f.queue[0].at <= now
}

// next dequeues a cart that is due. The caller must call inspected after processing it.
func (f *flusher) next(now int64) (d dueCart, ok bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.queue) == 0 || f.queue[0].at > now {
		return d, false
	}
	f.inspecting++
	return heap.Pop(&f.queue).(dueCart), true
}

func (f *flusher) inspected() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.inspecting--
}

// currentPause returns the flush pause.
func (f *flusher) currentPause() time.Duration {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.pause
}

// idle reports whether no entry is queued or being processed. It also returns the number of entries ever added.
func (f *flusher) idle() (idle bool, scheduled uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.queue) == 0 && f.inspecting == 0, f.scheduled
}

// mayExpedite reports whether minExpediteInterval has passed since the last call to expedite.
func (f *flusher) mayExpedite(now int64) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return now-f.expeditedAt >= int64(minExpediteInterval)
}

// run flushes due carts and escalates pending changes until the Service is closed.
func (f *flusher) run() {
	s := f.service
	for {
		delay, wake := f.sleepTime()
		if !s.tasks.SleepUnless(wake, delay) {
			return
		}
		if !s.ownership.verified.Load() {
			s.markVerified()
		}
		now := s.clock.Elapsed()
		f.escalate(now)
		f.adaptPause(now, s.committer.Busy(now))
		if f.isDue(now) {
			f.flushDue(now + int64(flushEarly))
		}
	}
}

// flushDue passes all carts that are due at now to the committer.
func (f *flusher) flushDue(now int64) {
	for {
		d, ok := f.next(now)
		if !ok {
			return
		}
		sh := f.service.shard(d.id)
		if r := sh.awake(d.id); r != nil {
			f.flushResident(r, d, now)
		}
		sh.flushFragments(d.id)
		f.inspected()
	}
}

func (f *flusher) flushResident(r *resident, d dueCart, now int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.scheduled = false
	switch {
	case r.phase == evicted || !r.dirtyLocked():
	case r.oldestAt > d.since && f.dueEntry(r.id, r.oldestAt).at > now:
		f.scheduleLocked(r) // the change that this entry was for has been saved; a later one is not due yet
	default:
		f.service.saveLocked(r, required)
	}
}

// adaptPause adjusts the flush pause to the share of time spent in commits. busy is the committer's total busy time.
func (f *flusher) adaptPause(now, busy int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if now-f.adaptedAt < int64(minPause) {
		return
	}
	share := float64(busy-f.busy) / float64(now-f.adaptedAt)
	f.adaptedAt, f.busy = now, busy
	switch {
	case share > maxCommitShare:
		f.pause = min(maxPause, f.pause*5/4)
	case share < maxCommitShare/2:
		f.pause = max(minPause, f.pause*4/5)
	}
}

// expedite makes all dirty carts due without a pause, in the order of their owners' ranks.
func (f *flusher) expedite() {
	now := f.service.clock.Elapsed()
	f.mu.Lock()
	f.expeditedAt = now
	due := f.queue
	f.queue = nil
	f.inspecting++ // the queue can be long, so it is updated without the lock that writes need
	f.mu.Unlock()
	for i := range due {
		d := &due[i]
		d.at = min(d.at, now+int64(f.service.replicator.Rank(d.id))*int64(lossStagger))
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.queue = append(due, f.queue...)
	heap.Init(&f.queue)
	f.inspecting--
	f.wakeLocked() // the loop may have seen an empty queue meanwhile
}

// ErrLeft is returned by [Service.Flush] if some changes remain unsaved but enough other nodes hold them.
var ErrLeft = errors.New("cart: some writes are not saved; other nodes hold them and will save them")

// Flush prepares the node to stop by saving all unsaved changes. It returns when that is done or ctx ends. If the store
// has not committed for a while, or has failed, and enough other nodes hold everything, it returns [ErrLeft]. On a
// standalone node, saving is left to [Service.Close].
//
// Flush also hands the changes saved within [Options.DatabaseLag] to other nodes, unless the database's standbys have
// them.
func (s *Service) Flush(ctx context.Context) error {
	s.flusher.draining.Add(1)
	defer s.flusher.draining.Add(-1)
	err := s.flusher.flushAll(ctx, true)
	if s.retention.relinquish(ctx) {
		err = s.flusher.flushAll(ctx, false)
	}
	return err
}

// flushAll waits until all changes are saved. If mayLeave is set and the store makes no progress, it returns ErrLeft
// once peers hold them all.
func (f *flusher) flushAll(ctx context.Context, mayLeave bool) error {
	s := f.service
	began := s.clock.Elapsed()
	for s.mode.clustered() {
		f.flushDue(1<<63 - 1)
		idle, before := f.idle()
		if idle && s.committer.Drained() {
			if _, after := f.idle(); after == before {
				break // no cart moved between the flusher and the committer during the check
			}
		}
		over, stop := s.scheduler.After(flushTick)
		s.scheduler.Wait(over, ctx.Done(), nil)
		stop()
		if err := ctx.Err(); err != nil {
			return errors.Join(err, s.Err())
		}
		waited := s.clock.Elapsed() - max(began, s.counters.lastCommit.Load())
		if mayLeave && waited > int64(giveUpAfter) && s.replicator.HandedOver() && !s.hasUnsavedGaps() {
			return ErrLeft
		}
	}
	return nil
}

// Lost reports that the peer with the given start id has failed or is about to stop. It may have held unsaved changes,
// so they are all saved without the usual pause.
func (s *Service) Lost(holder uint64) {
	if s.mode.defersSaves() {
		s.flusher.losses.add(holder, loss{s.clock.Elapsed(), max(s.tolerate, s.replicator.Peers()+1)}, s.flusher.backlog.all())
		s.flusher.expedite()
	}
}
