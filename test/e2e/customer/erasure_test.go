//go:build e2e

package customer

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"cartd/cart/rules"
	"cartd/cart/sqlite"
	"cartd/cart/store"
	"cartd/crdt"
	"cartd/internal/node"
	"cartd/internal/ops/status"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// minuteClock is a cart.Scheduler whose timers of at least a minute and under an hour fire only when the test advances
// it. Shorter and longer timers use real time.
type minuteClock struct {
	mu     sync.Mutex
	now    time.Duration
	alarms map[chan struct{}]time.Duration
}

func (*minuteClock) Go(f func()) { go f() }

func (*minuteClock) Yield() { runtime.Gosched() }

func (*minuteClock) Wait(a, b, c <-chan struct{}) {
	select {
	case <-a:
	case <-b:
	case <-c:
	}
}

func (*minuteClock) WithTimeout(ctx context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, d)
}

func (h *minuteClock) After(d time.Duration) (<-chan struct{}, func()) {
	if d < time.Minute || d >= time.Hour {
		ctx, cancel := context.WithTimeout(context.Background(), d)
		return ctx.Done(), cancel
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	done := make(chan struct{})
	h.alarms[done] = h.now + d
	return done, func() {}
}

// advance moves the clock forward by d, and returns the number of timers that are still pending.
func (h *minuteClock) advance(d time.Duration) (waiting int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.now += d
	for done, at := range h.alarms {
		if at <= h.now {
			close(done)
			delete(h.alarms, done)
		}
	}
	return len(h.alarms)
}

// erasureRegion is an in-process region with two owners per cart, driven by a minuteClock.
type erasureRegion struct {
	t        *testing.T
	key, url string // if url is empty, each node has a local store
	clock    minuteClock
	logs     harness.LogBuffer
	nodes    []*harness.Member
	dirs     []string
	stores   []store.Store
}

// growTo starts nodes until the region has size of them, and waits for the handover to finish.
func (f *erasureRegion) growTo(size int) {
	const free = "127.0.0.1:0"
	for len(f.nodes) < size {
		args := append(harness.ServeArgs()[1:], "--gossip-listen", free, "--link-listen", free, "--cluster-key-file", f.key, "--replicas", "2",
			"--data-dir", f.t.TempDir(), "--log-requests", "all", "--drain-time", "0s", "--flush-time", "1s")
		if f.url != "" {
			args = append(args, "--database-url", f.url)
		}
		for _, m := range f.nodes {
			args = append(args, "--join", m.Region().Status().Self.GossipAddr)
		}
		c := harness.ServeConfig(f.t, args...)
		c.Hooks.Scheduler = &f.clock
		c.Hooks.Store = func(s store.Store) store.Store {
			f.dirs, f.stores = append(f.dirs, c.DataDir), append(f.stores, s)
			return s
		}
		n, err := node.Start(f.t.Context(), c, slog.New(slog.NewJSONHandler(&f.logs, &slog.HandlerOptions{Level: slog.LevelDebug})))
		if err != nil {
			f.t.Fatal(err)
		}
		f.nodes = append(f.nodes, &harness.Member{Node: n, Process: harness.Process{T: f.t, API: "http://" + n.Addr().String()}})
	}
	f.await("all slots are handed over to their owners", func(doc *status.Document) bool { return doc.Ready && doc.Slots.Sites == size && doc.Slots.Held == 0 })
}

func (f *erasureRegion) await(what string, holds func(*status.Document) bool) {
	f.t.Helper()
	for _, m := range f.nodes {
		harness.Await(f.t, what, func() bool { return holds(m.Node.Status()) })
	}
}

// advance moves the clock forward by d, one minute at a time. Before each step it waits for replication and saving,
// which would finish within a real minute.
func (f *erasureRegion) advance(d time.Duration) {
	for range d / time.Minute {
		f.await("all changes are replicated and saved", func(doc *status.Document) bool {
			return doc.Carts.Unsaved == 0 && !slices.ContainsFunc(doc.Links, func(l status.Link) bool { return !l.Up || l.BacklogItems > 0 })
		})
		timers := len(f.nodes) // for the scrub
		if f.url != "" {
			timers *= 2 // and for trimming the change log
		}
		f.clock.advance(time.Minute)
		harness.Await(f.t, "every node has set its next timers", func() bool { return f.clock.advance(0) == timers })
	}
}

// request sends a request to a node, and retries after a 503, which a busy machine can cause.
func (f *erasureRegion) request(node int, method, path, body string) (a harness.Response) {
	key := rand.Text()
	harness.Await(f.t, "the request is served", func() bool {
		a = f.nodes[node%len(f.nodes)].Must(method, path, body, "Idempotency-Key", key)
		return a.Status != http.StatusServiceUnavailable
	})
	return a
}

func shopperAddress(i int) string { return fmt.Sprintf("shopper%03d@example.com", i) }

// search maps each shopper's email address to the files, tables and logs that contain it.
func (f *erasureRegion) search() map[string][]string {
	places := map[string]string{"the log": f.logs.String()}
	for _, dir := range f.dirs {
		files, _ := filepath.Glob(filepath.Join(dir, "*")) // the pattern is well-formed
		for _, file := range files {
			b, err := os.ReadFile(f.withoutUnusedSpace(file))
			if err != nil && !errors.Is(err, os.ErrNotExist) {
				f.t.Fatal(err)
			}
			places[file] = string(b)
		}
	}
	if f.url != "" {
		places["the tables"] = f.tables()
	}
	found := make(map[string][]string)
	for place, content := range places {
		for _, address := range regexp.MustCompile(`shopper\d+@example\.com`).FindAllString(content, -1) {
			found[address] = append(found[address], place)
		}
	}
	return found
}

// withoutUnusedSpace returns the path of a compacted copy if file is a SQLite database, and otherwise file. Only cartd vacuum
// removes the stale copies that SQLite occasionally leaves in unused page space.
func (f *erasureRegion) withoutUnusedSpace(file string) string {
	if filepath.Ext(file) != ".db" {
		return file
	}
	compact := filepath.Join(f.t.TempDir(), "compact")
	db, err := sqlite.OpenSidecarCopy(file, true)
	harness.NoError(f.t, err)
	_, err = db.Exec("VACUUM INTO ?", compact)
	harness.NoError(f.t, errors.Join(err, db.Close()))
	return compact
}

func (f *erasureRegion) tables() string {
	ctx := f.t.Context()
	conn, err := pgx.Connect(ctx, f.url)
	if err != nil {
		f.t.Fatal(err)
	}
	var all []byte
	err = conn.QueryRow(ctx, "SELECT string_agg(state, '') FROM (SELECT state FROM carts UNION ALL SELECT delta FROM fragments) AS a").Scan(&all)
	if err = errors.Join(err, conn.Close(ctx)); err != nil {
		f.t.Fatal(err)
	}
	return string(all)
}

// commitFragment commits a delta that contains address to every store, without the delta's base. A node that
// substituted for an owner stores such fragments.
func (f *erasureRegion) commitFragment(id, address string) {
	parsedID, err := rules.ParseID(id)
	if err != nil {
		f.t.Fatal(err)
	}
	e := crdt.Event{Replica: 7, At: crdt.TimestampAt(time.Now())}
	lost := e.Add(new(crdt.State), address, 1)
	for _, s := range f.stores {
		if err := s.Commit(f.t.Context(), []store.Change{{ID: parsedID, Delta: e.Add(&lost.State, address, 1)}}); err != nil {
			f.t.Fatal(err)
		}
	}
}

// TestErasedIsGone erases 60 of 120 carts in a region of five nodes. An hour later, no file, table or log may contain
// their data. The region starts with two nodes, so these once owned all carts.
func TestErasedIsGone(t *testing.T) {
	t.Parallel()
	t.Run("files", func(t *testing.T) { testErasedIsGone(t, "") })
	t.Run("database", func(t *testing.T) { testErasedIsGone(t, pgtest.New(t)) })
}

func testErasedIsGone(t *testing.T, url string) {
	t.Parallel()
	f := &erasureRegion{t: t, key: harness.NewKey(t), url: url}
	f.clock.alarms = make(map[chan struct{}]time.Duration)
	defer func() { harness.StopAll(f.nodes) }()
	f.growTo(2)
	ids := make([]string, 120)
	for i := range ids {
		ids[i] = f.request(i, "POST", "/v1/carts", `{"currency":"EUR"}`).Cart.ID // a retried creation may leave an extra cart
		if a := f.request(i, "PATCH", "/v1/carts/"+ids[i], fmt.Sprintf(`{"email":%q}`, shopperAddress(i))); a.Status != http.StatusOK {
			t.Fatalf("got %d %s, want 200", a.Status, a.Body)
		}
	}
	f.growTo(5)
	for i := range 10 {
		f.commitFragment(ids[i], shopperAddress(i))
	}
	f.advance(time.Minute)
	if found := f.search(); len(found) != len(ids) {
		t.Fatalf("found %d addresses before the erasure, want 120", len(found))
	}
	for i := 0; i < len(ids); i += 2 {
		f.request(i, "DELETE", "/v1/carts/"+ids[i], "")
	}
	f.advance(time.Hour)

	found := f.search()
	for i, id := range ids {
		address, kept := shopperAddress(i), i%2 == 1
		if places := found[address]; (places != nil) != kept || slices.Contains(places, "the log") {
			t.Errorf("%s (kept: %t) was found in %q", address, kept, places)
		}
		if a := f.request(i, "GET", "/v1/carts/"+id, ""); strings.Contains(string(a.Body), address) != kept {
			t.Errorf("%s (kept: %t): got %d %s", address, kept, a.Status, a.Body)
		}
	}
}
