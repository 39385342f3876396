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
	flushShare = 0.05

	// gather is how much earlier than it is due a cart is saved, to share a commit with one that is.
	gather = 50 * time.Millisecond

	// The first owner of a cart writes it. The next ones do so where it did not: later by a pause
	// and so much, each.
	nextOwner = 500 * time.Millisecond
	// When a holder is lost, all flush at once, one owner so long after the other.
	afterLoss = 250 * time.Millisecond
	// hurryAgain is how long the memory budget waits for the last hurry.
	hurryAgain = 50 * time.Millisecond

	flushTick = 5 * time.Millisecond
)

// flusher decides when the database, which the nodes of a region share, gets what they hold.
type flusher struct {
	service *Service
	backlog ages
	losses  losses

	mu      sync.Mutex
	queue   dueHeap
	looking int    // entries that were taken off due and are being looked at
	listed  uint64 // entries so far
	hurried int64  // what the store lacks since then or longer is urgent
	pause   time.Duration
	judged  int64 // when pause was last looked at, and how long commits had taken by then
	busy    int64
	resting chan struct{} // closed when there is something to look at; nil while there is

	// Changes that were not safe when they were looked at last, in the order of that: not yet, when it was
	// time to hedge them, when it was time to spread them, when it was time to give them up, since.
	young, late, old, unsure []hedge
	waiting                  []hedge // past their time, but the database commits
}

// dueCart is a cart to look at: it may have been saved by then.
type dueCart struct {
	at     int64 // in elapsed nanoseconds
	number uint64
	id     rules.ID
	since  int64 // when the store began to lack something
}

type dueHeap []dueCart

func (h dueHeap) Len() int      { return len(h) }
func (h dueHeap) Swap(i, k int) { h[i], h[k] = h[k], h[i] }
func (h *dueHeap) Push(x any)   { *h = append(*h, x.(dueCart)) }
func (h dueHeap) Less(i, k int) bool {
	return cmp.Or(cmp.Compare(h[i].at, h[k].at), cmp.Compare(h[i].number, h[k].number)) < 0
}

func (h *dueHeap) Pop() any {
	last := len(*h) - 1
	d := (*h)[last]
	*h = (*h)[:last]
	return d
}

// list has the flusher look at a cart when it is due. r.mu is locked.
func (f *flusher) list(r *resident) {
	if f.service.mode.defersSaves() && !r.listed && r.queued == notQueued && r.taken == nil {
		r.listed = true
		f.add(f.due(r.id, r.oldestAt))
	}
}

// due tells when this node saves what the store lacks of a cart since a time.
func (f *flusher) due(id rules.ID, since int64) dueCart {
	rank := int64(f.service.replicator.Rank(id))
	f.mu.Lock()
	defer f.mu.Unlock()
	at := since + int64(f.pause)*(rank+1) + int64(nextOwner)*rank
	if since <= f.hurried {
		at = min(at, f.hurried+int64(afterLoss)*rank)
	}
	return dueCart{at: at, id: id, since: since}
}

func (f *flusher) add(d dueCart) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.rouse()
	f.listed++
	d.number = f.listed
	heap.Push(&f.queue, d)
}

// rest returns how long it takes until there may be something to do, and a channel that is closed when there is before that.
func (f *flusher) rest() (d time.Duration, roused <-chan struct{}) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.queue)+len(f.young)+len(f.late)+len(f.old)+len(f.unsure)+len(f.waiting) > 0 {
		return flushTick, nil
	}
	f.resting = make(chan struct{})
	return minPause, f.resting
}

// rouse ends a rest. f.mu is locked.
func (f *flusher) rouse() {
	if f.resting != nil {
		close(f.resting)
		f.resting = nil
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
	f.looking++
	return heap.Pop(&f.queue).(dueCart), true
}

func (f *flusher) looked() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.looking--
}

// pauses returns how long a write is left to the nodes alone.
func (f *flusher) pauses() time.Duration {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.pause
}

// idle reports whether nothing is listed or being looked at, and how much was listed so far.
func (f *flusher) idle() (idle bool, listed uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.queue) == 0 && f.looking == 0, f.listed
}

// relaxed reports whether the last hurry was some time ago.
func (f *flusher) relaxed(now int64) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return now-f.hurried >= int64(hurryAgain)
}

// flushing flushes and hedges until Close.
func (f *flusher) flushing() {
	s := f.service
	for {
		rest, roused := f.rest()
		if !s.tasks.SleepUnless(roused, rest) {
			return
		}
		if !s.ownership.vouched.Load() {
			s.vouch()
		}
		now := s.clock.Elapsed()
		f.hedge(now)
		f.adapt(now, s.committer.Busy(now))
		if f.isDue(now) {
			f.flushDue(now + int64(gather))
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
		sh.flush(d.id)
		f.looked()
	}
}

func (f *flusher) flushResident(r *resident, d dueCart, now int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.listed = false
	switch {
	case r.phase == evicted || !r.dirty():
	case r.oldestAt > d.since && f.due(r.id, r.oldestAt).at > now:
		f.list(r) // what was unsaved then has been saved by somebody
	default:
		f.service.save(r, required)
	}
}

// adapt makes the pause longer or shorter.
func (f *flusher) adapt(now, busy int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if now-f.judged < int64(minPause) {
		return
	}
	share := float64(busy-f.busy) / float64(now-f.judged)
	f.judged, f.busy = now, busy
	switch {
	case share > flushShare:
		f.pause = min(maxPause, f.pause*5/4)
	case share < flushShare/2:
		f.pause = max(minPause, f.pause*4/5)
	}
}

// hurry has everything saved at once, first by the first owners.
func (f *flusher) hurry() {
	now := f.service.clock.Elapsed()
	f.mu.Lock()
	f.hurried = now
	due := f.queue
	f.queue = nil
	f.looking++ // at so many that writes must not wait for it
	f.mu.Unlock()
	for i := range due {
		d := &due[i]
		d.at = min(d.at, now+int64(f.service.replicator.Rank(d.id))*int64(afterLoss))
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.queue = append(due, f.queue...)
	heap.Init(&f.queue)
	f.looking--
	f.rouse() // who looked meanwhile saw none of them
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
		if mayLeave && waited > int64(giveUpAfter) && s.replicator.HandedOver() && !s.keepsGaps() {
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
		s.flusher.hurry()
	}
}
