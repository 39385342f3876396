package postgres

import (
	"context"
	"errors"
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
	"cartd/crdt"
	"cartd/internal/testutil"
	"cartd/internal/testutil/pgtest"
)

// loadTracer counts the statements of loads, also behind a pooler, where each is part of a batch.
type loadTracer struct{ shared, single atomic.Int64 }

func (l *loadTracer) count(sql string) {
	switch sql {
	case selectShared:
		l.shared.Add(1)
	case selectRow:
		l.single.Add(1)
	}
}

func (l *loadTracer) TraceQueryStart(ctx context.Context, _ *pgx.Conn, q pgx.TraceQueryStartData) context.Context {
	l.count(q.SQL)
	return ctx
}

func (l *loadTracer) TraceBatchStart(ctx context.Context, _ *pgx.Conn, b pgx.TraceBatchStartData) context.Context {
	for _, q := range b.Batch.QueuedQueries {
		l.count(q.SQL)
	}
	return ctx
}

func (*loadTracer) TraceQueryEnd(context.Context, *pgx.Conn, pgx.TraceQueryEndData)     {}
func (*loadTracer) TraceBatchQuery(context.Context, *pgx.Conn, pgx.TraceBatchQueryData) {}
func (*loadTracer) TraceBatchEnd(context.Context, *pgx.Conn, pgx.TraceBatchEndData)     {}

// oneReader returns options with which holdLoads can block all loads. The timeouts allow for a busy machine.
func oneReader(tracer *loadTracer) Options {
	return Options{Readers: 1, Tracer: tracer, ConnectTimeout: time.Minute, StatementTimeout: time.Minute}
}

// holdLoads occupies the only reader of s. The returned function waits for n loads and lets them share a statement.
func holdLoads(t *testing.T, s *Store) (release func(n int)) {
	t.Helper()
	q := &s.loads
	await := func(ready func() bool) {
		for tick, deadline := time.Tick(time.Millisecond), time.Now().Add(time.Minute); ; <-tick {
			q.mu.Lock()
			ok := ready()
			q.mu.Unlock()
			if ok {
				return
			}
			if time.Now().After(deadline) {
				t.Error("timed out waiting for the load queue")
				return
			}
		}
	}
	await(func() bool { return q.running == 0 })
	if b, err := q.enter(background, rules.ID{}); b != nil || err != nil {
		t.Fatalf("the reader is not free: %v", err)
	}
	return func(n int) {
		await(func() bool { return len(q.waiting) == 1 && q.waiting[0].callers == n })
		q.startNext()
	}
}

// wantTogether loads carts in one shared statement. Each must have its basket's state, or the given error.
func wantTogether(t *testing.T, s *Store, want map[*basket]error) {
	t.Helper()
	release := holdLoads(t, s)
	var loads sync.WaitGroup
	for b, wantErr := range want {
		loads.Go(func() {
			got, err := s.Load(background, b.id)
			if !errors.Is(err, wantErr) || err == nil && store.VersionHash(b.id, got) != store.VersionHash(b.id, b.state) {
				t.Errorf("cart %v: got error %v, want %v and the latest state", b.id, err, wantErr)
			}
		})
	}
	release(len(want))
	loads.Wait()
}

// TestSharedLoad checks that each kind of cart gets its own result from a shared statement, and that only huge and
// fragmented carts need another one.
func TestSharedLoad(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"direct", "pooler"} {
		t.Run(name, func(t *testing.T) {
			var url, storeURL string
			if name == "pooler" {
				server := pgtest.Start(t)
				url, storeURL = server.URL, server.Bouncer(t, "pool_mode=transaction").URL("postgres")
			} else {
				url = pgtest.New(t)
				storeURL = url
			}
			var statements loadTracer
			s := open(t, storeURL, oneReader(&statements))
			whole, corrupted, empty, newer, huge := newBasket(), newBasket(), newBasket(), newBasket(), newBasket()
			fragmented, newerFragment, orphan := newBasket(), newBasket(), newBasket()
			for _, b := range []*basket{whole, corrupted, empty, newer, fragmented, newerFragment} {
				commit(t, s, b.add(t, "apples"))
			}
			var last store.Change
			for i := range 400 {
				last = huge.add(t, fmt.Sprint(i, strings.Repeat("x", 100)))
			}
			commit(t, s, last)
			snapshot := crdt.AppendState(nil, fragmented.state)
			putRow(t, url, fragmented.id, future) // so that the next deltas become fragments
			commit(t, s, deltaOnly(fragmented.add(t, "pears")))
			commit(t, s, deltaOnly(fragmented.add(t, "plums")))
			putRow(t, url, fragmented.id, snapshot)
			orphan.add(t, "apples")
			commit(t, s, deltaOnly(orphan.remove(t, "apples")))
			execute(t, url, flipByte, corrupted.id[:])
			execute(t, url, "UPDATE carts SET state = '' WHERE id = $1", empty.id[:])
			putRow(t, url, newer.id, future)
			putNewerFragment(t, url, newerFragment.id)

			twin := *whole
			wantTogether(t, s, map[*basket]error{
				whole: nil, &twin: nil, newBasket(): rules.ErrNotFound,
				corrupted: store.ErrDamaged, empty: store.ErrDamaged, newer: store.ErrNewer,
				huge: nil, fragmented: nil, newerFragment: store.ErrNewer, orphan: store.ErrIncomplete,
			})
			if shared, single := statements.shared.Load(), statements.single.Load(); shared != 1 || single != 4 {
				t.Errorf("got %d shared and %d single statements, want 1 and 4", shared, single)
			}
			if stats := s.Stats(); stats.Damaged != 3 || stats.Newer != 2 {
				t.Errorf("got %d damaged and %d newer carts, want 3 and 2", stats.Damaged, stats.Newer)
			}
			var rows, withData int
			measure := "SELECT count(*), count(data) FROM (" + selectShared + ") AS r (id, revision, data)"
			if err := s.readers.QueryRow(background, measure, bytesOf([]rules.ID{huge.id, fragmented.id})).Scan(&rows, &withData); err != nil || rows != 3 || withData != 1 {
				t.Errorf("got %d rows, %d with data, %v; want 3, and data only for the small snapshot", rows, withData, err)
			}
		})
	}
}

// TestSharedLoadOfCorruptPage checks that only one cart counts as damaged if the server fails the whole statement for it.
func TestSharedLoadOfCorruptPage(t *testing.T) {
	t.Parallel()
	url := pgtest.New(t)
	s := open(t, url, oneReader(new(loadTracer)))
	whole, corrupted := newBasket(), newBasket()
	commit(t, s, whole.add(t, "apples"), corrupted.add(t, "pears"))
	execute(t, url, fmt.Sprintf(`CREATE FUNCTION from_page(id BYTEA, state BYTEA) RETURNS BYTEA STABLE LANGUAGE plpgsql AS $$ BEGIN
		IF id = '\x%x' THEN RAISE 'invalid page' USING ERRCODE = 'XX001'; END IF; RETURN state; END $$`, corrupted.id[:]))
	execute(t, url, "ALTER TABLE carts RENAME TO pages")
	execute(t, url, `CREATE VIEW carts AS
		SELECT id, revision, from_page(id, state) AS state, checksum, length(from_page(id, state))::BIGINT AS version FROM pages`)
	wantTogether(t, s, map[*basket]error{whole: nil, corrupted: store.ErrDamaged})
	if n := s.Stats().Damaged; n != 1 {
		t.Errorf("got %d damaged carts, want 1", n)
	}
	if _, err := s.Versions(background, rules.ID{}, rules.LastID, 10); !errors.Is(err, store.ErrDamaged) {
		t.Errorf("the versions: got %v, want %v", err, store.ErrDamaged)
	}
}

// TestSharedLoadInOutage checks that a shared statement survives a restart of the server, and opens the circuit breaker
// if the server stays down.
func TestSharedLoadInOutage(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	var statements loadTracer
	s := open(t, server.URL, oneReader(&statements))
	a, b := newBasket(), newBasket()
	commit(t, s, a.add(t, "apples"), b.add(t, "pears"))
	wantState(t, s, a)
	server.Stop(t)
	server.Restart(t)
	wantTogether(t, s, map[*basket]error{a: nil, b: nil})
	server.Stop(t)
	wantTogether(t, s, map[*basket]error{a: store.ErrUnavailable, b: store.ErrUnavailable})
	if stats := s.Stats(); stats.Reachable || stats.Outages != 1 || statements.single.Load() != 1 {
		t.Errorf("want one outage and no load retried alone, got %+v and %d single statements", stats, statements.single.Load())
	}
	holdLoads(t, s)
	defer s.loads.startNext()
	if _, err := s.Load(background, a.id); !errors.Is(err, store.ErrUnavailable) || errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("got %v, want a failure without waiting in the queue", err)
	}
}

// TestWaitingLoadOpensBreaker checks that the time in the queue counts as the database's silence.
func TestWaitingLoadOpensBreaker(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	s := open(t, pgtest.New(t), oneReader(new(loadTracer)))
	holdLoads(t, s)
	defer s.loads.startNext()
	for try := 0; s.Stats().Outages == 0; try++ { // a response to the store's background work ends the silence
		ctx, cancel := context.WithTimeout(background, s.silenceLimit()+100*time.Millisecond)
		_, err := s.Load(ctx, rules.NewID())
		cancel()
		if !errors.Is(err, store.ErrUnavailable) || try == 5 {
			t.Fatalf("try %d: got %v and no outage", try, err)
		}
	}
}

// TestStandaloneNodesShareLoads checks that a standalone node shows each write that another has acknowledged, while its
// reads of the database share statements.
func TestStandaloneNodesShareLoads(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	url := pgtest.New(t)
	var statements loadTracer
	var nodes [2]*cart.Service
	for i := range nodes {
		db := open(t, url, oneReader(&statements))
		nodes[i] = cart.New(cart.Options{Store: db, Shared: db})
		defer func() { _ = nodes[i].Close(background) }()
		nodes[i].AwaitAdmission(t.Context())
	}
	add := []rules.Step{{Command: rules.Add{Line: rules.LineRef{SKU: "apples"}, Quantity: 1}}}
	access := cart.Access{Trusted: true}
	var shoppers sync.WaitGroup
	for range 16 {
		shoppers.Go(func() {
			id, _, written, err := nodes[0].Create(t.Context(), access, "EUR", add, store.Default)
			for i := 1; i <= 10 && err == nil; i++ {
				var shown *crdt.State
				shown, err = nodes[i%2].Read(t.Context(), id, access, nil)
				if err != nil {
					break
				}
				if store.VersionHash(id, shown) != store.VersionHash(id, written.State) {
					t.Errorf("write %d is missing at the other node", i)
				}
				written, err = nodes[i%2].Execute(t.Context(), &cart.Request{Cart: id, Access: access, Steps: add})
			}
			if err != nil {
				t.Error(err)
			}
		})
	}
	shoppers.Wait()
	if statements.shared.Load() == 0 {
		t.Error("no loads shared a statement")
	}
}
