package history

import (
	"cmp"
	"context"
	"sync"
	"time"

	"cartd/cart/rules"
	"cartd/crdt"
)

// Limits that keep the recorder's memory bounded, however many carts there are.
const (
	maxKept        = 200 // carts that the page has requested
	maxRecent      = 256 // other recently created carts
	maxRequests    = 500 // requests per cart
	maxUnrequested = 16  // requests after which a cart that the page never requested is dropped
	// maxNewCartAge is the greatest age of a cart at its first delta. A creation delta for an older cart is being
	// resent.
	maxNewCartAge = time.Second
)

// Options configure a Recorder.
type Options struct {
	Regions map[string]string // maps a node name to its region
	Places  map[string]string // maps a region to its name in a sentence, such as "the United States"
	Stores  map[string]string // maps a node name to its store, which has the name of its region if it is shared, and else of the node
	// States returns the cart's full state on each running node, by node name, encoded as by cart.Service.State. The
	// recorder uses it for carts that it did not record from their creation. An empty map means that the cart does not
	// exist.
	States func(ctx context.Context, id rules.ID) (map[string][]byte, error)
}

// Recorder records the deltas that nodes create and receive, through the wrappers [Recorder.Replicator] and
// [Recorder.Carts]. It is safe for concurrent use. Methods without a context do no I/O.
type Recorder struct {
	options Options

	mu     sync.Mutex
	carts  map[rules.ID]*record
	clock  uint64            // logical clock for least-recently-used eviction
	starts map[string]uint64 // the start id of each node's latest process
	killed map[string]bool   // the nodes whose latest process was killed; its goroutines may still run
}

// New returns an empty recorder.
func New(o Options) *Recorder {
	return &Recorder{options: o, carts: make(map[rules.ID]*record), starts: make(map[string]uint64), killed: make(map[string]bool)}
}

// authored records a delta that a node has just created, before any other node has it.
func (r *Recorder) authored(node string, id rules.ID, delta []byte) {
	now := time.Now()
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.killed[node] {
		return
	}
	c := r.carts[id]
	if c != nil && !c.kept && len(c.requests) == maxUnrequested {
		delete(r.carts, id)
		return
	}
	d, err := crdt.DecodeDelta(delta)
	if err != nil {
		return // cannot happen: nodes create only valid deltas
	}
	if c == nil {
		if d.Lifetime.Created == 0 || now.Sub(d.Lifetime.Created.Time()) > maxNewCartAge {
			return
		}
		c = r.insertLocked(id, false)
		c.start = new(crdt.State)
	}
	c.authored(node, r.options.Regions[node], now, d)
	if len(c.requests) > maxRequests {
		c.fold(maxRequests / 4)
	}
}

// arrival says when and how a payload reached a node. It names no source if the node fetched the payload.
type arrival struct {
	node   string
	at     time.Time
	peer   uint64 // the start id of a sender in the node's region
	region string // of any other sender
	store  string // from which the node loaded the cart
}

// arrived records a payload, either a delta or a whole state, that a node accepted from another node.
func (r *Recorder) arrived(a arrival, id rules.ID, payload []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()

	c := r.carts[id]
	if c == nil {
		return
	}
	if d, err := crdt.DecodeDelta(payload); err == nil {
		r.arrivedLocked(c, a, d)
	}
}

// arrivedLocked is like arrived, for a decoded payload of the cart c. r.mu must be held.
func (r *Recorder) arrivedLocked(c *record, a arrival, d *crdt.Delta) {
	if r.killed[a.node] {
		return
	}
	c.arrived(a.node, r.options.Regions[a.node], a.at, d)
	c.traceArrival(hop{at: a.at, node: a.node, from: cmp.Or(a.region, r.nodeOfLocked(a.peer)), store: a.store}, d)
}

// Keep marks a cart's history as needed. Call it before each request from the page that names a cart, because the
// recorder soon drops other carts. It returns rules.ErrNotFound or an error from Options.States.
func (r *Recorder) Keep(ctx context.Context, id rules.ID) error {
	_, err := r.keep(ctx, id, false)
	return err
}

// keep marks a cart as kept and returns its record. It reloads the start state from the nodes if that is unknown or
// again is set.
func (r *Recorder) keep(ctx context.Context, id rules.ID, again bool) (*record, error) {
	r.mu.Lock()
	c := r.carts[id]
	if c == nil || !c.kept {
		c = r.insertLocked(id, true)
	}
	r.clock++
	c.used = r.clock
	if c.start != nil && !again {
		r.mu.Unlock()
		return c, nil
	}
	r.mu.Unlock() // deltas created from here on are recorded, so none is missed during the load

	states, err := r.states(ctx, id)
	r.mu.Lock()
	defer r.mu.Unlock()
	if err != nil {
		if c.start == nil && r.carts[id] == c {
			delete(r.carts, id)
		}
		return nil, err
	}
	c.begin(states)
	return c, nil
}

// states returns the cart's decoded state on each running node.
func (r *Recorder) states(ctx context.Context, id rules.ID) (map[string]*crdt.State, error) {
	payloads, err := r.options.States(ctx, id)
	if err != nil {
		return nil, err
	}
	if len(payloads) == 0 {
		return nil, rules.ErrNotFound
	}
	states := make(map[string]*crdt.State, len(payloads))
	for node, payload := range payloads {
		d, err := crdt.DecodeDelta(payload)
		if err != nil {
			return nil, err
		}
		states[node] = &d.State
	}
	return states, nil
}

// insertLocked creates or updates a cart's record with the given kept flag. If there are too many records with that
// flag, it evicts the least recently used. r.mu must be held.
func (r *Recorder) insertLocked(id rules.ID, kept bool) *record {
	c := r.carts[id]
	if c == nil {
		c = &record{nodes: make(map[string]*node), editing: make(map[string]int)}
	}
	delete(r.carts, id)
	limit := maxRecent
	if kept {
		limit = maxKept
	}
	n, oldest := 0, rules.ID{}
	for other, o := range r.carts {
		if o.kept == kept {
			if n == 0 || o.used < r.carts[oldest].used {
				oldest = other
			}
			n++
		}
	}
	if n >= limit {
		delete(r.carts, oldest)
	}
	r.clock++
	c.kept, c.used = kept, r.clock
	r.carts[id] = c
	return c
}

// stateIn returns the join of the cart's states on the nodes of one region.
func (r *Recorder) stateIn(ctx context.Context, id rules.ID, region string) (*crdt.State, error) {
	states, err := r.states(ctx, id)
	joined := new(crdt.State)
	for node, s := range states {
		if r.options.Regions[node] == region {
			joined = crdt.Join(joined, s)
		}
	}
	return joined, err
}

// History explains a cart's state in one region, or in all regions together if region is "". It also keeps the cart,
// and returns the same errors as Keep.
func (r *Recorder) History(ctx context.Context, id rules.ID, region string) (*History, error) {
	for again := false; ; again = true {
		c, err := r.keep(ctx, id, again)
		if err != nil {
			return nil, err
		}
		r.mu.Lock()
		var lastWrite *WriteRef
		if len(c.traces) > 0 {
			lastWrite = new(c.traces[len(c.traces)-1].ref(r.options))
		}
		c = c.copy()
		r.mu.Unlock()
		if region != "" {
			there, err := r.stateIn(ctx, id, region)
			if err != nil {
				return nil, err
			}
			c.narrow(there)
		}
		// A missing event was written before recording started and has only now arrived. Reload the start state once.
		if h, whole := c.history(id, r.options); whole || again {
			h.LastWrite = lastWrite
			return h, nil
		}
	}
}
