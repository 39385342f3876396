package api

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/getkin/kin-openapi/openapi3filter"

	"cartd/api/client"
	"cartd/cart"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/internal/testutil"
)

func init() { openapi3filter.RegisterBodyDecoder("text/event-stream", openapi3filter.FileBodyDecoder) }

// event is a parsed server-sent event. Comments and retry fields have no name.
type event struct {
	name, id, retry string
	cart            client.Cart
}

// events is the client side of an event stream.
type events struct {
	t      testing.TB
	status int
	header http.Header
	lines  *bufio.Reader
	end    func()
}

// serve starts an HTTP server for the shop, with read and write timeouts so short that streams must outlive them.
func (s *shop) serve() *httptest.Server {
	server := httptest.NewUnstartedServer(s.handler)
	server.Config.ReadTimeout, server.Config.WriteTimeout = 100*time.Millisecond, 100*time.Millisecond
	server.Start()
	s.t.Cleanup(server.Close)
	return server
}

// waitForServerTimeout blocks until the server's timeout for an ordinary request has passed.
func waitForServerTimeout(t testing.TB, server *httptest.Server) {
	t.Helper()
	conn, err := net.Dial("tcp", server.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if _, err := io.Copy(io.Discard, conn); err != nil { // returns when the server closes the idle connection
		t.Fatal(err)
	}
}

// follow opens an event stream. headers holds alternating names and values.
func follow(t testing.TB, url string, headers ...string) *events {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	t.Cleanup(cancel)
	r, err := http.NewRequestWithContext(ctx, "GET", url, nil)
	if err != nil {
		t.Fatal(err)
	}
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { response.Body.Close() })
	return &events{t: t, status: response.StatusCode, header: response.Header, lines: bufio.NewReader(response.Body), end: cancel}
}

// next returns the next event. ok is false at the end of the stream.
func (e *events) next() (v event, ok bool) {
	e.t.Helper()
	for {
		line, err := e.lines.ReadString('\n')
		if err != nil {
			return v, false
		}
		field, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), ": ")
		switch field {
		case "":
			return v, true
		case "event":
			v.name = value
		case "id":
			v.id = value
		case "retry":
			v.retry = value
		case "data":
			if err := json.Unmarshal([]byte(value), &v.cart); err != nil {
				e.t.Fatalf("%v: %s", err, value)
			}
		}
	}
}

// want fails the test unless the next event has the given name and total quantity.
func (e *events) want(name string, units int64) event {
	e.t.Helper()
	v, ok := e.next()
	if !ok || v.name != name || v.cart.TotalQuantity != units {
		e.t.Fatalf("got %+v, want %s with %d units", v, name, units)
	}
	return v
}

// wantRetry fails the test unless the next item in the stream is a retry field.
func (e *events) wantRetry() {
	e.t.Helper()
	if v, ok := e.next(); !ok || v.retry == "" || v.name != "" {
		e.t.Fatalf("got %+v, want a retry field", v)
	}
}

// wantEnd fails the test unless the stream has ended.
func (e *events) wantEnd() {
	e.t.Helper()
	if v, ok := e.next(); ok {
		e.t.Fatalf("got %+v, want the end of the stream", v)
	}
}

func TestEvents(t *testing.T) {
	s := open(t)
	c := s.create(`{"currency":"EUR","line_items":[{"sku":"A"}]}`)
	server := s.serve()
	url := server.URL + c.path + "/events"
	add := func() string {
		t.Helper()
		return s.do("POST", c.path+"/line-items", `{"sku":"A"}`, "Cart-Token", c.token).want(http.StatusOK).header.Get("Cart-Context")
	}

	e := follow(t, url, "Cart-Token", c.token)
	if e.status != http.StatusOK || e.header.Get("Content-Type") != "text/event-stream" || e.header.Get("Cache-Control") != "no-store, no-transform" || e.header.Get("X-Request-Id") == "" {
		t.Errorf("%d %v", e.status, e.header)
	}
	e.wantRetry()
	first := e.want("cart.snapshot", 1)
	if first.cart.ID != c.ID {
		t.Errorf("got a snapshot of the wrong cart %s", first.cart.ID)
	}
	waitForServerTimeout(t, server)
	second := add()
	if v := e.want("cart.updated", 2); v.id != second {
		t.Errorf("got event ID %s, want %s", v.id, second)
	}

	// A client that reconnects gets a snapshot only if it has missed a change.
	missed := follow(t, url, "Cart-Token", c.token, "Last-Event-ID", first.id)
	missed.wantRetry()
	missed.want("cart.snapshot", 2)
	upToDate := follow(t, url, "Cart-Token", c.token, "Last-Event-ID", second)
	upToDate.wantRetry()
	add()
	for _, e := range []*events{e, missed, upToDate} {
		e.want("cart.updated", 3)
	}

	s.do("DELETE", c.path, "", "Cart-Token", c.token).want(http.StatusNoContent)
	for _, e := range []*events{e, missed, upToDate} {
		e.wantEnd()
	}
	s.do("GET", c.path+"/events", "", "Cart-Token", c.token).wantProblem(http.StatusNotFound, "cart-not-found", "")
}

// An idle stream sends heartbeats. When the cart expires, it sends cart.expired and ends.
func TestHeartbeatsAndExpiryEvent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var ahead atomic.Int64
		s := open(t, func(_ *Options, o *cart.Options) {
			began := time.Now()
			o.Now = func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
			o.Elapsed = func() time.Duration { return o.Now().Sub(began) }
		})
		c := s.create(`{"currency":"EUR"}`)
		responded := make(chan response)
		go func() { responded <- s.do("GET", c.path+"/events", "", "Cart-Token", c.token) }()
		synctest.Sleep(2*heartbeat + heartbeat/2)
		ahead.Store(int64(rules.TimeToLive))
		a := (<-responded).want(http.StatusOK)
		if _, rest, _ := strings.Cut(string(a.body), "\ndata: {\"id\""); !strings.HasSuffix(rest, "}\n\n:\n\n:\n\n:\n\nevent: cart.expired\ndata: {}\n\n") {
			t.Errorf("%s", a.body)
		}
		s.do("GET", c.path+"/events", "", "Cart-Token", c.token).wantProblem(http.StatusGone, "cart-expired", "")
	})
}

func TestRejectedStreams(t *testing.T) {
	s := open(t)
	c := s.create(`{"currency":"EUR"}`)
	path := c.path + "/events"
	s.do("GET", path, "").wantProblem(http.StatusNotFound, "cart-not-found", "")
	s.do("GET", path+"?ticket=", "").wantProblem(http.StatusNotFound, "cart-not-found", "")
	s.do("GET", path+"?ticket="+strings.Repeat("A", 48), "").wantProblem(http.StatusNotFound, "cart-not-found", "")
	s.do("GET", path, "", "Cart-Token", c.token, "Last-Event-ID", "1").wantProblem(http.StatusBadRequest, "malformed-request", "")
	s.do("GET", path, "", "Cart-Token", c.token, "Cart-Context", "1").wantProblem(http.StatusBadRequest, "malformed-request", "")
	s.do("GET", "/v1/carts/short/events", "").wantProblem(http.StatusNotFound, "cart-not-found", "")
	s.do("POST", path, `{}`).wantProblem(http.StatusMethodNotAllowed, "method-not-allowed", "")
	s.do("POST", path+"/tickets", "").wantProblem(http.StatusNotFound, "cart-not-found", "")
	if a := s.do("HEAD", path, "", "Cart-Token", c.token).want(http.StatusOK); len(a.body) > 0 || a.header.Get("Content-Type") != "text/event-stream" {
		t.Errorf("HEAD: %v %s", a.header, a.body)
	}
}

func TestTickets(t *testing.T) {
	s := open(t)
	c := s.create(`{"currency":"EUR"}`)
	var ticket client.Ticket
	s.do("POST", c.path+"/events/tickets", "", "Cart-Token", c.token).want(http.StatusCreated).decode(&ticket)
	if left := ticket.ExpiresAt.Sub(s.now()); left <= cart.TicketTime-time.Second || left > cart.TicketTime {
		t.Errorf("the ticket expires in %v, want cart.TicketTime", left)
	}
	query := "?ticket=" + ticket.Ticket
	e := follow(t, s.serve().URL+c.path+"/events"+query)
	e.wantRetry()
	e.want("cart.snapshot", 0)
	for _, other := range [][2]string{{"GET", ""}, {"POST", "/events/tickets"}, {"DELETE", "/line-items"}} {
		s.do(other[0], c.path+other[1]+query, "").wantProblem(http.StatusNotFound, "cart-not-found", "")
	}
	s.do("DELETE", c.path+query, "").wantProblem(http.StatusBadRequest, "malformed-request", "")
	another := s.create(`{"currency":"EUR"}`)
	s.do("GET", another.path+"/events"+query, "").wantProblem(http.StatusNotFound, "cart-not-found", "")
}

// at returns a RoundTripper that sends all requests to server.
func at(server *httptest.Server) http.RoundTripper {
	return roundTrip(func(r *http.Request) (*http.Response, error) {
		r.URL.Scheme, r.URL.Host = "http", server.Listener.Addr().String()
		return http.DefaultTransport.RoundTrip(r)
	})
}

// A non-owner proxies the owner's event stream until the owner disconnects.
func TestRelayedEvents(t *testing.T) {
	owner := open(t)
	c := owner.create(`{"currency":"EUR"}`)
	there := owner.serve()
	other := forwardThrough(open(t), unreachable, at(there))
	here := other.serve()
	url := here.URL + c.path + "/events"
	e := follow(t, url, "Cart-Token", c.token, "X-Request-Id", "the-client's")
	if e.status != http.StatusOK || e.header.Get("Content-Type") != "text/event-stream" || e.header.Get("X-Request-Id") != "the-client's" {
		t.Errorf("%d %v", e.status, e.header)
	}
	e.wantRetry()
	e.want("cart.snapshot", 0)
	waitForServerTimeout(t, here)
	owner.do("POST", c.path+"/line-items", `{"sku":"A"}`, "Cart-Token", c.token).want(http.StatusOK)
	seen := e.want("cart.updated", 1).id
	back := follow(t, url, "Cart-Token", c.token, "Last-Event-ID", seen)
	back.wantRetry()
	there.CloseClientConnections()
	e.wantEnd()
	back.wantEnd()

	other.do("GET", c.path+"/events", "").wantProblem(http.StatusNotFound, "cart-not-found", "")
	other.do("GET", c.path+"/events", "", "Cart-Token", c.token, "Last-Event-ID", "x").wantProblem(http.StatusBadRequest, "malformed-request", "")
	other.do("HEAD", c.path+"/events", "", "Cart-Token", c.token).want(http.StatusOK)
	var ticket client.Ticket
	other.do("POST", c.path+"/events/tickets", "", "Cart-Token", c.token).want(http.StatusCreated).decode(&ticket)
	e = follow(t, url+"?ticket="+ticket.Ticket)
	e.wantRetry()
	e.want("cart.snapshot", 1)

	// A stopping node returns an empty 200 stream, because an EventSource does not reconnect after any other status.
	stopping, cancel := context.WithCancel(t.Context())
	cancel()
	w := httptest.NewRecorder()
	other.handler.ServeHTTP(w, httptest.NewRequest("GET", c.path+"/events", nil).WithContext(stopping))
	if w.Code != http.StatusOK || w.Header().Get("Content-Type") != "text/event-stream" {
		t.Errorf("a stopping node returned %d %v, want an event stream", w.Code, w.Header())
	}
}

// A slow client skips to the latest state instead of receiving every state that it missed.
func TestSlowConsumer(t *testing.T) {
	testutil.SkipUnlessLong(t)
	s := open(t, dev)
	var lines []string
	for i := range 60 {
		lines = append(lines, fmt.Sprintf(`{"sku":"SKU-%d","title":"%s"}`, i, strings.Repeat("x", 500)))
	}
	c := s.create(`{"currency":"EUR","line_items":[` + strings.Join(lines, ",") + `]}`)
	server := httptest.NewUnstartedServer(s.handler)
	server.Config.ConnState = func(conn net.Conn, state http.ConnState) { // default socket buffers would hold all the events
		if state == http.StateNew {
			if err := conn.(*net.TCPConn).SetWriteBuffer(4 << 10); err != nil {
				t.Error(err)
			}
		}
	}
	server.Start()
	t.Cleanup(server.Close)
	conn, err := net.Dial("tcp", server.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if err := conn.(*net.TCPConn).SetReadBuffer(4 << 10); err != nil {
		t.Fatal(err)
	}
	if _, err := fmt.Fprintf(conn, "GET %s/events HTTP/1.1\r\nHost: shop\r\n\r\n", c.path); err != nil {
		t.Fatal(err)
	}
	const writes = 50
	for range writes {
		s.do("POST", c.path+"/line-items", `{"sku":"SKU-0"}`).want(http.StatusOK)
	}
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { // close the connection first: closing the body would read the stream to its end
		conn.Close()
		response.Body.Close()
	}()
	e := &events{t: t, lines: bufio.NewReader(response.Body)}
	e.wantRetry()
	n, units := 0, int64(0)
	for units != writes+60 {
		v, ok := e.next()
		if !ok || v.cart.TotalQuantity < units {
			t.Fatalf("the stream ended or went backward: %d units after %d", v.cart.TotalQuantity, units)
		}
		n, units = n+1, v.cart.TotalQuantity
	}
	t.Logf("%d events", n)
	if n > writes/2 {
		t.Errorf("got %d events for %d writes, want at most half", n, writes)
	}
}

// isolatedReplicator fakes a single-node region with no contact to other regions.
type isolatedReplicator struct{ cart.NoPeers }

func (isolatedReplicator) CaughtUp() bool { return false }

// An EventSource that reconnects to a lagging region is accepted, and receives no state that it has already seen.
func TestEventsInARegionThatIsBehind(t *testing.T) {
	sharedSecret := func(_ *Options, o *cart.Options) {
		o.TicketSecrets = func() [][]byte { return [][]byte{[]byte("secret")} }
	}
	eu := open(t, dev, sharedSecret)
	us := open(t, sharedSecret, shareStore, func(_ *Options, o *cart.Options) { o.Replicator = isolatedReplicator{} })
	trusted := cart.Access{Trusted: true}
	id, _, _, err := eu.service.Create(t.Context(), trusted, "EUR", nil, store.Default)
	if err != nil {
		t.Fatal(err)
	}
	ticket, err := eu.service.Ticket(t.Context(), id, trusted, nil)
	if err != nil {
		t.Fatal(err)
	}
	path := "/v1/carts/" + id.String()
	add := func() (seen string, arrive func()) {
		seen = eu.do("POST", path+"/line-items", `{"sku":"A","quantity":1}`).header.Get("Cart-Context")
		state, err := eu.service.Durable(t.Context(), id)
		if err != nil {
			t.Fatal(err)
		}
		return seen, func() { us.service.Deliver(1, id, state) }
	}
	_, first := add()
	_, second := add()
	seen, third := add()
	_, fourth := add()
	server := httptest.NewServer(us.handler)
	t.Cleanup(server.Close)
	url := server.URL + path + "/events?ticket="

	e := follow(t, url+ticket.String(), "Last-Event-ID", seen)
	e.wantRetry()
	e.wantEnd()
	first()
	e = follow(t, url+ticket.String(), "Last-Event-ID", seen)
	e.wantRetry()
	second()
	third()
	if ended := follow(t, url+cart.Ticket{}.String(), "Last-Event-ID", seen); ended.status != http.StatusServiceUnavailable {
		t.Errorf("got %d for an expired ticket, want 503", ended.status)
	}
	fourth()
	e.want("cart.updated", 4)
}

// An idle stream ends at the first heartbeat after its API key is revoked. Every stream ends within an hour.
func TestStreamsEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		keys, option, exchange := withAPIKeys(t, "admin")
		s := open(t, option)
		c := s.create(`{"currency":"EUR"}`)
		lasts := func(headers ...string) time.Duration {
			began := time.Now()
			s.do("GET", c.path+"/events", "", headers...).want(http.StatusOK)
			return time.Since(began)
		}
		time.AfterFunc(heartbeat+time.Second, func() { exchange(nil) })
		if d := lasts("Authorization", "Bearer "+keys[0]); d != 2*heartbeat {
			t.Errorf("the stream of a revoked key lasted %v, want two heartbeats", d)
		}
		if d := lasts("Cart-Token", c.token); d < minStream || d > maxStream {
			t.Errorf("a shopper's stream lasted %v, want between minStream and maxStream", d)
		}
	})
}

// The forwarding node ends a proxied stream when its API key is revoked, even if the owner keeps sending.
func TestRelayedStreamOfRevokedKey(t *testing.T) {
	keys, option, exchange := withAPIKeys(t, "admin")
	stream, sent := io.Pipe()
	defer sent.Close()
	s := open(t, option, func(o *Options, _ *cart.Options) {
		o.Forwarder = owners{roundTrip(func(*http.Request) (*http.Response, error) {
			body := io.NopCloser(io.MultiReader(strings.NewReader("retry: 1\n\n"), stream))
			return &http.Response{StatusCode: http.StatusOK, Header: http.Header{}, Body: body}, nil
		})}
	})
	server := httptest.NewServer(s.handler)
	t.Cleanup(server.Close)
	e := follow(t, server.URL+cartsPath+rules.NewID().String()+"/events", "Authorization", "Bearer "+keys[0])
	e.wantRetry()
	exchange(nil)
	if _, err := fmt.Fprint(sent, "event: cart.updated\ndata: {}\n\n"); err != nil {
		t.Fatal(err)
	}
	e.wantEnd()
}
