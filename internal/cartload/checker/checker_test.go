package checker

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"

	api "cartd/api/client"
	"cartd/internal/cartload/cartclient"
	"cartd/internal/testutil"
	"cartd/internal/testutil/fakecart"
)

func TestMain(m *testing.M) {
	testutil.CollectLess()
	goleak.VerifyTestMain(m)
}

// await polls ready until it returns true, and fails the test after two minutes.
func await(t testing.TB, what string, ready func() bool) {
	t.Helper()
	deadline := time.After(2 * time.Minute)
	ticker := time.NewTicker(5 * time.Millisecond)
	defer ticker.Stop()
	for !ready() {
		select {
		case <-ticker.C:
		case <-deadline:
			t.Fatalf("timed out waiting until %s", what)
		}
	}
}

func start(t testing.TB, o Options) *Run {
	t.Helper()
	r, err := Start(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(r.Stop)
	return r
}

// work waits for the given number of further writes and then stops the run.
func work(t testing.TB, r *Run, writes int64) {
	t.Helper()
	began := r.Totals().Operations
	await(t, fmt.Sprintf("%d writes are done", writes), func() bool { return r.Totals().Operations >= began+writes })
	r.Stop()
	t.Log(r.Totals())
}

// audit audits a run whose nodes are expected to converge.
func audit(t testing.TB, r *Run) Verdict {
	t.Helper()
	return auditWithin(t, r, 20*time.Second)
}

func auditWithin(t testing.TB, r *Run, d time.Duration) Verdict {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), d)
	defer cancel()
	v := r.Audit(ctx)
	t.Log(v)
	return v
}

// Transient faults and the resulting retries are not violations.
func TestCorrectRegionPasses(t *testing.T) {
	t.Parallel()
	s := testutil.Seed(t)
	f := newFakeRegion(t, 3)
	f.setFaults(randomFaults(s))
	var observed atomic.Int64
	kinds := make(map[string]int)
	var mu sync.Mutex
	o := f.options(s)
	o.Carts, o.CartWrites = 18, 40 // three of the carts are owned by one client each
	o.Observe = func(a Attempt) {
		observed.Add(1)
		mu.Lock()
		defer mu.Unlock()
		kinds[a.Kind]++
		if o.Nodes[a.Node].Name == "" || a.Began.IsZero() || a.Cart < 0 || a.Cart >= o.Carts || (a.Outcome == OK) != (a.Problem == "" || a.Problem == lineNotFound) {
			t.Errorf("observed %+v", a)
		}
	}
	r := start(t, o)
	all := []string{"add", "set", "remove", "clear", "batch", "read", "create"}
	await(t, "there were operations of every kind", func() bool {
		mu.Lock()
		defer mu.Unlock()
		return !slices.ContainsFunc(all, func(kind string) bool { return kinds[kind] == 0 })
	})
	work(t, r, 1000)
	v := audit(t, r)
	for _, finding := range v.Findings {
		t.Error(finding)
	}
	if !v.OK() || v.AtRiskLost != 0 {
		t.Error(v)
	}
	got := r.Totals()
	if got.Attempts != observed.Load() {
		t.Errorf("got %d attempts, but observed %d", got.Attempts, observed.Load())
	}
	if got.Operations != got.Acknowledged+got.Failed+got.Unknown || got.ByPeers != got.Acknowledged {
		t.Errorf("totals do not add up: %v", got)
	}
	if got.Replays == 0 || got.Unknown == 0 || got.Refused == 0 || got.Reads == 0 || got.Created <= int64(o.Carts) {
		t.Errorf("want replays, unknown outcomes, rejections, reads and replaced carts; got %v", got)
	}
	checkHistory(t, r)
}

// checkHistory checks the output of WriteLedger against the run's totals.
func checkHistory(t *testing.T, r *Run) {
	t.Helper()
	var b bytes.Buffer
	if err := r.WriteLedger(&b); err != nil {
		t.Fatal(err)
	}
	types := make(map[string]int64)
	var last time.Time
	begun := make(map[uint64]bool)
	for lines := json.NewDecoder(&b); lines.More(); {
		var e entry
		if err := lines.Decode(&e); err != nil {
			t.Fatal(err)
		}
		if e.Time.Before(last) {
			t.Fatalf("%+v is out of order", e)
		}
		last = e.Time
		if (e.Type == "invoke") == begun[e.Operation] {
			t.Fatalf("%+v: begun is %t", e, begun[e.Operation])
		}
		begun[e.Operation] = true
		types[e.Type]++
	}
	got := r.Totals()
	if want := map[string]int64{"invoke": got.Operations + got.Created, "ok": got.Acknowledged + got.Created, "fail": got.Failed, "unknown": got.Unknown}; !maps.Equal(types, want) {
		t.Errorf("history has %v, want %v", types, want)
	}
}

// Each planted fault must be reported as the right kind of violation. The clients work until the fault has taken effect
// often enough, because a fixed number of random writes may never give it the chance.
func TestFaultyRegionsAreCaught(t *testing.T) {
	t.Parallel()
	nth := func(n int) func() bool {
		i := 0
		return func() bool { i++; return i%n == 0 }
	}
	const (
		visible = 3  // suffices if a client or the audit is certain to see each hit
		hidable = 20 // for hits that a later write may hide, as it does with fewer than half of them
	)
	type test struct {
		name string
		// spoil plants the fault, which calls hit whenever it takes effect. Calls with the same arguments count once.
		spoil  func(f *fakeRegion, hit func(what ...any))
		hits   int
		found  func(v Verdict) bool
		alone  bool // no violation other than Sessions or Wrong may be found
		within time.Duration
	}
	tests := []test{
		{name: "an acknowledged add is lost", hits: hidable, spoil: func(f *fakeRegion, hit func(...any)) {
			f.AfterWrite = func(c *fakecart.Cart) {
				for sku, n := range c.Lines {
					if n > 0 && strings.HasPrefix(sku, oncePrefix) && c.Version()%10 == 0 {
						delete(c.Lines, sku)
						hit(sku)
						return
					}
				}
			}
		}, found: func(v Verdict) bool { return v.Lost > 0 && v.Sessions > 0 && v.Doubled+v.Resurfaced == 0 }},
		{name: "an acknowledged assignment is undone", hits: hidable, spoil: func(f *fakeRegion, hit func(...any)) {
			f.AfterWrite = func(c *fakecart.Cart) {
				for sku, n := range c.Lines {
					if n > 1 && strings.HasPrefix(sku, ownPrefix) && c.Version()%5 == 0 {
						c.Lines[sku] = n - 1
						hit(c.ID, sku)
						return
					}
				}
			}
		}, found: func(v Verdict) bool { return v.Sessions > 0 && v.Doubled == 0 }},
		{name: "a retry counts twice", hits: hidable, spoil: func(f *fakeRegion, hit func(...any)) {
			// Retries must be frequent: the audit counts a doubled add only if no client removed its line later.
			f.setFaults(fakecart.Every(4, fakecart.Fault{DropResponse: true}))
			f.IgnoreKeys = true
			sent := make(map[string]bool)
			f.Intercept = func(_ int, _ http.ResponseWriter, q *http.Request) bool {
				key := q.Header.Get("Idempotency-Key")
				if sent[key] && q.Method == http.MethodPost && strings.HasSuffix(q.URL.Path, "/line-items") {
					hit(key)
				}
				sent[key] = true
				return false
			}
		}, found: func(v Verdict) bool { return v.Doubled > 0 }},
		{name: "a removed line is back", hits: hidable, spoil: func(f *fakeRegion, hit func(...any)) {
			f.AfterWrite = func(c *fakecart.Cart) {
				before := c.OldLines(10)
				for sku, n := range before {
					if n > 0 && strings.HasPrefix(sku, oncePrefix) && c.Lines[sku] == 0 {
						c.Lines[sku] = n
						hit(sku)
					}
				}
			}
		}, found: func(v Verdict) bool { return v.Resurfaced > 0 && v.Sessions > 0 && v.Lost+v.Doubled == 0 }},
		{name: "a node ignores the context and shows an old version", hits: visible, spoil: func(f *fakeRegion, hit func(...any)) {
			behind := nth(3)
			f.Intercept = func(node int, w http.ResponseWriter, q *http.Request) bool {
				c := f.Carts[strings.TrimPrefix(q.URL.Path, "/v1/carts/")]
				if c == nil || q.Header.Get("Cart-Context") == "" || node != 1 || !behind() {
					return false
				}
				if sawMore(c, q.Header.Get("Cart-Context"), c.OldLines(30)) {
					hit(q.Header.Get("Cart-Context"))
				}
				c.WriteOld(w, 30, `"old"`)
				return true
			}
		}, found: func(v Verdict) bool { return v.Sessions > 0 }, alone: true},
		{name: "a line is larger at one node", hits: visible, spoil: func(f *fakeRegion, hit func(...any)) {
			f.Show = func(node int, c *fakecart.Cart, got *api.Cart) {
				if node == 2 && c.ID == "cart-3" && c.Version() > 20 && len(got.LineItems) > 0 {
					got.LineItems[0].Quantity++
					got.TotalQuantity++
					if strings.HasPrefix(got.LineItems[len(got.LineItems)-1].SKU, sharedPrefix) { // so the cart is not empty in the audit
						hit(c.Version())
					}
				}
			}
		}, found: func(v Verdict) bool { return v.Unequal > 0 && v.Lost+v.Doubled+v.Resurfaced == 0 }, within: time.Second},
		{name: "the ETag differs at one node", spoil: func(f *fakeRegion, _ func(...any)) {
			// Only the audit reads without a context, and it reads every cart.
			f.Intercept = func(node int, w http.ResponseWriter, q *http.Request) bool {
				c := f.Carts[strings.TrimPrefix(q.URL.Path, "/v1/carts/")]
				if c == nil || node != 2 || q.Header.Get("Cart-Context") != "" {
					return false
				}
				c.WriteOld(w, 0, `"other"`)
				return true
			}
		}, found: func(v Verdict) bool { return v.Unequal > 0 && v.Sessions+v.Wrong == 0 }, within: time.Second},
		{name: "a line shows as two", hits: visible, spoil: func(f *fakeRegion, hit func(...any)) {
			double := nth(100)
			f.Show = func(_ int, c *fakecart.Cart, got *api.Cart) {
				if len(got.LineItems) > 0 && double() {
					got.LineItems = append(got.LineItems, got.LineItems[0])
					hit(c.Context(0))
				}
			}
		}, found: func(v Verdict) bool { return v.Wrong > 0 && v.Doubled+v.Resurfaced == 0 }},
	}
	for name, body := range map[string]string{"no JSON": "{", "another cart": `{"id":"cart-x"}`, "no cart": "[]"} {
		tests = append(tests, test{name: "200 with " + name, hits: visible, spoil: func(f *fakeRegion, hit func(...any)) {
			nonsense := nth(50)
			f.Intercept = func(_ int, w http.ResponseWriter, q *http.Request) bool {
				if q.Header.Get("Cart-Context") == "" || !nonsense() {
					return false
				}
				hit(q.Header.Get("Cart-Context"))
				w.Header().Set("Cart-Context", "x")
				w.Header().Set("ETag", `"x"`)
				w.Header().Set("Cart-Durability", "database")
				w.Write([]byte(body))
				return true
			}
		}, found: func(v Verdict) bool { return v.Wrong > 0 }, alone: true})
	}
	for name, status := range map[string]int{"a fault": http.StatusInternalServerError, "503 without a problem": http.StatusServiceUnavailable, "a redirect": http.StatusFound} {
		tests = append(tests, test{name: name, hits: visible, spoil: func(f *fakeRegion, hit func(...any)) {
			nonsense := nth(50)
			f.Intercept = func(_ int, w http.ResponseWriter, q *http.Request) bool {
				if q.Header.Get("Cart-Context") == "" || !nonsense() {
					return false
				}
				hit(q.Header.Get("Cart-Context"))
				w.Header().Set("Location", q.URL.Path)
				w.WriteHeader(status)
				return true
			}
		}, found: func(v Verdict) bool { return v.Wrong > 0 }, alone: true})
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			f, hits := newFakeRegion(t, 3), make(map[string]bool)
			test.spoil(f, func(what ...any) { hits[fmt.Sprintln(what...)] = true })
			r := start(t, f.options(testutil.Seed(t)))
			await(t, fmt.Sprintf("the fault has taken effect %d times", test.hits), func() bool {
				f.Lock()
				defer f.Unlock()
				return len(hits) >= test.hits
			})
			work(t, r, testutil.Size[int64](50, 400)) // clients return to the damaged carts
			v := auditWithin(t, r, cmp.Or(test.within, 20*time.Second))
			if !test.found(v) || v.OK() {
				t.Errorf("verdict does not name the planted fault: %v\n%s", v, strings.Join(v.Findings, "\n"))
			}
			if test.alone {
				v.Sessions, v.Wrong, v.Findings = 0, 0, nil
				if !v.OK() {
					t.Errorf("verdict has unrelated violations: %v", v)
				}
			}
		})
	}
}

// sawMore reports whether the version of c with the given context has more units of a grow-only line than lines has.
func sawMore(c *fakecart.Cart, context string, lines map[string]int) bool {
	for ago := range c.Version() {
		if c.Context(ago) != context {
			continue
		}
		for sku, units := range c.OldLines(ago) {
			if strings.HasPrefix(sku, sharedPrefix) && units > lines[sku] {
				return true
			}
		}
	}
	return false
}

// A write that was given up may be applied after its client has moved on.
func TestLateCommands(t *testing.T) {
	t.Parallel()
	s := testutil.Seed(t)
	f := newFakeRegion(t, 2)
	random := rand.New(rand.NewPCG(s, 1))
	f.setFaults(func(int64) fakecart.Fault { return fakecart.Fault{Late: random.IntN(3) == 0} })
	o := f.options(s)
	o.Carts, o.CartWrites = 6, 120 // one cart is owned by a single client
	r := start(t, o)
	work(t, r, testutil.Size[int64](350, 700))
	if v := audit(t, r); !v.OK() {
		t.Errorf("%v\n%s", v, strings.Join(v.Findings, "\n"))
	}
}

// After a set with an unknown outcome, the client abandons its own line, because the set may still be applied. It also
// retires an owned cart, because a later clear might not observe that set.
func TestUnknownAssignment(t *testing.T) {
	t.Parallel()
	f := newFakeRegion(t, 1)
	o := f.options(testutil.Seed(t))
	o.Rest = time.Hour // keep the real clients asleep; the test acts as the client
	r := start(t, o)
	got := r.newClient(0)
	for _, c := range []*cart{r.cart(0), r.cart(ownedCartEvery - 1)} {
		v := newView(c)
		got.commands(v, set, got.set(v))
		f.setFaults(fakecart.Every(1, fakecart.Fault{DropResponse: true}))
		got.write(v, request{kind: add, method: http.MethodPost, path: "/line-items", body: `{"sku":"SHARED-0","quantity":1}`, leaveUnknown: true},
			change{add, sharedPrefix + "0", 1})
		if v.own != 0 {
			t.Errorf("cart %d: the client abandoned its own line after an add", c.number)
		}
		got.write(v, request{kind: set, method: http.MethodPost, path: "/operations", body: `{"operations":[]}`, leaveUnknown: true}, got.set(v))
		f.setFaults(nil)
		if v.own != 1 || c.isFull() != (c.owner == 0) {
			t.Errorf("cart %d, owned by client %d: own line %d, full %t", c.number, c.owner, v.own, c.isFull())
		}
	}
}

// A node that is not ready gets no requests, even if no node is ready.
func TestFollowReady(t *testing.T) {
	t.Parallel()
	f := newFakeRegion(t, 3)
	f.nodes[1].Unready.Store(true)
	o := f.options(testutil.Seed(t))
	o.FollowReady = true
	r := start(t, o)
	done := func() int64 { return r.Totals().Attempts }
	await(t, "the clients have made progress", func() bool { return done() > 200 })
	polled := func(times int64) {
		t.Helper()
		var last []int64
		for _, n := range f.nodes {
			last = append(last, n.Polls.Load())
		}
		await(t, "all nodes were polled", func() bool {
			for i, n := range f.nodes {
				if n.Polls.Load() < last[i]+times {
					return false
				}
			}
			return true
		})
	}
	if n := f.nodes[1].Requests.Load(); n != 0 {
		t.Errorf("%d requests to a node that is not ready", n)
	}
	for _, n := range f.nodes {
		n.Unready.Store(true)
	}
	polled(2) // the first poll may have been in flight already
	before := done()
	polled(3)
	if n := done() - before; n > 2*int64(o.Clients) { // per client: one attempt in flight and one about to start
		t.Errorf("%d attempts while no node is ready", n)
	}
	f.nodes[1].Unready.Store(false)
	others := f.nodes[0].Requests.Load() + f.nodes[2].Requests.Load()
	await(t, "the node that is ready gets requests", func() bool { return f.nodes[1].Requests.Load() > 200 })
	if n := f.nodes[0].Requests.Load() + f.nodes[2].Requests.Load() - others; n > 2*int64(o.Clients) {
		t.Errorf("%d requests to nodes that are not ready", n)
	}
	if v := audit(t, r); !v.OK() {
		t.Errorf("%v\n%s", v, strings.Join(v.Findings, "\n"))
	}
}

// Clients use their own region, and fail over only while it has no ready node.
func TestRegions(t *testing.T) {
	t.Parallel()
	f := newFakeRegion(t, 4)
	o := f.options(testutil.Seed(t))
	o.FollowReady = true
	for i := range o.Nodes {
		o.Nodes[i].Region = []string{"eu", "us"}[i%2]
	}
	var mu sync.Mutex
	var visits int
	of := make(map[int]string)
	o.Observe = func(a Attempt) {
		mu.Lock()
		defer mu.Unlock()
		of[a.Client] = a.Region
		if a.Client >= 0 && a.Region != o.Nodes[a.Node].Region {
			visits++
		}
	}
	visited := func() int {
		mu.Lock()
		defer mu.Unlock()
		return visits
	}
	r := start(t, o)
	await(t, "all nodes get requests", func() bool {
		return !slices.ContainsFunc(f.nodes, func(n *fakecart.Node) bool { return n.Requests.Load() < 50 })
	})
	more := func(writes int64) func() bool {
		most := r.Totals().Operations + writes
		return func() bool { return r.Totals().Operations >= most }
	}
	f.nodes[1].Unready.Store(true)
	early := visited() // cross-region requests made before all nodes had been polled
	await(t, "the clients have made progress", more(100))
	if n := visited() - early; n != 0 {
		t.Errorf("%d cross-region requests while both regions have ready nodes", n)
	}
	f.nodes[3].Unready.Store(true)
	await(t, "clients fail over to the other region", func() bool { return visited() > 50 })
	f.nodes[1].Unready.Store(false)
	await(t, "clients return to their own region", func() bool {
		before := visited()
		await(t, "the clients have made progress", more(100))
		return visited() == before
	})
	if v := audit(t, r); !v.OK() {
		t.Errorf("%v\n%s", v, strings.Join(v.Findings, "\n"))
	}
	if want := map[int]string{-1: "", 0: "eu", 1: "us", 2: "eu", 3: "us", 4: "eu", 5: "us"}; !maps.Equal(of, want) {
		t.Errorf("got client regions %v, want %v", of, want)
	}
}

// An operation that no node accepts in time is a violation, whether the nodes reject it or are not ready.
func TestRetryTimeout(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	for _, unready := range []bool{false, true} {
		f := newFakeRegion(t, 2)
		o := f.options(testutil.Seed(t))
		o.Patience, o.FollowReady = 500*time.Millisecond, unready // Start must get its first poll in that time
		r := start(t, o)
		await(t, "the clients have made progress", func() bool { return r.Totals().Acknowledged > 100 })
		if unready {
			for _, n := range f.nodes {
				n.Unready.Store(true)
			}
		} else {
			f.setFaults(fakecart.Every(1, fakecart.Fault{Reject: true}))
		}
		await(t, "every client has given up an operation", func() bool { return r.Totals().Wrong > int64(o.Clients) })
		r.Stop()
		for _, n := range f.nodes {
			n.Unready.Store(false)
		}
		f.setFaults(nil)
		v := audit(t, r)
		if v.Wrong <= o.Clients || len(v.Findings) == 0 || !strings.Contains(v.Findings[0], "no node accepted it") {
			t.Errorf("%v\n%q", v, v.Findings)
		}
		v.Wrong = 0
		if !v.OK() {
			t.Errorf("verdict has unrelated violations: %v", v)
		}
	}
}

// If all nodes lose writes that a client has seen, the client drops its context and continues. The audit reports the
// loss.
func TestContextLost(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	began := time.Now()
	f := newFakeRegion(t, 2)
	o := f.options(testutil.Seed(t))
	o.Carts, o.Patience = 7, 3*time.Second
	r := start(t, o)
	await(t, "the clients have made progress", func() bool { return r.Totals().Acknowledged > 200 })
	f.Lock()
	spoiled := time.Now()
	for _, c := range f.Carts { // one cart is owned by a single client
		c.Rollback(8)
	}
	delete(f.Carts, "cart-4")
	f.Unlock()
	await(t, "clients drop their contexts", func() bool { return r.Totals().Dropped >= 6 })
	work(t, r, 200)
	v := auditWithin(t, r, 3*time.Second)
	if v.Lost == 0 {
		t.Errorf("lost writes are not reported: %v", v)
	}
	v.Lost, v.Resurfaced, v.Findings = 0, 0, nil
	if !v.OK() {
		t.Errorf("got violations from clients that dropped their context: %v", v)
	}
	r.AtRisk(Risk{From: began, To: spoiled.Add(time.Second)})
	if v := auditWithin(t, r, 3*time.Second); !v.OK() || v.AtRiskLost == 0 {
		t.Errorf("want only at-risk losses, got %v\n%s", v, strings.Join(v.Findings, "\n"))
	}
}

// A client that has dropped its context may see an older version. That is not a violation.
func TestLaggingRegion(t *testing.T) {
	t.Parallel()
	f := newFakeRegion(t, 2)
	o := f.options(testutil.Seed(t))
	o.Carts, o.CartWrites, o.Patience = 2, 1000, 3*time.Second
	r := start(t, o)
	await(t, "the clients have made progress", func() bool { return r.Totals().Acknowledged > 150 })
	f.Lock()
	f.Intercept = func(_ int, w http.ResponseWriter, q *http.Request) bool {
		c := f.Carts["cart-0"]
		switch {
		case !strings.HasPrefix(q.URL.Path, "/v1/carts/cart-0"):
			return false
		case q.Header.Get("Cart-Context") != "":
			fakecart.WriteProblem(w, http.StatusServiceUnavailable, "context-unavailable")
		default:
			c.WriteOld(w, 50, `"old"`)
		}
		return true
	}
	f.Unlock()
	await(t, "every client has dropped its context", func() bool { return r.Totals().Dropped >= int64(o.Clients) })
	f.Lock()
	f.Intercept = nil
	f.Unlock()
	work(t, r, 200)
	if v := audit(t, r); !v.OK() {
		t.Errorf("%v\n%s", v, strings.Join(v.Findings, "\n"))
	}
}

// net/http must not resend a request on its own. The server aborts the second request on every connection.
func TestEveryAttemptIsSeen(t *testing.T) {
	t.Parallel()
	f := newFakeRegion(t, 1)
	var arrived, aborted atomic.Int64
	o := f.options(testutil.Seed(t))
	type used struct{}
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		arrived.Add(1)
		if n := q.Context().Value(used{}).(*atomic.Int64); n.Add(1) == 2 {
			aborted.Add(1)
			panic(http.ErrAbortHandler)
		}
		f.ServeHTTP(w, q)
	}))
	s.Config.ConnContext = func(ctx context.Context, _ net.Conn) context.Context {
		return context.WithValue(ctx, used{}, new(atomic.Int64))
	}
	s.Start()
	t.Cleanup(s.Close)
	o.Nodes = []Node{{Name: "node", API: func() string { return s.URL }}}
	var unknown atomic.Int64
	o.Observe = func(a Attempt) {
		if a.Outcome == Unknown {
			unknown.Add(1)
			if !a.Connected || a.Problem != cartclient.NoResponse {
				t.Errorf("%+v", a)
			}
		}
	}
	r := start(t, o)
	work(t, r, testutil.Size[int64](150, 300))
	if got := r.Totals(); got.Attempts != arrived.Load() || unknown.Load() != aborted.Load() || unknown.Load() == 0 {
		t.Errorf("client saw %d attempts, %d without a response; server saw %d and aborted %d", got.Attempts, unknown.Load(), arrived.Load(), aborted.Load())
	}
}

// An attempt at a stopped node is reported as a refused connection and has no effect. Another node takes over.
func TestRefusedConnection(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	f := newFakeRegion(t, 2)
	f.nodes[1].Close()
	o := f.options(testutil.Seed(t))
	var refused atomic.Int64
	o.Observe = func(a Attempt) {
		if (a.Node == 1) == a.Connected || (a.Node == 1) != (a.Outcome == Unknown && a.Problem == cartclient.ConnectionRefused) {
			t.Errorf("%+v", a)
		}
		if a.Node == 1 {
			refused.Add(1)
		}
	}
	r := start(t, o)
	work(t, r, testutil.Size[int64](150, 300))
	if got := r.Totals(); refused.Load() == 0 || got.Retries[cartclient.ConnectionRefused] != refused.Load() || got.Unknown != 0 {
		t.Errorf("%d connections were refused, but the totals are %v", refused.Load(), got)
	}
	v := auditWithin(t, r, 500*time.Millisecond)
	if v.OK() || v.Unequal != o.Carts || v.Diverged+v.Lost+v.Wrong+v.Sessions != 0 {
		t.Errorf("one node is down: %v", v)
	}
	if !strings.Contains(strings.Join(v.Findings, "\n"), "node-1 is unreachable") {
		t.Errorf("the findings do not name the node that is down: %q", v.Findings)
	}
}

// An error page from a load balancer that reaches no node is not a violation.
func TestBalancerWithoutNodes(t *testing.T) {
	t.Parallel()
	f := newFakeRegion(t, 1)
	var requests, pages atomic.Int64
	f.Intercept = func(_ int, w http.ResponseWriter, _ *http.Request) bool {
		n := requests.Add(1)
		if n < 100 || n%3 > 0 {
			return false
		}
		pages.Add(1)
		w.Header().Set("Content-Type", "text/html")
		w.WriteHeader(http.StatusBadGateway + int(n%9)/3) // 502, 503 and 504
		_, _ = io.WriteString(w, "<html>\n")
		return true
	}
	r := start(t, f.options(testutil.Seed(t)))
	work(t, r, testutil.Size[int64](150, 300))
	if got := r.Totals(); pages.Load() == 0 || got.Retries[noNode] != pages.Load() {
		t.Errorf("%d pages: %v", pages.Load(), got)
	}
	if v := audit(t, r); !v.OK() {
		t.Errorf("%v\n%s", v, strings.Join(v.Findings, "\n"))
	}
}

// A timeout gives an unknown outcome, and canceling the context aborts the requests in flight.
func TestHangingNode(t *testing.T) {
	t.Parallel()
	f := newFakeRegion(t, 2)
	hang, arrived := make(chan struct{}), make(chan struct{}, 100)
	s := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { arrived <- struct{}{}; <-hang }))
	t.Cleanup(s.Close)
	t.Cleanup(func() { close(hang) })
	o := f.options(testutil.Seed(t))
	o.Timeout = 50 * time.Millisecond
	hanging := new(atomic.Bool)
	f1 := f.nodes[1].URL
	o.Nodes[1].API = func() string {
		if hanging.Load() {
			return s.URL
		}
		return f1
	}
	var timeouts atomic.Int64
	o.Observe = func(a Attempt) {
		if a.Outcome == Unknown && a.Problem == cartclient.TimedOut && a.Node == 1 {
			timeouts.Add(1)
		}
	}
	r := start(t, o)
	hanging.Store(true)
	await(t, "some attempts timed out", func() bool { return timeouts.Load() > 5 })
	hanging.Store(false)
	if v := audit(t, r); !v.OK() {
		t.Errorf("%v\n%s", v, strings.Join(v.Findings, "\n"))
	}

	ctx, cancel := context.WithCancel(t.Context())
	o.Timeout = time.Hour
	r, err := Start(ctx, o)
	if err != nil {
		t.Fatal(err)
	}
	for len(arrived) > 0 {
		<-arrived
	}
	hanging.Store(true)
	for range o.Clients {
		<-arrived
	}
	cancel()
	r.Stop()
	r.Stop()
	hanging.Store(false)
	if got := r.Totals(); got.Wrong != 0 || got.Operations != got.Acknowledged+got.Failed+got.Unknown {
		t.Errorf("want interrupted writes to be of unknown outcome, got %v", got)
	}
	if v := audit(t, r); !v.OK() {
		t.Errorf("%v\n%s", v, strings.Join(v.Findings, "\n"))
	}
}

// Start fails if it cannot create a cart, if its context is canceled, or if it has no nodes.
func TestStartFails(t *testing.T) {
	t.Parallel()
	f := newFakeRegion(t, 1)
	o := f.options(testutil.Seed(t))
	o.Patience = 50 * time.Millisecond
	f.setFaults(fakecart.Every(1, fakecart.Fault{NotDurable: true}))
	if _, err := Start(t.Context(), o); err == nil || !strings.Contains(err.Error(), "not-durable") {
		t.Error(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := Start(ctx, o); err == nil {
		t.Error("Start succeeded with a canceled context")
	}
	if _, err := Start(t.Context(), Options{}); err == nil {
		t.Error("Start succeeded without nodes")
	}
}

// An acknowledgement by peers is a violation if the request asked for the database.
func TestWeakerDurabilityIsWrong(t *testing.T) {
	t.Parallel()
	f := newFakeRegion(t, 1)
	o := f.options(testutil.Seed(t))
	o.Durability = func(int) string { return "database" }
	f.Intercept = func(_ int, _ http.ResponseWriter, q *http.Request) bool {
		q.Header.Del("Cart-Durability")
		return false
	}
	if _, err := Start(t.Context(), o); err == nil || !strings.Contains(err.Error(), `Cart-Durability is "peers=2"`) {
		t.Error(err)
	}
}
