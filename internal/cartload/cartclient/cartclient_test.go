package cartclient

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"cartd/internal/base/retry"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// serve runs handler until the test ends, and returns a client and the base URL.
func serve(t *testing.T, handler http.HandlerFunc) (*Client, string) {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return &Client{HTTP: NoRedirects(server.Client().Transport), Timeout: time.Minute, MaxBody: 100}, server.URL
}

var get = Request{Method: http.MethodGet, Path: "/"}

func TestSendSetsHeaders(t *testing.T) {
	c, url := serve(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cart-Context", "newer")
		w.Header().Set("Idempotent-Replayed", "true")
		for _, name := range []string{"Authorization", "Content-Type", "Cart-Token", "Cart-Context", "Idempotency-Key", "Cart-Durability"} {
			_, _ = fmt.Fprint(w, r.Header[name])
		}
		_, _ = io.Copy(w, r.Body)
	})
	c.Header = http.Header{"Authorization": {"a"}}
	for want, req := range map[string]Request{
		"[a][][][][][]":                       get,
		"[a][application/json][t][c][k][d]{}": {Method: http.MethodPost, Body: "{}", Token: "t", Context: "c", Key: "k", Durability: "d"},
		"":                                    {Method: http.MethodGet, DiscardBody: true},
	} {
		resp := c.Send(t.Context(), url, req)
		if resp.Err != nil || !resp.Success() || string(resp.Body) != want || resp.Context() != "newer" || !resp.Replayed() {
			t.Errorf("got %+v with body %q, want body %q", resp, resp.Body, want)
		}
	}
}

// The server aborts the second request, which arrives on a reused connection.
func TestSendResendsOnlyIfAllowed(t *testing.T) {
	for allow, want := range map[bool]int64{false: 2, true: 3} {
		var arrived atomic.Int64
		c, url := serve(t, func(http.ResponseWriter, *http.Request) {
			if arrived.Add(1) == 2 {
				panic(http.ErrAbortHandler)
			}
		})
		c.AllowResend = allow
		c.Send(t.Context(), url, get)
		if resp := c.Send(t.Context(), url, get); (resp.Err == nil) != allow || arrived.Load() != want {
			t.Errorf("AllowResend %t: got error %v and %d requests, want %d requests", allow, resp.Err, arrived.Load(), want)
		}
	}
}

func TestSendClassifiesFailures(t *testing.T) {
	c, url := serve(t, func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/hang":
			<-r.Context().Done()
		case "/truncated":
			w.Header().Set("Content-Length", "10")
		case "/large":
			_, _ = fmt.Fprint(w, strings.Repeat("x", 101))
		case "/redirect":
			http.Redirect(w, r, "/large", http.StatusFound)
		case "/problem":
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(http.StatusServiceUnavailable)
			_, _ = fmt.Fprint(w, `{"type":"/problems/not-durable","detail":"why"}`)
		}
	})
	send := func(url, path string) Response {
		return c.Send(t.Context(), url, Request{Method: http.MethodGet, Path: path, DiscardBody: true})
	}
	if r := send(url, "/truncated"); r.Err == nil || r.Failure() != NoResponse || r.Status != http.StatusOK || r.DialFailed() {
		t.Errorf("truncated body: got %+v", r)
	}
	if r := send(url, "/large"); !errors.Is(r.Err, ErrTooLarge) {
		t.Errorf("large body: got %v, want %v", r.Err, ErrTooLarge)
	}
	if r := send(url, "/redirect"); r.Status != http.StatusFound || !r.IsHTML() {
		t.Errorf("redirect: got %+v, want it not followed", r)
	}
	r := send(url, "/problem")
	if name, detail := ParseProblem(r.Header, r.Body); name != "not-durable" || detail != "why" || r.Success() {
		t.Errorf("problem: got %q, %q from %+v", name, detail, r)
	}
	if r := send(":", "/"); !errors.Is(r.Err, ErrInvalidRequest) {
		t.Errorf("invalid URL: got %v, want %v", r.Err, ErrInvalidRequest)
	}
	closed := httptest.NewServer(nil)
	closed.Close()
	if r := send(closed.URL, "/"); r.Failure() != ConnectionRefused || r.Connected || !r.DialFailed() || ErrorClass(r.Err) != "connection" {
		t.Errorf("closed port: got %+v", r)
	}
	c.Timeout = 20 * time.Millisecond
	if r := send(url, "/hang"); r.Failure() != TimedOut || ErrorClass(r.Err) != TimedOut {
		t.Errorf("hanging server: got %+v", r)
	}
	if got := (Response{Err: io.EOF}).Failure(); got != NoConnection {
		t.Errorf("error before connecting: got %q, want %q", got, NoConnection)
	}
}

func TestRetryAfter(t *testing.T) {
	for value, want := range map[string]time.Duration{
		"": 0, "soon": 0, "-1": 0, "7": 7 * time.Second,
		"Sat, 01 Jan 2000 00:00:20 GMT": 20 * time.Second, "Fri, 31 Dec 1999 00:00:00 GMT": 0,
	} {
		r := Response{Header: http.Header{"Retry-After": {value}, "Date": {"Sat, 01 Jan 2000 00:00:00 GMT"}}}
		if got := r.RetryAfter(); got != want {
			t.Errorf("Retry-After %q: got %v, want %v", value, got, want)
		}
	}
}

func TestPolicy(t *testing.T) {
	const s = time.Second
	for _, tt := range []struct {
		name     string
		decision Decision
		cancelAt time.Duration
		want     error
		wantLeft []time.Duration // at each attempt
	}{
		{"no retry", Decision{}, time.Hour, nil, []time.Duration{10 * s}},
		{"last delay is shortened", Decision{Retry: true}, time.Hour, ErrGaveUp, []time.Duration{10 * s, 6 * s, 2 * s, 0}},
		{"Retry-After extends the delay", Decision{Retry: true, After: 7 * s}, time.Hour, ErrGaveUp, []time.Duration{10 * s, 3 * s}},
		{"canceled", Decision{Retry: true}, 5 * s, context.DeadlineExceeded, []time.Duration{10 * s, 6 * s}},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), tt.cancelAt)
			defer cancel()
			var got []time.Duration
			err := Policy{For: 10 * s, Delay: func() time.Duration { return 4 * s }}.Do(ctx, func(left time.Duration) Decision {
				got = append(got, left)
				return tt.decision
			})
			if !errors.Is(err, tt.want) || !slices.Equal(got, tt.wantLeft) {
				t.Errorf("%s: got %v with time left %v, want %v with %v", tt.name, err, got, tt.want, tt.wantLeft)
			}
		})
	}
}

func TestJitteredBackoff(t *testing.T) {
	b := retry.Backoff{Min: 20 * time.Millisecond, Max: time.Second}
	for attempt, limit := range append([]time.Duration{20, 40, 80, 160, 320, 640}, slices.Repeat([]time.Duration{1000}, 100)...) {
		limit *= time.Millisecond
		next := b.Next()
		for range 100 {
			if d := Jitter(next); d < limit/2 || d > limit {
				t.Fatalf("attempt %d: got %s, want %s to %s", attempt, d, limit/2, limit)
			}
		}
	}
}
