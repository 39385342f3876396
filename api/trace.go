package api

import (
	"net/http"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/propagation"
	semconv "go.opentelemetry.io/otel/semconv/v1.43.0"
	"go.opentelemetry.io/otel/trace"
)

// traceContext carries a trace from the caller to the node that answers [W3C Trace Context].
var traceContext propagation.TraceContext

// trace begins the span of a request. Its attributes are those of OpenTelemetry's conventions, but for the path and the
// query, in which there are codes and tickets.
//
// It is below the span of a trusted caller, or of another node. That of a stranger it only links to: who names the
// trace decides whether it is sampled, and can write into the traces of others.
func (x *exchange) trace() {
	r := x.request
	ctx := traceContext.Extract(r.Context(), propagation.HeaderCarrier(r.Header))
	options := serverSpan
	if parent := trace.SpanContextFromContext(ctx); parent.IsRemote() && !x.caller.trusted() && !x.observer.forwarded {
		link := trace.Link{SpanContext: parent.WithTraceState(trace.TraceState{})}
		options = append([]trace.SpanStartOption{trace.WithNewRoot(), trace.WithLinks(link)}, options...)
	}
	ctx, x.span = x.observer.tracer.Start(ctx, "request", options...)
	x.request = r.WithContext(ctx)
}

var serverSpan = []trace.SpanStartOption{trace.WithSpanKind(trace.SpanKindServer)}

func (x *exchange) endSpan(to route) {
	defer x.span.End()
	if x.span.IsRecording() {
		describe(x.span, to, x.status)
		x.span.SetAttributes(attribute.String("cartd.request_id", x.Header().Get("X-Request-Id")))
	}
}

// describe says what became of a request that went out or came in.
func describe(span trace.Span, to route, status int) {
	span.SetName(to.method + " " + to.pattern)
	span.SetAttributes(semconv.HTTPRequestMethodKey.String(to.method), semconv.HTTPRoute(to.pattern), semconv.HTTPResponseStatusCode(status))
	if status >= http.StatusInternalServerError {
		span.SetStatus(codes.Error, "")
	}
}

// send passes a request on, with a span of its own.
func (b *observer) send(r *http.Request, to route, owner http.RoundTripper) (*http.Response, error) {
	if b.tracer == nil {
		return owner.RoundTrip(r)
	}
	ctx, span := b.tracer.Start(r.Context(), "forward", trace.WithSpanKind(trace.SpanKindClient))
	defer span.End()
	r = r.WithContext(ctx)
	r.Header = r.Header.Clone() // an earlier try may still be read
	traceContext.Inject(ctx, propagation.HeaderCarrier(r.Header))
	response, err := owner.RoundTrip(r)
	if err != nil {
		span.SetStatus(codes.Error, err.Error())
		return nil, err
	}
	describe(span, to, response.StatusCode)
	return response, nil
}
