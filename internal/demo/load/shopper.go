package load

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"
)

const (
	products = 8   // that there are
	mostAdds = 100 // to a cart

	// timeout of an attempt: beyond the 2 s that a node takes at most.
	timeout = 2500 * time.Millisecond
	// patience is how long a shopper sends a request again.
	patience = 8 * time.Second
	// backoff is how long it waits before that, at most.
	backoff = 50 * time.Millisecond

	maxAnswer = 1 << 20 // bytes
)

// shopper has a cart, and does one thing at a time.
type shopper struct {
	load   *Load
	region int
	node   int // that was asked last
	random *rand.Rand
	cart   atomic.Pointer[cart] // nil before it has one
}

// cart is one cart, and the ledger of it. It is used by one goroutine at a time.
type cart struct {
	id, token string
	context   string // of the last answer

	adds         int
	asked        int64 // units, be it that nobody answered
	acknowledged int64
	wrote        []bool    // by region: whether it took writes
	written      time.Time // last, or created

	looked     time.Time // by whoever compared it last
	whole      bool      // all regions have shown all of it: it is erased, or about to be
	counted    int64     // in what the load tells as acknowledged
	found      int64     // and in what it tells as found
	everywhere int64     // and as seen in all regions
}

// request is what a shopper wants, whatever the number of attempts.
type request struct {
	method, path, body string
	token, context     string
	key                string // none: it is a read
}

// answer is what a shopper got.
type answer struct {
	ID      string `json:"id"`
	Token   string `json:"token"`
	Total   int64  `json:"total_quantity"`
	context string
	status  int
}

// act does what was due at a time. Now and then the shopper then compares its cart in all regions.
func (s *shopper) act(due time.Time) {
	l := s.load
	l.mu.Lock()
	reads := l.reads
	l.mu.Unlock()
	c := s.cart.Load()
	var done bool
	switch {
	case c == nil:
		done = s.create()
	case s.random.Float64() < reads:
		done = s.read(c)
	default:
		done = s.add(c)
	}
	if done {
		now := time.Now()
		l.requests.record(now, now.Sub(due))
	}
	if c = s.cart.Load(); c != nil && time.Since(c.looked) > compareEvery {
		s.compare(c)
	}
}

func (s *shopper) create() bool {
	a, ok := s.repeat(request{method: http.MethodPost, path: "/v1/carts", body: `{"currency":"EUR"}`, key: s.newKey()})
	if ok {
		now := time.Now()
		s.cart.Store(&cart{
			id: a.ID, token: a.Token, context: a.context, wrote: make([]bool, len(s.load.regions)), written: now,
			looked: now.Add(-time.Duration(s.random.Int64N(int64(compareEvery)))), // so that not all do it at once
		})
	}
	return ok
}

func (s *shopper) read(c *cart) bool {
	q := c.request(http.MethodGet, "")
	q.context = c.context
	a, ok := s.repeat(q)
	if !ok {
		s.leave(c)
		return false
	}
	c.context = a.context
	return true
}

func (s *shopper) add(c *cart) bool {
	units := 1 + s.random.Int64N(3)
	c.asked += units
	q := c.request(http.MethodPost, "/line-items")
	q.context, q.key = c.context, s.newKey()
	q.body = fmt.Sprintf(`{"sku":"LOAD-%d","quantity":%d}`, s.random.IntN(products), units)
	a, ok := s.repeat(q)
	if !ok {
		s.leave(c) // it may have happened or not
		return false
	}
	region := s.load.regionOf(s.node)
	c.acknowledged += units
	c.wrote[region], c.written = true, time.Now()
	c.context = a.context
	s.load.follow(c, region)
	if c.adds++; c.adds == mostAdds {
		s.leave(c)
	}
	return true
}

func (s *shopper) leave(c *cart) {
	s.cart.Store(nil)
	s.load.leave(c)
}

func (s *shopper) newKey() string {
	return fmt.Sprintf("%x-%x", s.random.Uint64(), s.random.Uint64())
}

func (c *cart) request(method, path string) request {
	return request{method: method, path: "/v1/carts/" + c.id + path, token: c.token}
}

// repeat sends a request to one node after the other until it is answered, and reports whether it was.
func (s *shopper) repeat(q request) (answer, bool) {
	l := s.load
	region := s.region
	for began, attempts := time.Now(), 0; time.Since(began) < patience && l.stopping.Err() == nil; attempts++ {
		if attempts == 2 {
			region = -1 // the whole region may be in trouble, whatever its nodes say
		}
		if node := l.balancer.Pick(region, s.node, s.random); node >= 0 {
			s.node = node
			a, err := l.send(l.running, node, q)
			if err == nil && a.status < http.StatusBadRequest {
				return a, true
			}
			l.fail()
			if err == nil && a.status != http.StatusServiceUnavailable {
				return a, false // which no repetition changes
			}
		}
		pause(l.stopping, backoff/2+rand.N(backoff/2))
	}
	return answer{}, false
}

// pause returns after d, or when ctx ends.
func pause(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}

// send sends a request to a node, once.
func (l *Load) send(ctx context.Context, node int, q request) (a answer, err error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, q.method, l.options.Nodes[node].API()+q.path, strings.NewReader(q.body))
	if err != nil {
		return a, err
	}
	for name, value := range map[string]string{"Cart-Token": q.token, "Cart-Context": q.context, "Idempotency-Key": q.key} {
		if value != "" {
			r.Header.Set(name, value)
		}
	}
	if q.body != "" {
		r.Header.Set("Content-Type", "application/json")
	}
	response, err := l.client.Do(r)
	if err != nil {
		return a, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, maxAnswer+1))
	switch {
	case err != nil:
		return a, err
	case len(body) > maxAnswer:
		return a, errors.New("load: an answer is too large")
	case response.StatusCode == http.StatusOK || response.StatusCode == http.StatusCreated:
		err = json.Unmarshal(body, &a)
	}
	a.status, a.context = response.StatusCode, response.Header.Get("Cart-Context")
	return a, err
}

// regionOf returns the number of a node's region.
func (l *Load) regionOf(node int) int { return slices.Index(l.regions, l.options.Nodes[node].Region) }
