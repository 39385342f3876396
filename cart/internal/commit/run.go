package commit

import (
	"context"
	"errors"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/trace"

	"cartd/cart/internal/sched"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/internal/base/retry"
)

// A commit is limited to MaxBatch carts, and to maxBatchBytes plus one cart. A long queue is thus saved in parts, and a
// slow store does not lose the progress that it has made.
const (
	MaxBatch      = 4096
	maxBatchBytes = 8 << 20
)

// maxGather limits how long a commit waits for concurrent writers to join its batch.
const maxGather = 500 * time.Microsecond

// The delay between attempts while the store is unavailable doubles from minRetryDelay to MaxRetryDelay.
const (
	minRetryDelay = 250 * time.Millisecond
	MaxRetryDelay = time.Second
)

// Run commits batches until the committer is closed or fails.
func (c *Committer) Run() {
	defer close(c.done)
	var batch []Item
	var changes []store.Change
	for {
		if c.gather() {
			c.o.OnUrgent()
		}

		c.mu.Lock()
		c.advanceRoundLocked()
		batch = c.dequeueLocked(batch[:0])
		if len(batch) == 0 && !c.rounds.inProgress {
			if c.closing {
				c.mu.Unlock()
				return
			}
			c.idle = make(chan struct{})
			idle := c.idle
			c.mu.Unlock()
			c.o.Scheduler.Wait(idle, c.failed, nil)
			if sched.Closed(c.failed) {
				return
			}
			continue
		}
		c.mu.Unlock()

		for remaining := batch; len(remaining) > 0; {
			var taken []Item
			taken, remaining, changes = c.take(remaining, changes[:0])
			if len(changes) == 0 {
				continue
			}
			c.setCommitting(true)
			rejected, ok := c.commit(changes)
			if !ok {
				return
			}
			c.setCommitting(false)
			c.settle(taken, rejected)
			clear(changes)
			c.mu.Lock()
			c.inFlight.Carts = len(remaining)
			c.mu.Unlock()
		}
		clear(batch)
		c.mu.Lock()
		c.retrying = nil
		c.mu.Unlock()
	}
}

func (c *Committer) setCommitting(committing bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.committing, c.commitSince = committing, c.o.Elapsed()
}

// gather yields to runnable requests for as long as that makes the queue grow. These include the requests that the last
// commit unblocked. A lone writer is not delayed, which a fixed timer could not achieve. It reports whether any urgent item is
// queued.
func (c *Committer) gather() bool {
	var start int64
	for n := 0; ; c.o.Scheduler.Yield() {
		c.mu.Lock()
		queued := len(c.queue)
		c.mu.Unlock()
		if queued <= n || queued >= MaxBatch {
			return queued > 0
		}
		if n == 0 {
			start = c.o.Elapsed()
		} else if c.o.Elapsed()-start >= int64(maxGather) {
			return true
		}
		n = queued
	}
}

// dequeueLocked returns the next batch: the urgent items and a part of the current round. It reuses spare as the queue.
// Quarantined items get a batch of their own, so that healthy carts do not wait while the store isolates them again.
func (c *Committer) dequeueLocked(spare []Item) (batch []Item) {
	if c.retryDue {
		for _, r := range c.quarantined {
			batch = append(batch, r.Item)
		}
		c.retrying, c.quarantined, c.retryDue = c.quarantined, nil, false
		c.inFlight = Backlog{len(batch), c.quarantinedSince}
		return batch
	}

	urgent := Backlog{len(c.queue), c.queuedSince}
	batch = c.dequeuePartLocked(c.queue)
	c.queue = spare
	c.inFlight = urgent.Add(Backlog{len(batch) - urgent.Carts, c.rounds.currentSince})
	return batch
}

// take collects changes from the front of batch, up to the limits of one commit. It returns the items that contributed,
// compacted in place, and the items that were not reached.
func (c *Committer) take(batch []Item, changes []store.Change) (taken, remaining []Item, _ []store.Change) {
	taken = batch[:0]
	size := int64(0)
	for i, item := range batch {
		if i == MaxBatch || size >= maxBatchBytes {
			return taken, batch[i:], changes
		}
		n := len(changes)
		changes = item.Take(changes)
		if len(changes) > n {
			taken = append(taken, item)
		}
		for ; n < len(changes); n++ {
			size += c.o.Size(&changes[n])
		}
	}
	return taken, nil, changes
}

// commit saves changes, retrying for as long as the store is unavailable. It returns the carts that the store rejected,
// and reports whether all the others are saved.
func (c *Committer) commit(changes []store.Change) (rejected map[rules.ID]error, ok bool) {
	backoff := retry.Backoff{Min: minRetryDelay, Max: MaxRetryDelay}
	for {
		start := c.o.Elapsed()
		ctx, span := startSpan(c.ctx, changes)
		err := c.o.Store.Commit(ctx, changes)
		span.End()
		end := c.o.Elapsed()

		partial, isPartial := errors.AsType[store.RefusedError](err)
		switch {
		case err == nil, isPartial:
			c.o.OnCommit(start, end)
			c.setStalled(nil)
			return partial.Carts, true
		case !errors.Is(err, store.ErrUnavailable):
			c.Fail(err)
			return nil, false
		}
		c.setStalled(err)
		timeout, stop := c.o.Scheduler.After(backoff.Next())
		c.o.Scheduler.Wait(timeout, c.failed, nil)
		stop()
		if sched.Closed(c.failed) {
			return nil, false
		}
	}
}

// settle reports the outcome of a commit to its items, and quarantines the rejected ones.
func (c *Committer) settle(taken []Item, rejected map[rules.ID]error) {
	for _, item := range taken {
		cause := rejected[item.CartID()]
		if cause == nil {
			item.Saved()
			continue
		}
		if !item.Rejected(cause) {
			continue
		}
		c.mu.Lock()
		if len(c.quarantined)+len(c.retrying) == 0 {
			c.quarantinedSince = c.o.Elapsed()
		}
		c.quarantined = append(c.quarantined, rejection{item, cause})
		c.mu.Unlock()
	}
}

// startSpan starts the span of a commit as a child of the first traced write in it, with links to the other ones. If no
// write is traced, the span does not record.
func startSpan(ctx context.Context, changes []store.Change) (context.Context, trace.Span) {
	var parent trace.Span
	var links []trace.Link
	for i := range changes {
		switch write := changes[i].Span; {
		case write == nil:
		case parent == nil:
			parent = write
		default:
			links = append(links, trace.Link{SpanContext: write.SpanContext()})
		}
	}
	if parent == nil {
		return ctx, trace.SpanFromContext(ctx)
	}
	return parent.TracerProvider().Tracer("cartd/cart").Start(trace.ContextWithSpan(ctx, parent), "commit",
		trace.WithLinks(links...), trace.WithAttributes(attribute.Int("cartd.changes", len(changes))))
}
