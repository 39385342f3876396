// Package fakecart is a server of carts that does wrong what a test plants in it, so that the right numbers are known.
package fakecart

import (
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"cartd/api"
)

// Fault is what goes wrong with a request.
type Fault struct {
	Delay  time.Duration // of this answer
	Stall  time.Duration // in which no request is answered
	Drop   bool          // the connection is closed instead of an answer
	Refuse bool          // the answer is 503
}

// Damage is what becomes of a write after it was acknowledged.
type Damage int

// The kinds of damage.
const (
	Intact  Damage = iota
	Lost           // an add or a set is not kept
	Doubled        // an add counts twice
	Undone         // what was removed is back
)

// Server keeps carts in memory. Set its fields before it serves.
type Server struct {
	// Fault of the n-th request about a cart, counted from 1; may be nil.
	Fault func(n int64) Fault
	// CreateFault is the same for requests that create carts.
	CreateFault func(n int64) Fault
	// Damage is done once, to the first write that it fits after so many requests.
	Damage Damage
	After  int64

	requests, creates atomic.Int64

	mu      sync.Mutex
	stalled time.Time // until then
	carts   map[string]lines
	damaged int // units
}

// Requests returns how many requests about a cart have arrived.
func (s *Server) Requests() int64 { return s.requests.Load() }

// Damaged returns by how many units the damage has put a cart off; 0 until it is done.
func (s *Server) Damaged() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.damaged
}

func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	counter, plan, answer := &s.requests, s.Fault, s.command
	if r.URL.Path == "/v1/carts" {
		counter, plan, answer = &s.creates, s.CreateFault, s.create
	}
	var f Fault
	if n := counter.Add(1); plan != nil {
		f = plan(n)
	}
	select {
	case <-time.After(s.stall(f.Stall) + f.Delay):
	case <-r.Context().Done():
	}
	if f.Drop || err != nil {
		panic(http.ErrAbortHandler)
	}
	status, value := problem(http.StatusServiceUnavailable, "cart-unavailable")
	if !f.Refuse {
		status, value = answer(r, body)
	}
	header := http.Header{"Cart-Context": {"seen"}, "Etag": {`"seen"`}, "Cart-Durability": {"database"}}
	if status >= http.StatusBadRequest {
		header = http.Header{"Content-Type": {"application/problem+json"}, "Retry-After": {"1"}}
	}
	maps.Copy(w.Header(), header)
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(value) // the client has gone
}

// stall begins a stall, if d is above 0, and returns what is left of the present one.
func (s *Server) stall(d time.Duration) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if d > 0 {
		s.stalled = time.Now().Add(d)
	}
	return max(0, time.Until(s.stalled))
}

func problem(status int, name string) (int, any) {
	return status, api.Problem{Type: "/problems/" + name, Status: status}
}

// Every plants a fault in every k-th request.
func Every(k int64, f Fault) func(int64) Fault {
	return func(n int64) Fault {
		if n%k != 0 {
			return Fault{}
		}
		return f
	}
}

// Between plants a fault in the requests from first to last.
func Between(first, last int64, f Fault) func(int64) Fault {
	return func(n int64) Fault {
		if n < first || n > last {
			return Fault{}
		}
		return f
	}
}
