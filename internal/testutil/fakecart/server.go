package fakecart

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"cartd/api/client"
	"cartd/internal/base/retry"
)

// Server keeps carts in memory. All its nodes show the same carts.
//
// The embedded mutex guards the exported fields and the carts. A test must hold it to change them while requests are in flight.
// All hooks are optional and, except for EndStream, run with the mutex held.
type Server struct {
	sync.Mutex

	// Fault returns the fault of the n-th request for an existing cart, counting from 1.
	Fault func(n int64) Fault
	// CreateFault returns the fault of the n-th request that creates a cart.
	CreateFault func(n int64) Fault
	// Damage is done once, to the first write that it applies to after DamageAfter requests.
	Damage      Damage
	DamageAfter int64
	// IgnoreKeys makes the server execute a retried write again.
	IgnoreKeys bool

	// Intercept sees a request before any fault applies. It reports whether it has responded in the server's place.
	Intercept func(node int, w http.ResponseWriter, r *http.Request) bool
	// Execute wraps each write. It may call write any number of times.
	Execute func(write func())
	// Show may edit a cart before a node responds with it.
	Show func(node int, c *Cart, shown *client.Cart)
	// AfterWrite runs after the response to a write has been built, so its edits affect only later responses.
	AfterWrite func(c *Cart)
	// EndStream reports whether an event stream should end after the given number of events.
	EndStream func(r *http.Request, events int) bool

	// Carts holds the carts by id. The ids are cart-0, cart-1 and so on.
	Carts map[string]*Cart
	// Created counts the carts ever created, including erased ones.
	Created int

	defaultNode       Node
	regions           *Regions // nil if all nodes see each write at once
	requests, creates atomic.Int64
	stalledUntil      time.Time
	damagedUnits      int
	changed           chan struct{} // closed at the next write; nil if no stream is waiting
}

// Node is one address of a [Server].
type Node struct {
	*httptest.Server // nil for in-memory nodes

	Unready  atomic.Bool  // makes /readyz respond with 503
	Down     atomic.Bool  // aborts every request
	Polls    atomic.Int64 // requests for /readyz
	Requests atomic.Int64 // all other requests

	index  int
	region string
}

// Start serves n nodes on loopback ports until the test ends.
func (s *Server) Start(tb testing.TB, n int) []*Node {
	nodes := make([]*Node, n)
	for i := range nodes {
		nodes[i] = &Node{index: i}
		nodes[i].Server = httptest.NewServer(s.handler(nodes[i]))
		tb.Cleanup(nodes[i].Close)
	}
	return nodes
}

func (s *Server) handler(n *Node) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { s.serve(n, w, r) })
}

// ServeHTTP serves a request as node 0, for tests that bring their own listener.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) { s.serve(&s.defaultNode, w, r) }

// Requests returns the number of requests that Fault has counted.
func (s *Server) Requests() int64 { return s.requests.Load() }

// Polls returns the number of requests for /readyz that arrived through ServeHTTP or InMemory.
func (s *Server) Polls() int64 { return s.defaultNode.Polls.Load() }

// Damaged returns the number of units that Damage has added or removed, or 0 if it has not been done yet.
func (s *Server) Damaged() int {
	s.Lock()
	defer s.Unlock()
	return s.damagedUnits
}

// request is an HTTP request with its path and body parsed.
type request struct {
	*http.Request
	node     *Node
	cartID   string // empty if the request creates a cart
	resource string // the path below the cart, such as "line-items"
	body     []byte
}

func (s *Server) serve(n *Node, w http.ResponseWriter, httpReq *http.Request) {
	if n.Down.Load() {
		panic(http.ErrAbortHandler)
	}
	if httpReq.URL.Path == "/readyz" {
		n.Polls.Add(1)
		if n.Unready.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		return
	}
	n.Requests.Add(1)
	body, err := io.ReadAll(httpReq.Body)
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	r := request{Request: httpReq, node: n, body: body}
	if r.URL.Path != "/v1/carts" {
		r.cartID, r.resource, _ = strings.Cut(strings.TrimPrefix(r.URL.Path, "/v1/carts/"), "/")
	}
	if r.resource == "events" {
		s.stream(w, r)
		return
	}

	s.Lock()
	defer s.Unlock()
	if s.Intercept != nil && s.Intercept(n.index, w, httpReq) {
		return
	}
	f := s.nextFaultLocked(r)
	if d := max(0, time.Until(s.stalledUntil)) + f.Delay; d > 0 {
		s.Unlock()
		retry.Sleep(r.Context(), d)
		s.Lock()
	}
	switch {
	case f.Drop:
		panic(http.ErrAbortHandler)
	case f.Reject:
		WriteProblem(w, http.StatusServiceUnavailable, "cart-unavailable")
	case f.DropResponse:
		s.respondLocked(httptest.NewRecorder(), r)
		panic(http.ErrAbortHandler)
	case f.NotDurable:
		s.respondLocked(httptest.NewRecorder(), r)
		WriteProblem(w, http.StatusServiceUnavailable, "not-durable")
	case f.Late:
		if c := s.Carts[r.cartID]; c != nil && r.Method != http.MethodGet {
			c.postpone(r)
		}
		panic(http.ErrAbortHandler)
	default:
		s.respondLocked(w, r)
	}
}

// nextFaultLocked counts r, returns its fault and starts the fault's stall, if any.
func (s *Server) nextFaultLocked(r request) (f Fault) {
	counter, plan := &s.requests, s.Fault
	if r.cartID == "" {
		counter, plan = &s.creates, s.CreateFault
	}
	if n := counter.Add(1); plan != nil {
		f = plan(n)
	}
	if f.Stall > 0 {
		s.stalledUntil = time.Now().Add(f.Stall)
	}
	return f
}

func (s *Server) respondLocked(w http.ResponseWriter, r request) {
	c, seen := s.Carts[r.cartID], r.Header.Get("Cart-Context")
	if r.Method != http.MethodGet {
		durability := "peers=2"
		if r.Header.Get("Cart-Durability") != "" {
			durability = "database"
		}
		w.Header().Set("Cart-Durability", durability)
	}
	switch {
	case r.cartID == "":
		s.createLocked(w, r)
	case seen != "" && !strings.HasPrefix(seen, r.cartID+"@"):
		WriteProblem(w, http.StatusBadRequest, "malformed-request")
	case seen != "" && (c == nil || !s.hasContextLocked(r.node, c, seen)):
		WriteProblem(w, http.StatusServiceUnavailable, "context-unavailable")
	case c == nil || r.Header.Get("Cart-Token") != Token(c.ID):
		WriteProblem(w, http.StatusNotFound, "cart-not-found")
	case r.Method == http.MethodGet:
		writeJSON(w, s.showLocked(w, r.node, c))
	case r.Method == http.MethodDelete && r.resource == "":
		delete(s.Carts, c.ID)
		if s.regions != nil && s.regions.DropEraseResponses {
			panic(http.ErrAbortHandler)
		}
		w.WriteHeader(http.StatusNoContent)
	default:
		s.writeLocked(w, r, c)
	}
}

// createLocked creates an empty cart. It ignores any lines in the request.
func (s *Server) createLocked(w http.ResponseWriter, r request) {
	var create client.CartCreate
	if json.Unmarshal(r.body, &create) != nil {
		WriteProblem(w, http.StatusBadRequest, "malformed-request")
		return
	}
	if s.Carts == nil {
		s.Carts = make(map[string]*Cart)
	}
	c := newCart(fmt.Sprint("cart-", s.Created), create.Currency)
	s.Carts[c.ID] = c
	s.Created++
	setContext(w, c.Context(0))
	w.WriteHeader(http.StatusCreated)
	writeJSON(w, client.CreatedCart{ID: c.ID, Currency: create.Currency, Token: Token(c.ID)})
}

func (s *Server) writeLocked(w http.ResponseWriter, r request, c *Cart) {
	operations, err := r.operations()
	key, before := r.Header.Get("Idempotency-Key"), maps.Clone(c.Lines)
	replayed := c.keys[key] && !s.IgnoreKeys
	switch {
	case err != nil:
		WriteProblem(w, http.StatusBadRequest, "malformed-request")
		return
	case replayed:
		w.Header().Set("Idempotent-Replayed", "true")
	case c.lacksLine(r):
		WriteProblem(w, http.StatusNotFound, "line-item-not-found")
		return
	default:
		c.keys[key] = key != ""
		s.executeLocked(r.node, c, operations)
	}
	if shown := s.showLocked(w, r.node, c); r.resource == "operations" {
		writeJSON(w, client.OperationResults{Cart: shown})
	} else {
		writeJSON(w, shown)
	}
	if s.Damage != Intact && s.damagedUnits == 0 && !replayed && s.Requests() > s.DamageAfter && len(operations) == 1 {
		correct := c.total()
		c.Lines = before
		c.apply(s.Damage.stored(operations[0]))
		s.damagedUnits = max(c.total()-correct, correct-c.total())
	}
	if s.AfterWrite != nil {
		s.AfterWrite(c)
	}
}

func (s *Server) executeLocked(n *Node, c *Cart, operations []operation) {
	if s.regions != nil {
		s.regions.addLocked(c, n.region, operations[0].Quantity)
		return
	}
	if s.Execute != nil {
		s.Execute(func() { c.apply(operations) })
	} else {
		c.apply(operations)
	}
	c.commit()
	if s.changed != nil {
		close(s.changed)
		s.changed = nil
	}
}

func (s *Server) hasContextLocked(n *Node, c *Cart, context string) bool {
	if s.regions != nil {
		return c.hasRegionalContext(n.region, context)
	}
	return slices.Contains(c.contexts, context)
}

// showLocked sets the context headers and returns c as node n shows it.
func (s *Server) showLocked(w http.ResponseWriter, n *Node, c *Cart) client.Cart {
	if s.regions != nil {
		setContext(w, c.regionalContext(n.region))
		return client.Cart{ID: c.ID, TotalQuantity: int64(c.units[n.region])}
	}
	setContext(w, c.Context(0))
	shown := c.view(c.Lines)
	if s.Show != nil {
		s.Show(n.index, c, &shown)
	}
	return shown
}

// stream sends a cart's events until the client disconnects or EndStream ends the stream.
func (s *Server) stream(w http.ResponseWriter, r request) {
	last := r.Header.Get("Last-Event-ID")
	for events := 0; s.EndStream == nil || !s.EndStream(r.Request, events); {
		s.Lock()
		c := s.Carts[r.cartID]
		if c == nil || r.Header.Get("Cart-Token") != Token(c.ID) {
			s.Unlock()
			WriteProblem(w, http.StatusNotFound, "cart-not-found")
			return
		}
		if s.changed == nil {
			s.changed = make(chan struct{})
		}
		changed, context, shown := s.changed, c.Context(0), c.view(c.Lines)
		s.Unlock()
		if context != last {
			_, _ = fmt.Fprintf(w, ":\n\nevent: cart.updated\nid: %s\ndata: ", context)
			writeJSON(w, shown) // ends the line
			_, _ = fmt.Fprintln(w)
			if http.NewResponseController(w).Flush() != nil {
				return // the client has disconnected
			}
			events++
			last = context
		}
		select {
		case <-changed:
		case <-r.Context().Done():
			return
		}
	}
}

// Token returns the Cart-Token of the cart with the given id.
func Token(id string) string { return "token-of-" + id }

// WriteProblem responds with a problem document of type /problems/name. A 503 gets "Retry-After: 1" unless that header is
// already set.
func WriteProblem(w http.ResponseWriter, status int, name string) {
	w.Header().Set("Content-Type", "application/problem+json")
	if status == http.StatusServiceUnavailable && w.Header().Get("Retry-After") == "" {
		w.Header().Set("Retry-After", "1")
	}
	w.WriteHeader(status)
	writeJSON(w, client.Problem{Type: "/problems/" + name, Title: name, Status: status, Detail: "the fake says so"})
}

func setContext(w http.ResponseWriter, context string) {
	w.Header().Set("Cart-Context", context)
	w.Header().Set("ETag", strconv.Quote(context))
}

func writeJSON(w http.ResponseWriter, v any) {
	_ = json.NewEncoder(w).Encode(v) // fails only if the client has disconnected
}
