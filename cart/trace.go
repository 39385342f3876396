package cart

import (
	"context"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/trace"
)

// startWaitSpanLocked starts the span for a write's wait for durability, if the request is traced. The commit that
// saves the write becomes its child, and may start after it has ended.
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

// endWaitSpanLocked ends the span, and records the durability that c has reached.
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
