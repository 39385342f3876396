package api

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"math"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-chi/chi/v5"

	"cartd/cart"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/internal/testutil"
)

// owners is a Forwarder that tries the same owners for every cart.
type owners []http.RoundTripper

func (o owners) Forward(_ rules.ID, _ bool, try func(Owner) bool) (here bool) {
	for _, owner := range o {
		if try(toOwner(owner)) {
			return false
		}
	}
	return true
}

func (owners) MakesCarts() bool { return true }

// toOwner returns an owner that supports every feature, unless transport has a version of its own.
func toOwner(transport http.RoundTripper) Owner {
	if owner, ok := transport.(Owner); ok {
		return owner
	}
	return upToDate{transport}
}

type upToDate struct{ http.RoundTripper }

func (upToDate) Wire() uint64 { return math.MaxUint64 }

// nonCreating is a Forwarder whose node cannot create carts itself.
type nonCreating struct{ owners }

func (nonCreating) MakesCarts() bool { return false }

// roundTrip adapts a function to http.RoundTripper.
type roundTrip func(*http.Request) (*http.Response, error)

func (f roundTrip) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// handlerOwner is an owner backed by a handler. It serializes and reparses each request, as a real connection would,
// and records it in seen.
type handlerOwner struct {
	http.Handler
	seen []*http.Request
}

func (o *handlerOwner) RoundTrip(out *http.Request) (*http.Response, error) {
	out.URL.Host = "owner"
	var wire bytes.Buffer
	if err := out.Write(&wire); err != nil {
		return nil, err
	}
	r, err := http.ReadRequest(bufio.NewReader(&wire))
	if err != nil {
		return nil, err
	}
	o.seen = append(o.seen, r)
	w := httptest.NewRecorder()
	o.ServeHTTP(w, r)
	return w.Result(), nil
}

var errUnreachable = errors.New("connection refused")

// unreachable is an owner that cannot be connected to.
var unreachable = roundTrip(func(*http.Request) (*http.Response, error) { return nil, errUnreachable })

// hangs is an owner that accepts requests and never responds.
var hangs = roundTrip(func(r *http.Request) (*http.Response, error) {
	<-r.Context().Done()
	return nil, r.Context().Err()
})

// panics is an owner that panics on any request.
var panics = roundTrip(func(*http.Request) (*http.Response, error) { panic("ouch") })

// dropResponse wraps an owner so that it executes each request but its response is lost.
func dropResponse(owner http.RoundTripper) http.RoundTripper {
	return roundTrip(func(r *http.Request) (*http.Response, error) {
		response, err := owner.RoundTrip(r)
		if err == nil {
			response.Body.Close()
		}
		return nil, errors.Join(err, io.ErrUnexpectedEOF)
	})
}

// forwardThrough returns a node that forwards all requests to the given owners.
func forwardThrough(s *shop, o ...http.RoundTripper) *shop {
	other := *s
	other.handler = New(Options{Service: s.service, Forwarder: owners(o), Timeout: 400 * time.Millisecond})
	return &other
}

// Both the forwarding node and the owner check an API key. A request with an invalid key is not forwarded.
func TestRelayedKeys(t *testing.T) {
	keys, option, _ := withAPIKeys(t, "storefront")
	owner := open(t, option)
	relayed := &handlerOwner{Handler: owner.handler}
	entry := open(t, option, func(o *Options, _ *cart.Options) { o.Forwarder = owners{relayed} })
	c := owner.create(`{"currency":"EUR"}`)
	const priced = `{"sku":"A","unit_price":{"amount":5,"currency":"EUR"}}`
	if a := entry.do("POST", c.path+"/line-items", priced, "Authorization", "Bearer "+keys[0]).want(http.StatusOK); a.cart().Subtotal.Amount != 5 {
		t.Errorf("%s", a.body)
	}
	entry.do("POST", c.path+"/line-items", priced, "Authorization", "Bearer x").wantProblem(http.StatusUnauthorized, "unauthorized", "")
	if len(relayed.seen) != 1 {
		t.Errorf("the owner got %d requests, want 1", len(relayed.seen))
	}
}

// A forwarded request gets the same response as a direct request to the owner, and the header Cart-Forwarded.
func TestRelayedResponses(t *testing.T) {
	owner := open(t)
	hop := &handlerOwner{Handler: owner.handler}
	other := forwardThrough(open(t), hop)
	c := owner.create(`{"currency":"EUR","line_items":[{"sku":"A"}]}`)
	both := func(method, path, body string, headers ...string) {
		t.Helper()
		headers = append(headers, "Cart-Token", c.token, "X-Request-Id", "the-client's")
		hops := len(hop.seen)
		direct, relayed := owner.do(method, path, body, headers...), other.do(method, path, body, headers...)
		if len(hop.seen) > hops {
			direct.header.Add("Cart-Forwarded", "true")
		}
		if direct.status != relayed.status || !bytes.Equal(direct.body, relayed.body) || fmt.Sprint(direct.header) != fmt.Sprint(relayed.header) {
			t.Errorf("%s %s: got %d %v %s, want %d %v %s", method, path, relayed.status, relayed.header, relayed.body, direct.status, direct.header, direct.body)
		}
	}
	tag := owner.do("GET", c.path, "", "Cart-Token", c.token).want(http.StatusOK).header.Get("ETag")
	for _, method := range []string{"GET", "HEAD"} {
		both(method, c.path, "")
		both(method, c.path, "", "If-None-Match", tag)
	}
	if a := other.do("GET", c.path, ""); a.status != http.StatusNotFound {
		t.Errorf("without a token: got %d, want 404", a.status)
	}
	for _, rejected := range [][3]string{
		{"POST", c.path + "/line-items", `{"sku":""}`},
		{"POST", c.path + "/line-items", `{`},
		{"POST", c.path + "/operations", `{"operations":[]}`},
		{"PATCH", c.path, ``},
		{"PUT", c.path + "/line-items", ``},
		{"GET", c.path + "/nothing", ``},
		{"GET", "/v1/carts/short", ``},
		{"POST", "/v1/carts/" + strings.Repeat("x", 23) + "/line-items", `{"sku":"A"}`},
		{"PATCH", c.path + "/line-items/none", `{"quantity":1}`},
	} {
		both(rejected[0], rejected[1], rejected[2])
	}
	both("PATCH", c.path, `{"note":"x"}`, "If-Match", `"AAAAAAAAAAA"`)
	both("PATCH", c.path, `{"note":"x"}`, "If-None-Match", "*")
	both("DELETE", c.path, "", "If-None-Match", tag)
	both("POST", c.path+"/line-items", `{"sku":"A"}`, "Cart-Durability", "none")
	both("POST", c.path+"/line-items", `{"sku":"A"}`, "Idempotency-Key", "")

	for _, w := range writes(c.LineItems[0].ID) {
		a := other.do(w[0], c.path+w[1], w[2], "Cart-Token", c.token)
		if a.status >= 500 || a.header.Get("Cart-Durability") == "" && a.status < 300 {
			t.Errorf("%s %s: %d %v %s", w[0], w[1], a.status, a.header, a.body)
		}
	}
	if a := owner.do("GET", c.path, "", "Cart-Token", c.token); a.status != http.StatusNotFound {
		t.Errorf("got %d %s, want 404 for the erased cart", a.status, a.body)
	}
	if a := other.do("POST", "/v1/carts", `{"currency":"EUR"}`).want(http.StatusCreated); owner.do("GET", "/v1/carts/"+a.cart().ID, "").status != http.StatusNotFound {
		t.Error("cart creation was forwarded, want it handled locally")
	}
}

// A node that cannot create carts, for example because of clock skew, forwards the request. If no other node is
// reachable, it handles the request itself.
func TestRelayedCreation(t *testing.T) {
	owner := open(t)
	entry := open(t, func(o *Options, _ *cart.Options) {
		o.Forwarder = nonCreating{owners{unreachable, &handlerOwner{Handler: owner.handler}}}
	})
	c := entry.create(`{"currency":"EUR","line_items":[{"sku":"A"}]}`)
	owner.do("GET", c.path, "", "Cart-Token", c.token).want(http.StatusOK)
	entry = open(t, func(o *Options, _ *cart.Options) { o.Forwarder = nonCreating{owners{unreachable}} })
	entry.create(`{"currency":"EUR"}`)
}

// The owner receives the client's request without hop-by-hop headers, and with an Idempotency-Key added to writes.
func TestRelayedRequests(t *testing.T) {
	owner := &handlerOwner{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Connection", "close, Cart-Hop")
		w.Header().Set("Cart-Hop", "1")
		w.Header().Set("Keep-Alive", "timeout=5")
		w.Header().Set("Idempotent-Replayed", "true")
		w.Header().Set("X-Request-Id", r.Header.Get("X-Request-Id"))
		w.WriteHeader(http.StatusTeapot)
		_, _ = io.Copy(w, r.Body)
	})}
	handler := New(Options{Forwarder: owners{unreachable, owner}})
	const path = "/v1/carts/AAAAAAAAAAAAAAAAAAAAAA"
	do := func(method, path, body string, header http.Header) (*http.Request, *httptest.ResponseRecorder) {
		t.Helper()
		r := httptest.NewRequest(method, path, strings.NewReader(body))
		r.Header = header
		w := httptest.NewRecorder()
		handler.ServeHTTP(w, r)
		if w.Code != http.StatusTeapot {
			t.Fatalf("%s %s: %d %s", method, path, w.Code, w.Body)
		}
		if got := w.Header(); got["Connection"] != nil || got["Cart-Hop"] != nil || got["Keep-Alive"] != nil || got.Get("X-Request-Id") == "" {
			t.Errorf("%v", got)
		}
		seen := owner.seen[len(owner.seen)-1]
		if seen.Method != method || seen.RequestURI != path || seen.Header.Get("X-Request-Id") != w.Header().Get("X-Request-Id") {
			t.Errorf("%s %s %v", seen.Method, seen.RequestURI, seen.Header)
		}
		return seen, w
	}
	seen, w := do("POST", path+"/line-items?a=%20b", `{"sku":"A"}`, http.Header{
		"Content-Type": {"application/json"}, "Cart-Token": {"t"}, "Cart-Context": {"c"}, "If-Match": {"a", "b"}, "X-Request-Id": {"the-client's"},
		"Connection": {"keep-alive, Private", "upgrade"}, "Private": {"x"}, "Upgrade": {"h2c"}, "Te": {"trailers"}, "Expect": {"100-continue"},
		"User-Agent": {"shop"},
	})
	want := http.Header{
		"Content-Type": {"application/json"}, "Cart-Token": {"t"}, "Cart-Context": {"c"}, "If-Match": {"a", "b"}, "X-Request-Id": {"the-client's"},
		"Idempotency-Key": seen.Header["Idempotency-Key"], "Content-Length": {"11"}, "User-Agent": {"shop"}, forwardedClientHeader: {"192.0.2.1"},
	}
	if fmt.Sprint(seen.Header) != fmt.Sprint(want) || len(seen.Header.Get("Idempotency-Key")) < 20 || w.Body.String() != `{"sku":"A"}` {
		t.Errorf("%v %s", seen.Header, w.Body)
	}
	if w.Header().Get("Idempotent-Replayed") != "" {
		t.Error("got Idempotent-Replayed for a key that the client did not send")
	}
	first := seen.Header.Get("Idempotency-Key")
	seen, _ = do("DELETE", path+"/discount-codes/10%25%20OFF", "ignored", http.Header{})
	if seen.ContentLength > 0 || seen.Header.Get("Idempotency-Key") == first {
		t.Errorf("%d bytes, %v", seen.ContentLength, seen.Header)
	}
	seen, w = do("PUT", path+"/discount-codes/A", "", http.Header{"Idempotency-Key": {"mine"}})
	if seen.Header.Get("Idempotency-Key") != "mine" || w.Header().Get("Idempotent-Replayed") != "true" {
		t.Errorf("%v %v", seen.Header, w.Header())
	}
	seen, _ = do("PUT", path+"/discount-codes/A", "", http.Header{"Idempotency-Key": {"a", "b"}})
	if len(seen.Header["Idempotency-Key"]) != 2 {
		t.Errorf("%v", seen.Header)
	}
	for _, method := range []string{"GET", "HEAD"} {
		seen, _ = do(method, path, "", http.Header{})
		if seen.Header["Idempotency-Key"] != nil {
			t.Errorf("%v", seen.Header)
		}
	}
}

// For every cart operation and many valid and invalid requests, the response is the same whether the request reaches
// the owner directly or is forwarded, apart from Cart-Forwarded.
func TestRelayedRoutes(t *testing.T) {
	testutil.SkipUnlessLong(t)
	m := openFullShop(t)
	hop := &handlerOwner{Handler: m.handler}
	other := m.forwardingTo(hop)
	header := func(name string, values ...string) func(*http.Request) {
		return func(r *http.Request) { r.Header[name] = values }
	}
	body := func(text, mediaType string, chunked bool) func(*http.Request) {
		return func(r *http.Request) {
			var from io.Reader = strings.NewReader(text)
			if chunked {
				from = io.MultiReader(from)
			}
			with := httptest.NewRequest(r.Method, r.URL.Path, from)
			r.Body, r.ContentLength, r.TransferEncoding = with.Body, with.ContentLength, with.TransferEncoding
			delete(r.Header, "Content-Type")
			if mediaType != "" {
				r.Header.Set("Content-Type", mediaType)
			}
		}
	}
	long := strings.Repeat(" ", maxBody+1)
	variants := map[string]func(*http.Request){
		"valid request":             func(*http.Request) {},
		"no body":                   body("", "", false),
		"an empty chunked body":     body("", "", true),
		"an empty body with a type": body("", "text/plain", true),
		"an object":                 body("{}", "application/json", false),
		"an object without a type":  body("{}", "", false),
		"an object in chunks":       body("{}", "", true),
		"another type":              body("x=y", "application/x-www-form-urlencoded", false),
		"not JSON":                  body("{", "application/json", false),
		"a long body":               body(long, "application/json", false),
		"a long body in chunks":     body(long, "application/json", true),
		"a body that ends early":    func(r *http.Request) { r.Body, r.ContentLength = io.NopCloser(brokenReader{}), -1 },
		"a compressed body":         header("Content-Encoding", "gzip"),
		"no token":                  header("Cart-Token"),
		"another token":             header("Cart-Token", rules.NewToken().String()),
		"two tokens":                header("Cart-Token", "a", "b"),
		"a key":                     header("Idempotency-Key", "mine"),
		"an invalid key":            header("Idempotency-Key", "ü"),
		"two keys":                  header("Idempotency-Key", "a", "b"),
		"an empty key":              header("Idempotency-Key", ""),
		"an invalid context":        header("Cart-Context", "x"),
		"database durability":       header("Cart-Durability", "database"),
		"an invalid durability":     header("Cart-Durability", "x"),
		"an outdated version":       header("If-Match", `"of another time"`),
		"only if absent":            header("If-None-Match", "*"),
		"an invalid API key":        header("Authorization", "Bearer x"),
		"hop-by-hop headers":        header("Connection", "close, X-Hop"),
	}
	for route := range routes() {
		if !strings.Contains(route, "{cart_id}") && route != "GET "+myCartRoute { // these routes are not forwarded
			continue
		}
		for name, vary := range variants {
			hops := len(hop.seen)
			answers := make([]response, 2)
			for i, s := range []*shop{m.shop, other} {
				c := m.cartScene()
				r := c.request(route, m.credentialsFor(route, c)...)
				if route == "POST "+handoffRoute { // a scene's cart is not an agent's
					ref := m.agent().create("").ref()
					c.ID = ref.Cart.String()
					r = httptest.NewRequest(http.MethodPost, cartsPath+c.ID+"/handoff", nil)
					body(`{"key":"`+ref.Key.String()+`"}`, "application/json", false)(r)
				}
				r.Header.Set("X-Request-Id", "one")
				vary(r)
				answers[i] = s.send(r)
				answers[i].body = bytes.ReplaceAll(answers[i].body, []byte(c.ID), nil)
			}
			direct, relayed := answers[0], answers[1]
			if len(hop.seen) > hops {
				direct.header.Set("Cart-Forwarded", "true")
			}
			names := func(a response) []string { return slices.Sorted(maps.Keys(a.header)) }
			if direct.status != relayed.status || !slices.Equal(names(direct), names(relayed)) || direct.status >= 300 && !bytes.Equal(direct.body, relayed.body) {
				t.Errorf("%s, %s: got %d %v %s, want %d %v %s", route, name,
					relayed.status, relayed.header, relayed.body, direct.status, direct.header, direct.body)
			}
			if name == "valid request" && direct.status >= 300 {
				t.Errorf("%s: %d %s", route, direct.status, direct.body)
			}
		}
	}
}

// The forwarding node rejects an unacceptable body exactly as the owner would, without contacting the owner.
func TestRelayRejectsBadBodies(t *testing.T) {
	direct := open(t, dev)
	other := forwardThrough(direct, roundTrip(func(*http.Request) (*http.Response, error) {
		t.Error("the request was forwarded")
		return nil, errUnreachable
	}))
	c := direct.create(`{"currency":"EUR"}`)
	long := `{"sku":"` + strings.Repeat("x", maxBody) + `"}`
	for name, make := range map[string]func() *http.Request{
		"long": func() *http.Request {
			return httptest.NewRequest("POST", c.path+"/line-items", strings.NewReader(long))
		},
		"long, of unknown length": func() *http.Request {
			return httptest.NewRequest("POST", c.path+"/line-items", io.MultiReader(strings.NewReader(long)))
		},
		"ends early": func() *http.Request {
			return httptest.NewRequest("PATCH", c.path, io.MultiReader(strings.NewReader(`{"note":`), brokenReader{}))
		},
		"compressed": func() *http.Request {
			r := httptest.NewRequest("PATCH", c.path, strings.NewReader("{}"))
			r.Header.Set("Content-Encoding", "gzip")
			return r
		},
		"of another type": func() *http.Request {
			r := httptest.NewRequest("POST", c.path+"/operations", strings.NewReader("{}"))
			r.Header.Set("Content-Type", "text/plain")
			return r
		},
	} {
		var answers []response
		for _, s := range []*shop{direct, other} {
			r := make()
			if r.Header.Get("Content-Type") == "" {
				r.Header.Set("Content-Type", "application/json")
			}
			r.Header.Set("X-Request-Id", "one")
			answers = append(answers, s.send(r))
		}
		if a, b := answers[0], answers[1]; a.status < 400 || a.status != b.status || !bytes.Equal(a.body, b.body) || fmt.Sprint(a.header) != fmt.Sprint(b.header) {
			t.Errorf("%s: got %d %v %s, want %d %v %s", name, b.status, b.header, b.body, a.status, a.header, a.body)
		}
	}
}

type brokenReader struct{}

func (brokenReader) Read([]byte) (int, error) { return 0, io.ErrUnexpectedEOF }

// A forwarded write is applied once, even if owners apply it without responding or the forwarding node finally handles
// it itself.
func TestRelayedWriteCountsOnce(t *testing.T) {
	s := open(t, dev)
	owner := &handlerOwner{Handler: s.handler}
	for name, tries := range map[string][]http.RoundTripper{
		"unreachable":                     {unreachable, owner},
		"hangs":                           {hangs, owner},
		"lost response":                   {dropResponse(owner), owner},
		"two lost responses":              {dropResponse(owner), dropResponse(owner), owner},
		"all unreachable":                 {unreachable, unreachable, unreachable},
		"all responses lost":              {dropResponse(owner), dropResponse(owner)},
		"lost response, then unreachable": {dropResponse(owner), unreachable},
		"truncated response":              {cut(owner, 20), owner},
	} {
		other := forwardThrough(s, tries...)
		other.handler = New(Options{Service: s.service, Dev: true, Forwarder: owners(tries), Timeout: 400 * time.Millisecond})
		c := s.create(`{"currency":"EUR"}`)
		for i, want := range []int64{1, 2, 2} {
			var headers []string
			if i > 0 {
				headers = []string{"Idempotency-Key", "the-client's"}
			}
			a := other.do("POST", c.path+"/line-items", `{"sku":"A"}`, headers...).want(http.StatusOK)
			if got := a.cart().TotalQuantity; got != want {
				t.Errorf("%s: got %d units, want %d", name, got, want)
			}
		}
		for _, want := range []int{http.StatusOK, http.StatusPreconditionFailed} {
			if a := other.do("PUT", c.path+"/discount-codes/NEW", "", "If-None-Match", "*"); a.status != want {
				t.Errorf("%s: conditional PUT of a code: %d %s", name, a.status, a.body)
			}
		}
		if got := s.do("GET", c.path, "").cart().TotalQuantity; got != 2 {
			t.Errorf("%s: got %d units, want 2", name, got)
		}
		if a := other.do("GET", c.path, "").want(http.StatusOK); a.cart().TotalQuantity != 2 {
			t.Errorf("%s: forwarded read returned %s, want 2 units", name, a.body)
		}
	}
}

// If the cart's key quota is full, a write without a client key is forwarded without a generated key, and only one
// owner is tried.
func TestRelayedWriteWithFullKeyQuota(t *testing.T) {
	s := open(t, dev)
	full := &handlerOwner{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Idempotency-Key") != "" {
			w.WriteHeader(http.StatusTooManyRequests)
			return
		}
		s.handler.ServeHTTP(w, r)
	})}
	never := roundTrip(func(*http.Request) (*http.Response, error) {
		t.Error("the write was retried at another owner")
		return nil, errUnreachable
	})
	c := s.create(`{"currency":"EUR"}`)
	do := func(headers http.Header, o ...http.RoundTripper) *httptest.ResponseRecorder {
		r := httptest.NewRequest("POST", c.path+"/line-items", strings.NewReader(`{"sku":"A"}`))
		r.Header = headers
		r.Header.Set("Content-Type", "application/json")
		w := httptest.NewRecorder()
		// No owner hangs here, so the timeout only has to outlast a slow disk.
		New(Options{Service: s.service, Forwarder: owners(o), Timeout: 20 * time.Second}).ServeHTTP(w, r)
		return w
	}
	if w := do(http.Header{}, full, never); w.Code != http.StatusOK {
		t.Errorf("%d %s", w.Code, w.Body)
	}
	unknown := func(w *httptest.ResponseRecorder) {
		t.Helper()
		if w.Code != http.StatusServiceUnavailable || !strings.Contains(w.Body.String(), "/problems/not-durable") || w.Header().Get("Retry-After") == "" {
			t.Errorf("%d %v %s", w.Code, w.Header(), w.Body)
		}
	}
	unknown(do(http.Header{}, unreachable, full, never)) // the first owner might have applied the write
	if w := do(http.Header{"Idempotency-Key": {"mine"}}, full, never); w.Code != http.StatusTooManyRequests {
		t.Errorf("%d %s", w.Code, w.Body)
	}
	tries := 0
	once := roundTrip(func(r *http.Request) (*http.Response, error) {
		tries++
		if tries == 2 {
			return dropResponse(full).RoundTrip(r)
		}
		return full.RoundTrip(r)
	})
	unknown(do(http.Header{}, once, never))
	if got := s.do("GET", c.path, "").cart().TotalQuantity; got != 2 {
		t.Errorf("got %d units, want 2", got)
	}
}

// Generated keys do not count against a cart's quota for client keys, and a client that sent no key never gets an error
// about keys.
func TestKeylessWritesUseUpNoKeys(t *testing.T) {
	s := open(t, dev, func(o *Options, _ *cart.Options) { o.Timeout = time.Minute })
	owner := &handlerOwner{Handler: s.handler}
	c := s.create(`{"currency":"EUR"}`)
	set := func(s *shop, n int, headers ...string) response {
		t.Helper()
		operations := make([]string, rules.MaxOperations)
		for i := range operations {
			operations[i] = fmt.Sprintf(`{"type":"set","sku":"A","quantity":%d}`, n+i+1)
		}
		return s.do("POST", c.path+"/operations", `{"operations":[`+strings.Join(operations, ",")+`]}`, headers...)
	}
	by := func(owner http.RoundTripper) *shop {
		other := *s
		other.handler = New(Options{Service: s.service, Dev: true, Forwarder: owners{owner}, Timeout: time.Minute})
		return &other
	}
	other := by(owner)
	for i := range 51 { // equivalent to 5,100 single requests
		set(other, i).want(http.StatusOK)
	}
	set(s, 0, "Idempotency-Key", "mine").want(http.StatusOK)
	set(other, 0, "Idempotency-Key", "mine-too").want(http.StatusOK)
	set(by(unreachable), 0).wantProblem(http.StatusServiceUnavailable, "not-durable", "") // an owner might have applied it
	set(other, 0).want(http.StatusOK)
}

// cut wraps an owner so that its response bodies fail after the given number of bytes.
func cut(owner http.RoundTripper, after int64) http.RoundTripper {
	return roundTrip(func(r *http.Request) (*http.Response, error) {
		response, err := owner.RoundTrip(r)
		if err != nil {
			return nil, err
		}
		response.Body = io.NopCloser(io.MultiReader(io.LimitReader(response.Body, after), brokenReader{}))
		return response, nil
	})
}

// respondWith returns an owner that responds with status 200 and the contents of reader.
func respondWith(reader io.Reader) http.RoundTripper {
	return roundTrip(func(*http.Request) (*http.Response, error) {
		return &http.Response{StatusCode: http.StatusOK, Header: http.Header{}, Body: io.NopCloser(reader)}, nil
	})
}

// A large response is forwarded intact. If a response is truncated, the next owner is tried.
func TestRelayedLargeResponse(t *testing.T) {
	const path = "/v1/carts/AAAAAAAAAAAAAAAAAAAAAA"
	long := bytes.Repeat([]byte("0123456789abcde\n"), 20_000)
	for _, size := range []int{0, 1, 32<<10 - 1, 32 << 10, 32<<10 + 1, len(long)} {
		w := httptest.NewRecorder()
		New(Options{Forwarder: owners{respondWith(bytes.NewReader(long[:size]))}}).ServeHTTP(w, httptest.NewRequest("GET", path, nil))
		if w.Code != http.StatusOK || !bytes.Equal(w.Body.Bytes(), long[:size]) {
			t.Errorf("%d: %d with %d bytes", size, w.Code, w.Body.Len())
		}
	}
	w := httptest.NewRecorder()
	cut := respondWith(io.MultiReader(bytes.NewReader(long), brokenReader{}))
	New(Options{Forwarder: owners{cut, respondWith(bytes.NewReader(long))}}).ServeHTTP(w, httptest.NewRequest("GET", path, nil))
	if w.Code != http.StatusOK || !bytes.Equal(w.Body.Bytes(), long) {
		t.Errorf("%d with %d bytes", w.Code, w.Body.Len())
	}
}

// The next owner is tried after 500 ms, or after 1.5 s if the write waits for the database. All attempts together have
// 2 s.
func TestRelayIsBounded(t *testing.T) {
	const path = "/v1/carts/AAAAAAAAAAAAAAAAAAAAAA"
	for _, test := range []struct {
		name       string
		durability string
		owners     []http.RoundTripper
		starts     []time.Duration // start time of each attempt
		took       time.Duration
	}{
		{"one hangs", "", []http.RoundTripper{hangs}, []time.Duration{0, 500 * time.Millisecond}, 500 * time.Millisecond},
		{"three hang", "", []http.RoundTripper{hangs, hangs, hangs}, []time.Duration{0, 500 * time.Millisecond, time.Second, 1500 * time.Millisecond}, 1500 * time.Millisecond},
		{"database durability", "database", []http.RoundTripper{hangs}, []time.Duration{0, 1500 * time.Millisecond}, 1500 * time.Millisecond},
		{"the response stalls", "", []http.RoundTripper{stuck}, []time.Duration{0, 500 * time.Millisecond}, 500 * time.Millisecond},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				var starts []time.Duration
				var all owners
				for _, o := range append(test.owners, respondWith(strings.NewReader("done"))) {
					all = append(all, roundTrip(func(r *http.Request) (*http.Response, error) {
						starts = append(starts, time.Since(began))
						return o.RoundTrip(r)
					}))
				}
				r := httptest.NewRequest("PUT", path+"/discount-codes/A", nil)
				if test.durability != "" {
					r.Header.Set("Cart-Durability", test.durability)
				}
				w := httptest.NewRecorder()
				New(Options{Forwarder: all}).ServeHTTP(w, r)
				if w.Body.String() != "done" || !slices.Equal(starts, test.starts) || time.Since(began) != test.took {
					t.Errorf("%q after %v, tries at %v", w.Body, time.Since(began), starts)
				}
			})
		})
	}
}

// Without the database, an owner may have to ask other regions several times.
func TestOwnerGetsLongerDuringAnOutage(t *testing.T) {
	db := new(flakyStore)
	s := open(t, dev, func(_ *Options, o *cart.Options) { db.Store, o.Store = o.Store, db })
	attemptTimeout := func() time.Duration {
		server := &Server{service: s.service, timeout: time.Hour}
		y := relay{server: server, in: httptest.NewRequest("GET", "/", nil), deadline: time.Now().Add(2 * time.Hour)}
		return y.attemptTimeout()
	}
	usual := attemptTimeout()

	db.down.Store(true)
	defer db.down.Store(false)
	if _, _, _, err := s.service.Create(t.Context(), cart.Access{}, "EUR", nil, store.Default); err == nil {
		t.Fatal("the store has accepted a write")
	}
	if got := attemptTimeout(); got != 3*usual {
		t.Errorf("got %v, want three times %v", got, usual)
	}
}

// A forwarded stream gets the full write timeout to start, because thousands of streams reconnect at once when a node
// fails. An EventSource that got a 503 instead would not reconnect.
func TestStreamMayBeginLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		late := roundTrip(func(r *http.Request) (*http.Response, error) {
			select {
			case <-time.After(1900 * time.Millisecond):
				return respondWith(strings.NewReader("done")).RoundTrip(r)
			case <-r.Context().Done():
				return nil, r.Context().Err()
			}
		})
		w := httptest.NewRecorder()
		New(Options{Forwarder: owners{hangs, late}}).ServeHTTP(w, httptest.NewRequest("GET", "/v1/carts/AAAAAAAAAAAAAAAAAAAAAA/events", nil))
		if w.Code != http.StatusOK || w.Body.String() != "done" {
			t.Errorf("%d %q", w.Code, w.Body)
		}
	})
}

// stuck is an owner that sends response headers but never a body.
var stuck = roundTrip(func(r *http.Request) (*http.Response, error) {
	body, w := io.Pipe()
	context.AfterFunc(r.Context(), func() { w.CloseWithError(r.Context().Err()) })
	return &http.Response{StatusCode: http.StatusOK, Header: http.Header{}, Body: body}, nil
})

// If no owner responds, the local handler gets the remaining time, even if the client has disconnected.
func TestRelayLeavesTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &Server{timeout: 2 * time.Second, forwarder: owners{hangs, hangs, hangs}, log: slog.New(slog.DiscardHandler), observer: newObserver(Options{})}
		mux, asked := chi.NewRouter(), 0
		mux.With(s.forward(singleResponse)).Get(cartRoute, func(_ http.ResponseWriter, r *http.Request) {
			asked++
			ctx, cancel := s.deadline(r)
			defer cancel()
			if deadline, ok := ctx.Deadline(); !ok || time.Until(deadline) != 500*time.Millisecond || ctx.Err() != nil {
				t.Errorf("%v, %v", time.Until(deadline), ctx.Err())
			}
		})
		gone, cancel := context.WithCancel(t.Context())
		cancel()
		mux.ServeHTTP(httptest.NewRecorder(), httptest.NewRequestWithContext(gone, "GET", "/v1/carts/AAAAAAAAAAAAAAAAAAAAAA", nil))
		if asked != 1 {
			t.Errorf("the local handler ran %d times, want 1", asked)
		}
	})
}
