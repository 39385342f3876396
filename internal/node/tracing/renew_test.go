package tracing

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"go.opentelemetry.io/otel/sdk/trace/tracetest"
)

func TestExporterReconnects(t *testing.T) {
	t.Setenv("OTEL_EXPORTER_OTLP_HEADERS", "tenant=shop")
	t.Setenv("OTEL_EXPORTER_OTLP_TIMEOUT", "soon")
	var log strings.Builder
	logOpenTelemetryErrors(slog.New(slog.NewTextHandler(&log, nil)))

	clients := make(chan string, 1)
	collector := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if got := r.Header.Get("Tenant"); got != "shop" {
			t.Errorf("got the tenant %q, want the one of the variable", got)
		}
		clients <- r.RemoteAddr
	}))
	defer collector.Close()
	e, err := newExporter(t.Context(), &url.URL{Scheme: "http", Host: collector.Listener.Addr().String()})
	if err != nil {
		t.Fatal(err)
	}
	spans := tracetest.SpanStubs{{Name: "request"}}.Snapshots()
	export := func() (client string) {
		if err := e.ExportSpans(t.Context(), spans); err != nil {
			t.Fatal(err)
		}
		return <-clients
	}
	age := func() { e.expires = e.expires.Add(-2 * time.Minute) } // the exporter's network cannot be put into a synctest bubble

	first := export()
	age()
	second := export()
	if second == first {
		t.Error("the connection is still in use after two minutes")
	}
	if export() != second {
		t.Error("the new connection was not reused")
	}
	if n := strings.Count(log.String(), "OTEL_EXPORTER_OTLP_TIMEOUT"); n != 1 {
		t.Errorf("the invalid variable was logged %d times, want once:\n%s", n, &log)
	}

	if err := e.Shutdown(t.Context()); err != nil {
		t.Fatal(err)
	}
	stopped := e.current
	age()
	if current, _ := e.exporter(t.Context()); current != stopped {
		t.Error("the exporter was renewed after Shutdown")
	}
}
