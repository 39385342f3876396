package postgres

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/checkout/sqlledger"
)

// Canceling a transaction would close its connection.
func TestTransactionOutlivesItsCaller(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRunner(2)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		ended := make(chan error, 1)
		err := r.run(ctx, nil, func(ctx context.Context, _ sqlledger.Transaction) error {
			<-ctx.Done()
			ended <- ctx.Err()
			return nil
		})
		synctest.Wait()
		if !errors.Is(err, context.DeadlineExceeded) || len(ended) > 0 {
			t.Errorf("the caller got %v, and %d transactions were cancelled", err, len(ended))
		}
		r.close()
		if err := r.run(t.Context(), nil, nil); len(ended) != 1 || !errors.Is(err, errClosed) {
			t.Errorf("after close, a caller got %v, and %d transactions were cancelled", err, len(ended))
		}
	})
}

func TestReportsLeaveConnectionsForSales(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRunner(8)
		defer r.close()
		ctx, cancel := context.WithCancel(checkout.WithPriority(t.Context(), checkout.PriorityReport))
		defer cancel()
		hang := func(ctx context.Context, _ sqlledger.Transaction) error { <-ctx.Done(); return nil }
		for range 20 {
			go func() { _ = r.run(ctx, nil, hang) }()
		}
		synctest.Wait()
		if err := r.run(t.Context(), nil, func(context.Context, sqlledger.Transaction) error { return nil }); err != nil {
			t.Error(err)
		}
	})
}
