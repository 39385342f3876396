package replay

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	api "cartd/api/client"
	"cartd/internal/base/retry"
	"cartd/internal/cartload/display"
	"cartd/internal/cartload/endpoint"
	"cartd/internal/cartload/result"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// step responds to one request or returns a network error.
type step func(w http.ResponseWriter, r *http.Request) error

// script is an in-memory transport, which works with synctest's fake clock. It handles the n-th request with the n-th
// step, and repeats the last step after that.
type script struct {
	steps []step
	seen  []*http.Request
}

func scripted(steps ...step) *script { return &script{steps: steps} }

func (s *script) RoundTrip(r *http.Request) (*http.Response, error) {
	i := min(len(s.seen), len(s.steps)-1)
	s.seen = append(s.seen, r)
	w := httptest.NewRecorder()
	if err := s.steps[i](w, r); err != nil {
		return nil, err
	}
	return w.Result(), nil
}

func respond(status int, body string, headers ...string) step {
	return func(w http.ResponseWriter, _ *http.Request) error {
		for i := 0; i < len(headers); i += 2 {
			w.Header().Set(headers[i], headers[i+1])
		}
		w.WriteHeader(status)
		_, err := io.WriteString(w, body)
		return err
	}
}

func respondProblem(status int, name string, headers ...string) step {
	return respond(status, `{"type":"/problems/`+name+`","detail":"because"}`,
		append(headers, "Content-Type", "application/problem+json")...)
}

func fail(err error) step {
	return func(http.ResponseWriter, *http.Request) error { return err }
}

// hang blocks until the attempt times out.
func hang(_ http.ResponseWriter, r *http.Request) error {
	<-r.Context().Done()
	return r.Context().Err()
}

var (
	errReset = &net.OpError{Op: "read", Err: errors.New("connection reset by peer")}
	errDial  = &net.OpError{Op: "dial", Err: errors.New("connection refused")}
)

func testClient(transport http.RoundTripper, targets ...string) *client {
	if len(targets) == 0 {
		targets = []string{"http://a"}
	}
	return newClient(transport, targets, 10*time.Second, time.Minute, true)
}

func (c *client) cart() *cartHandle {
	return &cartHandle{client: c, targets: c.targets, id: "cart", token: "secret", context: "seen"}
}

func addOne(ctx context.Context, h *cartHandle) error {
	return h.add(ctx, "key", api.LineItemAdd{SKU: "A"})
}

func TestRetriesUntilAcknowledged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		transport := scripted(
			fail(errReset),
			hang,
			respondProblem(503, "not-durable"),
			respond(502, "<html>"),
			respondProblem(429, "rate-limited"),
			respondProblem(409, "idempotency-in-progress"),
			respond(200, "{}", "Cart-Context", "newer", "Idempotent-Replayed", "true"),
		)
		c := testClient(transport)
		h := c.cart()
		started := time.Now()
		if err := addOne(t.Context(), h); err != nil {
			t.Fatal(err)
		}

		if len(transport.seen) != 7 {
			t.Errorf("%d attempts, want 7", len(transport.seen))
		}
		for i, r := range transport.seen {
			body, _ := io.ReadAll(r.Body)
			if string(body) != `{"sku":"A"}` || r.Header.Get("Idempotency-Key") != "key" ||
				r.Header.Get("Cart-Token") != "secret" || r.Header.Get("Cart-Context") != "seen" ||
				r.Header.Get("Content-Type") != "application/json" {
				t.Errorf("attempt %d: %s %v", i, body, r.Header)
			}
		}
		if h.context != "newer" {
			t.Errorf("context %q", h.context)
		}
		wantRetries := map[string]int64{
			"connection": 1, "timeout": 1, "503 not-durable": 1, "502": 1, "429 rate-limited": 1, "409 idempotency-in-progress": 1,
		}
		if got := c.stats.retries; !mapsEqual(got, wantRetries) {
			t.Errorf("retries %v, want %v", got, wantRetries)
		}
		if n, r := c.stats.operations.Load(), c.stats.replayed.Load(); n != 1 || r != 1 {
			t.Errorf("%d operations, %d replayed", n, r)
		}
		if took := time.Since(started); took < 10*time.Second {
			t.Errorf("took %s, want at least the timeout of the hanging attempt", took)
		}
	})
}

func mapsEqual(a, b map[string]int64) bool {
	return display.Breakdown(a) == display.Breakdown(b)
}

func TestRetryAfterIsHonored(t *testing.T) {
	began := time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC) // the time at which synctest's clock starts
	in := func(d time.Duration) string { return began.Add(d).Format(http.TimeFormat) }
	for _, tt := range []struct {
		value       string
		clock       time.Duration // how far the server's clock is ahead
		least, most time.Duration
	}{
		{"7", 0, 7 * time.Second, 7 * time.Second},
		{"0", 0, time.Microsecond, time.Second},
		{"soon", 0, time.Microsecond, time.Second},
		{"-1", 0, time.Microsecond, time.Second},
		{in(20 * time.Second), 0, 20 * time.Second, 20 * time.Second},
		{in(-time.Hour), 0, time.Microsecond, time.Second},
		{in(time.Hour + 20*time.Second), time.Hour, 20 * time.Second, 20 * time.Second},
		{in(-time.Hour + 20*time.Second), -time.Hour, 20 * time.Second, 20 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			transport := scripted(respondProblem(503, "not-durable", "Retry-After", tt.value, "Date", in(tt.clock)), respond(200, "{}"))
			if err := addOne(t.Context(), testClient(transport).cart()); err != nil {
				t.Fatal(err)
			}
			if took := time.Since(began); took < tt.least || took > tt.most {
				t.Errorf("Retry-After: %s: retried after %s", tt.value, took)
			}
		})
	}
}

func TestGivesUpAfterRetryFor(t *testing.T) {
	for _, tt := range []struct {
		name     string
		step     step
		noAnswer bool
	}{
		{"errors", respondProblem(503, "not-durable"), false},
		{"Retry-After beyond the time limit", respondProblem(503, "not-durable", "Retry-After", "3600"), false},
		{"Retry-After overflows", respondProblem(503, "not-durable", "Retry-After", "99999999999999999999"), false},
		{"silence", hang, true},
		{"connection refused", fail(errDial), true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				transport := scripted(tt.step)
				c := testClient(transport)
				started := time.Now()
				err := addOne(t.Context(), c.cart())
				took := time.Since(started)
				var lost *unacknowledged
				if !errors.As(err, &lost) || lost.attempts != len(transport.seen) || errors.Is(err, errNoResponse) != tt.noAnswer {
					t.Errorf("got %v after %d attempts", err, len(transport.seen))
				}
				if took > c.retryFor+c.api.Timeout {
					t.Errorf("after %s", took)
				}
				if n := c.stats.unacknowledged.Load(); n != 1 {
					t.Errorf("%d unacknowledged", n)
				}
			})
		})
	}
}

func TestOneHangingCartDoesNotStopTheRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c *client
		transport := scripted(func(w http.ResponseWriter, r *http.Request) error {
			c.responses.Add(1) // another cart gets a response
			return hang(w, r)
		})
		c = testClient(transport)
		err := addOne(t.Context(), c.cart())
		if _, recoverable := outcomeOf(result.Add, err); !recoverable {
			t.Errorf("got %v", err)
		}
	})
}

func TestRejectionIsNotRetried(t *testing.T) {
	for _, tt := range []struct {
		name    string
		step    step
		problem string
	}{
		{"problem", respondProblem(422, "line-limit"), "line-limit"},
		{"no problem document", respond(404, "gone fishing"), "status 404"},
		{"broken problem document", respond(400, "{", "Content-Type", "application/problem+json"), "status 400"},
		{"a page with status 200", respond(200, "<html>", "Content-Type", "text/html; charset=utf-8"), "malformed answer"},
		{"redirect", respond(307, "", "Location", "http://b"), "status 307"},
		{"oversized response", respond(200, strings.Repeat(" ", maxResponse+1)), "malformed answer"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			transport := scripted(tt.step)
			c := testClient(transport)
			err := addOne(t.Context(), c.cart())
			var rejected *rejection
			if !errors.As(err, &rejected) || rejected.problem != tt.problem {
				t.Errorf("got %v, want %s", err, tt.problem)
			}
			if len(transport.seen) != 1 || c.stats.rejections[tt.problem] != 1 || c.stats.operations.Load() != 0 {
				t.Errorf("%d attempts, refusals %v", len(transport.seen), c.stats.rejections)
			}
		})
	}
}

func TestMalformedCartIsRejected(t *testing.T) {
	transport := scripted(respond(200, "{"))
	var rejected *rejection
	if _, err := testClient(transport).cart().read(t.Context(), "http://a"); !errors.As(err, &rejected) {
		t.Errorf("got %v", err)
	}
	transport = scripted(respond(201, "{}"))
	if _, err := testClient(transport).create(t.Context(), []string{"http://a"}); !errors.As(err, &rejected) {
		t.Errorf("got %v", err)
	}
}

func TestUnavailableContextIsDropped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		unavailable := respondProblem(503, "context-unavailable", "Retry-After", "1")
		transport := scripted(unavailable, unavailable, unavailable, respond(200, "{}", "Cart-Context", "newer"))
		c := testClient(transport)
		h := c.cart()
		if err := addOne(t.Context(), h); err != nil {
			t.Fatal(err)
		}
		var sent []string
		for _, r := range transport.seen {
			sent = append(sent, r.Header.Get("Cart-Context"))
		}
		if want := []string{"seen", "seen", "seen", ""}; !slices.Equal(sent, want) {
			t.Errorf("sent contexts %q, want %q", sent, want)
		}
		if h.context != "newer" || c.stats.droppedContexts.Load() != 1 {
			t.Errorf("context %q, %d dropped", h.context, c.stats.droppedContexts.Load())
		}
	})
}

func TestWithoutContext(t *testing.T) {
	transport := scripted(
		respond(201, `{"id":"cart","token":"secret"}`, "Cart-Context", "seen"),
		respond(200, "{}", "Cart-Context", "newer"))
	c := testClient(transport)
	c.context = false
	h, err := c.create(t.Context(), c.targets)
	if err != nil {
		t.Fatal(err)
	}
	if err := addOne(t.Context(), h); err != nil {
		t.Fatal(err)
	}
	if _, sent := transport.seen[1].Header["Cart-Context"]; sent {
		t.Error("sent a context")
	}
}

func TestHeader(t *testing.T) {
	var sent []string
	c := testClient(scripted(func(w http.ResponseWriter, r *http.Request) error {
		sent = append(sent, r.Header.Get("Authorization"))
		return respondProblem(http.StatusUnprocessableEntity, "validation-failed")(w, r)
	}))
	c.api.Header = http.Header{"Authorization": {"Bearer key"}}
	_ = addOne(t.Context(), c.cart()) // the rejection is expected
	if len(sent) != 1 || sent[0] != "Bearer key" {
		t.Errorf("%q", sent)
	}
}

func TestAbandonedCarts(t *testing.T) {
	created := respond(201, `{"id":"cart","token":"secret"}`)
	for _, tt := range []struct {
		name string
		step step
		want int64
	}{
		{"response lost", fail(errReset), 1},
		{"timeout", hang, 1},
		{"not durable", respondProblem(503, "not-durable"), 1},
		{"too many requests", respondProblem(429, "rate-limited"), 0},
		{"not connected", fail(errDial), 0},
		{"first attempt succeeds", created, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				transport := scripted(tt.step, created)
				c := testClient(transport)
				h, err := c.create(t.Context(), c.targets)
				if err != nil || h.id != "cart" || h.token != "secret" {
					t.Fatalf("%+v, %v", h, err)
				}
				if got := c.stats.abandonedCarts.Load(); got != tt.want {
					t.Errorf("%d abandoned carts, want %d", got, tt.want)
				}
			})
		})
	}
}

func TestRequestsHopBetweenTargets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		transport := scripted(fail(errReset), respond(200, "{}"))
		h := testClient(transport, "http://a", "http://b", "http://c/base").cart()
		for range 3 {
			if err := addOne(t.Context(), h); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := h.read(t.Context(), "http://b"); err != nil {
			t.Fatal(err)
		}
		var urls []string
		for _, r := range transport.seen {
			urls = append(urls, r.URL.String())
		}
		want := []string{
			"http://a/v1/carts/cart/line-items", "http://b/v1/carts/cart/line-items", // a retry moves to the next target too
			"http://c/base/v1/carts/cart/line-items", "http://a/v1/carts/cart/line-items", "http://b/v1/carts/cart",
		}
		if !slices.Equal(urls, want) {
			t.Errorf("got  %q\nwant %q", urls, want)
		}
	})
}

func TestStopsWhenCanceled(t *testing.T) {
	stop := errors.New("stop")
	for _, tt := range []struct {
		name string
		step step
	}{
		{"in an attempt", hang},
		{"between attempts", respondProblem(503, "not-durable", "Retry-After", "30")},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithCancelCause(t.Context())
				time.AfterFunc(time.Second, func() { cancel(stop) })
				transport := scripted(tt.step)
				c := testClient(transport)
				started := time.Now()
				if err := addOne(ctx, c.cart()); !errors.Is(err, stop) || time.Since(started) != time.Second {
					t.Errorf("got %v after %s", err, time.Since(started))
				}
				if c.stats.unacknowledged.Load() != 0 {
					t.Error("counted as not acknowledged")
				}
			})
		})
	}
}

// A response that breaks off in its body is not an acknowledgement.
func TestTruncatedResponseIsRetried(t *testing.T) {
	var attempts atomic.Int64
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if attempts.Add(1) == 1 {
			w.Header().Set("Content-Length", "100")
			_, _ = io.WriteString(w, "{")
			panic(http.ErrAbortHandler)
		}
		_, _ = io.WriteString(w, "{}")
	}))
	defer s.Close()
	transport := endpoint.Servers{}.Transport(1)
	defer transport.CloseIdleConnections()
	c := testClient(transport, s.URL)
	c.backoff = retry.Backoff{Min: time.Microsecond, Max: time.Microsecond}
	if err := addOne(t.Context(), c.cart()); err != nil || attempts.Load() != 2 || c.stats.retries["connection"] != 1 {
		t.Errorf("%v after %d attempts, retries %v", err, attempts.Load(), c.stats.retries)
	}
}

// balanced is a transport whose hosts can be marked ready. It records the host of each request.
type balanced struct {
	mu    sync.Mutex
	ready []string // host names
	went  []string
}

func (b *balanced) RoundTrip(r *http.Request) (*http.Response, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	w := httptest.NewRecorder()
	switch {
	case r.URL.Path != "/readyz":
		b.went = append(b.went, r.URL.Host)
		_, _ = w.WriteString("{}")
	case !slices.Contains(b.ready, r.URL.Host):
		w.WriteHeader(http.StatusServiceUnavailable)
	}
	return w.Result(), nil
}

func (b *balanced) set(ready ...string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.ready = ready
}

func TestFollowsReadiness(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &balanced{ready: []string{"b"}}
		c := testClient(b, "http://a", "http://b")
		defer c.followReadiness(t.Context())()
		h := c.cart()
		adds := func(n int) {
			t.Helper()
			for range n {
				if err := addOne(t.Context(), h); err != nil {
					t.Fatal(err)
				}
			}
		}
		expect := func(what string, want ...string) {
			t.Helper()
			if !slices.Equal(b.went, want) {
				t.Errorf("%s: requests went to %q, want %q", what, b.went, want)
			}
			b.went = nil
		}
		adds(2)
		expect("one is ready", "b", "b")
		b.set("a")
		synctest.Sleep(time.Second)
		adds(2)
		expect("the other is ready", "a", "a")
		b.set()
		synctest.Sleep(time.Second)
		time.AfterFunc(10*time.Second, func() { b.set("b") })
		began := time.Now()
		adds(1)
		if waited := time.Since(began); waited < 10*time.Second || waited > 11*time.Second {
			t.Errorf("it waited %v until one was ready again", waited)
		}
		expect("none was ready for a while", "b")
		time.AfterFunc(10*time.Second, func() { b.set("a", "b") })
		if _, err := h.read(t.Context(), "http://a"); err != nil {
			t.Fatal(err)
		}
		expect("the requested target was not ready", "a")
		b.set()
		synctest.Sleep(time.Second)
		adds(1)
		if waited := time.Since(began); waited < time.Minute {
			t.Errorf("with none ready it gave up after %v", waited)
		}
	})
}
