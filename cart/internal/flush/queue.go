package flush

import (
	"cmp"
	"container/heap"
	"slices"
	"sync"
	"time"

	"cartd/cart/rules"
)

// The flush pause is how long a change that is safe in memory may stay unsaved. It grows from MinPause to MaxPause with
// the database's load, so that one commit covers many changes to a busy cart.
const (
	MinPause = 250 * time.Millisecond
	MaxPause = 5 * time.Second

	// The pause grows while commits take more than maxCommitShare of the time, and shrinks while they take less than
	// half of that.
	maxCommitShare = 0.05

	// Early is how far ahead of schedule a cart may be saved, in order to share a commit with one that is due.
	Early = 50 * time.Millisecond

	// A cart's first owner saves it. Each further owner waits one more pause plus ownerStagger, and saves the cart only
	// if it is still dirty.
	ownerStagger = 500 * time.Millisecond
	// LossStagger separates the flushes of the owners after a holder is lost, when there is no pause.
	LossStagger = 250 * time.Millisecond
	// minExpediteInterval limits how often memory pressure may expedite the flushes.
	minExpediteInterval = 50 * time.Millisecond

	// Tick is the interval of the loop while it has work.
	Tick = 5 * time.Millisecond
)

// Queue orders the carts that wait for a flush, and watches the pending changes, of type C. Both share one lock and one loop.
type Queue[C any] struct {
	rank    func(id [16]byte) int
	elapsed func() int64

	mu          sync.Mutex
	due         dueHeap
	inspecting  int    // entries that have left the queue and are being processed
	scheduled   uint64 // the number of entries ever added
	expeditedAt int64  // carts that were already dirty at this time skip the pause
	pause       time.Duration
	adaptedAt   int64 // when the pause was last adapted; busy is the committer's busy time then
	busy        int64
	wake        chan struct{} // closed to wake the loop; nil while it has work

	// The watched changes, oldest first, grouped by their next escalation step. Abandoned ones are no longer awaited by
	// a request, but are still resent.
	beforeHedge, beforeSpread, beforeGiveUp, abandoned []watched[C]
	extended                                           []watched[C] // past GiveUpAfter, but they may still be acknowledged
}

// NewQueue returns an empty Queue. rank returns this node's position among the owners of a cart.
func NewQueue[C any](rank func(id [16]byte) int, elapsed func() int64) *Queue[C] {
	return &Queue[C]{rank: rank, elapsed: elapsed, pause: MinPause}
}

// Due is an entry in a [Queue]. Another node may have saved the cart by the time it is due.
type Due struct {
	ID       rules.ID
	Since    int64 // when the cart became dirty
	at       int64
	sequence uint64
}

type dueHeap []Due

func (h dueHeap) Len() int      { return len(h) }
func (h dueHeap) Swap(i, k int) { h[i], h[k] = h[k], h[i] }
func (h *dueHeap) Push(x any)   { *h = append(*h, x.(Due)) }
func (h dueHeap) Less(i, k int) bool {
	return cmp.Or(cmp.Compare(h[i].at, h[k].at), cmp.Compare(h[i].sequence, h[k].sequence)) < 0
}

func (h *dueHeap) Pop() any {
	last := len(*h) - 1
	d := (*h)[last]
	*h = (*h)[:last]
	return d
}

// DueAt returns when a cart is due that became dirty at since. The delay depends on this node's rank among its owners.
func (q *Queue[C]) DueAt(id rules.ID, since int64) int64 {
	rank := int64(q.rank(id))
	q.mu.Lock()
	defer q.mu.Unlock()
	at := since + int64(q.pause)*(rank+1) + int64(ownerStagger)*rank
	if since <= q.expeditedAt {
		at = min(at, q.expeditedAt+int64(LossStagger)*rank)
	}
	return at
}

// Add queues a cart that became dirty at since.
func (q *Queue[C]) Add(id rules.ID, since int64) {
	at := q.DueAt(id, since)
	q.mu.Lock()
	defer q.mu.Unlock()
	q.wakeLocked()
	q.scheduled++
	heap.Push(&q.due, Due{ID: id, Since: since, at: at, sequence: q.scheduled})
}

// Has reports whether a cart is queued, or may be among the entries that are being processed.
func (q *Queue[C]) Has(id rules.ID) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.inspecting > 0 || slices.ContainsFunc(q.due, func(d Due) bool { return d.ID == id })
}

// SleepTime returns how long the loop may sleep, and a channel that is closed if work arrives earlier.
func (q *Queue[C]) SleepTime() (d time.Duration, wake <-chan struct{}) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.due) > 0 || q.watchedLocked() > 0 {
		return Tick, nil
	}
	q.wake = make(chan struct{})
	return MinPause, q.wake
}

// wakeLocked ends the loop's sleep. The caller must hold q.mu.
func (q *Queue[C]) wakeLocked() {
	if q.wake != nil {
		close(q.wake)
		q.wake = nil
	}
}

// IsDue reports whether a cart is due at now.
func (q *Queue[C]) IsDue(now int64) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.due) > 0 && q.due[0].at <= now
}

// Next dequeues a cart that is due. The caller must call Inspected after processing it.
func (q *Queue[C]) Next(now int64) (d Due, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.due) == 0 || q.due[0].at > now {
		return d, false
	}
	q.inspecting++
	return heap.Pop(&q.due).(Due), true
}

// Inspected reports that an entry from Next has been processed.
func (q *Queue[C]) Inspected() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.inspecting--
}

// Pause returns the flush pause.
func (q *Queue[C]) Pause() time.Duration {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.pause
}

// Idle reports whether no entry is queued or being processed. It also returns the number of entries ever added.
func (q *Queue[C]) Idle() (idle bool, scheduled uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.due) == 0 && q.inspecting == 0, q.scheduled
}

// AdaptPause adjusts the flush pause to the share of time spent in commits. busy is the committer's total busy time.
func (q *Queue[C]) AdaptPause(now, busy int64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if now-q.adaptedAt < int64(MinPause) {
		return
	}
	share := float64(busy-q.busy) / float64(now-q.adaptedAt)
	q.adaptedAt, q.busy = now, busy
	switch {
	case share > maxCommitShare:
		q.pause = min(MaxPause, q.pause*5/4)
	case share < maxCommitShare/2:
		q.pause = max(MinPause, q.pause*4/5)
	}
}

// MayExpedite reports whether minExpediteInterval has passed since the last call to Expedite.
func (q *Queue[C]) MayExpedite(now int64) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return now-q.expeditedAt >= int64(minExpediteInterval)
}

// Expedite makes all dirty carts due without a pause, in the order of their owners' ranks.
func (q *Queue[C]) Expedite() {
	now := q.elapsed()
	q.mu.Lock()
	q.expeditedAt = now
	due := q.due
	q.due = nil
	q.inspecting++ // the queue can be long, so it is updated without the lock that writes need
	q.mu.Unlock()
	for i := range due {
		d := &due[i]
		d.at = min(d.at, now+int64(q.rank(d.ID))*int64(LossStagger))
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	q.due = append(due, q.due...)
	heap.Init(&q.due)
	q.inspecting--
	q.wakeLocked() // the loop may have seen an empty queue meanwhile
}
