package backend

import (
	"compress/gzip"
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"cartd/api"
	"cartd/cart"
	"cartd/cart/quote"
	"cartd/cart/rules"
)

// caller makes one call to an endpoint, and returns the endpoint's statistics afterward.
type caller func(context.Context) (Stats, error)

// bothEndpoints runs test once for each endpoint, with a shop that gives a valid response.
func bothEndpoints(t *testing.T, test func(t *testing.T, s *fakeShop, connect func(Options) caller)) {
	for name, connect := range map[string]func(*testing.T, Options) caller{
		"catalog": func(t *testing.T, o Options) caller {
			c := NewCatalog(o)
			t.Cleanup(c.Close)
			return func(ctx context.Context) (Stats, error) {
				_, err := c.Fetch(ctx, "EUR", []rules.Item{item("MUG", "engraving", private)})
				synctest.Wait()
				if _, freshness := c.Cached("EUR", item("MUG", "engraving", private)); err != nil && freshness != cart.Missing {
					t.Errorf("the result of a failed request was cached")
				}
				return c.Stats().Stats, err
			}
		},
		"quote": func(t *testing.T, o Options) caller {
			q := NewQuotes(o, api.CartJSON)
			t.Cleanup(q.Close)
			return func(ctx context.Context) (Stats, error) {
				_, err := q.Quote(ctx, quote.Display, mugCart(t))
				return q.Stats(), err
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				test(t, newShop(t, respond(validForBoth)), func(o Options) caller { return connect(t, o) })
			})
		})
	}
}

const validForBoth = `{"items":[],"adjustments":[],"ttl":0}`

func TestRequestsAreSignedWithCurrentSecrets(t *testing.T) {
	bothEndpoints(t, func(t *testing.T, s *fakeShop, connect func(Options) caller) {
		old, fresh := testSecret, []byte("the secret that replaces the first")
		s.use(func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			if verifier, _ := standardwebhooks.NewWebhookRaw(fresh); verifier.Verify(body, r.Header) != nil {
				w.WriteHeader(http.StatusUnauthorized)
			}
			_, _ = io.WriteString(w, validForBoth)
		})
		secrets, o := [][]byte{old}, s.options()
		o.Secrets = func() [][]byte { return secrets }
		call := connect(o)
		if _, err := call(t.Context()); !hasCause(err, Status) || !strings.Contains(err.Error(), "--webhook-secret-file") {
			t.Errorf("with the wrong secret: got %v", err)
		}
		for _, secrets = range [][][]byte{{old, fresh}, {fresh, old}, {fresh}} {
			if _, err := call(t.Context()); err != nil {
				t.Errorf("with %q: %v", secrets, err)
			}
		}
	})
}

func flood(w io.Writer) {
	for spaces := strings.Repeat(" ", 64<<10); ; {
		if _, err := io.WriteString(w, spaces); err != nil {
			return
		}
	}
}

func TestBadResponses(t *testing.T) {
	for name, test := range map[string]struct {
		handler http.HandlerFunc
		cause   Cause
		says    string
	}{
		"hangs": {hang, Timeout, "no complete response within 2s"},
		"trickles": {func(w http.ResponseWriter, r *http.Request) {
			for r.Context().Err() == nil {
				_, _ = io.WriteString(w, " ")
				_ = http.NewResponseController(w).Flush()
				time.Sleep(300 * time.Millisecond)
			}
		}, Timeout, "no complete response within 2s"},
		"disconnects": {func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }, Connection, "the connection failed"},
		"cut off": {func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Length", "1000")
			_, _ = io.WriteString(w, validForBoth)
		}, Connection, "unexpected EOF"},
		"redirects": {http.RedirectHandler("/login?next="+private, http.StatusTemporaryRedirect).ServeHTTP, Redirect, "redirects with status 307"},
		"fails":     {func(w http.ResponseWriter, _ *http.Request) { http.Error(w, private, http.StatusBadGateway) }, Status, "status 502"},
		"endless":   {func(w http.ResponseWriter, _ *http.Request) { flood(w) }, TooLarge, "larger than 1 MiB"},
		"compressed": {func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Encoding", "gzip")
			z := gzip.NewWriter(w)
			_, _ = io.WriteString(z, strings.Repeat(" ", 2*maxBody)+validForBoth)
			_ = z.Close()
		}, TooLarge, "larger than 1 MiB"},
		"HTML":             {respond("\n<!doctype html><p>" + private), Invalid, "HTML"},
		"empty":            {respond(""), Invalid, "empty"},
		"null":             {respond("null"), Invalid, "not a JSON object"},
		"trailing text":    {respond(validForBoth + "Notice: " + private), Invalid, "not valid JSON"},
		"error object":     {respond(`{"error":"` + private + `"}`), Invalid, "empty"},
		"another currency": {respond(`{"items":[],"adjustments":[],"currency":"US\nD"}`), Invalid, "but the request is in EUR"},
		"float": {
			respond(`{"items":[{"sku":"MUG","unit_price":14.00}],"adjustments":[{"type":"fee","label":"Fee","amount":14.00}]}`),
			Invalid, "minor units: 1400 for 14.00); found number 14.00",
		},
		"string": {
			respond(`{"items":[{"sku":"MUG","unit_price":"1400"}],"adjustments":[{"type":"fee","label":"Fee","amount":"1400"}]}`),
			Invalid, "found string",
		},
	} {
		t.Run(name, func(t *testing.T) {
			bothEndpoints(t, func(t *testing.T, s *fakeShop, connect func(Options) caller) {
				s.use(test.handler)
				stats, err := connect(s.options())(t.Context())
				if !hasCause(err, test.cause) || !strings.Contains(err.Error(), test.says) {
					t.Fatalf("got %v, want a %v error with %q", err, test.cause, test.says)
				}
				if stats.Errors[test.cause.String()] != 1 || stats.Latencies.Count != 1 || stats.FailingSince.IsZero() {
					t.Errorf("got %+v, want one failed request", stats)
				}
				log := s.logged()
				if !strings.Contains(log, `"cause":"`+test.cause.String()) || !strings.Contains(log, test.says) || strings.Contains(log+err.Error(), private) {
					t.Errorf("want a log with the cause and without private data, got %s", log)
				}
				s.wantRequests(1)
			})
		})
	}
}

func TestFailuresAreLoggedSparingly(t *testing.T) {
	bothEndpoints(t, func(t *testing.T, s *fakeShop, connect func(Options) caller) {
		s.use(respond("<html>"))
		call := connect(s.options())
		for range 15 {
			_, _ = call(t.Context())
			synctest.Sleep(time.Second)
		}
		s.use(respond(validForBoth))
		_, _ = call(t.Context())
		stats, err := call(t.Context())
		log := s.logged()
		if strings.Count(log, "\n") != 3 || !strings.Contains(log, `"count":10`) || !strings.Contains(log, "succeeded again") {
			t.Errorf("want two failures and one recovery, got\n%s", log)
		}
		if err != nil || !stats.FailingSince.IsZero() || stats.Errors["invalid"] != 15 {
			t.Errorf("after the recovery: got %+v, %v", stats, err)
		}
	})
}

func TestOnlyDeadlinesCountAgainstTheShop(t *testing.T) {
	bothEndpoints(t, func(t *testing.T, s *fakeShop, connect func(Options) caller) {
		s.use(hang)
		call := connect(s.options())
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Second/2, cancel)
		if stats, err := call(ctx); !errors.Is(err, context.Canceled) || stats.Latencies.Count != 0 {
			t.Errorf("after the shopper left: got %+v, %v", stats, err)
		}
		ctx, cancel = context.WithTimeout(t.Context(), quote.DefaultTimeout-time.Millisecond)
		defer cancel()
		if stats, _ := call(ctx); stats.Errors["timeout"] != 1 {
			t.Errorf("after the caller's deadline: got %+v, want a timeout", stats)
		}
	})
}

func TestTraceContinuesAtTheShop(t *testing.T) {
	bothEndpoints(t, func(t *testing.T, s *fakeShop, connect func(Options) caller) {
		received := make(chan string, 1)
		s.use(func(w http.ResponseWriter, r *http.Request) {
			received <- r.Header.Get("Traceparent")
			w.WriteHeader(http.StatusBadGateway)
		})
		spans := tracetest.NewSpanRecorder()
		ctx, request := sdk.NewTracerProvider(sdk.WithSpanProcessor(spans)).Tracer("").Start(t.Context(), "request")
		_, _ = connect(s.options())(ctx)
		ended := spans.Ended()
		if len(ended) != 1 || ended[0].Parent().SpanID() != request.SpanContext().SpanID() || ended[0].Status().Code.String() != "Error" {
			t.Fatalf("got spans %v, want one failed child of the request", ended)
		}
		if got, c := <-received, ended[0].SpanContext(); got != "00-"+c.TraceID().String()+"-"+c.SpanID().String()+"-01" {
			t.Errorf("the shop got traceparent %q, want that of %v", got, c)
		}
	})
}
