//go:build e2e

package platform

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"cartd/cart/postgres"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
	"cartd/internal/node"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// fastTicks is a cart.Scheduler that can shorten the janitor's tick, and thus the wait for the first purge.
type fastTicks struct{ on atomic.Bool }

func (*fastTicks) Go(f func()) { go f() }

func (*fastTicks) Yield() { runtime.Gosched() }

func (*fastTicks) Wait(a, b, c <-chan struct{}) {
	select {
	case <-a:
	case <-b:
	case <-c:
	}
}

func (*fastTicks) WithTimeout(ctx context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, d)
}

func (f *fastTicks) After(d time.Duration) (<-chan struct{}, func()) {
	if d == time.Second && f.on.Load() {
		d /= 20
	}
	ctx, cancel := context.WithTimeout(context.Background(), d)
	return ctx.Done(), cancel
}

// purgeGate holds the purges of several nodes until it is opened, so that they run concurrently.
type purgeGate struct {
	t                      *testing.T
	open                   chan struct{}
	started, ended, purged atomic.Int64
}

// gatedStore is a store whose purges wait at a gate.
type gatedStore struct {
	store.Store
	gate *purgeGate
}

func (s gatedStore) Purge(ctx context.Context, expiredBefore crdt.Timestamp) (int, error) {
	s.gate.started.Add(1)
	defer s.gate.ended.Add(1)
	select {
	case <-s.gate.open:
	case <-ctx.Done():
	}
	n, err := s.Store.Purge(ctx, expiredBefore)
	if err != nil {
		s.gate.t.Errorf("a purge failed: %v", err)
	}
	s.gate.purged.Add(int64(n))
	return n, err
}

// startPurger starts an in-process standalone node.
func startPurger(t *testing.T, url string, ticks *fastTicks, gate *purgeGate) *harness.Member {
	t.Helper()
	c := harness.ServeConfig(t, append(harness.ServeArgs()[1:], "--database-url", url, "--data-dir", t.TempDir(), "--drain-time", "0s")...)
	c.Hooks.Scheduler = ticks
	c.Hooks.Store = func(s store.Store) store.Store { return gatedStore{s, gate} }
	logs := new(harness.LogBuffer)
	n, err := node.Start(t.Context(), c, slog.New(slog.NewJSONHandler(logs, nil)))
	harness.NoError(t, err)
	t.Cleanup(func() { harness.NoError(t, n.Stop()) })
	return &harness.Member{Node: n, Logs: logs, Process: harness.Process{T: t, API: "http://" + n.Addr().String()}}
}

// storeForPurge commits carts, and sets the purge's timers as if earlier processes had already waited for a large purge.
func storeForPurge(t *testing.T, url string, carts ...[]store.Change) {
	t.Helper()
	db, err := postgres.Open(t.Context(), url, postgres.Options{})
	harness.NoError(t, err)
	defer func() { harness.NoError(t, db.Close()) }()
	for _, changes := range carts {
		harness.NoError(t, db.Commit(t.Context(), changes))
	}
	timer := fmt.Sprintf(`{"ran_ns":%d,"time":%q}`, 24*time.Hour, time.Now().Format(time.RFC3339))
	harness.NoError(t, db.PutPurgeTimers(t.Context(), fmt.Appendf(nil, `{"round":%[1]s,"many":%[1]s}`, timer)))
}

// Both nodes purge at once, and have some of the carts in memory. Neither may later take those for carts that the database
// has lost: not when it reads them again, not after a restart of the database, and not when it is alone.
func TestTwoInstancesPurge(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	due := harness.Copies(harness.AgedCart(t, harness.DueForPurge)[0], 600) // several batches
	expired := harness.Copies(harness.AgedCart(t, rules.TimeToLive+time.Hour)[0], 10)
	storeForPurge(t, server.URL, due, expired)
	ticks, gate := new(fastTicks), &purgeGate{t: t, open: make(chan struct{})}
	a, b := startPurger(t, server.URL, ticks, gate), startPurger(t, server.URL, ticks, gate)

	live, units := a.Create(1), int64(1)
	use := func(nodes ...*harness.Member) {
		t.Helper()
		for _, m := range nodes {
			addUnit(t, &m.Process, live)
			units++
			wantUnits(t, &m.Process, live, units)
		}
	}
	readDue := func(nodes ...*harness.Member) {
		t.Helper()
		for _, m := range nodes {
			for _, c := range due[:10] {
				path := "/v1/carts/" + c.ID.String()
				shown := m.Shown([]string{path})[path]
				if shown != "404" && !strings.HasPrefix(shown, fmt.Sprint(http.StatusGone)) {
					t.Errorf("a cart that is due for the purge is shown as %s", shown)
				}
			}
		}
	}
	wantPurged := func(when string) {
		t.Helper()
		rows, err := pgtest.Count(server.URL, "carts")
		harness.NoError(t, err)
		if want := len(expired) + 1; rows != want {
			t.Fatalf("the database has %d carts %s, want %d", rows, when, want)
		}
	}

	readDue(a, b)
	ticks.on.Store(true)
	harness.Await(t, "both nodes start a purge", func() bool { return gate.started.Load() == 2 })
	ticks.on.Store(false)
	close(gate.open)
	harness.Await(t, "both purges have ended", func() bool {
		use(a, b)
		return gate.ended.Load() == 2
	})
	if got := gate.purged.Load(); got != int64(len(due)) {
		t.Errorf("the nodes purged %d carts, want %d", got, len(due))
	}
	readDue(a, b)
	use(a, b)
	wantPurged("after the purge")

	server.Stop(t)
	server.Restart(t)
	use(a, b)
	readDue(a, b)
	harness.NoError(t, a.Stop())
	harness.Await(t, "a node is alone", func() bool { return isAlone(b.Logs.String()) })
	readDue(b)
	use(b)
	harness.NoError(t, b.Stop())
	wantPurged("after both nodes have stopped")
}
