package postgres

import (
	"context"
	"runtime"
	"slices"
	"sync"

	"go.opentelemetry.io/otel/trace"

	"cartd/cart/rules"
)

// maxSharedLoads is the number of loads that may share a statement.
const maxSharedLoads = 64

// loadQueue lets waiting loads share a statement. Without it, a store could load only one cart per connection and round
// trip. A load runs its own statement if no other is running. Otherwise it joins a batch, which starts as soon as fewer
// than limit statements are running and the batch has stopped growing.
//
// A load never joins a batch that has started, so it sees every commit that preceded it.
type loadQueue struct {
	limit int
	read  func(context.Context, []rules.ID) (map[rules.ID]row, error) // runs one statement

	active sync.WaitGroup // counts the same as running, for close

	mu      sync.Mutex   // guards the fields below
	running int          // goroutines that run a statement, or are about to
	waiting []*loadBatch // oldest first; each has a goroutine that is about to start it, unless running equals limit
	closed  bool
}

// loadBatch is a group of loads that share a statement.
type loadBatch struct {
	// These fields are guarded by loadQueue.mu. Only callers changes after the batch has started.
	ids     []rules.ID
	span    trace.Span         // of the first traced load, or nil
	callers int                // loads that still wait for the result
	cancel  context.CancelFunc // ends the statement; nil until the batch starts

	done chan struct{} // closed once rows and err are set
	rows map[rules.ID]row
	err  error
}

// load returns the row of a cart, and whether the statement was for other loads too. If ctx is done, it returns without
// affecting these loads.
func (q *loadQueue) load(ctx context.Context, id rules.ID) (r row, shared bool, err error) {
	b, err := q.enter(ctx, id)
	if err != nil {
		return row{}, false, err
	}
	if b == nil {
		defer q.startNext()
		rows, err := q.read(ctx, []rules.ID{id})
		return rows[id], false, err
	}
	select {
	case <-b.done:
		return b.rows[id], len(b.ids) > 1, b.err
	case <-ctx.Done():
		q.leave(b)
		return row{}, false, ctx.Err()
	}
}

// enter adds a load to a waiting batch. It returns no batch if the caller may run its own statement, after which the
// caller must call startNext.
func (q *loadQueue) enter(ctx context.Context, id rules.ID) (*loadBatch, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.closed {
		return nil, ErrClosed
	}
	if q.running == 0 {
		q.running++
		q.active.Add(1)
		return nil, nil
	}
	if n := len(q.waiting); n == 0 || len(q.waiting[n-1].ids) == maxSharedLoads {
		q.waiting = append(q.waiting, &loadBatch{done: make(chan struct{})})
		if q.running < q.limit {
			q.running++
			q.active.Add(1)
			go q.work()
		}
	}
	b := q.waiting[len(q.waiting)-1]
	b.ids = append(b.ids, id)
	b.callers++
	switch span := trace.SpanFromContext(ctx); {
	case !span.IsRecording():
	case b.span == nil:
		b.span = span
	default:
		span.AddLink(trace.Link{SpanContext: b.span.SpanContext()})
	}
	return b, nil
}

// leave records that a load has stopped waiting for b. The last one to leave drops the batch or ends its statement, so a
// statement lasts no longer than the latest deadline of its loads.
func (q *loadQueue) leave(b *loadBatch) {
	q.mu.Lock()
	defer q.mu.Unlock()
	b.callers--
	switch {
	case b.callers > 0:
	case b.cancel != nil:
		b.cancel()
	default:
		q.waiting = slices.DeleteFunc(q.waiting, func(other *loadBatch) bool { return other == b })
	}
}

// startNext lets the waiting batches, if there are any, take the place of a statement that has ended.
func (q *loadQueue) startNext() {
	q.mu.Lock()
	defer q.mu.Unlock()
	if !q.retireLocked() {
		go q.work()
	}
}

// retireLocked gives up the caller's place among the running statements if no batch waits, and reports whether it did.
func (q *loadQueue) retireLocked() bool {
	if len(q.waiting) > 0 {
		return false
	}
	q.running--
	q.active.Done()
	return true
}

// work runs the statements of batches until none waits.
func (q *loadQueue) work() {
	for {
		ctx, b := q.take()
		if b == nil {
			return
		}
		b.rows, b.err = q.read(ctx, b.ids)
		b.cancel()
		close(b.done)
	}
}

// take starts the oldest batch and returns it with the context for its statement. If no batch waits, it retires the
// caller and returns nil.
//
// It first yields to runnable requests for as long as that makes the batch grow. A statement costs several times the
// CPU time of a load that shares one, so a busy node gains by waiting. An idle node has nothing to yield to.
func (q *loadQueue) take() (context.Context, *loadBatch) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for seen := 0; ; {
		if q.retireLocked() {
			return nil, nil
		}
		size := len(q.waiting[0].ids)
		if size <= seen || size == maxSharedLoads {
			break
		}
		seen = size
		q.mu.Unlock()
		runtime.Gosched()
		q.mu.Lock()
	}
	b := q.waiting[0]
	q.waiting = slices.Delete(q.waiting, 0, 1)
	ctx, cancel := context.WithCancel(trace.ContextWithSpan(context.Background(), b.span))
	b.cancel = cancel
	return ctx, b
}

// close rejects further loads and waits for all statements.
func (q *loadQueue) close() {
	q.mu.Lock()
	q.closed = true
	q.mu.Unlock()
	q.active.Wait()
}
