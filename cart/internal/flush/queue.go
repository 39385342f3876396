package flush

import (
	"math"
	"slices"
	"sync"
	"time"

	"cartd/cart/rules"
)

const (
	// RoundEvery is the pause while rounds end in time. The pause is the interval between rounds, and so the longest that a
	// cart's first owner defers its save.
	RoundEvery = 250 * time.Millisecond
	// Window is the time within which a change is then saved: it waits for a round, which ends before the next one.
	Window = 2 * RoundEvery

	// MaxPause limits the pause after late rounds.
	MaxPause = 3 * time.Second
	// latePauses is the pause in multiples of a late round's duration. Saving then leaves most of an overloaded node's time to
	// requests, and one row covers more changes of a busy cart.
	latePauses = 4

	// earlyEvery is the least time between a round and an early one; see [Queue.EarlyRound].
	earlyEvery = 10 * time.Millisecond
	// earlyAge is how long a cart must have been ready for an early round. Until then, the peer that has changed it may be
	// committing it for a request.
	earlyAge = RoundEvery / 2

	// LossStagger separates the flushes of the owners after a holder is lost, when they do not wait for a round.
	LossStagger = 250 * time.Millisecond
	// minExpediteInterval limits how often memory pressure may expedite the flushes.
	minExpediteInterval = 50 * time.Millisecond

	// Tick is the resolution of the escalation steps, and the interval at which callers poll for a save.
	Tick = 5 * time.Millisecond

	never = math.MaxInt64
)

// Queue holds the carts that wait for a flush, and watches the pending changes, of type C. Both share one lock and one loop.
type Queue[C any] struct {
	rank    func(id [16]byte) int
	elapsed func() int64

	mu          sync.Mutex
	entries     []Entry
	roundAt     int64  // when the next round is due, or never
	takenAt     int64  // when the last round began
	inspecting  int    // sets of entries that have left the queue and are being processed
	scheduled   uint64 // the number of entries ever added
	expeditedAt int64  // carts that were already dirty at this time do not wait for a round
	pause       time.Duration
	adaptedAt   int64 // when the pause was last adapted

	wake   chan struct{} // closed to end the loop's sleep early; nil while the loop is awake
	wakeAt int64         // when that sleep ends

	// The watched changes, oldest first, grouped by their next escalation step. Abandoned ones are no longer awaited by
	// a request, but are still resent.
	beforeHedge, beforeSpread, beforeGiveUp, abandoned []watched[C]
	extended                                           []watched[C] // past GiveUpAfter, but they may still be acknowledged
	watchedAt                                          int64        // when the latest change was added
}

// NewQueue returns an empty Queue. rank returns this node's position among the owners of a cart.
func NewQueue[C any](rank func(id [16]byte) int, elapsed func() int64) *Queue[C] {
	return &Queue[C]{rank: rank, elapsed: elapsed, roundAt: never, pause: RoundEvery}
}

// Entry is a cart in a [Queue]. Another node may have saved the cart by the time of its round.
type Entry struct {
	ID        rules.ID
	Since     int64 // when the cart became dirty
	rank      int64
	expedited int64 // when the cart is saved even if no round is due, or never
}

// newEntryLocked returns the entry for a cart that became dirty at since.
func (q *Queue[C]) newEntryLocked(id rules.ID, since int64, rank int) Entry {
	e := Entry{ID: id, Since: since, rank: int64(rank), expedited: never}
	if since <= q.expeditedAt {
		e.expedite(q.expeditedAt)
	}
	return e
}

func (e *Entry) expedite(now int64) {
	e.expedited = min(e.expedited, now+e.rank*int64(LossStagger))
}

// timesLocked returns from when a round includes e, and when e starts a round itself. The two are a pause apart, so rounds are too.
func (q *Queue[C]) timesLocked(e Entry) (ready, due int64) {
	// Each owner leaves the one before it a pause until its round, another for the round, and time to announce the save.
	takeover := 2*q.pause + RoundEvery

	ready = e.Since + e.rank*int64(takeover)
	due = ready + int64(q.pause)
	return min(ready, e.expedited), min(due, e.expedited)
}

// Add queues a cart that became dirty at since.
func (q *Queue[C]) Add(id rules.ID, since int64) {
	rank := q.rank(id)

	q.mu.Lock()
	defer q.mu.Unlock()
	q.scheduled++
	q.pushLocked(q.newEntryLocked(id, since, rank))
}

func (q *Queue[C]) pushLocked(e Entry) {
	_, due := q.timesLocked(e)
	due = max(due, q.takenAt+int64(Tick)) // a round visits all entries, so overdue carts must not start one each

	q.entries = append(q.entries, e)
	q.roundAt = min(q.roundAt, due)
	q.wakeByLocked(due)
}

// Ready reports whether a round at now includes a cart that became dirty at since.
func (q *Queue[C]) Ready(id rules.ID, since, now int64) bool {
	rank := q.rank(id)

	q.mu.Lock()
	defer q.mu.Unlock()
	ready, _ := q.timesLocked(q.newEntryLocked(id, since, rank))
	return ready <= now
}

// Has reports whether a cart is queued, or may be among the entries that are being processed.
func (q *Queue[C]) Has(id rules.ID) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.inspecting > 0 || slices.ContainsFunc(q.entries, func(e Entry) bool { return e.ID == id })
}

// RoundDue reports whether a round is due at now.
func (q *Queue[C]) RoundDue(now int64) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.roundAt <= now
}

// EarlyRound reports whether a round may join a commit that begins at now anyway, and returns the time to pass to
// [Queue.TakeRound]. There is none while rounds are late, since saving less is then more important.
func (q *Queue[C]) EarlyRound(now int64) (at int64, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	ok = len(q.entries) > 0 && q.pause == RoundEvery && now-q.takenAt >= int64(earlyEvery)
	return now - int64(earlyAge), ok
}

// TakeRound dequeues the carts of a round at now. The caller must call Inspected after processing them.
func (q *Queue[C]) TakeRound(now int64) (round []Entry) {
	q.mu.Lock()
	defer q.mu.Unlock()

	q.inspecting++
	q.roundAt, q.takenAt = never, q.elapsed()
	q.entries = slices.DeleteFunc(q.entries, func(e Entry) bool {
		ready, due := q.timesLocked(e)
		if ready > now {
			q.roundAt = min(q.roundAt, due)
			return false
		}
		round = append(round, e)
		return true
	})
	return round
}

// Inspected reports that the entries from TakeRound have been processed.
func (q *Queue[C]) Inspected() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.inspecting--
}

// Idle reports whether no entry is queued or being processed. It also returns the number of entries ever added.
func (q *Queue[C]) Idle() (idle bool, scheduled uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.entries) == 0 && q.inspecting == 0, q.scheduled
}

// Pause returns the flush pause.
func (q *Queue[C]) Pause() time.Duration {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.pause
}

// AdaptPause lengthens the pause if the oldest unfinished round, which has the given age, is late. Otherwise the pause shrinks by
// half of the time that has passed.
func (q *Queue[C]) AdaptPause(now int64, roundAge time.Duration) {
	q.mu.Lock()
	defer q.mu.Unlock()

	pause := q.pause - time.Duration(now-q.adaptedAt)/2
	if roundAge > RoundEvery {
		pause = max(pause, latePauses*roundAge)
	}

	q.pause = min(max(RoundEvery, pause), MaxPause)
	q.adaptedAt = now
}

// MayExpedite reports whether minExpediteInterval has passed since the last call to Expedite.
func (q *Queue[C]) MayExpedite(now int64) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return now-q.expeditedAt >= int64(minExpediteInterval)
}

// Expedite makes all dirty carts due without waiting for a round, in the order of their owners' ranks.
func (q *Queue[C]) Expedite() {
	now := q.elapsed()
	q.mu.Lock()
	q.expeditedAt = now
	entries := q.entries
	q.entries = nil
	q.inspecting++
	q.mu.Unlock()

	// The ranks may have changed. The queue can be long, so they are read without the lock that writes need.
	for i := range entries {
		e := &entries[i]
		e.rank = int64(q.rank(e.ID))
		e.expedite(now)
	}

	q.mu.Lock()
	defer q.mu.Unlock()
	for _, e := range entries {
		q.pushLocked(e)
	}
	q.inspecting--
}
