package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"
)

// attempt records one request that the server received.
type attempt struct {
	at          time.Duration // since the first attempt
	key, body   string
	token, seen string
}

// reply is a scripted response. A zero status simulates a connection error.
type reply struct {
	status int
	body   string
	header http.Header
}

// scriptedServer returns its replies in order, and then repeats the last one.
type scriptedServer struct {
	list  []reply
	got   []attempt
	began time.Time
}

func (a *scriptedServer) Do(r *http.Request) (*http.Response, error) {
	if a.got == nil {
		a.began = time.Now()
	}
	var body []byte
	if r.Body != nil {
		body, _ = io.ReadAll(r.Body)
	}
	h := r.Header
	a.got = append(a.got, attempt{time.Since(a.began), h.Get("Idempotency-Key"), string(body), h.Get("Cart-Token"), h.Get("Cart-Context")})
	next := a.list[min(len(a.got), len(a.list))-1]
	if next.status == 0 {
		return nil, errors.New("the connection is gone")
	}
	return &http.Response{
		StatusCode: next.status, Status: http.StatusText(next.status), Header: next.header, Body: io.NopCloser(strings.NewReader(next.body)),
	}, nil
}

func header(name, value string) http.Header { return http.Header{name: {value}} }

func TestSessionRetries(t *testing.T) {
	const notDurable = `{"type":"/problems/not-durable","detail":"Not now.","status":503}`
	later := func(seconds string) reply { return reply{503, notDurable, header("Retry-After", seconds)} }
	ok := reply{200, `{"id":"x"}`, header("Cart-Context", "seen")}
	for _, test := range []struct {
		name     string
		answers  []reply
		attempts int
		waited   time.Duration // minimum time until the last attempt
		err      string
	}{
		{"first attempt succeeds", []reply{ok}, 1, 0, ""},
		{"after a lost connection", []reply{{}, ok}, 2, 0, ""},
		{"honors Retry-After", []reply{later("3"), ok}, 2, 3 * time.Second, ""},
		{"after a 502 from a gateway", []reply{{502, "<html>", nil}, ok}, 2, 0, ""},
		{"no retry after a 422", []reply{{422, `{"type":"/problems/line-limit","detail":"Full."}`, nil}, ok}, 1, 0, "cartd: line-limit: Full."},
		{"no retry after a 500", []reply{{500, `{"type":"/problems/internal-error","detail":"Ouch."}`, nil}, ok}, 1, 0, "cartd: internal-error: Ouch."},
		{"no retry if Retry-After is too long", []reply{later("3600"), ok}, 1, 0, "cartd: not-durable: Not now."},
		{"until the retry timeout", []reply{later("3")}, 4, 9 * time.Second, "cartd: not-durable: Not now."},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server := &scriptedServer{list: test.answers}
				session := &Session{HTTP: server, Token: "token", Context: "before"}
				carts, err := NewClientWithResponses("http://cartd.example", WithHTTPClient(session))
				if err != nil {
					t.Fatal(err)
				}
				_, err = carts.AddLineItemWithResponse(t.Context(), "x", LineItemAdd{SKU: "A"})
				if err == nil && test.err != "" || err != nil && err.Error() != test.err {
					t.Errorf("got error %v, want %s", err, test.err)
				}
				if len(server.got) != test.attempts {
					t.Fatalf("got %d attempts, want %d", len(server.got), test.attempts)
				}
				if last := server.got[len(server.got)-1]; last.at < test.waited || last.at > test.waited+2*time.Second {
					t.Errorf("last attempt after %v, want %v", last.at, test.waited)
				}
				first := server.got[0]
				for _, a := range server.got {
					a.at = first.at
					if a != first || a.key == "" || a.body != `{"sku":"A"}` || a.token != "token" || a.seen != "before" {
						t.Errorf("got attempt %+v, want the original request %+v", a, first)
					}
				}
				if want := map[bool]string{true: "seen", false: "before"}[test.err == ""]; session.Context != want {
					t.Errorf("session context is %q, want %q", session.Context, want)
				}
			})
		})
	}
}

// Clients that an overloaded node refuses together retry apart, never early, and with their cart's credentials.
func TestSessionUnderOverload(t *testing.T) {
	refusal := reply{503, `{"type":"/problems/overloaded","detail":"Busy."}`, header("Retry-After", "1")}
	synctest.Test(t, func(t *testing.T) {
		var firstRetries []time.Duration
		for range 100 {
			server := &scriptedServer{list: []reply{refusal}}
			session := &Session{HTTP: server, Token: "token", Context: "before"}
			carts := &Client{Server: "http://cartd.example/", Client: session}
			_, err := (&ClientWithResponses{carts}).AddLineItemWithResponse(t.Context(), "x", LineItemAdd{SKU: "A"})
			if ProblemTypeOf(err) != ProblemOverloaded || session.Token != "token" || session.Context != "before" {
				t.Fatalf("got error %v and session %+v, want the refusal and an unchanged session", err, session)
			}
			for i, retry := range server.got[1:] {
				if pause := retry.at - server.got[i].at; pause < time.Second {
					t.Fatalf("retried after %v, want at least 1s", pause)
				}
			}
			firstRetries = append(firstRetries, server.got[1].at)
		}
		if spread := slices.Max(firstRetries) - slices.Min(firstRetries); spread < time.Second/2 {
			t.Errorf("the first retries are within %v, want them spread over about 1s", spread)
		}
	})
}

// A session tracks the cart that it created, and each write gets its own idempotency key.
func TestSessionTracksCreatedCart(t *testing.T) {
	server := &scriptedServer{list: []reply{
		{201, `{"id":"x","token":"new"}`, header("Cart-Context", "1")}, {200, `{}`, header("Cart-Context", "2")}, {200, `{}`, nil},
	}}
	session := &Session{HTTP: server, Token: "old", Context: "old"}
	carts, err := NewClient("http://cartd.example", WithHTTPClient(session))
	if err != nil {
		t.Fatal(err)
	}
	for _, call := range []func() (*http.Response, error){
		func() (*http.Response, error) { return carts.CreateCart(t.Context(), CartCreate{Currency: "EUR"}) },
		func() (*http.Response, error) { return carts.ClearLineItems(t.Context(), "x") },
		func() (*http.Response, error) {
			return carts.ClearLineItems(t.Context(), "x", Header("Idempotency-Key", "mine"))
		},
		func() (*http.Response, error) { return carts.GetCart(t.Context(), "x") },
	} {
		response, err := call()
		if err != nil {
			t.Fatal(err)
		}
		response.Body.Close()
	}
	got := server.got
	if got[0].token+got[0].seen+got[0].key != "" || got[1].token != "new" || got[1].seen != "1" || got[3].seen != "2" {
		t.Errorf("%+v", got)
	}
	if got[1].key == "" || got[2].key != "mine" || got[3].key != "" {
		t.Errorf("unexpected idempotency keys: %+v", got)
	}
}

// page is the error page of a load balancer that cannot reach a node.
const page = "<html>\r\n<head><title>502 Bad Gateway</title></head>\r\n</html>\r\n"

// A session retries load balancer errors until the request's deadline.
func TestSessionRetriesLoadBalancerErrors(t *testing.T) {
	const minute = time.Minute
	now := func() time.Time { return time.Now().UTC() }
	date := func(at time.Time) string { return at.Format(http.TimeFormat) }
	for _, test := range []struct {
		name        string
		status      int
		header      func() http.Header
		back        time.Duration // time until a node is reachable again
		least, most time.Duration // bounds on the duration of the call
		err         string        // substring of the expected error
	}{
		{"502", 502, nil, 30 * time.Second, 30 * time.Second, 32 * time.Second, ""},
		{"503", 503, nil, 30 * time.Second, 30 * time.Second, 32 * time.Second, ""},
		{"504", 504, nil, 30 * time.Second, 30 * time.Second, 32 * time.Second, ""},
		{"522", 522, nil, 30 * time.Second, 30 * time.Second, 32 * time.Second, ""},
		{"429", 429, nil, 30 * time.Second, 30 * time.Second, 32 * time.Second, ""},
		{"until the deadline", 503, nil, time.Hour, minute, minute, `503 Service Unavailable: not a cartd response: "<html> <head>`},
		{"Retry-After in seconds", 503, func() http.Header { return header("Retry-After", "20") }, 0, 20 * time.Second, 21 * time.Second, ""},
		{"Retry-After as a date", 503, func() http.Header { return header("Retry-After", date(now().Add(20*time.Second))) }, 0, 20 * time.Second, 21 * time.Second, ""},
		{"date from a slow clock", 503, func() http.Header {
			behind := now().Add(-time.Hour)
			return http.Header{"Retry-After": {date(behind.Add(20 * time.Second))}, "Date": {date(behind)}}
		}, 0, 20 * time.Second, 21 * time.Second, ""},
		{"date from a fast clock", 503, func() http.Header {
			ahead := now().Add(time.Hour)
			return http.Header{"Retry-After": {date(ahead.Add(20 * time.Second))}, "Date": {date(ahead)}}
		}, 0, 20 * time.Second, 21 * time.Second, ""},
		{"date in the past", 503, func() http.Header { return header("Retry-After", date(now().Add(-time.Hour))) }, 5 * time.Second, 5 * time.Second, 7 * time.Second, ""},
		{"invalid Retry-After", 503, func() http.Header { return header("Retry-After", "soon") }, 5 * time.Second, 5 * time.Second, 7 * time.Second, ""},
		{"seconds beyond the deadline", 503, func() http.Header { return header("Retry-After", "61") }, 0, 0, 0, "503 Service Unavailable"},
		{"date beyond the deadline", 503, func() http.Header { return header("Retry-After", date(now().AddDate(80, 0, 0))) }, 0, 0, 0, "503 Service Unavailable"},
		{"seconds overflow", 503, func() http.Header { return header("Retry-After", "99999999999999999999") }, 0, 0, 0, "503 Service Unavailable"},
		{"server error", 500, nil, 0, 0, 0, "500 Internal Server Error: not a cartd response"},
		{"no route", 404, nil, 0, 0, 0, "404 Not Found: not a cartd response"},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began, attempts, keys := time.Now(), 0, make(map[string]bool)
				session := &Session{HTTP: doer(func(r *http.Request) (*http.Response, error) {
					keys[r.Header.Get("Idempotency-Key")] = true
					attempts++
					if attempts > 1 && time.Since(began) >= test.back {
						return respond(r, http.StatusOK, "application/json", `{"total_quantity":1}`), nil
					}
					response := respond(r, test.status, "text/html", page)
					if test.header != nil {
						maps.Copy(response.Header, test.header())
					}
					return response, nil
				})}
				carts, err := NewClientWithResponses("http://cartd.example", WithHTTPClient(session))
				if err != nil {
					t.Fatal(err)
				}
				ctx, cancel := context.WithTimeout(t.Context(), minute)
				defer cancel()
				added, err := carts.AddLineItemWithResponse(ctx, "x", LineItemAdd{SKU: "A"})
				switch {
				case test.err == "" && (err != nil || added.JSON200.TotalQuantity != 1):
					t.Errorf("%+v, %v", added, err)
				case test.err != "" && (err == nil || !strings.Contains(err.Error(), test.err) || strings.ContainsAny(err.Error(), "\r\n")):
					t.Errorf("got error %v, want %s", err, test.err)
				}
				if took := time.Since(began); took < test.least || took > test.most {
					t.Errorf("unexpected duration %v", took)
				}
				if most := 8 + int(test.most/(maxBackoff/2)); attempts > most || len(keys) != 1 {
					t.Errorf("got %d attempts with %d keys, want backoff and one key", attempts, len(keys))
				}
			})
		})
	}
}

// doer adapts a function to HttpRequestDoer.
type doer func(*http.Request) (*http.Response, error)

func (d doer) Do(r *http.Request) (*http.Response, error) { return d(r) }

func respond(r *http.Request, status int, kind, body string) *http.Response {
	return &http.Response{
		StatusCode: status, Status: fmt.Sprint(status, " ", http.StatusText(status)), Header: header("Content-Type", kind),
		Body: io.NopCloser(strings.NewReader(body)), Request: r,
	}
}

// A response that does not come from cartd is an error, whatever its status, and is never mistaken for a missing cart.
func TestSessionRejectsForeignResponses(t *testing.T) {
	for _, test := range []struct {
		name         string
		status       int
		header, body string
		err          string
	}{
		{"HTML page", 200, "text/html", page, `200 OK: not a cartd response: "<html> <head><title>`},
		{"HTML page with 201", 201, "text/html", page, `201 Created: not a cartd response`},
		{"nothing", 200, "text/plain", "", `200 OK: not a cartd response: ""`},
		{"another service", 201, "application/json", `{"ok":true}`, "has no token"},
		{"unfollowed redirect", 302, "text/html", page, "302 Found: not a cartd response"},
		{"foreign problem type", 403, "application/problem+json", `{"type":"about:blank","detail":"No."}`, "403 Forbidden: not a cartd response"},
	} {
		t.Run(test.name, func(t *testing.T) {
			balancer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("Content-Type", test.header)
				w.WriteHeader(test.status)
				_, _ = io.WriteString(w, test.body)
			}))
			defer balancer.Close()
			session := &Session{Token: "mine"}
			carts, err := NewClientWithResponses(balancer.URL, WithHTTPClient(session))
			if err != nil {
				t.Fatal(err)
			}
			created, err := carts.CreateCartWithResponse(t.Context(), CartCreate{Currency: "EUR"})
			if err == nil || !strings.Contains(err.Error(), test.err) || strings.Contains(err.Error(), "\n") {
				t.Errorf("%+v, %v", created, err)
			}
			if session.Token != "mine" {
				t.Errorf("session token changed to %q", session.Token)
			}
		})
	}
}

// A redirect that turns a write into a GET is reported as an error.
func TestSessionRedirected(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(w, `{"id":"x"}`)
	}))
	defer node.Close()
	balancer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, node.URL+r.URL.Path, http.StatusMovedPermanently) // like a proxy that redirects to HTTPS
	}))
	defer balancer.Close()
	carts, err := NewClientWithResponses(balancer.URL, WithHTTPClient(new(Session)))
	if err != nil {
		t.Fatal(err)
	}
	if got, err := carts.GetCartWithResponse(t.Context(), "x"); err != nil || got.JSON200.ID != "x" {
		t.Errorf("redirected read: %+v, %v", got, err)
	}
	want := "DELETE " + balancer.URL + "/v1/carts/x was redirected to " + node.URL + "/v1/carts/x as a GET and was not executed"
	if _, err := carts.EraseCartWithResponse(t.Context(), "x"); err == nil || err.Error() != want {
		t.Errorf("redirected erasure: unexpected error %v", err)
	}
}

// A 404 for an erasure counts as success only if an earlier attempt may have erased the cart.
func TestSessionErasesOnce(t *testing.T) {
	problem := func(status int, name string) reply {
		return reply{status, `{"type":"/problems/` + name + `","detail":"So."}`, header("Retry-After", "1")}
	}
	gone := reply{404, `{"type":"/problems/cart-not-found","detail":"So."}`, nil}
	for _, test := range []struct {
		name   string
		before reply
		erased bool
	}{
		{"response lost", reply{}, true},
		{"gateway timeout", reply{504, page, nil}, true},
		{"not durable", problem(503, "not-durable"), true},
		{"not processed", problem(503, "overloaded"), false},
		{"cart never existed", gone, false},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				carts, err := NewClientWithResponses("http://cartd.example", WithHTTPClient(&Session{HTTP: &scriptedServer{list: []reply{test.before, gone}}}))
				if err != nil {
					t.Fatal(err)
				}
				erased, err := carts.EraseCartWithResponse(t.Context(), "x")
				if done := err == nil && erased.StatusCode() == http.StatusNoContent; done != test.erased {
					t.Errorf("%+v, %v", erased, err)
				}
				if _, err := carts.ClearLineItemsWithResponse(t.Context(), "x"); ProblemTypeOf(err) != ProblemCartNotFound {
					t.Errorf("clearing a missing cart: got %v, want cart-not-found", err)
				}
			})
		})
	}
}

// A truncated or stalled response is retried. A slow response that keeps making progress is not.
func TestSessionBrokenConnections(t *testing.T) {
	const whole = `{"total_quantity":1}`
	for _, test := range []struct {
		name  string
		first func(ctx context.Context) (io.Reader, error)
		took  time.Duration // excluding backoff
		more  int           // expected number of retries
	}{
		{"truncated response", func(context.Context) (io.Reader, error) {
			return io.MultiReader(strings.NewReader(`{"tot`), iotest.ErrReader(io.ErrUnexpectedEOF)), nil
		}, 0, 1},
		{"no response", func(ctx context.Context) (io.Reader, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		}, idleTimeout, 1},
		{"stalled response", func(ctx context.Context) (io.Reader, error) {
			return io.MultiReader(strings.NewReader(`{"tot`), reader(func([]byte) (int, error) {
				<-ctx.Done()
				return 0, ctx.Err()
			})), nil
		}, idleTimeout, 1},
		{"slow response", func(context.Context) (io.Reader, error) {
			text := strings.NewReader(whole)
			return reader(func(b []byte) (int, error) {
				time.Sleep(idleTimeout - 1)
				return text.Read(b[:1])
			}), nil
		}, time.Duration(len(whole)+1) * (idleTimeout - 1), 0},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				attempts := 0
				session := &Session{Patience: time.Hour, HTTP: doer(func(r *http.Request) (*http.Response, error) {
					response := respond(r, http.StatusOK, "application/json", whole)
					attempts++
					if attempts == 1 {
						body, err := test.first(r.Context())
						if err != nil {
							return nil, err
						}
						response.Body = io.NopCloser(body)
					}
					return response, nil
				})}
				carts, err := NewClientWithResponses("http://cartd.example", WithHTTPClient(session))
				if err != nil {
					t.Fatal(err)
				}
				began := time.Now()
				added, err := carts.AddLineItemWithResponse(t.Context(), "x", LineItemAdd{SKU: "A"})
				if err != nil || added.JSON200.TotalQuantity != 1 || attempts != 1+test.more {
					t.Errorf("%+v, %v after %d attempts", added, err, attempts)
				}
				if took := time.Since(began); took < test.took || took > test.took+time.Second {
					t.Errorf("took %v, want %v", took, test.took)
				}
			})
		})
	}
}

type reader func([]byte) (int, error)

func (r reader) Read(b []byte) (int, error) { return r(b) }

// The idle timeout does not apply to an event stream, which ends only when its body is closed.
func TestSessionKeepsIdleStreamsOpen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var of context.Context
		session := &Session{HTTP: doer(func(r *http.Request) (*http.Response, error) {
			of = r.Context()
			return respond(r, http.StatusOK, "text/event-stream", ": here\n"), nil
		})}
		carts, err := NewClient("http://cartd.example", WithHTTPClient(session))
		if err != nil {
			t.Fatal(err)
		}
		events, err := carts.FollowCart(t.Context(), "x")
		if err != nil {
			t.Fatal(err)
		}
		synctest.Sleep(time.Hour)
		if of.Err() != nil {
			t.Error("the idle stream was canceled")
		}
		events.Body.Close()
		if of.Err() == nil {
			t.Error("closing the stream did not cancel its request")
		}
	})
}

// If a retry cannot succeed, the session returns the error immediately.
func TestSessionSendsOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := &scriptedServer{list: []reply{{503, page, nil}}}
		carts, err := NewClient("http://cartd.example", WithHTTPClient(&Session{HTTP: server}))
		if err != nil {
			t.Fatal(err)
		}
		once := io.MultiReader(strings.NewReader(`{"sku":"A"}`)) // net/http cannot rewind this reader
		response, err := carts.AddLineItemWithBody(t.Context(), "x", "application/json", once)
		if err == nil {
			response.Body.Close()
		}
		if err == nil || len(server.got) != 1 || time.Since(server.began) > 0 {
			t.Errorf("%v after %d attempts and %v", err, len(server.got), time.Since(server.began))
		}
	})

	untrusted := httptest.NewTLSServer(http.NotFoundHandler())
	defer untrusted.Close()
	untrusted.Config.ErrorLog = log.New(io.Discard, "", 0)
	attempts := 0
	carts, err := NewClient(untrusted.URL, WithHTTPClient(&Session{HTTP: doer(func(r *http.Request) (*http.Response, error) {
		attempts++
		return http.DefaultClient.Do(r)
	})}))
	if err != nil {
		t.Fatal(err)
	}
	response, err := carts.GetCart(t.Context(), "x")
	if err == nil {
		response.Body.Close()
	}
	if err == nil || attempts != 1 {
		t.Errorf("untrusted certificate: got %v after %d attempts, want an error after one", err, attempts)
	}
}

// When the deadline expires, the error also includes the failure of the previous attempt.
func TestSessionReportsPreviousError(t *testing.T) {
	for _, test := range []struct {
		name string
		last func(ctx context.Context) error
	}{
		{"during an attempt", func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }},
		{"between attempts", func(context.Context) error { return errors.New("reset") }},
	} {
		synctest.Test(t, func(t *testing.T) {
			attempts := 0
			session := &Session{HTTP: doer(func(r *http.Request) (*http.Response, error) {
				attempts++
				if attempts < 3 {
					return respond(r, http.StatusServiceUnavailable, "application/problem+json", `{"type":"/problems/not-durable","detail":"Not now."}`), nil
				}
				return nil, test.last(r.Context())
			})}
			carts, err := NewClient("http://cartd.example", WithHTTPClient(session))
			if err != nil {
				t.Fatal(err)
			}
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			defer cancel()
			response, err := carts.GetCart(ctx, "x")
			if err == nil {
				response.Body.Close()
			}
			if !errors.Is(err, context.DeadlineExceeded) || test.name == "during an attempt" && ProblemTypeOf(err) != ProblemNotDurable || strings.Contains(fmt.Sprint(err), "\n") {
				t.Errorf("%s: %v", test.name, err)
			}
		})
	}
}

// Retries stop when the request's context is done.
func TestSessionEndsWithTheRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := &scriptedServer{list: []reply{{}}}
		carts, err := NewClient("http://cartd.example", WithHTTPClient(&Session{HTTP: server, Patience: time.Hour}))
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		began := time.Now()
		if response, err := carts.GetCart(ctx, "x"); err == nil {
			response.Body.Close()
			t.Error("got a response, want an error")
		}
		if took := time.Since(began); took != time.Minute {
			t.Errorf("took %v, want 1m", took)
		}
	})
}

func TestSessionDropsStaleContext(t *testing.T) {
	session := &Session{HTTP: &scriptedServer{list: []reply{{200, `{"id":"x"}`, header("Etag", `"x"`)}}}, Token: "token", Context: "before"}
	carts, err := NewClientWithResponses("http://cartd.example", WithHTTPClient(session))
	if err != nil {
		t.Fatal(err)
	}
	if _, err = carts.AddLineItemWithResponse(t.Context(), "x", LineItemAdd{SKU: "A"}); err != nil || session.Context != "" {
		t.Errorf("got context %q and error %v, want neither", session.Context, err)
	}
}

// A node may wait for the shop for longer than idleTimeout. Repeating the request would only call the shop again.
func TestSessionWaitsForTheShop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		session := &Session{HTTP: doer(func(r *http.Request) (*http.Response, error) {
			time.Sleep(25 * time.Second)
			if err := r.Context().Err(); err != nil {
				return nil, err
			}
			return respond(r, http.StatusOK, "application/json", `{}`), nil
		})}
		carts, err := NewClientWithResponses("http://cartd.example", WithHTTPClient(session))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := carts.QuoteCartWithResponse(t.Context(), "x"); err != nil {
			t.Error(err)
		}
		if _, err := carts.OpenCheckoutWithResponse(t.Context(), "x", ExpectTotal(Money{Amount: 1, Currency: "EUR"})); err != nil {
			t.Error(err)
		}
		if _, err := carts.PayCheckoutWithResponse(t.Context(), "x", CheckoutPay{}); err != nil {
			t.Error(err)
		}
		if _, err := carts.SettleCheckoutWithResponse(t.Context(), "x"); err != nil {
			t.Error(err)
		}
	})
}

// Each repeat would use up one of the checkout's attempts while the shop cannot create payments.
func TestSessionDoesNotRepeatAFailedPay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		problems := []string{"overloaded", "checkout-unavailable", "checkout-unavailable"}
		sent := 0
		session := &Session{HTTP: doer(func(r *http.Request) (*http.Response, error) {
			body := `{"type":"/problems/` + problems[min(sent, len(problems)-1)] + `","status":503}`
			sent++
			response := respond(r, http.StatusServiceUnavailable, "application/problem+json", body)
			response.Header.Set("Retry-After", "1")
			return response, nil
		})}
		carts, err := NewClientWithResponses("http://cartd.example", WithHTTPClient(session))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := carts.PayCheckoutWithResponse(t.Context(), "x", CheckoutPay{}); err == nil || sent != 2 {
			t.Errorf("got %v after %d requests, want an error after 2", err, sent)
		}
	})
}
