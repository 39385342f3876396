package cart

import (
	"context"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/trace"
)

// startWait begins the span in which a write waits until it is durable. The commit that brings it to the store comes below
// it, maybe after it. r.mu is locked.
func (r *resident) startWaitSpanLocked(ctx context.Context) trace.Span {
	span := trace.SpanFromContext(ctx)
	if !span.IsRecording() {
		return span
	}
	_, span = span.TracerProvider().Tracer("cartd/cart").Start(ctx, "await durability")
	if r.span == nil {
		r.span = span
	}
	return span
}

// endWait ends it, and tells what holds the write. r.mu is locked.
func (r *resident) endWaitSpanLocked(span trace.Span, c *change) {
	if !span.IsRecording() {
		return
	}
	if c.durable {
		reached := r.reachedLocked(c)
		span.SetAttributes(attribute.Bool("cartd.database", reached.Database), attribute.Int("cartd.holders", reached.Holders))
	} else {
		span.SetStatus(codes.Error, errNotDurable.Detail)
	}
	span.End()
}
