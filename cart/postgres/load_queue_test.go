package postgres

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
	"go.opentelemetry.io/otel/trace"

	"cartd/cart/rules"
)

// heldQueue is a loadQueue with one connection, whose statements run until the test ends them.
type heldQueue struct {
	loadQueue
	t       *testing.T
	started chan *heldStatement
}

type heldStatement struct {
	ctx      context.Context
	ids      []rules.ID
	revision chan int64 // ends the statement, with this revision for every cart
}

type loadResult struct {
	revision int64
	err      error
}

func newHeldQueue(t *testing.T) *heldQueue {
	q := &heldQueue{t: t, started: make(chan *heldStatement, 10)}
	q.limit = 1
	q.read = func(ctx context.Context, ids []rules.ID) (map[rules.ID]row, error) {
		s := &heldStatement{ctx, ids, make(chan int64)}
		q.started <- s
		select {
		case revision := <-s.revision:
			rows := make(map[rules.ID]row)
			for _, id := range ids {
				rows[id] = row{revision: revision}
			}
			return rows, nil
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	t.Cleanup(q.close)
	return q
}

// ask starts a load, and returns once it is blocked.
func (q *heldQueue) ask(ctx context.Context, id byte) <-chan loadResult {
	result := make(chan loadResult, 1)
	go func() {
		r, _, err := q.load(ctx, rules.ID{id})
		result <- loadResult{r.revision, err}
	}()
	synctest.Wait()
	return result
}

// statement returns the only running statement, which must have started without delay and read the given carts.
func (q *heldQueue) statement(ids ...byte) *heldStatement {
	q.t.Helper()
	synctest.Wait()
	if len(q.started) != 1 {
		q.t.Fatalf("%d statements have started, want 1", len(q.started))
	}
	s := <-q.started
	if !slices.EqualFunc(s.ids, ids, func(id rules.ID, b byte) bool { return id[0] == b }) {
		q.t.Fatalf("the statement reads %x, want %x", s.ids, ids)
	}
	return s
}

func (q *heldQueue) want(result <-chan loadResult, revision int64, err error) {
	q.t.Helper()
	if got := <-result; got.revision != revision || !errors.Is(got.err, err) {
		q.t.Errorf("got %+v, want revision %d and error %v", got, revision, err)
	}
}

// TestLoadJoinsNoStartedStatement checks that a load does not get a result that was read before it asked, even if a
// running statement reads the same cart.
func TestLoadJoinsNoStartedStatement(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := newHeldQueue(t)
		first := q.ask(t.Context(), 1)
		second, other := q.ask(t.Context(), 1), q.ask(t.Context(), 2)
		q.statement(1).revision <- 10
		shared := q.statement(1, 2)
		third := q.ask(t.Context(), 1)
		shared.revision <- 20
		q.statement(1).revision <- 30
		q.want(first, 10, nil)
		q.want(second, 20, nil)
		q.want(other, 20, nil)
		q.want(third, 30, nil)
	})
}

// TestLoadUsesFreeConnection checks that a load waits for no other statement while a connection is free, and that each
// connection is free again afterward.
func TestLoadUsesFreeConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := newHeldQueue(t)
		q.limit = 2
		for range 2 {
			first := q.ask(t.Context(), 1)
			slow := q.statement(1)
			second := q.ask(t.Context(), 2)
			fast := q.statement(2)
			third, fourth := q.ask(t.Context(), 3), q.ask(t.Context(), 4)
			fast.revision <- 20
			q.statement(3, 4).revision <- 30
			q.want(second, 20, nil)
			q.want(third, 30, nil)
			q.want(fourth, 30, nil)
			slow.revision <- 10
			q.want(first, 10, nil)
			synctest.Wait()
		}
	})
}

func TestSharedLoadsAreLimitedAndInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := newHeldQueue(t)
		q.ask(t.Context(), 0)
		var ids []byte
		for id := range byte(2*maxSharedLoads + 1) {
			q.ask(t.Context(), id)
			ids = append(ids, id)
		}
		q.statement(0).revision <- 1
		for batch := range slices.Chunk(ids, maxSharedLoads) {
			q.statement(batch...).revision <- 1
		}
	})
}

// TestLoadGivesUpAlone checks that a cancellation or a deadline affects only its own load, both before and during the
// shared statement.
func TestLoadGivesUpAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := newHeldQueue(t)
		ahead, cancelAhead := context.WithCancel(t.Context())
		early, cancelEarly := context.WithCancel(t.Context())
		late, cancelLate := context.WithTimeout(t.Context(), time.Second)
		defer cancelLate()
		running, timedOut, canceled, patient := q.ask(ahead, 0), q.ask(late, 1), q.ask(early, 2), q.ask(t.Context(), 3)
		q.statement(0)
		cancelEarly()
		q.want(canceled, 0, context.Canceled)
		cancelAhead()
		q.want(running, 0, context.Canceled)
		shared := q.statement(1, 2, 3)
		q.want(timedOut, 0, context.DeadlineExceeded)
		synctest.Wait()
		if err := shared.ctx.Err(); err != nil {
			t.Fatalf("the statement ended with %v while a load waits for it", err)
		}
		shared.revision <- 7
		q.want(patient, 7, nil)
	})
}

// TestAbandonedLoadsFreeTheConnection checks that a statement without callers is ended, or never started.
func TestAbandonedLoadsFreeTheConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := newHeldQueue(t)
		running, cancelRunning := context.WithCancel(t.Context())
		waiting, cancelWaiting := context.WithCancel(t.Context())
		q.ask(t.Context(), 0)
		q.ask(running, 1)
		q.ask(running, 2)
		q.statement(0).revision <- 1
		q.statement(1, 2)
		abandoned := q.ask(waiting, 3)
		cancelWaiting()
		q.want(abandoned, 0, context.Canceled)
		next := q.ask(t.Context(), 4)
		cancelRunning()
		q.statement(4).revision <- 2
		q.want(next, 2, nil)
		q.close()
		q.want(q.ask(t.Context(), 5), 0, ErrClosed)
	})
}

// TestSharedLoadIsTraced checks that a shared statement belongs to the first traced load, and that the others link to it.
func TestSharedLoadIsTraced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		spans := tracetest.NewSpanRecorder()
		tracer := sdktrace.NewTracerProvider(sdktrace.WithSpanProcessor(spans)).Tracer("test")
		firstCtx, first := tracer.Start(t.Context(), "first")
		secondCtx, second := tracer.Start(t.Context(), "second")
		q := newHeldQueue(t)
		q.ask(t.Context(), 0)
		q.ask(t.Context(), 1) // not sampled
		q.ask(firstCtx, 2)
		q.ask(secondCtx, 3)
		q.statement(0).revision <- 1
		shared := q.statement(1, 2, 3)
		shared.revision <- 1
		if trace.SpanFromContext(shared.ctx) != first {
			t.Error("the statement does not run in the first traced load's span")
		}
		second.End()
		if links := spans.Ended()[0].Links(); len(links) != 1 || !links[0].SpanContext.Equal(first.SpanContext()) {
			t.Errorf("got links %+v, want one to the first load", links)
		}
	})
}
