package api

import (
	"context"
	"flag"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"

	"cartd/cart"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
	"cartd/internal/testutil"
)

func TestMain(m *testing.M) {
	testutil.CollectLess()
	goleak.VerifyTestMain(exhaustive{m})
}

// seen records the combinations of operation and status that this package's tests have received.
var seen struct {
	sync.Mutex
	statuses map[string]bool // keys such as "GetCart 200"
}

// recordStatus notes that a response was validated against the OpenAPI document.
func recordStatus(operation string, status int) {
	seen.Lock()
	defer seen.Unlock()
	if seen.statuses == nil {
		seen.statuses = make(map[string]bool)
	}
	seen.statuses[fmt.Sprint(operation, " ", status)] = true
}

// exhaustive runs the package's tests. After an unfiltered run, it fails if the OpenAPI document lists a response
// status that no test has received.
type exhaustive struct{ *testing.M }

func (m exhaustive) Run() int {
	code := m.M.Run()
	for _, name := range []string{"run", "skip", "list", "fuzz"} {
		if flag.Lookup("test."+name).Value.String() != "" {
			return code
		}
	}
	if missing := unseen(); code == 0 && len(missing) > 0 {
		fmt.Fprintf(os.Stderr, "openapi.yaml lists responses that no test in package api covers: %s\n", strings.Join(missing, ", "))
		return 1
	}
	return code
}

// unseen returns the documented responses that no test has received.
func unseen() (missing []string) {
	doc, err := loadDocument()
	if err != nil {
		return []string{err.Error()}
	}
	for _, path := range doc.Paths.Map() {
		for _, operation := range path.Operations() {
			for status := range operation.Responses.Map() {
				if name := operation.OperationID + " " + status; !seen.statuses[name] {
					missing = append(missing, name)
				}
			}
		}
	}
	slices.Sort(missing)
	return missing
}

// flakyStore is a store whose loads and commits fail while down is set.
type flakyStore struct {
	store.Store
	down atomic.Bool
}

func (s *flakyStore) Load(ctx context.Context, id rules.ID) (*crdt.State, error) {
	if s.down.Load() {
		return nil, store.ErrUnavailable
	}
	return s.Store.Load(ctx, id)
}

func (s *flakyStore) Commit(ctx context.Context, changes []store.Change) error {
	if s.down.Load() {
		return store.ErrUnavailable
	}
	return s.Store.Commit(ctx, changes)
}

// TestSharedErrors triggers each error that is common to many operations, on every operation that documents its status.
func TestSharedErrors(t *testing.T) {
	db, began := new(flakyStore), time.Now()
	var ahead atomic.Int64
	s := open(t, dev, func(_ *Options, o *cart.Options) {
		db.Store, o.Store = o.Store, db
		o.Now = func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
		o.Elapsed = func() time.Duration { return time.Since(began) + time.Duration(ahead.Load()) } // advance the monotonic clock too, so that this is not a clock step
	})
	const unknown = "/v1/carts/AAAAAAAAAAAAAAAAAAAAAQ"
	c := s.create(`{"currency":"EUR","line_items":[{"sku":"A"}]}`)
	s.do("PUT", c.path+"/discount-codes/USED", "", "Idempotency-Key", "used").want(http.StatusOK)
	broken, shortTimeout := *s, *s
	broken.handler = New(Options{Dev: true}) // no service, so handlers panic
	shortTimeout.handler = New(Options{Dev: true, Service: s.service, Timeout: 50 * time.Millisecond})
	large := strings.Repeat(" ", maxBody+1)

	for _, test := range []struct {
		status        int
		problem, path string
		on            *shop
		header        [2]string
		before        func()
	}{
		{400, "malformed-request", c.path, s, [2]string{"Cart-Context", "x"}, nil},
		{404, "cart-not-found", unknown, s, [2]string{}, nil},
		{412, "precondition-failed", c.path, s, [2]string{"If-Match", `"of another time"`}, nil},
		{413, "body-too-large", c.path, s, [2]string{}, nil},
		{415, "unsupported-media-type", c.path, s, [2]string{"Content-Type", "text/plain"}, nil},
		{422, "idempotency-key-reused", c.path, s, [2]string{"Idempotency-Key", "used"}, nil},
		{500, "internal-error", c.path, &broken, [2]string{}, nil},
		{503, "", unknown, &shortTimeout, [2]string{}, func() { db.down.Store(true) }},
		{410, "cart-expired", c.path, s, [2]string{}, func() {
			db.down.Store(false)
			ahead.Store(int64(rules.TimeToLive + time.Hour))
		}},
	} {
		if test.before != nil {
			test.before()
		}
		requests := cartRequests(test.path, c.LineItems[0].ID)
		if test.status != 400 && test.status != 422 { // creating a cart ignores Cart-Context and Idempotency-Key
			requests = append(requests, [3]string{"POST", "/v1/carts", `{"currency":"EUR"}`})
		}
		if test.status != 422 { // and issuing a token and opening a link ignore Idempotency-Key
			requests = append(requests, [3]string{"POST", test.path + "/tokens", ""}, [3]string{"POST", test.path + "/restore", `{"code":""}`})
		}
		for _, r := range requests {
			if !s.documents(r[0], r[1], test.status) || test.problem == "cart-expired" && r[0] == "DELETE" && r[1] == c.path { // an expired cart can still be erased
				continue
			}
			erasesCart := r[0] == "DELETE" && r[1] == c.path
			ignoresKey := erasesCart || strings.HasSuffix(r[1], "/quote")
			if test.status == 422 && ignoresKey {
				continue
			}
			if test.status == http.StatusRequestEntityTooLarge {
				r[2] = large
			}
			if test.status == http.StatusUnsupportedMediaType {
				r[2] = "text"
			}
			var headers []string
			if test.header[0] != "" {
				headers = test.header[:]
			}
			a := test.on.do(r[0], r[1], r[2], headers...)
			if a.status != test.status || test.problem != "" && a.problem().Type != "/problems/"+test.problem {
				t.Errorf("%s %s: got %d %s, want %d %s", r[0], r[1], a.status, a.body, test.status, test.problem)
			}
		}
	}
}

// TestSharedErrorsOnAllRoutes is like TestSharedErrors, for errors that do not depend on a cart.
func TestSharedErrorsOnAllRoutes(t *testing.T) {
	m := openFullShop(t)
	c := m.guestScene()
	broken := m.with(func(o *Options) {
		o.Verify = func(context.Context, string) (string, time.Time, error) { panic("ouch") }
	})
	keyless := m.with(func(o *Options) {
		o.Verify = func(context.Context, string) (string, time.Time, error) { return "", time.Time{}, ErrNoKeys }
	})
	for route, operation := range routes() {
		if !strings.Contains(route, "/v1/") {
			continue
		}
		m.send(c.request(route, m.onBehalfOf("")...)).wantProblem(400, "malformed-request", "")
		for _, shopper := range [][]string{nil, c.credentials, as("ada"), m.admin} {
			m.send(c.request(route, append(shopper, "Cart-Customer", "ada")...)).wantProblem(403, "forbidden", "")
		}
		broken.send(c.request(route, as("ada")...)).wantProblem(500, "internal-error", "")
		keyless.send(c.request(route, as("ada")...)).wantProblem(503, "customers-unavailable", "")
		if operation.RequestBody != nil {
			text := c.request(route, append(m.credentialsFor(route, c), "Content-Type", "text/plain")...)
			const body = "text"
			text.Body, text.ContentLength = io.NopCloser(strings.NewReader(body)), int64(len(body))
			m.send(text).wantProblem(415, "unsupported-media-type", "")
			large := c.request(route, append(m.credentialsFor(route, c), "Content-Type", "application/json")...)
			large.Body, large.ContentLength = io.NopCloser(strings.NewReader(body+strings.Repeat(" ", maxBody+1-len(body)))), maxBody+1
			m.send(large).wantProblem(413, "body-too-large", "")
		}
	}
}

// cartRequests returns the method, path and body of a request for each operation on a cart that contains line.
func cartRequests(cart, line string) [][3]string {
	requests := append([][3]string{{"GET", "", ""}, {"GET", "/events", ""}, {"POST", "/events/tickets", ""}, {"POST", "/quote", `{"line_item_ids":null}`}}, writes(line)...)
	for i := range requests {
		requests[i][1] = cart + requests[i][1]
	}
	return requests
}

// documents reports whether the OpenAPI document lists status for the operation at method and path.
func (s *shop) documents(method, path string, status int) bool {
	s.t.Helper()
	route, _, err := s.router.FindRoute(httptest.NewRequest(method, path, nil))
	if err != nil {
		s.t.Fatal(err)
	}
	return route.Operation.Responses.Status(status) != nil
}

// A cart that is at its limit of idempotency keys rejects commands with a new key, except for line removals and
// erasure.
func TestTooManyKeys(t *testing.T) {
	testutil.SkipUnlessLong(t)
	s := open(t, dev, func(o *Options, _ *cart.Options) { o.Timeout = time.Minute }) // allows for a busy machine
	c := s.create(`{"currency":"EUR","line_items":[{"sku":"A"}]}`)
	id, _ := rules.ParseID(c.ID)
	steps := []rules.Step{{Command: rules.RemoveCode{Code: "NONE"}}}
	var clients sync.WaitGroup // concurrent writes share commits, which is faster
	for i := range 50 {
		clients.Go(func() {
			for j := range 100 {
				q := &cart.Request{Cart: id, Access: cart.Access{Trusted: true}, Key: fmt.Sprint(i, "-", j), Steps: steps}
				if _, err := s.service.Execute(t.Context(), q); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	clients.Wait()
	for i, w := range writes(c.LineItems[0].ID) {
		a := s.do(w[0], c.path+w[1], w[2], "Idempotency-Key", fmt.Sprint("one-more-", i))
		removes := w[0] == "DELETE" && !strings.HasPrefix(w[1], "/discount-codes")
		if rejected := a.status == http.StatusTooManyRequests && a.problem().Type == "/problems/rate-limited"; rejected == removes || removes && a.status >= 300 {
			t.Errorf("%s %s: %d %s", w[0], w[1], a.status, a.body)
		}
	}
}

// Each example problem in the OpenAPI document has the type, title and status of a real problem.
func TestExamplesOfProblems(t *testing.T) {
	doc, err := loadDocument()
	if err != nil {
		t.Fatal(err)
	}
	kinds := append(slices.Collect(maps.Values(kindOf)), malformedRequest, unauthorized, forbidden, unsupportedMediaType, bodyTooLarge,
		preconditionRequired, internalError)
	for name, response := range doc.Components.Responses {
		media := response.Value.Content["application/problem+json"]
		if media == nil {
			continue
		}
		example, _ := media.Example.(map[string]any)
		if !slices.ContainsFunc(kinds, func(k problemKind) bool {
			return example["type"] == "/problems/"+k.name && example["title"] == k.title && fmt.Sprint(example["status"]) == fmt.Sprint(k.status)
		}) {
			t.Errorf("the example of %s matches no problem kind: %v", name, example)
		}
	}
}

// The reference page builds a copyable request for each route from these examples. loadDocument validates them.
func TestEveryInputHasAnExample(t *testing.T) {
	for path, item := range must(loadDocument()).Paths.Map() {
		for method, operation := range item.Operations() {
			for _, p := range slices.Concat(item.Parameters, operation.Parameters) {
				if p.Value.Example == nil {
					t.Errorf("%s %s: the parameter %s has no example", method, path, p.Value.Name)
				}
			}
			if body := operation.RequestBody; body != nil && body.Value.Content["application/json"].Example == nil {
				t.Errorf("%s %s: the body has no example", method, path)
			}
		}
	}
}

// The OpenAPI document lists exactly the problem types that problems.go defines.
func TestProblemTypes(t *testing.T) {
	doc, err := loadDocument()
	if err != nil {
		t.Fatal(err)
	}
	source, err := os.ReadFile("problems.go")
	if err != nil {
		t.Fatal(err)
	}
	var types []string
	for _, kind := range regexp.MustCompile(`\{"([a-z-]+)", http\.Status`).FindAllStringSubmatch(string(source), -1) {
		types = append(types, "/problems/"+kind[1])
	}
	slices.Sort(types)
	if got, want := fmt.Sprint(doc.Components.Schemas["ProblemType"].Value.Enum), fmt.Sprint(slices.Compact(types)); got != want {
		t.Errorf("openapi.yaml lists\n%s, want\n%s", got, want)
	}
}
