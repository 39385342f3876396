package cart

import (
	"testing"
	"testing/synctest"

	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
	"go.opentelemetry.io/otel/trace"

	"cartd/cart/rules"
)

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
