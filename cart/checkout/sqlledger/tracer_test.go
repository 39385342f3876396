package sqlledger_test

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"cartd/cart/checkout/postgres"
	"cartd/cart/checkout/sqlledger"
)

// openTraced opens a ledger on PostgreSQL that supports onBatch. Its timeout lets a test hold a lock on a busy machine.
func openTraced(t *testing.T, url string, lag time.Duration) shop {
	t.Helper()
	opts := postgres.Options{Options: sqlledger.Options{Webhooks: true}, Lag: lag, Timeout: time.Minute, Tracer: batchTracer{}}
	l, err := postgres.OpenCommon(t.Context(), url, opts)
	return newShop(t, l, err)
}

// onBatch returns a context whose transactions are passed to hook just before they are sent. Health checks do not use that
// context, so the hook never sees them.
func onBatch(ctx context.Context, hook func(*pgx.Batch)) context.Context {
	return context.WithValue(ctx, batchTracer{}, hook)
}

type batchTracer struct{}

func (batchTracer) TraceBatchStart(ctx context.Context, _ *pgx.Conn, d pgx.TraceBatchStartData) context.Context {
	if hook, ok := ctx.Value(batchTracer{}).(func(*pgx.Batch)); ok {
		hook(d.Batch)
	}
	return ctx
}

func (batchTracer) TraceQueryStart(ctx context.Context, _ *pgx.Conn, _ pgx.TraceQueryStartData) context.Context {
	return ctx
}

func (batchTracer) TraceQueryEnd(context.Context, *pgx.Conn, pgx.TraceQueryEndData)     {}
func (batchTracer) TraceBatchQuery(context.Context, *pgx.Conn, pgx.TraceBatchQueryData) {}
func (batchTracer) TraceBatchEnd(context.Context, *pgx.Conn, pgx.TraceBatchEndData)     {}
