package postgres

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/internal/base/pg"
	"cartd/internal/testutil/pgtest"
	"cartd/migrations/additions"
)

var discard = slog.New(slog.DiscardHandler)

// TestBreaker checks that an open breaker rejects callers, and probes with delays that grow up to a limit.
func TestBreaker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		var probes []time.Time
		answer := errors.New("still away")
		b := newBreaker(discard, func(context.Context) error {
			mu.Lock()
			defer mu.Unlock()
			probes = append(probes, time.Now())
			return answer
		})
		answers := func(err error) {
			mu.Lock()
			defer mu.Unlock()
			answer = err
		}
		probed := func() []time.Time {
			mu.Lock()
			defer mu.Unlock()
			return probes
		}
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan struct{})
		go func() { defer close(done); b.run(ctx) }()

		generation, err := b.enter()
		if err != nil {
			t.Fatal(err)
		}
		begin := time.Now()
		if !b.open(generation, errors.New("away")) || b.open(generation, errors.New("away")) {
			t.Error("want the first open to succeed and the second to be ignored")
		}
		synctest.Sleep(time.Minute)
		last, longest := begin, minProbeDelay
		for i, at := range probed() {
			if pause := at.Sub(last); pause < longest/2 || pause > longest {
				t.Errorf("delay %d was %v, want %v to %v", i, pause, longest/2, longest)
			}
			last, longest = at, min(2*longest, maxProbeDelay)
		}
		if n := len(probed()); n < 30 || n > 66 {
			t.Errorf("%d probes in a minute", n)
		}
		cause := b.reason()
		if cause == nil || cause.Error() != "still away" {
			t.Errorf("got %v", cause)
		}
		if _, err := b.enter(); !errors.Is(err, store.ErrUnavailable) || errors.Is(err, cause) || !strings.Contains(err.Error(), "still away") {
			t.Errorf("got %v", err)
		}

		answers(nil)
		synctest.Sleep(maxProbeDelay)
		if b.open(generation, errors.New("away")) {
			t.Error("a failure from before the outage reopened the breaker")
		}
		n := len(probed())
		synctest.Sleep(time.Minute)
		if len(probed()) != n {
			t.Error("the breaker probes while closed")
		}
		generation, err = b.enter()
		if err != nil {
			t.Fatal(err)
		}

		b.open(generation, errors.New("away"))
		cancel()
		<-done
	})
}

// TestBreakerOfStandby checks that a standby, which may soon be promoted, is probed at least once a second.
func TestBreakerOfStandby(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var probes atomic.Int64
		b := newBreaker(discard, func(context.Context) error {
			probes.Add(1)
			return fmt.Errorf("connect: %w", pg.ErrNoWrites)
		})
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan struct{})
		go func() { defer close(done); b.run(ctx) }()
		b.open(0, pg.ErrNoWrites)
		synctest.Sleep(time.Minute)
		if n := probes.Load(); n < 60 || n > 130 {
			t.Errorf("%d probes in a minute", n)
		}
		cancel()
		<-done
	})
}

// unavailableCalls is how often wantUnavailable calls each operation.
const unavailableCalls = 5

// wantUnavailable checks that every operation fails fast with store.ErrUnavailable, and that no cart is reported as missing
// or damaged.
func wantUnavailable(t *testing.T, s *Store, b *basket, next store.Change) {
	t.Helper()
	for name, operation := range map[string]func() error{
		"commit":   func() error { return s.Commit(background, []store.Change{next}) },
		"load":     func() error { _, err := s.Load(background, b.id); return err },
		"versions": func() error { _, err := s.Versions(background, rules.ID{}, rules.LastID, 1); return err },
		"purge":    func() error { _, err := s.Purge(background, 0); return err },
	} {
		took := make([]time.Duration, unavailableCalls)
		for i := range took {
			begin := time.Now()
			err := operation()
			took[i] = time.Since(begin)
			timedOut := errors.Is(err, context.DeadlineExceeded)
			blamesCart := errors.Is(err, rules.ErrNotFound) || errors.Is(err, store.ErrDamaged)
			if !errors.Is(err, store.ErrUnavailable) || timedOut || blamesCart {
				t.Errorf("%s: got %v, want %v", name, err, store.ErrUnavailable)
			}
		}
		slices.Sort(took)
		median, slowest := took[len(took)/2], took[len(took)-1] // a stall of the machine can delay any single call
		if median > 100*time.Millisecond || slowest >= s.opts.StatementTimeout {
			t.Errorf("%s: took %v, want it to fail fast", name, took)
		}
	}
	if s.Reachable() == nil || s.Stats().Reachable || s.Stats().LastError == nil {
		t.Errorf("got %v, %+v", s.Reachable(), s.Stats())
	}
}

// awaitReachable waits until a probe has reached the database.
func awaitReachable(t *testing.T, s *Store) {
	t.Helper()
	deadline := time.After(20 * time.Second)
	ticker := time.NewTicker(10 * time.Millisecond)
	defer ticker.Stop()
	for s.Reachable() != nil {
		select {
		case <-ticker.C:
		case <-deadline:
			t.Fatal(s.Reachable())
		}
	}
}

// TestServerStopped checks that all operations fail fast while the server is down, and that the outage is logged once.
func TestServerStopped(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	var log lockedBuffer
	s := open(t, server.URL, Options{Logger: slog.New(slog.NewTextHandler(&log, nil))})
	b := newBasket()
	commit(t, s, b.add(t, "apples"))
	server.Stop(t)
	next := b.add(t, "apples")
	if _, err := s.Load(background, b.id); !errors.Is(err, store.ErrUnavailable) {
		t.Fatalf("got %v, want %v", err, store.ErrUnavailable)
	}
	for range 3 {
		wantUnavailable(t, s, b, next)
	}
	server.Restart(t)
	awaitReachable(t, s)
	commit(t, s, next)
	wantState(t, s, b)
	if got := log.String(); strings.Count(got, "cannot reach the database") != 1 || strings.Count(got, "reachable again") != 1 || strings.Contains(got, "writes") {
		t.Errorf("logged:\n%s", got)
	}
	stats := s.Stats()
	counted := stats.Outages == 1 && stats.Commits == 2 && stats.Refused == 3*unavailableCalls && stats.Rows == 2
	if !counted || !stats.Reachable || stats.LastError == nil {
		t.Errorf("got %+v", stats)
	}
}

type lockedBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (l *lockedBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(p)
}

func (l *lockedBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}

// TestSilentServer checks that a server counts as unreachable once it has been silent for long enough, regardless of
// which side ends the wait. A caller's short deadline must not open the breaker.
func TestSilentServer(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	p := newProxy(t, server.URL)
	s := open(t, p.url, Options{ConnectTimeout: 500 * time.Millisecond, StatementTimeout: 500 * time.Millisecond})
	b := newBasket()
	commit(t, s, b.add(t, "apples"))
	next := b.add(t, "apples")
	thaw := p.freeze()
	load := func(timeout time.Duration) {
		t.Helper()
		ctx, cancel := context.WithTimeout(background, timeout)
		defer cancel()
		if _, err := s.Load(ctx, b.id); !errors.Is(err, store.ErrUnavailable) || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v", err)
		}
	}
	load(10 * time.Millisecond)
	if err := s.Reachable(); err != nil {
		t.Errorf("a caller's short deadline opened the breaker: %v", err)
	}
	load(s.silenceLimit() + 100*time.Millisecond)
	wantUnavailable(t, s, b, next)
	thaw()
	awaitReachable(t, s)
	commit(t, s, next)
	wantState(t, s, b)
}

// proxy is a TCP proxy between a store and its database.
type proxy struct {
	url    string
	target string
	gate   sync.RWMutex // write-locked while the network is frozen
	group  sync.WaitGroup
	mu     sync.Mutex
	conns  []net.Conn
}

func newProxy(t *testing.T, server string) *proxy {
	u, err := url.Parse(server)
	if err != nil {
		t.Fatal(err)
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	p := &proxy{url: "postgres://cartd@" + l.Addr().String() + "/postgres?sslmode=disable", target: u.Query().Get("host") + "/.s.PGSQL.5432"}
	p.group.Go(func() {
		for {
			client, err := l.Accept()
			if err != nil {
				return
			}
			server, err := net.Dial("unix", p.target)
			if err != nil {
				_ = client.Close()
				continue
			}
			p.mu.Lock()
			p.conns = append(p.conns, client, server)
			p.mu.Unlock()
			p.group.Go(func() { p.copy(client, server) })
			p.group.Go(func() { p.copy(server, client) })
		}
	})
	t.Cleanup(func() {
		_ = l.Close()
		p.mu.Lock()
		for _, c := range p.conns {
			_ = c.Close()
		}
		p.mu.Unlock()
		p.group.Wait()
	})
	return p
}

// connections returns the number of connections proxied so far.
func (p *proxy) connections() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.conns) / 2
}

// freeze blocks all traffic until thaw is called.
func (p *proxy) freeze() (thaw func()) {
	p.gate.Lock()
	return p.gate.Unlock
}

func (p *proxy) copy(to, from net.Conn) {
	defer to.Close()
	b := make([]byte, 4096)
	for {
		n, err := from.Read(b)
		if err != nil {
			return
		}
		p.gate.RLock()
		_, err = to.Write(b[:n])
		p.gate.RUnlock()
		if err != nil {
			return
		}
	}
}

// TestUnsafeSuccessor checks that commits fail if a safe server is replaced by one with fsync=off.
func TestUnsafeSuccessor(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	s := open(t, server.URL, Options{})
	b := newBasket()
	commit(t, s, b.add(t, "apples"))
	stored := *b
	next := b.add(t, "apples")
	setFsync(t, server, "off")
	server.Stop(t)
	server.Restart(t)
	for range 2 {
		if err := s.Commit(background, []store.Change{next}); !errors.Is(err, store.ErrUnavailable) || !errors.Is(err, pg.ErrUnsafe) {
			t.Fatalf("got %v, want %v and %v", err, store.ErrUnavailable, pg.ErrUnsafe)
		}
	}
	wantState(t, s, &stored)
	setFsync(t, server, "on")
	server.Stop(t)
	server.Restart(t)
	commitWithRetry(t, s, next)
	wantState(t, s, b)
}

// TestIncarnation checks that the incarnation changes when the server restarts or the database is replaced, and not
// otherwise.
func TestIncarnation(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	s := open(t, server.Database(t, "carts"), Options{})
	b := newBasket()
	commit(t, s, b.add(t, "apples"))
	wantState(t, s, b)
	first := s.Incarnation()
	commit(t, s, b.add(t, "apples"))
	wantState(t, s, b)
	if again := s.Incarnation(); first == 0 || again != first {
		t.Errorf("got incarnation %d and then %d, want equal nonzero values", first, again)
	}
	for _, change := range []func(){
		func() {
			server.Stop(t)
			server.Restart(t)
		},
		func() {
			execute(t, server.URL, "DROP DATABASE carts WITH (FORCE)")
			execute(t, server.URL, "CREATE DATABASE carts")
		},
	} {
		before := s.Incarnation()
		change()
		for s.Incarnation() == before {
			if _, err := s.Load(background, b.id); err != nil && !errors.Is(err, store.ErrUnavailable) {
				t.Fatal(err)
			}
		}
	}
}

func setFsync(t *testing.T, server *pgtest.Server, value string) {
	t.Helper()
	execute(t, server.URL, "ALTER SYSTEM SET fsync = "+value)
}

// TestLazy checks that a lazy store opens while its database is down, and completes its setup when the database starts.
func TestLazy(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	server.Stop(t)
	if _, err := Open(background, server.URL, Options{}); err == nil {
		t.Fatal("Open succeeded although the server is down")
	}
	s := open(t, server.URL, Options{Lazy: true})
	b := newBasket()
	next := b.add(t, "apples")
	wantUnavailable(t, s, b, next)
	server.Restart(t)
	awaitReachable(t, s)
	commit(t, s, next)
	wantState(t, s, b)

	server.Stop(t)
	other := open(t, server.URL, Options{Lazy: true})
	if err := other.Close(); err != nil { // while it is probing
		t.Error(err)
	}
	if _, err := other.Load(background, b.id); !errors.Is(err, ErrClosed) {
		t.Errorf("got %v, want %v", err, ErrClosed)
	}
}

// TestLazyWithUnusableDatabase checks that a lazy store reports the errors that would have made Open fail, and recovers
// once they are fixed. It must not give up, because by then the nodes hold the only copies of some changes.
func TestLazyWithUnusableDatabase(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	for _, test := range []struct {
		do, undo string
		want     error
	}{
		{"ALTER SYSTEM SET fsync = off", "ALTER SYSTEM SET fsync = on", pg.ErrUnsafe},
		{
			"INSERT INTO goose_db_version (version_id, is_applied) VALUES (99, true)",
			"DELETE FROM goose_db_version WHERE version_id = 99",
			additions.ErrNewerSchema,
		},
	} {
		if _, err := Migrate(background, server.URL, pg.Options{}); err != nil {
			t.Fatal(err)
		}
		execute(t, server.URL, test.do)
		server.Stop(t)
		s := open(t, server.URL, Options{Lazy: true})
		server.Restart(t)
		deadline := time.After(20 * time.Second)
		for !errors.Is(s.Reachable(), test.want) {
			select {
			case <-time.After(10 * time.Millisecond):
			case <-deadline:
				t.Fatalf("got %v, want %v", s.Reachable(), test.want)
			}
		}
		b := newBasket()
		next := b.add(t, "apples")
		wantUnavailable(t, s, b, next)
		if _, err := Open(background, server.URL, Options{Lazy: true}); !errors.Is(err, test.want) {
			t.Errorf("open: got %v, want %v", err, test.want)
		}
		execute(t, server.URL, test.undo)
		server.Stop(t)
		server.Restart(t)
		commitWithRetry(t, s, next)
		wantState(t, s, b)
	}
	if _, err := Open(background, strings.Replace(server.URL, "cartd@", "nobody@", 1), Options{Lazy: true}); err == nil {
		t.Error("lazy Open succeeded with an unknown user")
	}
}

func TestStats(t *testing.T) {
	t.Parallel()
	url := pgtest.New(t)
	s, other := open(t, url, Options{}), open(t, url, Options{})
	b := newBasket()
	commit(t, s, b.add(t, "apples"))
	o := &basket{b.id, 8, b.state}
	commit(t, other, o.add(t, "pears"))
	commit(t, s, b.add(t, "plums"), newBasket().add(t, "figs")) // the cached row is stale
	stats := s.Stats()
	if stats.Commits != 2 || stats.Changes != 3 || stats.Rows != 3 || stats.Conflicts != 1 || stats.LastBatch != 2 || stats.Refused != 0 || stats.Fragments != 0 {
		t.Errorf("got %+v", stats)
	}
	if stats.LastCommit <= 0 || stats.CommitTime <= stats.LastCommit || !stats.Reachable || stats.Outages != 0 || stats.LastError != nil {
		t.Errorf("got %+v", stats)
	}
	if stats.Writers.Max != writers || stats.Readers.Max != 4 || stats.Writers.Idle+stats.Writers.Used == 0 {
		t.Errorf("got %+v, %+v", stats.Writers, stats.Readers)
	}
}

// TestConnectErrorStartsWithCause checks that a connection error starts with the server's lack of TLS only if that is
// the cause.
func TestConnectErrorStartsWithCause(t *testing.T) {
	t.Parallel()
	p := newProxy(t, pgtest.Start(t).URL)
	for mode, reason := range map[string]string{"prefer": "does not exist", "require": "refused TLS"} {
		_, err := Open(background, strings.NewReplacer("cartd@", "nobody@", "disable", mode).Replace(p.url), Options{})
		if first, _, _ := strings.Cut(fmt.Sprint(err), ";"); !strings.Contains(first, reason) {
			t.Errorf("sslmode=%s: %v", mode, err)
		}
	}
}
