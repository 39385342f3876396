package postgres

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"cartd/cart"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/internal/testutil"
	"cartd/internal/testutil/pgtest"
)

// instantReplicator is a Replicator whose peers acknowledge every change immediately.
type instantReplicator struct{ cart.NoPeers }

func (instantReplicator) Replicate(_ [16]byte, _ []byte, held func(uint64)) { go held(1) }
func (instantReplicator) Peers() int                                        { return 2 }
func (instantReplicator) Alive(uint64) bool                                 { return true }

// flakyStore is a Store whose commits fail while down is set.
type flakyStore struct {
	*Store
	down atomic.Bool
}

func (f *flakyStore) Commit(ctx context.Context, changes []store.Change) error {
	if f.down.Load() {
		return store.ErrUnavailable
	}
	return f.Store.Commit(ctx, changes)
}

// upsertTracer counts upsert statements and records the size of the largest.
type upsertTracer struct {
	mu                  sync.Mutex
	statements, largest int // largest is in bytes
}

func (w *upsertTracer) TraceQueryStart(ctx context.Context, _ *pgx.Conn, q pgx.TraceQueryStartData) context.Context {
	if q.SQL != upsert && q.SQL != upsertLabeled {
		return ctx
	}
	size := 0
	for _, state := range q.Args[2].([][]byte) {
		size += len(state)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.statements++
	w.largest = max(w.largest, size)
	return ctx
}

func (w *upsertTracer) TraceQueryEnd(context.Context, *pgx.Conn, pgx.TraceQueryEndData) {}

// TestBacklogOfLargeCarts checks that a backlog of large carts after an outage is saved in statements that are small
// enough not to time out.
func TestBacklogOfLargeCarts(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	const carts, lines = 600, 200
	var w upsertTracer
	db := &flakyStore{Store: open(t, pgtest.New(t), Options{Tracer: &w})}
	db.down.Store(true)
	s := cart.New(cart.Options{Store: db, Shared: db, Replicator: instantReplicator{}, Memory: 4 << 30})
	title, image := strings.Repeat("x", 500), "https://shop.example/"+strings.Repeat("y", 450)
	var steps []rules.Step
	for i := range lines {
		steps = append(steps, rules.Step{Command: rules.Add{
			Line: rules.LineRef{SKU: fmt.Sprint("SKU", i)}, Quantity: 1, Details: rules.Details{Title: &title, ImageURL: &image},
		}})
	}
	for range carts {
		if _, _, _, err := s.Create(t.Context(), cart.Access{}, "EUR", steps, store.Default); err != nil {
			t.Fatal(err)
		}
	}
	if n := s.Stats().Unsaved; n != carts {
		t.Fatalf("got %d unsaved carts, want %d", n, carts)
	}
	db.down.Store(false)
	began := time.Now()
	for again := time.Tick(10 * time.Millisecond); s.Stats().Unsaved > 0; {
		<-again
	}
	t.Logf("saved everything in %v with %d statements of at most %d bytes", time.Since(began).Round(time.Millisecond), w.statements, w.largest)
	stats := db.Store.Stats()
	if stats.Refused == 0 && w.statements > 2*carts*lines*1000/bytesPerStatement {
		t.Errorf("too many statements: %d", w.statements)
	}
	if w.largest > bytesPerStatement*5/4 {
		t.Errorf("statement too large: %d bytes", w.largest)
	}
	if err := s.Close(t.Context()); err != nil {
		t.Error(err)
	}
}
