package cart

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"cartd/cart/internal/sched"
	"cartd/cart/rules"
	"cartd/cart/store"
)

// unsaved is what the store lacks something of: a resident cart, or the fragments of one that is not.
type unsaved interface {
	// cart returns whose it is.
	cart() rules.ID
	// take appends what the store lacks, at the time that the batch is made. It may be nothing by then.
	take(batch []store.Change) []store.Change
	// saved tells that the store has what was taken last.
	saved()
	// refused tells that the store refuses it, and why. It reports whether the committer is to keep it apart: it is not where
	// it has been queued again. Until the committer takes it again, nobody has to have it saved.
	refused(why error) (apart bool)
}

// refusal is something that the store refuses, and why.
type refusal struct {
	unsaved
	why error
}

// committer groups what is unsaved into commits: a batch is whatever waits when the previous commit is
// done, and comes in the next moment.
type committer struct {
	store     store.Store
	scheduler Scheduler
	elapsed   func() int64

	mu      sync.Mutex
	queue   []unsaved
	since   int64         // when the first of queue came, in elapsed nanoseconds
	saving  backlog       // what run has taken off the queue
	idle    chan struct{} // closed when there is something to do; nil while run does something
	stalled chan struct{} // closed while the store has no room, and when it failed
	noRoom  error         // why the store has none; nil while it has
	full    int64         // since when, in elapsed nanoseconds
	closing bool

	apart      []refusal // by the store, which takes the rest
	offered    []refusal // of these, what it is being offered once more
	again      bool      // it is time for that
	apartSince int64     // when there was the first of them, in elapsed nanoseconds

	commits   atomic.Int64 // made since the start
	latencies latencies    // of these
	busy      atomic.Int64 // nanoseconds that they took, but for the one that goes on
	began     atomic.Int64 // when that did, in elapsed nanoseconds; 0 if there is none
	succeeded atomic.Int64 // when the last one did, in elapsed nanoseconds

	running context.Context // until it failed
	stop    context.CancelFunc

	failed chan struct{} // closed when the store failed for good
	err    error         // why; set before failed is closed
	done   chan struct{} // closed when run has returned
}

// maxBatch and maxBatchBytes bound what a commit is made of, but for the last cart in it: what is committed of a long queue
// is saved, and not tried again with the rest where the store is slow.
const (
	maxBatch      = 4096
	maxBatchBytes = 8 << 20
)

// maxGather bounds how long a commit lets others catch up that are about to write.
const maxGather = 500 * time.Microsecond

// A store that had no room is left alone for retryNoRoom, then for twice as long each time, and for longestRest at most.
const (
	retryNoRoom = 250 * time.Millisecond
	longestRest = time.Second
)

func newCommitter(db store.Store, scheduler Scheduler, elapsed func() int64) *committer {
	running, stop := context.WithCancel(context.Background())
	return &committer{
		store:     db,
		scheduler: scheduler,
		elapsed:   elapsed,
		running:   running,
		stop:      stop,
		stalled:   make(chan struct{}),
		failed:    make(chan struct{}),
		done:      make(chan struct{}),
	}
}

// enqueue has u saved soon.
func (c *committer) enqueue(u unsaved) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.queue) == 0 {
		c.since = c.elapsed()
	}
	c.queue = append(c.queue, u)
	c.wake()
}

// backlog returns what is queued or being saved.
func (c *committer) backlog() backlog {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.saving.join(backlog{len(c.queue), c.since}).join(backlog{len(c.apart), c.apartSince})
}

// stalledSince returns since when the store takes nothing, and why; or a nil error.
func (c *committer) stalledSince() (since int64, why error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.full, c.noRoom
}

// wake makes run go on. c.mu is locked.
func (c *committer) wake() {
	if c.idle != nil {
		close(c.idle)
		c.idle = nil
	}
}

// stall returns a channel that is closed when the store takes nothing.
func (c *committer) stall() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.stalled
}

// unavailable reports why nothing can be committed at present, or nil.
func (c *committer) unavailable() error {
	if sched.Closed(c.failed) {
		return c.err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.noRoom
}

// drained reports whether nothing is queued, being committed or refused.
func (c *committer) drained() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.queue) == 0 && c.idle != nil && len(c.apart) == 0
}

// refuses tells which carts the store refuses at present.
func (c *committer) refuses() store.RefusedError {
	c.mu.Lock()
	defer c.mu.Unlock()
	carts := make(map[rules.ID]error)
	for _, r := range slices.Concat(c.offered, c.apart) {
		carts[r.cart()] = r.why
	}
	return store.RefusedError{carts}
}

// offerAgain has what the store refused offered to it once more.
func (c *committer) offerAgain() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.apart) > 0 {
		c.again = true
		c.wake()
	}
}

// close commits what is queued and stops run. When ctx ends it gives up on a store without room; for a
// commit that has begun it waits as long as the store does.
func (c *committer) close(ctx context.Context) error {
	c.mu.Lock()
	c.closing = true
	c.again = len(c.apart) > 0
	c.wake()
	c.mu.Unlock()
	c.scheduler.Wait(c.done, ctx.Done(), nil)
	if !sched.Closed(c.done) {
		c.fail(ctx.Err())
		c.scheduler.Wait(c.done, nil, nil)
	}
	if left := c.refuses(); c.err == nil && len(left.Carts) > 0 {
		return left
	}
	return c.err
}

// fail gives up: nothing is acknowledged any more.
func (c *committer) fail(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err != nil {
		return
	}
	c.err = err
	close(c.failed)
	if c.noRoom == nil {
		close(c.stalled)
	}
	c.stop()
}

// gather returns when a batch is as full as it gets: requests that can go on do so first, for as long as that makes it
// grow. Among them are those that the last commit acknowledged. Who is alone does not wait.
func (c *committer) gather() {
	var began int64
	for n := 0; ; c.scheduler.Yield() {
		c.mu.Lock()
		waiting := len(c.queue)
		c.mu.Unlock()
		if waiting <= n || waiting >= maxBatch {
			return
		}
		if n == 0 {
			began = c.elapsed()
		} else if c.elapsed()-began >= int64(maxGather) {
			return
		}
		n = waiting
	}
}

func (c *committer) run() {
	defer close(c.done)
	var batch []unsaved
	var changes []store.Change
	for {
		c.gather()
		c.mu.Lock()
		batch, c.queue = c.queue, batch[:0]
		if c.again { // in a batch of their own: others need not wait until it is known once more which they are
			batch, c.queue = nil, batch
			for _, r := range c.apart {
				batch = append(batch, r.unsaved)
			}
			c.offered, c.apart, c.again = c.apart, nil, false
		}
		c.saving = backlog{len(batch), c.since}
		if len(batch) == 0 {
			if c.closing {
				c.mu.Unlock()
				return
			}
			c.idle = make(chan struct{})
			idle := c.idle
			c.mu.Unlock()
			c.scheduler.Wait(idle, c.failed, nil)
			if sched.Closed(c.failed) {
				return
			}
			continue
		}
		c.mu.Unlock()
		for left := batch; len(left) > 0; {
			var taken []unsaved // that had something
			taken, left, changes = takeSome(left, changes[:0])
			if len(changes) == 0 {
				continue
			}
			refused, ok := c.commit(changes)
			if !ok {
				return
			}
			c.settle(taken, refused)
			clear(changes)
			c.mu.Lock()
			c.saving.carts = len(left)
			c.mu.Unlock()
		}
		clear(batch)
		c.mu.Lock()
		c.offered = nil
		c.mu.Unlock()
	}
}

// takeSome fills changes from the first of a batch. It returns those that had something, in the place of the first, and
// the others.
func takeSome(batch []unsaved, changes []store.Change) (taken, left []unsaved, all []store.Change) {
	taken = batch[:0]
	size := int64(0)
	for i, u := range batch {
		if i == maxBatch || size >= maxBatchBytes {
			return taken, batch[i:], changes
		}
		n := len(changes)
		if changes = u.take(changes); len(changes) > n {
			taken = append(taken, u)
		}
		for _, c := range changes[n:] {
			size += sizeOfChange(&c)
		}
	}
	return taken, nil, changes
}

// settle tells what was taken whether it is saved, and keeps apart what the store refuses.
func (c *committer) settle(taken []unsaved, refused map[rules.ID]error) {
	for _, u := range taken {
		why := refused[u.cart()]
		if why == nil {
			u.saved()
			continue
		}
		if !u.refused(why) {
			continue
		}
		c.mu.Lock()
		if len(c.apart)+len(c.offered) == 0 {
			c.apartSince = c.elapsed()
		}
		c.apart = append(c.apart, refusal{u, why})
		c.mu.Unlock()
	}
}

// commit commits a batch, however long the store has no room for it. It returns why the store refuses which carts of it,
// and whether the rest is saved.
func (c *committer) commit(changes []store.Change) (refused map[rules.ID]error, ok bool) {
	for rest := retryNoRoom; ; rest = min(2*rest, longestRest) {
		began := c.elapsed()
		c.began.Store(began)
		ctx, span := startCommit(c.running, changes)
		err := c.store.Commit(ctx, changes)
		span.End()
		ended := c.elapsed()
		c.began.Store(0)
		c.busy.Add(ended - began)
		var refusal store.RefusedError
		switch {
		case err == nil, errors.As(err, &refusal):
			c.commits.Add(1)
			c.succeeded.Store(ended)
			c.latencies.observe(time.Duration(ended - began))
			c.setNoRoom(nil)
			return refusal.Carts, true
		case !errors.Is(err, store.ErrUnavailable):
			c.fail(err)
			return nil, false
		}
		c.setNoRoom(err)
		over, stop := c.scheduler.After(rest)
		c.scheduler.Wait(over, c.failed, nil)
		stop()
		if sched.Closed(c.failed) {
			return nil, false
		}
	}
}

// setNoRoom notes why the store has no room, or with nil that it has.
func (c *committer) setNoRoom(why error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.err != nil:
		return // stalled for good
	case why != nil && c.noRoom == nil:
		c.full = c.elapsed()
		close(c.stalled)
	case why == nil && c.noRoom != nil:
		c.stalled = make(chan struct{})
	}
	c.noRoom = why
}
