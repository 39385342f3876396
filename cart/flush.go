package cart

import (
	"cmp"
	"container/heap"
	"context"
	"errors"
	"sync"
	"time"

	"cartd/cart/rules"
)

// How long the database may lack what enough nodes hold: between minPause, when it has little to do, and
// maxPause, so that a busy cart is written once for many changes.
const (
	minPause = 250 * time.Millisecond
	maxPause = 5 * time.Second

	// The pause grows while commits take more than a twentieth of the time, and shrinks below half of that.
	maxCommitShare = 0.05

	// gather is how much earlier than it is due a cart is saved, to share a commit with one that is.
	flushEarly = 50 * time.Millisecond

	// The first owner of a cart writes it. The next ones do so where it did not: later by a pause
	// and so much, each.
	ownerStagger = 500 * time.Millisecond
	// When a holder is lost, all flush at once, one owner so long after the other.
	lossStagger = 250 * time.Millisecond
	// hurryAgain is how long the memory budget waits for the last hurry.
	minExpediteInterval = 50 * time.Millisecond

	flushTick = 5 * time.Millisecond
)

// flusher decides when the database, which the nodes of a region share, gets what they hold.
type flusher struct {
	service *Service
	backlog ageHistogram
	losses  losses

	mu          sync.Mutex
	queue       dueHeap
	inspecting  int    // entries that were taken off due and are being looked at
	scheduled   uint64 // entries so far
	expeditedAt int64  // what the store lacks since then or longer is urgent
	pause       time.Duration
	adaptedAt   int64 // when pause was last looked at, and how long commits had taken by then
	busy        int64
	wake        chan struct{} // closed when there is something to look at; nil while there is

	// Changes that were not safe when they were looked at last, in the order of that: not yet, when it was
	// time to hedge them, when it was time to spread them, when it was time to give them up, since.
	beforeHedge, beforeSpread, beforeGiveUp, abandoned []watched
	extended                                           []watched // past their time, but the database commits
}

// dueCart is a cart to look at: it may have been saved by then.
type dueCart struct {
	at       int64 // in elapsed nanoseconds
	sequence uint64
	id       rules.ID
	since    int64 // when the store began to lack something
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

// list has the flusher look at a cart when it is due. r.mu is locked.
func (f *flusher) scheduleLocked(r *resident) {
	if f.service.mode.defersSaves() && !r.scheduled && r.queued == notQueued && r.taken == nil {
		r.scheduled = true
		f.add(f.dueEntry(r.id, r.oldestAt))
	}
}

// due tells when this node saves what the store lacks of a cart since a time.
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

// rest returns how long it takes until there may be something to do, and a channel that is closed when there is before that.
func (f *flusher) sleepTime() (d time.Duration, wake <-chan struct{}) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.queue)+len(f.beforeHedge)+len(f.beforeSpread)+len(f.beforeGiveUp)+len(f.abandoned)+len(f.extended) > 0 {
		return flushTick, nil
	}
	f.wake = make(chan struct{})
	return minPause, f.wake
}

// rouse ends a rest. f.mu is locked.
func (f *flusher) wakeLocked() {
	if f.wake != nil {
		close(f.wake)
		f.wake = nil
	}
}

// isDue reports whether any cart is due.
func (f *flusher) isDue(now int64) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.queue) > 0 && f.queue[0].at <= now
}

// next takes a cart that is due off the list, for who calls looked when that is done.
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

// pauses returns how long a write is left to the nodes alone.
func (f *flusher) currentPause() time.Duration {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.pause
}

// idle reports whether nothing is listed or being looked at, and how much was listed so far.
func (f *flusher) idle() (idle bool, scheduled uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.queue) == 0 && f.inspecting == 0, f.scheduled
}

// relaxed reports whether the last hurry was some time ago.
func (f *flusher) mayExpedite(now int64) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return now-f.expeditedAt >= int64(minExpediteInterval)
}

// flushing flushes and hedges until Close.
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

// flushDue saves what is due by now.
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
		f.scheduleLocked(r) // what was unsaved then has been saved by somebody
	default:
		f.service.saveLocked(r, required)
	}
}

// adapt makes the pause longer or shorter.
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

// hurry has everything saved at once, first by the first owners.
func (f *flusher) expedite() {
	now := f.service.clock.Elapsed()
	f.mu.Lock()
	f.expeditedAt = now
	due := f.queue
	f.queue = nil
	f.inspecting++ // at so many that writes must not wait for it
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
	f.wakeLocked() // who looked meanwhile saw none of them
}

// ErrLeft is what Flush returns when the store lacks what enough other nodes hold.
var ErrLeft = errors.New("cart: the store lacks writes, which are left to the other nodes")

// Flush saves everything that the store lacks. It returns when that is done, or with what ctx says; with ErrLeft
// when the store has taken nothing for a while, or failed, and so many other nodes have all there is that none needs this
// one. A node that is alone leaves it to Close.
//
// It is for a node that stops: what was saved within [Options.DatabaseLag] goes to other nodes, unless the standbys have it.
func (s *Service) Flush(ctx context.Context) error {
	err := s.flusher.flushAll(ctx, true)
	if s.retention.relinquish(ctx) {
		err = s.flusher.flushAll(ctx, false)
	}
	return err
}

// flushAll waits until the store has everything, or other nodes do if it may be left to them.
func (f *flusher) flushAll(ctx context.Context, mayLeave bool) error {
	s := f.service
	began := s.clock.Elapsed()
	for s.mode.clustered() {
		f.flushDue(1<<63 - 1)
		idle, before := f.idle()
		if idle && s.committer.Drained() {
			if _, after := f.idle(); after == before {
				break // nothing was on its way from one to the other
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

// Lost tells that a peer went away, and with it what it held, or that it is about to: what the database lacks
// is saved at once.
func (s *Service) Lost(holder uint64) {
	if s.mode.defersSaves() {
		s.flusher.losses.add(holder, loss{s.clock.Elapsed(), max(s.tolerate, s.replicator.Peers()+1)}, s.flusher.backlog.all())
		s.flusher.expedite()
	}
}
