// Package tracing sends spans to an OpenTelemetry collector. It heeds the OTEL_ variables, and sets OpenTelemetry's logger and
// error handler, of which a process has one.
package tracing

import (
	"context"
	"log/slog"
	"net/url"
	"time"

	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	"go.opentelemetry.io/otel/sdk/resource"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	semconv "go.opentelemetry.io/otel/semconv/v1.43.0"
	"go.opentelemetry.io/otel/trace"

	"cartd/internal/base/program"
)

// spansLost is how often at most a node tells that a collector takes none.
const lossLogEvery = time.Minute

// Start has spans sent to the collector at an endpoint until stop, which sends the last ones while its context lasts.
// The variables of OpenTelemetry say what else there is to say.
func Start(ctx context.Context, endpoint, instance string, log *slog.Logger) (_ trace.TracerProvider, stop func(context.Context) error, _ error) {
	u, err := url.Parse(endpoint)
	if err != nil {
		return nil, nil, err
	}
	logOpenTelemetryErrors(log)
	options := []otlptracehttp.Option{otlptracehttp.WithEndpointURL(u.JoinPath("v1", "traces").String())}
	if u.Scheme == "http" { // then certificates, which variables may name for other collectors, are an error
		options = append(options, otlptracehttp.WithTLSClientConfig(nil))
	}
	exporter, err := otlptracehttp.New(ctx, options...)
	if err != nil {
		return nil, nil, err
	}
	self, err := resource.New(ctx,
		resource.WithTelemetrySDK(),
		resource.WithHost(),
		resource.WithAttributes(semconv.ServiceName("cartd"), semconv.ServiceVersion(program.ThisBuild().Short()), semconv.ServiceInstanceID(instance)),
		resource.WithFromEnv())
	if err != nil { // the rest is there
		log.Warn("OpenTelemetry: ignoring some resource attributes; OTEL_RESOURCE_ATTRIBUTES must be comma-separated name=value pairs", "error", err)
	}
	provider := sdk.NewTracerProvider(sdk.WithBatcher(&lossLoggingExporter{SpanExporter: exporter, log: log}, validBatchOptions(log)), sdk.WithResource(self))
	return provider, func(ctx context.Context) error {
		uncanceled := context.WithoutCancel(ctx)
		cancelAbort := context.AfterFunc(ctx, func() { _ = exporter.Shutdown(uncanceled) }) // which ends what waits for the collector
		defer cancelAbort()
		return provider.Shutdown(uncanceled)
	}, nil
}

// collector sends spans. Those that are not taken are lost, which is told now and then.
type lossLoggingExporter struct {
	sdk.SpanExporter // one batch at a time
	log              *slog.Logger
	lost             int // since told
	loggedAt         time.Time
}

func (c *lossLoggingExporter) ExportSpans(ctx context.Context, spans []sdk.ReadOnlySpan) error {
	err := c.SpanExporter.ExportSpans(ctx, spans)
	if err == nil {
		return nil
	}
	c.lost += len(spans)
	if now := time.Now(); now.Sub(c.loggedAt) >= lossLogEvery {
		c.log.Warn("dropping traces: cannot export them to the collector", "spans", c.lost, "error", err)
		c.lost, c.loggedAt = 0, now
	}
	return nil
}
