package tracing

import (
	"context"
	"sync"
	"time"

	sdk "go.opentelemetry.io/otel/sdk/trace"

	"cartd/internal/base/httppool"
)

// renewingExporter replaces its exporter, and thereby its connection, after [httppool.MaxAge]. Giving one exporter an
// [httppool.Transport] instead would disable the OTEL_ variables for certificates and timeouts.
type renewingExporter struct {
	newExporter func(context.Context) (sdk.SpanExporter, error)

	mu      sync.Mutex // Shutdown may be called during an export, to abort it
	current sdk.SpanExporter
	expires time.Time // of current
	stopped bool
}

func newRenewingExporter(ctx context.Context, newExporter func(context.Context) (sdk.SpanExporter, error)) (*renewingExporter, error) {
	first, err := newExporter(ctx)
	if err != nil {
		return nil, err
	}
	return &renewingExporter{newExporter: newExporter, current: first, expires: time.Now().Add(httppool.MaxAge)}, nil
}

func (e *renewingExporter) ExportSpans(ctx context.Context, spans []sdk.ReadOnlySpan) error {
	exporter, err := e.exporter(ctx)
	if err != nil {
		return err
	}
	return exporter.ExportSpans(ctx, spans)
}

// exporter returns the exporter for the next batch. Batches do not overlap, so an expired exporter is idle.
func (e *renewingExporter) exporter(ctx context.Context) (sdk.SpanExporter, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	now := time.Now()
	if e.stopped || now.Before(e.expires) {
		return e.current, nil
	}
	next, err := e.newExporter(ctx)
	if err != nil {
		return nil, err
	}
	_ = e.current.Shutdown(ctx) // it fails only if ctx is done, which the export reports
	e.current = next
	e.expires = now.Add(httppool.MaxAge)
	return next, nil
}

func (e *renewingExporter) Shutdown(ctx context.Context) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.stopped = true
	return e.current.Shutdown(ctx)
}
