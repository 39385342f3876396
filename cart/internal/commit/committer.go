package commit

import (
	"context"
	"slices"
	"sync"
	"time"

	"cartd/cart/internal/sched"
	"cartd/cart/rules"
	"cartd/cart/store"
)

// Item is a source of unsaved changes for one cart.
type Item interface {
	// CartID returns the id of the cart. It must not take a lock.
	CartID() rules.ID
	// Take appends the item's unsaved changes to batch. There may be none left by the time it is called.
	Take(batch []store.Change) []store.Change
	// Saved is called after the store has committed the changes of the last Take.
	Saved()
	// Rejected is called after the store has rejected them. It reports whether the committer should quarantine the
	// item, which is false if the item has been enqueued again meanwhile.
	Rejected(cause error) (quarantine bool)
}

// Store is the part of [store.Store] that a Committer uses.
type Store interface {
	Commit(ctx context.Context, changes []store.Change) error
}

// Options configure a [Committer]. All fields are required.
type Options struct {
	Store     Store
	Scheduler sched.Scheduler
	Elapsed   func() int64              // monotonic nanoseconds
	Size      func(*store.Change) int64 // estimated bytes to write
	OnUrgent  func()                    // called before a commit of urgent items, which a round that it starts joins
	OnCommit  func(start, end int64)    // called after each successful commit, with elapsed times
	Rank      func(id [16]byte) int     // this node's position among those that may save a cart to the same store
}

// Committer saves queued items in batches. It is safe for concurrent use.
type Committer struct {
	o Options

	mu           sync.Mutex
	queue        []Item // the urgent items
	queuedSince  int64  // when the oldest item of queue was enqueued
	urgentUntil  int64  // until then, more urgent items are expected
	rounds       rounds
	committing   bool          // a commit is in progress, including its retries
	commitSince  int64         // when it began
	inFlight     Backlog       // items that Run has dequeued and not yet settled
	idle         chan struct{} // closed to wake Run; nil while Run is working
	stalled      chan struct{} // closed while the store is unavailable, and after a permanent failure
	stallCause   error         // nil while the store is available
	stalledSince int64
	closing      bool

	quarantined      []rejection
	retrying         []rejection // quarantined items in the current batch
	retryDue         bool
	quarantinedSince int64

	ctx    context.Context // canceled by Fail
	cancel context.CancelFunc
	failed chan struct{}
	err    error         // set before failed is closed
	done   chan struct{} // closed when Run returns
}

type rejection struct {
	Item
	cause error
}

// New returns a Committer. The caller must start [Committer.Run].
func New(o Options) *Committer {
	ctx, cancel := context.WithCancel(context.Background())
	return &Committer{
		o:       o,
		rounds:  rounds{waiting: make(map[Item]struct{})},
		ctx:     ctx,
		cancel:  cancel,
		stalled: make(chan struct{}),
		failed:  make(chan struct{}),
		done:    make(chan struct{}),
	}
}

// Enqueue adds an urgent item to the next batch. The item must not already be queued or quarantined.
func (c *Committer) Enqueue(item Item) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.enqueueLocked(item)
}

func (c *Committer) enqueueLocked(item Item) {
	if len(c.queue) == 0 {
		c.queuedSince = c.o.Elapsed()
		c.urgentUntil = c.queuedSince + int64(urgentFor)
	}
	c.queue = append(c.queue, item)
	c.wakeLocked()
}

func (c *Committer) wakeLocked() {
	if c.idle != nil {
		close(c.idle)
		c.idle = nil
	}
}

// RetryQuarantined schedules another attempt for all quarantined items.
func (c *Committer) RetryQuarantined() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.quarantined) > 0 {
		c.retryDue = true
		c.wakeLocked()
	}
}

// Backlog returns the items that are queued, being committed or quarantined.
func (c *Committer) Backlog() Backlog {
	c.mu.Lock()
	defer c.mu.Unlock()

	urgent := Backlog{len(c.queue), c.queuedSince}
	quarantined := Backlog{len(c.quarantined), c.quarantinedSince}
	return c.inFlight.Add(urgent).Add(c.rounds.backlog()).Add(quarantined)
}

// Drained reports whether no item is queued, being committed or quarantined.
func (c *Committer) Drained() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.queue) == 0 && len(c.rounds.waiting) == 0 && c.idle != nil && len(c.quarantined) == 0
}

// Rejections returns the quarantined carts, each with the store's error.
func (c *Committer) Rejections() store.RefusedError {
	c.mu.Lock()
	defer c.mu.Unlock()
	carts := make(map[rules.ID]error)
	for _, r := range slices.Concat(c.retrying, c.quarantined) {
		carts[r.CartID()] = r.cause
	}
	return store.RefusedError{Carts: carts}
}

// CommitAge returns how long the commit in progress has taken until now, including its retries, or 0 if there is none.
func (c *Committer) CommitAge(now int64) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.committing {
		return 0
	}
	return time.Duration(now - c.commitSince)
}

// Stalled returns a channel that is closed when the store becomes unavailable or the committer fails. After a recovery
// it returns a new channel.
func (c *Committer) Stalled() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.stalled
}

// StalledSince returns when the store became unavailable, and why. The error is nil while it is available.
func (c *Committer) StalledSince() (since int64, cause error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.stalledSince, c.stallCause
}

// Unavailable returns the reason that commits currently fail, or nil.
func (c *Committer) Unavailable() error {
	if err := c.Err(); err != nil {
		return err
	}
	_, cause := c.StalledSince()
	return cause
}

// setStalled records that the store is unavailable, or that it has recovered if cause is nil.
func (c *Committer) setStalled(cause error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.err != nil:
		return // a permanent failure stays stalled
	case cause != nil && c.stallCause == nil:
		c.stalledSince = c.o.Elapsed()
		close(c.stalled)
	case cause == nil && c.stallCause != nil:
		c.stalled = make(chan struct{})
	}
	c.stallCause = cause
}

// Failed returns a channel that is closed when the committer has failed permanently.
func (c *Committer) Failed() <-chan struct{} { return c.failed }

// Err returns the cause of a permanent failure, or nil.
func (c *Committer) Err() error {
	if sched.Closed(c.failed) {
		return c.err
	}
	return nil
}

// Fail stops the committer permanently and cancels the commit in progress. Only the first error is kept.
func (c *Committer) Fail(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err != nil {
		return
	}
	c.err = err
	close(c.failed)
	if c.stallCause == nil {
		close(c.stalled)
	}
	c.cancel()
}

// Close commits the queued items, retries the quarantined ones once, and waits for Run to return. If ctx ends first,
// Close fails the committer, but still waits for a call into the store to return.
func (c *Committer) Close(ctx context.Context) error {
	c.mu.Lock()
	c.closing = true
	c.retryDue = len(c.quarantined) > 0
	c.wakeLocked()
	c.mu.Unlock()

	c.o.Scheduler.Wait(c.done, ctx.Done(), nil)
	if !sched.Closed(c.done) {
		c.Fail(ctx.Err())
		c.o.Scheduler.Wait(c.done, nil, nil)
	}
	if left := c.Rejections(); c.err == nil && len(left.Carts) > 0 {
		return left
	}
	return c.err
}
