package tracing

import (
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/go-logr/logr"
	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/sdk/resource"
	sdk "go.opentelemetry.io/otel/sdk/trace"
)

// logOpenTelemetryErrors sends OpenTelemetry's internal errors, which are mostly about invalid variables, to log. The
// setting applies to the whole process.
func logOpenTelemetryErrors(log *slog.Logger) {
	otel.SetLogger(logr.New(errorSink{log}))
	otel.SetErrorHandler(otel.ErrorHandlerFunc(func(err error) {
		if !errors.Is(err, resource.ErrPartialResource) { // Start logs this error itself
			log.Warn("OpenTelemetry reported a problem; carts are unaffected, but check the tracing settings", "error", err)
		}
	}))
}

// errorSink is a [logr.LogSink] that logs only errors. It drops their key-value pairs, which may contain credentials.
type errorSink struct{ log *slog.Logger }

func (c errorSink) Init(logr.RuntimeInfo) {}

func (c errorSink) Enabled(int) bool { return false }

func (c errorSink) Info(int, string, ...any) {}

func (c errorSink) Error(err error, what string, _ ...any) {
	c.log.Warn("OpenTelemetry reported a problem; carts are unaffected, but check the tracing settings",
		"error", fmt.Errorf("%s: %w", what, err))
}

func (c errorSink) WithValues(...any) logr.LogSink { return c }

func (c errorSink) WithName(string) logr.LogSink { return c }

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
