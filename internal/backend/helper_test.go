package backend

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"cartd/api"
	"cartd/cart/rules"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// private appears in the shop's URL, in carts and in options. It must never reach a log or an error.
const private = "s3cr3t"

var testSecret = []byte("a secret of at least 24 bytes")

// fakeShop is an HTTP server on an in-memory network, for tests in a synctest bubble.
type fakeShop struct {
	t     *testing.T
	conns chan net.Conn
	done  chan struct{}

	mu       sync.Mutex
	handler  http.HandlerFunc
	requests int
	log      strings.Builder
}

// connKey is the key of a request's connection in its context.
type connKey struct{}

func newShop(t *testing.T, handler http.HandlerFunc) *fakeShop {
	s := &fakeShop{t: t, conns: make(chan net.Conn), done: make(chan struct{}), handler: handler}
	server := &http.Server{Handler: s}
	server.ConnContext = func(ctx context.Context, c net.Conn) context.Context { return context.WithValue(ctx, connKey{}, c) }
	go server.Serve(s) //nolint:errcheck // it ends with ErrServerClosed
	t.Cleanup(func() {
		synctest.Wait()
		_ = server.Close()
		time.Sleep(time.Minute) // lets slow handlers end
	})
	return s
}

func (s *fakeShop) Addr() net.Addr { return &net.TCPAddr{} }
func (s *fakeShop) Close() error   { close(s.done); return nil }

func (s *fakeShop) Accept() (net.Conn, error) {
	select {
	case c := <-s.conns:
		return c, nil
	case <-s.done:
		return nil, net.ErrClosed
	}
}

func (s *fakeShop) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	s.requests++
	handler := s.handler
	s.mu.Unlock()
	handler(w, r)
}

// Write receives the client's log.
func (s *fakeShop) Write(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.log.Write(b)
}

func (s *fakeShop) logged() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.log.String()
}

func (s *fakeShop) use(handler http.HandlerFunc) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.handler = handler
}

func (s *fakeShop) count() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.requests
}

func (s *fakeShop) wantRequests(want int) {
	s.t.Helper()
	synctest.Wait()
	if got := s.count(); got != want {
		s.t.Errorf("the shop got %d requests, want %d", got, want)
	}
}

func (s *fakeShop) options() Options {
	return Options{
		URL: "http://127.0.0.1/shop?token=" + private, Secrets: func() [][]byte { return [][]byte{testSecret} },
		Logger: slog.New(slog.NewJSONHandler(s, nil)),
		Dial: func(context.Context, string, string) (net.Conn, error) {
			client, server := net.Pipe()
			select {
			case s.conns <- server:
				return client, nil
			case <-s.done:
				return nil, net.ErrClosed
			}
		},
	}
}

func (s *fakeShop) catalog() *Catalog {
	c := NewCatalog(s.options())
	s.t.Cleanup(c.Close)
	return c
}

func (s *fakeShop) quotes() *Quotes {
	q := NewQuotes(s.options(), api.CartJSON)
	s.t.Cleanup(q.Close)
	return q
}

func respond(body string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		_, _ = io.WriteString(w, body)
	}
}

func hang(_ http.ResponseWriter, r *http.Request) {
	_, _ = io.Copy(io.Discard, r.Body)
	<-r.Context().Done()
}

// sell is a catalog endpoint that takes the given time. It sells every SKU that starts with P, for 100.
func sell(t *testing.T, delay time.Duration) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var request struct{ Items []struct{ SKU string } }
		if err := json.NewDecoder(r.Body).Decode(&request); err != nil || len(request.Items) > maxItems {
			t.Errorf("got a request with %d items: %v", len(request.Items), err)
		}
		time.Sleep(delay)
		var sold []string
		for _, item := range request.Items {
			if strings.HasPrefix(item.SKU, "P") {
				sold = append(sold, fmt.Sprintf(`{"sku":%q,"unit_price":100}`, item.SKU))
			}
		}
		_, _ = fmt.Fprintf(w, `{"items":[%s]}`, strings.Join(sold, ","))
	}
}

// item returns an item with the given option names and values.
func item(sku string, options ...string) rules.Item {
	it := rules.Item{SKU: sku}
	for i := 0; i < len(options); i += 2 {
		it.Options = append(it.Options, rules.Pair{Name: options[i], Value: options[i+1]})
	}
	return it
}

// numbered returns n items whose SKUs are prefix and a number.
func numbered(prefix string, n int) []rules.Item {
	items := make([]rules.Item, n)
	for i := range items {
		items[i].SKU = fmt.Sprint(prefix, i)
	}
	return items
}

// mugCart returns a cart with two mugs at 14.00 EUR.
func mugCart(t testing.TB, more ...rules.Step) *rules.View {
	t.Helper()
	editor := rules.Editor{Replica: 1, Limits: rules.DefaultLimits, Trusted: true, Clock: time.Now, Now: rules.Moment{Time: time.Now()}}
	line := rules.LineRef{SKU: "MUG", Options: item("", "engraving", private).Options}
	add := rules.Add{Line: line, Quantity: 2, Details: rules.Details{UnitPrice: &rules.Money{Amount: 1400, Currency: "EUR"}}}
	created, err := editor.Create(t.Context(), "EUR", rules.NewToken(), append([]rules.Step{{Command: add}}, more...))
	if err != nil {
		t.Fatal(err)
	}
	v := new(rules.View)
	v.Read(rules.NewID(), created.State, editor.Limits)
	return v
}

// cartAt returns a mugCart with the given progress.
func cartAt(t testing.TB, at progress) *rules.View {
	t.Helper()
	switch at {
	case inForm:
		return mugCart(t, rules.Step{Command: rules.Update{Email: new(new("ann@example.com"))}})
	case addressed:
		return mugCart(t, rules.Step{Command: rules.Update{ShippingAddress: new(&rules.Address{Line1: "Street 1", City: "Berlin", Country: "DE"})}})
	}
	return mugCart(t)
}

func hasCause(err error, want Cause) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && e.Cause == want
}
