package cart

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
	"go.opentelemetry.io/otel/trace"

	"cartd/cart/rules"
)

func TestNoDirtyReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		c := create(t, start(t, Options{Store: db}), addN("A", 1))
		_, release := db.blockCommits()
		defer release()
		first := c.begin("", addN("A", 1))
		c.want("A=1")
		// The second write observes the first, and they become durable in order.
		second := c.begin("", decrement("A", 2), addN("B", 1))
		c.want("A=1")
		wantPending(t, first)
		wantPending(t, second)
		release()
		wantResponse(t, first, "A=2")
		wantResponse(t, second, "B=1")
		c.want("B=1")
	})
}

// A rejection or replay reveals the state that it observed, so it waits until that state is durable.
func TestRejectionsAndReplaysWaitForDurability(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		c := create(t, start(t, Options{Store: db, Limits: rules.Limits{Lines: 9, Quantity: 2}}), addN("A", 1))
		_, release := db.blockCommits()
		defer release()
		removed := c.begin("k", remove("A"))
		retried := c.begin("k", remove("A"))
		gone := c.begin("", rules.Remove{Line: rules.LineRef{SKU: "A", Required: true}})
		nothing := c.begin("", remove("A"))
		wantPending(t, removed)
		wantPending(t, retried)
		wantPending(t, gone)
		wantPending(t, nothing)
		c.want("A=1")
		release()
		wantResponse(t, removed, "")
		wantReplayed(t, wantResponse(t, retried, ""), true)
		wantResponse(t, nothing, "")
		wantReason(t, (<-gone).err, rules.LineNotFound)
	})
}

func TestCallerGivesUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		c := create(t, start(t, Options{Store: db}))
		_, release := db.blockCommits()
		defer release()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		q := Request{Key: "k", Steps: stepsOf([]rules.Command{addN("A", 1)})}
		for range 2 { // the write, then its replay
			_, err := c.tryContext(ctx, q)
			wantReason(t, err, rules.NotDurable)
		}
		c.want("")
		release()
		synctest.Wait()
		c.want("A=1")
		wantReplayed(t, c.request(q), true)
		c.want("A=1")
	})
}

// A slow edit does not delay the acknowledgement of earlier writes, reads of its cart, or writes to other carts. A
// write that queues behind it times out without an effect.
func TestSlowWriterBlocksOnlyOtherWriters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		s := start(t, Options{Store: db})
		c, other := create(t, s, addN("A", 1)), create(t, s)
		entered, release := db.blockCommits()
		before := c.begin("", addN("A", 1))
		<-entered
		finishWrite := c.holdWriteLock()
		release()
		wantResponse(t, before, "A=2")
		c.want("A=2")
		other.do(addN("B", 1))

		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		began := time.Now()
		_, err := c.tryContext(ctx, Request{Steps: stepsOf([]rules.Command{addN("A", 100)})})
		wantReason(t, err, rules.NotDurable)
		if took := time.Since(began); took != 2*time.Second {
			t.Errorf("the write gave up after %v, want 2s", took)
		}
		finishWrite()
		c.do(addN("C", 1))
		c.want("C=1") // the slow write cleared the cart
	})
}

// The write lock is granted in FIFO order, and at most maxWriters requests wait for it.
func TestWriteLockQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := create(t, start(t, Options{}))
		finishWrite := c.holdWriteLock()
		var waiting []<-chan response
		for i := range maxWriters {
			waiting = append(waiting, c.begin("", setN("A", int64(i+1))))
		}
		c.wantError(rules.NotDurable, addN("A", 1))
		finishWrite()
		for _, w := range waiting {
			synctest.Wait()
			if a := <-w; a.err != nil {
				t.Fatal(a.err)
			}
		}
		c.want("A=256")
	})
}

// A cart is neither evicted nor made idle while its write lock is held.
func TestWriteLockKeepsTheCartAwake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := start(t, Options{})
		c := create(t, s)
		finishWrite := c.holdWriteLock()
		synctest.Sleep(3 * idleTicks * tick)
		if !inspect(s, c.id).Awake || evictOne(s, c.id) {
			t.Error("the cart was evicted or made idle during a write")
		}
		finishWrite()
	})
}

// A commit of two traced writes belongs to the trace of one, and links to the other. An untraced write creates no
// spans.
func TestTraces(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, spans := newFakeStore(), tracetest.NewInMemoryExporter()
		tracer := sdk.NewTracerProvider(sdk.WithSyncer(spans)).Tracer("test")
		s := start(t, Options{Store: db})
		untraced, first, second := create(t, s), create(t, s), create(t, s)
		entered, release := db.blockCommits()
		go untraced.do(addN("A", 1))
		<-entered
		for _, c := range []*client{first, second} {
			go func() {
				ctx, span := tracer.Start(t.Context(), "request")
				defer span.End()
				if _, err := c.tryContext(ctx, Request{Steps: stepsOf([]rules.Command{addN("A", 1)})}); err != nil {
					t.Error(err)
				}
			}()
			synctest.Wait() // until the write is queued
		}
		release()
		synctest.Wait()

		byName := make(map[string]tracetest.SpanStubs)
		for _, span := range spans.GetSpans() {
			byName[span.Name] = append(byName[span.Name], span)
		}
		waits, commits := byName["await durability"], byName["commit"]
		if len(byName["request"]) != 2 || len(waits) != 2 || len(commits) != 1 || len(byName) != 3 {
			t.Fatalf("%+v", byName)
		}
		commit := commits[0]
		if len(commit.Links) != 1 {
			t.Fatalf("the commit has %d links, want 1", len(commit.Links))
		}
		seen := make(map[trace.SpanID]bool)
		for _, w := range waits {
			seen[w.SpanContext.SpanID()] = true
			for _, request := range byName["request"] {
				if w.SpanContext.TraceID() == request.SpanContext.TraceID() && w.Parent.SpanID() != request.SpanContext.SpanID() {
					t.Errorf("the wait span's parent is %v, want its request", w.Parent)
				}
			}
		}
		if link := commit.Links[0].SpanContext.SpanID(); !seen[commit.Parent.SpanID()] || !seen[link] || commit.Parent.SpanID() == link {
			t.Errorf("the commit has the parent %v and a link to %v, want the two wait spans", commit.Parent, link)
		}
	})
}

// A write extends a cart's lifetime by 30 days, and a read does not.
func TestWriteExtendsTheLifetime(t *testing.T) {
	now := newClock()
	c := create(t, start(t, Options{Now: now.Now, Elapsed: now.elapsed}))
	for range 3 {
		now.advance(rules.TimeToLive - time.Hour)
		c.read()
		c.do(addN("A", 1))
	}
	now.advance(rules.TimeToLive - time.Hour)
	c.want("A=3")
	now.advance(2 * time.Hour)
	_, err := c.s.Read(t.Context(), c.id, c.access(), nil)
	wantReason(t, err, rules.Expired)
}
