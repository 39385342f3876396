package api

import (
	"net/http"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/propagation"
	semconv "go.opentelemetry.io/otel/semconv/v1.43.0"
	"go.opentelemetry.io/otel/trace"
)

// traceContext propagates traces in HTTP headers. [W3C Trace Context]
var traceContext propagation.TraceContext

// trace starts the request's span. Its attributes follow the OpenTelemetry conventions, but omit the path and query,
// which can contain discount codes and tickets.
//
// The span continues the trace of a trusted caller or another node. For any other caller it starts a new trace that
// only links to the caller's span. Otherwise that caller could control sampling and add spans to other people's traces.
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

// describe sets the name, route and status of a client or server span.
func describe(span trace.Span, to route, status int) {
	span.SetName(to.method + " " + to.pattern)
	span.SetAttributes(semconv.HTTPRequestMethodKey.String(to.method), semconv.HTTPRoute(to.pattern), semconv.HTTPResponseStatusCode(status))
	if status >= http.StatusInternalServerError {
		span.SetStatus(codes.Error, "")
	}
}

// send forwards r to owner, in a client span if tracing is on.
func (b *observer) send(r *http.Request, to route, owner http.RoundTripper) (*http.Response, error) {
	if b.tracer == nil {
		return owner.RoundTrip(r)
	}
	ctx, span := b.tracer.Start(r.Context(), "forward", trace.WithSpanKind(trace.SpanKindClient))
	defer span.End()
	r = r.WithContext(ctx)
	r.Header = r.Header.Clone() // the transport may still be reading the headers of an earlier attempt
	traceContext.Inject(ctx, propagation.HeaderCarrier(r.Header))
	response, err := owner.RoundTrip(r)
	if err != nil {
		span.SetStatus(codes.Error, err.Error())
		return nil, err
	}
	describe(span, to, response.StatusCode)
	return response, nil
}
