package history

import (
	"context"
	"sync"
	"time"

	"cartd/cart"
	"cartd/crdt"
)

// What is kept, so that memory stays flat however many carts there are.
const (
	maxKept        = 200 // carts that somebody asked for
	maxRecent      = 256 // others, the latest
	maxRequests    = 500 // of a cart
	maxUnrequested = 16  // requests of a cart that nobody asked for: then it is none of the page's
	// justMade is how old a cart is at most when its first delta is made. An older one is sent again.
	maxNewCartAge = time.Second
)

// Options say whom the recorder listens to.
type Options struct {
	Regions map[string]string // of each node, by its name
	Places  map[string]string // what sentences call each region: "the United States"
	// States returns what each node that runs has of a cart that was not recorded from its beginning, by the node's name:
	// whole states, as cart.Service.State returns them. None: there is no such cart.
	States func(ctx context.Context, id cart.ID) (map[string][]byte, error)
}

// Recorder is told of each delta that a node makes, and of each that arrives at one: [Recorder.Replicator] and
// [Recorder.Carts] see to that. Its methods may be called by any number of goroutines; those without a context do no I/O.
type Recorder struct {
	options Options

	mu    sync.Mutex
	carts map[cart.ID]*record
	clock uint64 // counts what was made and asked for
}

// New returns a recorder.
func New(o Options) *Recorder {
	return &Recorder{options: o, carts: make(map[cart.ID]*record)}
}

// authored takes a delta that a node has made, before anybody else has it.
func (r *Recorder) authored(node string, id cart.ID, delta []byte) {
	now := time.Now()
	r.mu.Lock()
	defer r.mu.Unlock()
	c := r.carts[id]
	if c != nil && !c.kept && len(c.requests) == maxUnrequested {
		delete(r.carts, id)
		return
	}
	d, err := crdt.DecodeDelta(delta)
	if err != nil {
		return // no node makes such a thing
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

// arrived takes a payload, a delta or a whole state, that a node has taken from another one.
func (r *Recorder) arrived(node string, id cart.ID, payload []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if c := r.carts[id]; c != nil {
		if d, err := crdt.DecodeDelta(payload); err == nil {
			c.arrived(node, r.options.Regions[node], time.Now(), d)
		}
	}
}

// Keep has the history of a cart kept. It is to be called before each request of the page that names a cart: what others
// make is soon forgotten. It fails as Options.States does, and with cart.ErrNotFound.
func (r *Recorder) Keep(ctx context.Context, id cart.ID) error {
	_, err := r.keep(ctx, id, false)
	return err
}

// keep returns the record of a cart, which begins again where it is not known how it began, or where that is wanted.
func (r *Recorder) keep(ctx context.Context, id cart.ID, again bool) (*record, error) {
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
	r.mu.Unlock() // what is made from now on is recorded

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

// states returns what each node that runs has of a cart.
func (r *Recorder) states(ctx context.Context, id cart.ID) (map[string]*crdt.State, error) {
	payloads, err := r.options.States(ctx, id)
	if err != nil {
		return nil, err
	}
	if len(payloads) == 0 {
		return nil, cart.ErrNotFound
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

// enter makes the record of a cart one that is kept, or not, and lets go the one of its kind that was not used for longest
// where there are too many. r.mu is held.
func (r *Recorder) insertLocked(id cart.ID, kept bool) *record {
	c := r.carts[id]
	if c == nil {
		c = &record{nodes: make(map[string]*node)}
	}
	delete(r.carts, id)
	limit := maxRecent
	if kept {
		limit = maxKept
	}
	n, oldest := 0, cart.ID{}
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

// stateIn returns what the nodes of a region have of a cart.
func (r *Recorder) stateIn(ctx context.Context, id cart.ID, region string) (*crdt.State, error) {
	states, err := r.states(ctx, id)
	joined := new(crdt.State)
	for node, s := range states {
		if r.options.Regions[node] == region {
			joined = crdt.Join(joined, s)
		}
	}
	return joined, err
}

// History tells why a cart is as it is in a region, or in all together for "", and has its history kept. It fails as Keep does.
func (r *Recorder) History(ctx context.Context, id cart.ID, region string) (*History, error) {
	for again := false; ; again = true {
		c, err := r.keep(ctx, id, again)
		if err != nil {
			return nil, err
		}
		r.mu.Lock()
		c = c.copy()
		r.mu.Unlock()
		if region != "" {
			there, err := r.stateIn(ctx, id, region)
			if err != nil {
				return nil, err
			}
			c.narrow(there)
		}
		// Where something is missing, it was written before it was recorded, and only came to light now.
		if h, whole := c.history(id, r.options); whole || again {
			return h, nil
		}
	}
}
