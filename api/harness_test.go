package api

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/getkin/kin-openapi/openapi3filter"
	"github.com/getkin/kin-openapi/routers"
	"github.com/getkin/kin-openapi/routers/gorillamux"

	"cartd/api/client"
	"cartd/cart"
	"cartd/cart/rules"
	"cartd/cart/sqlite"
	"cartd/cart/store"
)

// shop is an API handler with a temporary store. It validates every response against the OpenAPI document.
type shop struct {
	t       testing.TB
	handler http.Handler
	options Options // the options that handler was created with
	service *cart.Service
	router  routers.Router
	began   time.Time
	passed  *atomic.Int64 // nanoseconds by which the test has advanced the clock; the service reads it in the background
}

func (s *shop) elapsed() time.Duration { return time.Duration(s.passed.Load()) }
func (s *shop) now() time.Time         { return s.began.Add(s.elapsed()) }

func open(t testing.TB, configure ...func(*Options, *cart.Options)) *shop {
	t.Helper()
	s := &shop{t: t, began: time.Now(), passed: new(atomic.Int64)}
	db, err := sqlite.Open(t.Context(), emptyStore.tempDir(t), sqlite.Options{})
	if err != nil {
		t.Fatal(err)
	}
	o, co := Options{}, cart.Options{Store: db, Now: s.now, Elapsed: s.elapsed}
	for _, c := range configure {
		c(&o, &co)
	}
	s.service = cart.New(co)
	o.Service = s.service
	s.handler, s.options = New(o), o
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		if err := s.service.Close(ctx); err != nil {
			t.Error(err)
		}
	})
	s.router, err = loadRouter()
	if err != nil {
		t.Fatal(err)
	}
	return s
}

var loadDocument = sync.OnceValues(func() (*openapi3.T, error) {
	doc, err := openapi3.NewLoader().LoadFromData(document)
	if err != nil {
		return nil, err
	}
	return doc, doc.Validate(context.Background())
})

var loadRouter = sync.OnceValues(func() (routers.Router, error) {
	doc, err := loadDocument()
	if err != nil {
		return nil, err
	}
	return gorillamux.NewRouter(doc)
})

func dev(o *Options, _ *cart.Options) { o.Dev = true }

// response is a recorded HTTP response with assertion helpers.
type response struct {
	t      testing.TB
	status int
	header http.Header
	body   []byte
}

// do sends a request. headers holds alternating names and values.
func (s *shop) do(method, path, body string, headers ...string) response {
	s.t.Helper()
	var reader io.Reader
	if body != "" {
		reader = strings.NewReader(body)
	}
	r := httptest.NewRequest(method, path, reader)
	if body != "" {
		r.Header.Set("Content-Type", "application/json")
	}
	setHeaders(r, headers)
	return s.send(r)
}

func setHeaders(r *http.Request, headers []string) {
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
}

func (s *shop) send(r *http.Request) response {
	s.t.Helper()
	w := httptest.NewRecorder()
	s.handler.ServeHTTP(w, r)
	a := response{t: s.t, status: w.Code, header: w.Header(), body: w.Body.Bytes()}
	if a.header.Get("Content-Encoding") == "gzip" {
		a.body = gunzip(s.t, a.body)
	}
	s.validate(r, a)
	return a
}

// startsWithFieldName reports whether the first word of p's detail is a JSON name, such as that of the invalid field.
func startsWithFieldName(p client.Problem) bool {
	word, _, _ := strings.Cut(strings.ToLower(p.Detail), " ")
	return strings.ContainsAny(word, "_[") || len(p.Errors) > 0 && strings.HasSuffix(p.Errors[0].Pointer, "/"+word)
}

// validate checks a response against the OpenAPI document and the conventions for all responses.
func (s *shop) validate(r *http.Request, a response) {
	s.t.Helper()
	if a.header.Get("X-Request-Id") == "" {
		s.t.Errorf("%s %s: no X-Request-Id", r.Method, r.URL)
	}
	if a.status >= 400 {
		p := a.problem()
		if a.header.Get("Content-Type") != "application/problem+json" || p.Status != a.status || p.Title == "" || p.Detail == "" ||
			!strings.HasPrefix(p.Type, "/problems/") || !strings.HasPrefix(r.URL.EscapedPath(), p.Instance) || p.Instance == "" {
			s.t.Errorf("%s %s: invalid problem response: %d %s", r.Method, r.URL, a.status, a.body)
		}
		if startsWithFieldName(p) {
			s.t.Errorf("%s %s: the detail starts with a field's name, which capitalizing it misspells: %s", r.Method, r.URL, p.Detail)
		}
		if wait := a.status == http.StatusServiceUnavailable || a.status == http.StatusTooManyRequests; wait != (a.header.Get("Retry-After") != "") {
			s.t.Errorf("%s %s: %d with Retry-After %q", r.Method, r.URL, a.status, a.header.Get("Retry-After"))
		}
	}
	if r.Method == http.MethodHead {
		return // the document does not list HEAD operations
	}
	route, parameters, err := s.router.FindRoute(r)
	if err != nil {
		if a.status != http.StatusNotFound && a.status != http.StatusMethodNotAllowed {
			s.t.Errorf("%s %s is not in openapi.yaml, but returned %d", r.Method, r.URL, a.status)
		}
		return
	}
	err = openapi3filter.ValidateResponse(context.Background(), &openapi3filter.ResponseValidationInput{
		RequestValidationInput: &openapi3filter.RequestValidationInput{Request: r, PathParams: parameters, Route: route},
		Status:                 a.status,
		Header:                 a.header,
		Body:                   io.NopCloser(bytes.NewReader(a.body)),
		Options:                &openapi3filter.Options{IncludeResponseStatus: true},
	})
	if err != nil {
		s.t.Errorf("%s %s: the response does not match openapi.yaml: %v", r.Method, r.URL, err)
	}
	recordStatus(route.Operation.OperationID, a.status)
}

func (a response) decode(to any) {
	a.t.Helper()
	if err := json.Unmarshal(a.body, to); err != nil {
		a.t.Fatalf("%v: %s", err, a.body)
	}
}

func (a response) problem() (p client.Problem) {
	a.t.Helper()
	a.decode(&p)
	return p
}

// want fails the test unless the response has the given status.
func (a response) want(status int) response {
	a.t.Helper()
	if a.status != status {
		a.t.Fatalf("got status %d, want %d: %s", a.status, status, a.body)
	}
	return a
}

// wantContains fails the test unless the body contains each of parts.
func (a response) wantContains(parts ...string) response {
	a.t.Helper()
	for _, part := range parts {
		if !strings.Contains(string(a.body), part) {
			a.t.Errorf("want %s in %d %s", part, a.status, a.body)
		}
	}
	return a
}

// wantOmits fails the test if the body contains any of parts.
func (a response) wantOmits(parts ...string) response {
	a.t.Helper()
	for _, part := range parts {
		if strings.Contains(string(a.body), part) {
			a.t.Errorf("want no %s in %d %s", part, a.status, a.body)
		}
	}
	return a
}

// wantProblem fails the test unless the response is the named problem with the given status. If pointer is not empty,
// the problem must have exactly one field error, at that pointer.
func (a response) wantProblem(status int, name, pointer string) {
	a.t.Helper()
	if a.status != status {
		a.t.Errorf("got status %d, want %d: %s", a.status, status, a.body)
		return
	}
	p := a.problem()
	if p.Type != "/problems/"+name {
		a.t.Errorf("got problem %s, want %s: %s", p.Type, name, a.body)
	}
	switch {
	case pointer == "" && len(p.Errors) > 0 && p.Errors[0].Pointer != "", pointer != "" && (len(p.Errors) != 1 || p.Errors[0].Pointer != pointer):
		a.t.Errorf("the errors do not point at %q: %s", pointer, a.body)
	}
}

func (a response) cart() (c client.Cart) {
	a.t.Helper()
	a.decode(&c)
	return c
}

// created is a new cart with its URL path and token.
type created struct {
	path  string
	token string
	client.CreatedCart
}

func (s *shop) create(body string) created {
	s.t.Helper()
	a := s.do("POST", "/v1/carts", body).want(http.StatusCreated)
	var c client.CreatedCart
	a.decode(&c)
	if a.header.Get("Location") != "/v1/carts/"+c.ID || len(c.Token) != 43 {
		s.t.Fatalf("Location %q, token %q", a.header.Get("Location"), c.Token)
	}
	return created{path: "/v1/carts/" + c.ID, token: c.Token, CreatedCart: c}
}

// restarted returns a new shop, configured separately, whose store contains a copy of the cart c.
func (s *shop) restarted(c created, configure ...func(*Options, *cart.Options)) *shop {
	s.t.Helper()
	var db store.Store
	other := open(s.t, append(configure, func(_ *Options, o *cart.Options) { db = o.Store })...)
	id, _ := rules.ParseID(c.ID)
	state, err := s.service.Read(s.t.Context(), id, cart.Access{Trusted: true}, nil)
	if err == nil {
		err = db.Commit(s.t.Context(), []store.Change{{ID: id, State: state}})
	}
	if err != nil {
		s.t.Fatal(err)
	}
	return other
}
