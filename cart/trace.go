package cart

import (
	"context"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/trace"

	"cartd/cart/store"
)

// startSpan begins a span below that of a request, which came in the context of the request, by the means of who made that. So
// nothing is to be set up, and what is not traced costs nothing.
func startSpan(ctx context.Context, parent trace.Span, name string, o ...trace.SpanStartOption) (context.Context, trace.Span) {
	return parent.TracerProvider().Tracer("cartd/cart").Start(trace.ContextWithSpan(ctx, parent), name, o...)
}

// startWait begins the span in which a write waits until it is durable. The commit that brings it to the store comes below
// it, maybe after it. r.mu is locked.
func (r *resident) startWait(ctx context.Context) trace.Span {
	span := trace.SpanFromContext(ctx)
	if !span.IsRecording() {
		return span
	}
	_, span = startSpan(ctx, span, "await durability")
	if r.write == nil {
		r.write = span
	}
	return span
}

// endWait ends it, and tells what holds the write. r.mu is locked.
func (r *resident) endWait(span trace.Span, c *change) {
	if !span.IsRecording() {
		return
	}
	if c.durable {
		reached := r.reached(c)
		span.SetAttributes(attribute.Bool("cartd.database", reached.Database), attribute.Int("cartd.holders", reached.Holders))
	} else {
		span.SetStatus(codes.Error, errNotDurable.Detail)
	}
	span.End()
}

// startCommit begins the span of a commit, below that of the first write in it that is traced. It has links to the others.
func startCommit(ctx context.Context, changes []store.Change) (context.Context, trace.Span) {
	var first trace.Span
	var others []trace.Link
	for i := range changes {
		switch write := changes[i].Span; {
		case write == nil:
		case first == nil:
			first = write
		default:
			others = append(others, trace.Link{SpanContext: write.SpanContext()})
		}
	}
	if first == nil {
		return ctx, trace.SpanFromContext(ctx) // none
	}
	return startSpan(ctx, first, "commit", trace.WithLinks(others...), trace.WithAttributes(attribute.Int("cartd.changes", len(changes))))
}
