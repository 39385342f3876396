package load

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"cartd/internal/cartload/checker"
)

// lag is how long a write takes to another region.
const lag = 20 * time.Millisecond

// world is regions of two nodes in memory, as far as their API matters here.
type world struct {
	t       *testing.T
	regions []string
	servers sync.WaitGroup

	mu      sync.Mutex
	nodes   map[string]*node // by address
	severed string           // the region that is cut off
	carts   map[string]*fake
	created int
	lose    bool // the next unit that crosses
	twice   bool // the next add
	deaf    bool // and nobody hears that a cart is erased
	late    sync.WaitGroup
}

type node struct {
	region   string
	listener *listener
	server   *http.Server
	down     bool
}

// fake is a cart: the units that each region shows.
type fake struct {
	units  map[string]int64
	keys   map[string]bool
	missed map[string]int64 // while the region was cut off
}

func newWorld(t *testing.T, regions ...string) *world {
	w := &world{t: t, regions: regions, nodes: make(map[string]*node), carts: make(map[string]*fake)}
	for _, region := range regions {
		for i := range 2 {
			n := &node{region: region, listener: &listener{conns: make(chan net.Conn), closed: make(chan struct{})}}
			n.server = &http.Server{Handler: http.HandlerFunc(func(rw http.ResponseWriter, q *http.Request) { w.serve(n, rw, q) })}
			w.nodes[fmt.Sprintf("%s-%d:80", region, i+1)] = n
			w.servers.Go(func() { _ = n.server.Serve(n.listener) })
		}
	}
	return w
}

func (w *world) close() {
	w.late.Wait()
	for _, n := range w.nodes {
		n.server.Close()
	}
	w.servers.Wait()
}

func (w *world) start(rate float64) *Load {
	w.t.Helper()
	o := Options{Rate: rate, Reads: 0.5, Seed: 1, Dial: w.dial, Severed: func(from, to string) bool {
		w.mu.Lock()
		defer w.mu.Unlock()
		return from == w.severed || to == w.severed
	}}
	for _, region := range w.regions {
		for i := range 2 {
			name := fmt.Sprintf("%s-%d", region, i+1)
			o.Nodes = append(o.Nodes, checker.Node{Name: name, Region: region, API: func() string { return "http://" + name }})
		}
	}
	l, err := Start(w.t.Context(), o)
	if err != nil {
		w.t.Fatal(err)
	}
	return l
}

// listener takes the other ends of connections that dial makes.
type listener struct {
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *listener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

func (l *listener) Addr() net.Addr { return &net.UnixAddr{} }

func (w *world) dial(ctx context.Context, _, addr string) (net.Conn, error) {
	n := w.nodes[addr]
	if w.isDown(n) {
		return nil, errors.New("connection refused")
	}
	here, there := net.Pipe()
	select {
	case n.listener.conns <- there:
		return here, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (w *world) isDown(n *node) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return n.down
}

// change changes something about the world.
func (w *world) change(change func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	change()
}

// heal ends a cut, and gives each region what it missed.
func (w *world) heal() {
	w.change(func() {
		w.severed = ""
		for _, c := range w.carts {
			for region, units := range c.missed {
				c.units[region] += units
			}
			clear(c.missed)
		}
	})
}

func (w *world) serve(n *node, rw http.ResponseWriter, q *http.Request) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if n.down {
		panic(http.ErrAbortHandler)
	}
	if q.URL.Path == "/readyz" {
		return
	}
	if q.URL.Path == "/v1/carts" {
		w.created++
		id := strconv.Itoa(w.created)
		w.carts[id] = &fake{units: make(map[string]int64), keys: make(map[string]bool), missed: make(map[string]int64)}
		w.answer(rw, http.StatusCreated, id, 0)
		return
	}
	id, _, adds := strings.Cut(strings.TrimPrefix(q.URL.Path, "/v1/carts/"), "/")
	c := w.carts[id]
	seen, _ := strconv.ParseInt(q.Header.Get("Cart-Context"), 10, 64)
	switch {
	case c == nil || q.Header.Get("Cart-Token") != "token":
		rw.WriteHeader(http.StatusNotFound)
		return
	case seen > c.units[n.region]:
		rw.WriteHeader(http.StatusServiceUnavailable)
		return
	case q.Method == http.MethodDelete:
		delete(w.carts, id)
		if w.deaf {
			panic(http.ErrAbortHandler)
		}
		rw.WriteHeader(http.StatusNoContent)
		return
	case adds:
		var item struct{ Quantity int64 }
		if err := json.NewDecoder(q.Body).Decode(&item); err != nil {
			w.t.Error(err)
		}
		if key := q.Header.Get("Idempotency-Key"); !c.keys[key] {
			c.keys[key] = true
			w.add(c, n.region, item.Quantity)
		}
	}
	w.answer(rw, http.StatusOK, id, c.units[n.region])
}

// add adds units to a cart: at once in one region, and later in the others.
func (w *world) add(c *fake, region string, units int64) {
	if w.twice {
		w.twice = false
		units *= 2
	}
	c.units[region] += units
	for _, to := range w.regions {
		if to == region {
			continue
		}
		if w.lose {
			w.lose = false
			continue
		}
		w.late.Go(func() {
			time.Sleep(lag)
			w.change(func() {
				if region == w.severed || to == w.severed {
					c.missed[to] += units
				} else {
					c.units[to] += units
				}
			})
		})
	}
}

func (w *world) answer(rw http.ResponseWriter, status int, id string, units int64) {
	rw.Header().Set("Cart-Context", strconv.FormatInt(units, 10))
	rw.WriteHeader(status)
	_, _ = fmt.Fprintf(rw, `{"id":%q,"token":"token","total_quantity":%d}`, id, units) // who asked may be gone
}
