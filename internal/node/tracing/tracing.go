// Package tracing exports spans to an OpenTelemetry collector. It honors the standard OTEL_ environment variables, and
// replaces OpenTelemetry's process-wide logger and error handler.
package tracing

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"time"

	"github.com/go-logr/logr"
	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	"go.opentelemetry.io/otel/sdk/resource"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	semconv "go.opentelemetry.io/otel/semconv/v1.43.0"
	"go.opentelemetry.io/otel/trace"

	"cartd/internal/base/program"
)

// lossLogEvery is the minimum interval between warnings about dropped spans.
const lossLogEvery = time.Minute

// Start returns a tracer provider that exports spans to the collector at endpoint, with instance as the service
// instance id. All other settings come from the OTEL_ variables. The function stop exports the remaining spans, and
// gives up when its context is done.
func Start(
	ctx context.Context, endpoint, instance string, log *slog.Logger,
) (_ trace.TracerProvider, stop func(context.Context) error, _ error) {
	u, err := url.Parse(endpoint)
	if err != nil {
		return nil, nil, err
	}
	logOpenTelemetryErrors(log)
	exporter, err := newExporter(ctx, u)
	if err != nil {
		return nil, nil, err
	}
	self, err := resource.New(ctx,
		resource.WithTelemetrySDK(),
		resource.WithHost(),
		resource.WithAttributes(semconv.ServiceName("cartd"), semconv.ServiceVersion(program.ThisBuild().Short()),
			semconv.ServiceInstanceID(instance)),
		resource.WithFromEnv())
	if err != nil { // self still has the valid attributes
		log.Warn("OpenTelemetry: ignoring some resource attributes; OTEL_RESOURCE_ATTRIBUTES must be comma-separated name=value pairs",
			"error", err)
	}
	provider := sdk.NewTracerProvider(sdk.WithBatcher(&lossLoggingExporter{SpanExporter: exporter, log: log}, validBatchOptions(log)),
		sdk.WithResource(self))
	return provider, func(ctx context.Context) error {
		uncanceled := context.WithoutCancel(ctx)
		cancelAbort := context.AfterFunc(ctx, func() { _ = exporter.Shutdown(uncanceled) }) // aborts exports that are waiting for the collector
		defer cancelAbort()
		return provider.Shutdown(uncanceled)
	}, nil
}

func newExporter(ctx context.Context, collector *url.URL) (*renewingExporter, error) {
	options := []otlptracehttp.Option{
		otlptracehttp.WithEndpointURL(collector.JoinPath("v1", "traces").String()),
		otlptracehttp.WithProxy(http.ProxyFromEnvironment), // the default, but without the option all exporters share their connections
	}
	if collector.Scheme == "http" { // with plain HTTP, certificates from OTEL_ variables would be an error
		options = append(options, otlptracehttp.WithTLSClientConfig(nil))
	}
	return newRenewingExporter(ctx, func(ctx context.Context) (sdk.SpanExporter, error) { return otlptracehttp.New(ctx, options...) })
}

// lossLoggingExporter drops the spans that it fails to export, and logs their number at most once per lossLogEvery.
type lossLoggingExporter struct {
	sdk.SpanExporter // called for one batch at a time, so no lock is needed
	log              *slog.Logger
	lost             int // spans dropped since loggedAt
	loggedAt         time.Time
}

func (c *lossLoggingExporter) ExportSpans(ctx context.Context, spans []sdk.ReadOnlySpan) error {
	err := c.SpanExporter.ExportSpans(ctx, spans)
	if err == nil {
		return nil
	}
	c.lost += len(spans)
	if now := time.Now(); now.Sub(c.loggedAt) >= lossLogEvery {
		c.log.Warn("dropping traces: cannot export them to the collector; requests are not affected; "+
			"check the collector and the OTEL_EXPORTER_OTLP_… settings", "spans", c.lost, "error", err)
		c.lost, c.loggedAt = 0, now
	}
	return nil
}

// logOpenTelemetryErrors sends OpenTelemetry's internal errors, which are mostly about invalid variables, to log. The
// setting applies to the whole process.
func logOpenTelemetryErrors(log *slog.Logger) {
	otel.SetLogger(logr.New(errorSink{log, new(sync.Map)}))
	otel.SetErrorHandler(otel.ErrorHandlerFunc(func(err error) {
		if !errors.Is(err, resource.ErrPartialResource) { // Start logs this error itself
			log.Warn("OpenTelemetry reported a problem; carts are unaffected, but check the tracing settings", "error", err)
		}
	}))
}

// errorSink is a [logr.LogSink] that logs errors, and warnings about variables. Of their key-value pairs, which may contain
// credentials, it keeps only the variable's name.
type errorSink struct {
	log    *slog.Logger
	logged *sync.Map // the texts of the errors so far; each new exporter reads the same variables again
}

func (c errorSink) Init(logr.RuntimeInfo) {}

// warningLevel is the verbosity of OpenTelemetry's warnings.
const warningLevel = 1

func (c errorSink) Enabled(level int) bool { return level <= warningLevel }

func (c errorSink) Info(_ int, what string, pairs ...any) {
	if name := variableIn(pairs); name != "" {
		c.logOnce(fmt.Errorf("%s: %s", name, what))
	}
}

func (c errorSink) Error(err error, what string, pairs ...any) {
	if name := variableIn(pairs); name != "" {
		what = name + ": " + what
	}
	c.logOnce(fmt.Errorf("%s: %w", what, err))
}

func (c errorSink) logOnce(err error) {
	if _, repeated := c.logged.LoadOrStore(err.Error(), nil); !repeated {
		c.log.Warn("OpenTelemetry reported a problem; carts are unaffected, but check the tracing settings", "error", err)
	}
}

func (c errorSink) WithValues(...any) logr.LogSink { return c }

func (c errorSink) WithName(string) logr.LogSink { return c }

// variableIn returns the name of the environment variable that a message is about, or "" if there is none.
func variableIn(pairs []any) string {
	for pair := range slices.Chunk(pairs, 2) {
		namesVariable := len(pair) == 2 && pair[0] == "environment variable"
		if namesVariable {
			return fmt.Sprint(pair[1])
		}
	}
	return ""
}

// maxQueuedSpans bounds the size of the span queue, because the whole queue is allocated up front.
const maxQueuedSpans = 1 << 24

// validBatchOptions returns an option that replaces unusable OTEL_BSP_… settings with the defaults, and logs a warning
// if it does. Unusable are impossible queue or batch sizes, and a delay that would make the processor spin.
func validBatchOptions(log *slog.Logger) sdk.BatchSpanProcessorOption {
	return func(o *sdk.BatchSpanProcessorOptions) {
		configured := *o
		if o.MaxQueueSize < 1 || o.MaxQueueSize > maxQueuedSpans {
			o.MaxQueueSize = sdk.DefaultMaxQueueSize
		}
		if o.MaxExportBatchSize < 1 || o.MaxExportBatchSize > o.MaxQueueSize {
			o.MaxExportBatchSize = min(sdk.DefaultMaxExportBatchSize, o.MaxQueueSize)
		}
		if o.BatchTimeout <= 0 {
			o.BatchTimeout = sdk.DefaultScheduleDelay * time.Millisecond
		}
		if *o != configured {
			log.Warn("OpenTelemetry: OTEL_BSP_… settings are out of range; using the defaults for those",
				"queue", o.MaxQueueSize, "batch", o.MaxExportBatchSize, "delay", o.BatchTimeout)
		}
	}
}
