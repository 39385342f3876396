package api

import (
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"time"

	"cartd/cart"
	"cartd/cart/rules"
)

func guarded(g Guard) func(*Options, *cart.Options) {
	return func(o *Options, _ *cart.Options) { o.Dev, o.Guard = true, g }
}

var balancers = []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8"), netip.MustParsePrefix("2001:db8:1::/48")}

func TestRateLimit(t *testing.T) {
	key := NewKey()
	keys, err := ParseKeys(KeyLine(key, Storefront, "shop"))
	if err != nil {
		t.Fatal(err)
	}
	s := open(t, guarded(Guard{Rate: 1, Burst: 3, Proxies: balancers}), func(o *Options, _ *cart.Options) { o.Keys = func() *Keys { return keys } })
	get := func(from, path string, headers ...string) response {
		r := httptest.NewRequest("GET", path, nil)
		r.RemoteAddr = "10.0.0.1:1"
		r.Header.Set("X-Forwarded-For", from)
		for i := 0; i < len(headers); i += 2 {
			r.Header.Set(headers[i], headers[i+1])
		}
		return s.send(r)
	}
	const unknown = "/v1/carts/AAAAAAAAAAAAAAAAAAAAAA"
	first := get("198.51.100.7", unknown).want(http.StatusNotFound)
	if policy, left := first.header.Get("RateLimit-Policy"), first.header.Get("RateLimit"); policy != `"default";q=3;w=3` || left != `"default";r=2;t=1` {
		t.Errorf("RateLimit-Policy %s, RateLimit %s", policy, left)
	}
	rejected, served := first, 0
	for ; rejected.status == http.StatusNotFound && served < 1000; served++ { // the bucket gains a token each second
		rejected = get("198.51.100.7", unknown)
	}
	rejected.wantProblem(http.StatusTooManyRequests, "rate-limited", "")
	if served < 3 || rejected.header.Get("Retry-After") != "1" || rejected.header.Get("RateLimit") != `"default";r=0;t=1` {
		t.Errorf("after %d: %v", served, rejected.header)
	}
	get("198.51.100.8", unknown).want(http.StatusNotFound)
	if a := get("198.51.100.7", unknown, "Authorization", "Bearer "+key).want(http.StatusNotFound); a.header.Get("RateLimit") != "" {
		t.Errorf("an unlimited caller got rate limit headers: %v", a.header)
	}
	for range 10 {
		get("198.51.100.7", "/readyz").want(http.StatusOK)
		get("198.51.100.7", "/openapi.yaml").want(http.StatusOK)
	}
}

// A client with too many unfinished requests is rejected, and other clients are not affected.
func TestConcurrencyLimitPerAddress(t *testing.T) {
	holding, release := make(chan struct{}), make(chan struct{})
	refusals := newLimitCounters(nil)
	held := new(Server).limitRate(Guard{}, newLimiter(1_000_000, 2), refusals.requests, newConcurrencyLimiter(2, "requests", time.Second, refusals.concurrency))(
		http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodPost {
				holding <- struct{}{}
				<-release
			}
		}))
	send := func(method, from string) int {
		r := httptest.NewRequest(method, "/v1/carts", nil)
		r.RemoteAddr = from
		w := httptest.NewRecorder()
		held.ServeHTTP(w, r)
		return w.Code
	}
	var both sync.WaitGroup
	for range 2 {
		both.Go(func() { send("POST", "[2001:db8::1]:1") })
		<-holding
	}
	if status := send("GET", "[2001:db8::2]:1"); status != http.StatusTooManyRequests {
		t.Errorf("third request from one network: got %d, want 429", status)
	}
	if status := send("GET", "198.51.100.7:1"); status != http.StatusOK {
		t.Errorf("another client: got %d, want 200", status)
	}
	close(release)
	both.Wait()
	if status := send("GET", "[2001:db8::1]:1"); status != http.StatusOK {
		t.Errorf("after the requests finished: got %d, want 200", status)
	}
}

func TestRateOfEachOperation(t *testing.T) {
	m := openFullShop(t)
	s, c := m.with(func(o *Options) { o.Guard = Guard{Rate: 1, Burst: 1} }), m.guestScene()
	for route := range routes() {
		if !strings.Contains(route, "/v1/") {
			continue
		}
		const maxRequests = 20 // more than two, because the bucket gains a token each second
		limited := false
		for i := 0; i < maxRequests && !limited; i++ {
			limited = s.send(c.request(route)).status == http.StatusTooManyRequests
		}
		if !limited {
			t.Errorf("%s: none of %d requests got 429", route, maxRequests)
		}
	}
}

// A request whose body is still arriving does not occupy an in-flight slot.
func TestInFlight(t *testing.T) {
	s := open(t, guarded(Guard{InFlight: 3}))
	c := s.create(`{"currency":"EUR"}`)
	const slow = 3*uploadFactor - 1
	answers := make(chan response, slow)
	var bodies []*io.PipeWriter
	for range slow {
		r, w := io.Pipe()
		request := httptest.NewRequest("POST", c.path+"/line-items", r)
		request.Header.Set("Content-Type", "application/json")
		go func() { answers <- s.send(request) }()
		if _, err := io.WriteString(w, `{"sku":`); err != nil { // returns once the server is reading the body
			t.Fatal(err)
		}
		bodies = append(bodies, w)
	}
	s.do("POST", c.path+"/line-items", `{"sku":"B"}`).want(http.StatusOK) // the last request that fits under the upload limit
	for _, w := range bodies {
		if _, err := io.WriteString(w, `"A"}`); err != nil {
			t.Fatal(err)
		}
		w.Close()
		(<-answers).want(http.StatusOK)
	}
	if got := s.do("GET", c.path, "").cart().TotalQuantity; got != slow+1 {
		t.Errorf("got %d units, want %d", got, slow+1)
	}

	// A request that is being handled does occupy a slot.
	server := &Server{log: slog.New(slog.DiscardHandler)}
	entered, leave := make(chan bool), make(chan bool)
	s.handler = requestID(server.limitInFlight(new(atomic.Int64), 1, "requests")(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		entered <- true
		<-leave
		server.fail(w, r, rules.ErrNotFound)
	})))
	for range 2 {
		done := make(chan bool)
		go func() { s.do("GET", c.path, ""); close(done) }()
		<-entered
		s.do("GET", c.path, "").wantProblem(http.StatusServiceUnavailable, "overloaded", "")
		leave <- true
		<-done
	}
}

// With an in-flight limit, truncated and oversized bodies get the same errors as without one.
func TestBufferedBodies(t *testing.T) {
	s := open(t, guarded(Guard{InFlight: 1}))
	c := s.create(`{"currency":"EUR"}`)
	post := func(body io.Reader) response {
		r := httptest.NewRequest("POST", c.path+"/line-items", body)
		r.Header.Set("Content-Type", "application/json")
		return s.send(r)
	}
	post(io.MultiReader(strings.NewReader(`{"sku":"A"}`), iotest.ErrReader(io.ErrUnexpectedEOF))).wantProblem(http.StatusBadRequest, "malformed-request", "")
	large := `{"sku":"A"}` + strings.Repeat(" ", maxBody)
	for _, body := range []io.Reader{strings.NewReader(large), io.MultiReader(strings.NewReader(large))} {
		a := post(body)
		a.wantProblem(http.StatusRequestEntityTooLarge, "body-too-large", "")
		if a.header.Get("Connection") != "close" {
			t.Error("want Connection: close after an oversized body")
		}
	}
	post(io.MultiReader(strings.NewReader(large[:maxBody]))).want(http.StatusOK)
}

func TestStreamsAreBounded(t *testing.T) {
	var streams atomic.Int64
	s := open(t, func(o *Options, _ *cart.Options) {
		o.Dev, o.Streams, o.Guard = true, &streams, Guard{InFlight: 1, Streams: 2}
	})
	server := s.serve()
	c := s.create(`{"currency":"EUR"}`)
	one, two := follow(t, server.URL+c.path+"/events"), follow(t, server.URL+c.path+"/events")
	if one.status != http.StatusOK || two.status != http.StatusOK {
		t.Fatalf("first two streams: got %d and %d, want 200", one.status, two.status)
	}
	s.do("GET", c.path+"/events", "").wantProblem(http.StatusServiceUnavailable, "overloaded", "")
	s.do("POST", c.path+"/line-items", `{"sku":"A"}`).want(http.StatusOK) // streams do not count as in-flight requests
	one.end()
	status := http.StatusServiceUnavailable
	for status == http.StatusServiceUnavailable { // retry until the node notices the disconnect
		status = follow(t, server.URL+c.path+"/events").status
	}
	if status != http.StatusOK {
		t.Errorf("after a stream ended: got %d, want 200", status)
	}
}

func TestCrossOrigin(t *testing.T) {
	const shop = "https://shop.example"
	owner := open(t, dev)
	s := open(t)
	s.handler = New(Options{
		Service: s.service, Forwarder: owners{&handlerOwner{Handler: owner.handler}},
		Guard: Guard{Origins: []string{shop, "https://*.shop.example"}, Rate: 1, Burst: 1}, Dev: true,
	})
	c := owner.create(`{"currency":"EUR"}`)
	preflight := func(origin, path string) http.Header {
		r := httptest.NewRequest("OPTIONS", path, nil)
		r.Header.Set("Origin", origin)
		r.Header.Set("Access-Control-Request-Method", "PATCH")
		r.Header.Set("Access-Control-Request-Headers", "cart-context,cart-token,content-type,idempotency-key,traceparent,x-any-monitor")
		w := httptest.NewRecorder()
		s.handler.ServeHTTP(w, r)
		if w.Code != http.StatusOK || w.Body.Len() > 0 {
			t.Errorf("%s from %s: %d %s", path, origin, w.Code, w.Body)
		}
		return w.Header()
	}
	for range 10 { // preflight requests are not rate limited
		for _, origin := range []string{shop, "https://de.shop.example"} {
			h := preflight(origin, c.path)
			if h.Get("Access-Control-Allow-Origin") != origin || h.Get("Access-Control-Allow-Methods") != "PATCH" || h.Get("Access-Control-Allow-Headers") == "" {
				t.Errorf("preflight from %s: %v", origin, h)
			}
		}
	}
	for _, origin := range []string{"https://evil.example", "https://shop.example.evil.example", "http://shop.example", "null"} {
		if h := preflight(origin, c.path); h.Get("Access-Control-Allow-Origin") != "" {
			t.Errorf("preflight from %s: %v", origin, h)
		}
	}
	for _, status := range []int{http.StatusOK, http.StatusTooManyRequests} {
		a := s.do("GET", c.path, "", "Origin", shop)
		for a.status != status { // the bucket gains a token each second
			a = s.do("GET", c.path, "", "Origin", shop)
		}
		h := a.header
		if h.Get("Access-Control-Allow-Origin") != shop || h.Get("Vary") != "Origin" || h.Get("Access-Control-Allow-Credentials") != "" {
			t.Errorf("%d: %v", status, h)
		}
		for _, name := range []string{
			"Cart-Context", "Etag", "Location", "Ratelimit", "Ratelimit-Policy", "Retry-After", "X-Request-Id", "Cart-Durability", "Idempotent-Replayed",
			"Preference-Applied",
		} {
			if !strings.Contains(h.Get("Access-Control-Expose-Headers"), name) {
				t.Errorf("%s is not exposed: %v", name, h)
			}
		}
	}
	owner.do("OPTIONS", c.path, "").wantProblem(http.StatusMethodNotAllowed, "method-not-allowed", "")
}

// Slow requests time out together. If their rejection took a slot each, other clients would get 503.
func TestIncompleteBodyTakesNoSlot(t *testing.T) {
	server := &Server{log: slog.New(slog.DiscardHandler)}
	s := open(t, guarded(Guard{}))
	s.handler = requestID(server.bufferBody(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		t.Error("an incomplete request reached the handler")
	})))
	r := httptest.NewRequest("POST", "/v1/carts", iotest.ErrReader(io.ErrUnexpectedEOF))
	// Released versions of the JavaScript client match this exact detail.
	s.send(r).wantContains(`"detail":"The body ended early."`, `"body_incomplete":true`).
		wantProblem(http.StatusBadRequest, "malformed-request", "")
}
