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

// tellOfOpenTelemetry has the log tell what OpenTelemetry finds wrong, with its variables above all. It has one place for
// that in a process.
func logOpenTelemetryErrors(log *slog.Logger) {
	otel.SetLogger(logr.New(errorSink{log}))
	otel.SetErrorHandler(otel.ErrorHandlerFunc(func(err error) {
		if !errors.Is(err, resource.ErrPartialResource) { // which Start is told of, too
			log.Warn("OpenTelemetry", "error", err)
		}
	}))
}

// complaints logs the errors that come to it, but not the values that come along: there may be a key among them.
type errorSink struct{ log *slog.Logger }

func (c errorSink) Init(logr.RuntimeInfo) {}

func (c errorSink) Enabled(int) bool { return false }

func (c errorSink) Info(int, string, ...any) {}

func (c errorSink) Error(err error, what string, _ ...any) {
	c.log.Warn("OpenTelemetry", "error", fmt.Errorf("%s: %w", what, err))
}

func (c errorSink) WithValues(...any) logr.LogSink { return c }

func (c errorSink) WithName(string) logr.LogSink { return c }

// maxQueuedSpans bounds the queue of spans: room for all is taken at once.
const maxQueuedSpans = 1 << 24

// inBounds puts the defaults in the place of what OTEL_BSP_… say and no queue can be, or would never rest with.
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
