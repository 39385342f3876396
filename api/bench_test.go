package api

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"runtime"
	"strings"
	"testing"

	"github.com/go-chi/chi/v5"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"

	"cartd/cart"
	"cartd/cart/rules"
)

// fiveLines creates a cart with five lines that have titles and prices.
func fiveLines(s *shop) created {
	c := s.create(`{"currency":"EUR"}`)
	for i := range 5 {
		s.do("POST", c.path+"/line-items", fmt.Sprintf(`{"sku":"SKU-%04d","quantity":2,"title":"A title of 24 characters","unit_price":{"amount":%d,"currency":"EUR"}}`, i, 1000+i)).want(http.StatusOK)
	}
	return c
}

// discardWriter is a ResponseWriter that keeps the headers and discards the rest.
type discardWriter struct{ header http.Header }

func (w *discardWriter) Header() http.Header         { return w.header }
func (w *discardWriter) Write(b []byte) (int, error) { return len(b), nil }
func (w *discardWriter) WriteHeader(int)             {}

// BenchmarkRead measures a read of a resident five-line cart, without sockets.
func BenchmarkRead(b *testing.B) {
	s := open(b, dev)
	c := fiveLines(s)
	r := httptest.NewRequest("GET", c.path, nil)
	w := &discardWriter{http.Header{}}
	b.ReportAllocs()
	for b.Loop() {
		s.handler.ServeHTTP(w, r)
	}
}

// BenchmarkObserve measures the overhead of metrics, failure logging and tracing around an empty handler.
func BenchmarkObserve(b *testing.B) {
	for _, test := range []struct {
		name   string
		tracer trace.TracerProvider
		bare   bool
	}{
		{name: "not", bare: true},
		{name: "untraced"},
		{name: "unsampled", tracer: sdk.NewTracerProvider(sdk.WithSampler(sdk.NeverSample()))},
		{name: "sampled", tracer: sdk.NewTracerProvider()},
	} {
		b.Run(test.name, func(b *testing.B) {
			o, mux := newObserver(Options{Tracer: test.tracer}), chi.NewRouter()
			if !test.bare {
				mux.Use(o.observe)
			}
			body := []byte("{}")
			mux.Get("/v1/carts/{cart_id}", func(w http.ResponseWriter, _ *http.Request) {
				w.WriteHeader(http.StatusOK)
				w.Write(body)
			})
			o.registerRoutes(mux)
			r, w := httptest.NewRequest("GET", "/v1/carts/x", nil), &discardWriter{http.Header{}}
			b.ReportAllocs()
			for b.Loop() {
				mux.ServeHTTP(w, r)
			}
		})
	}
}

// BenchmarkMiddleware measures each guard alone and all guards together. The request is a proxied, cross-origin read of
// a resident five-line cart.
func BenchmarkMiddleware(b *testing.B) {
	origins, proxies := []string{"https://shop.example"}, []netip.Prefix{netip.MustParsePrefix("192.0.2.0/24")}
	const often = 1_000_000_000 // requests per second, so that none is rejected
	guards := []struct {
		name string
		Guard
	}{
		{"none", Guard{}},
		{"cors", Guard{Origins: origins}},
		{"rate-limit", Guard{Rate: often, Burst: 40}},
		{"rate-limit-behind-proxy", Guard{Rate: often, Burst: 40, Proxies: proxies}},
		{"in-flight", Guard{InFlight: 1000}},
		{"all", Guard{Origins: origins, Rate: often, Burst: 40, Proxies: proxies, InFlight: 1000}},
	}
	s := open(b, dev)
	c := fiveLines(s)
	r := httptest.NewRequest("GET", c.path, nil)
	r.Header.Set("Origin", origins[0])
	r.Header.Set("X-Forwarded-For", "198.51.100.7")
	server := &Server{service: s.service}
	b.Run("handler-alone", func(b *testing.B) {
		b.ReportAllocs()
		x := &exchange{observer: newObserver(Options{}), request: r, caller: caller{dev: true}}
		for b.Loop() {
			x.ResponseWriter = &discardWriter{http.Header{}}
			server.getCart(x, r, c.ID)
		}
	})
	for _, g := range guards {
		handler := New(Options{Service: s.service, Dev: true, Guard: g.Guard})
		b.Run(g.name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				handler.ServeHTTP(&discardWriter{http.Header{}}, r)
			}
		})
	}
}

// BenchmarkNotFound measures the 404 for inaccessible, erased and unknown carts. All cases should take the same time,
// so that timing does not reveal whether a cart exists.
func BenchmarkNotFound(b *testing.B) {
	s := open(b)
	c, other, erased := s.create(`{"currency":"EUR"}`), s.create(`{"currency":"EUR"}`), s.create(`{"currency":"EUR"}`)
	s.do("DELETE", erased.path, "", "Cart-Token", erased.token).want(http.StatusNoContent)
	for _, rejected := range []struct{ name, path, token string }{
		{"another's", c.path, other.token},
		{"no-token", c.path, ""},
		{"erased", erased.path, erased.token},
		{"unknown", "/v1/carts/" + rules.NewID().String(), c.token},
		{"malformed", "/v1/carts/x", c.token},
	} {
		b.Run(rejected.name, func(b *testing.B) {
			r := httptest.NewRequest("GET", rejected.path, nil)
			if rejected.token != "" {
				r.Header.Set("Cart-Token", rejected.token)
			}
			w := &discardWriter{http.Header{}}
			b.ReportAllocs()
			for b.Loop() {
				s.handler.ServeHTTP(w, r)
			}
		})
	}
}

// BenchmarkAdd measures a durable add to a five-line cart, without sockets, with enough clients to fill a commit batch.
// Every 50th request sets the quantity instead, to keep the line's entries from accumulating.
func BenchmarkAdd(b *testing.B) {
	s := open(b, dev)
	const clients = 32
	paths := make(chan [2]string, clients)
	for range clients {
		c := fiveLines(s)
		paths <- [2]string{c.path + "/line-items", c.path + "/line-items/" + s.do("GET", c.path, "").cart().LineItems[0].ID}
	}
	b.SetParallelism(clients / runtime.GOMAXPROCS(0))
	b.ReportAllocs()
	b.ResetTimer()
	b.RunParallel(func(pb *testing.PB) {
		path := <-paths
		w := &discardWriter{http.Header{}}
		for i := 1; pb.Next(); i++ {
			r := httptest.NewRequest("POST", path[0], strings.NewReader(`{"sku":"SKU-0000","quantity":1}`))
			if i%50 == 0 {
				r = httptest.NewRequest("PATCH", path[1], strings.NewReader(`{"quantity":1}`))
			}
			r.Header.Set("Content-Type", "application/json")
			s.handler.ServeHTTP(w, r)
		}
	})
}

// BenchmarkViewJSON measures building a cart's view and encoding it as JSON.
func BenchmarkViewJSON(b *testing.B) {
	s := open(b, dev)
	c := fiveLines(s)
	id, err := rules.ParseID(c.ID)
	if err != nil {
		b.Fatal(err)
	}
	state, err := s.service.Read(b.Context(), id, cart.Access{Trusted: true}, nil)
	if err != nil {
		b.Fatal(err)
	}
	var v rules.View
	var out []byte
	b.ReportAllocs()
	for b.Loop() {
		v.Read(id, state, rules.DefaultLimits)
		out = appendCart(out[:0], &v, nil)
	}
	b.SetBytes(int64(len(out)))
}

// BenchmarkParse measures parsing the body of an add.
func BenchmarkParse(b *testing.B) {
	body := []byte(`{"sku":"SKU-0001","quantity":2,"title":"A title of 24 characters","unit_price":{"amount":2500,"currency":"EUR"}}`)
	b.ReportAllocs()
	for b.Loop() {
		p := new(parser)
		p.reset(body)
		p.lineItem(true)
		if err := p.finish(nil, rules.DefaultLimits); err != nil {
			b.Fatal(err)
		}
	}
}
