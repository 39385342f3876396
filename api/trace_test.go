package api

import (
	"net/http"
	"strings"
	"testing"

	"go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
)

// An untrusted caller can neither force nor suppress sampling, even through a forwarding node that has tracing off.
func TestUntrustedTraceparent(t *testing.T) {
	s := open(t)
	c := s.create(`{"currency":"EUR"}`)
	theirs := strings.Repeat("a", 32)
	traced := func(sampler trace.Sampler, flags string, relayed bool) tracetest.SpanStubs {
		spans := tracetest.NewInMemoryExporter()
		o := Options{Service: s.service, Tracer: trace.NewTracerProvider(trace.WithSyncer(spans), trace.WithSampler(trace.ParentBased(sampler)))}
		if relayed {
			o.Relayed = func(*http.Request) bool { return false }
			o = Options{Service: s.service, Forwarder: owners{&handlerOwner{Handler: New(o)}}}
		}
		s.handler = New(o)
		s.do("GET", c.path, "", "Cart-Token", c.token, "Traceparent", "00-"+theirs+"-b7ad6b7169203331-"+flags, "Tracestate", "a=b").want(http.StatusOK)
		return spans.GetSpans()
	}
	for _, relayed := range []bool{false, true} {
		if spans := traced(trace.NeverSample(), "01", relayed); len(spans) != 0 {
			t.Errorf("relayed %v: the caller forced the request to be sampled", relayed)
		}
		spans := traced(trace.AlwaysSample(), "00", relayed)
		if len(spans) != 1 || spans[0].Parent.IsValid() || spans[0].SpanContext.TraceState().Len() > 0 {
			t.Fatalf("relayed %v: want a new root trace, got %+v", relayed, spans)
		}
		if links := spans[0].Links; !relayed && (len(links) != 1 || links[0].SpanContext.TraceID().String() != theirs) {
			t.Errorf("got links %+v, want one to the caller's trace", links)
		}
	}
}
