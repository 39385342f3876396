package history

import (
	"errors"
	"maps"
	"slices"
	"time"

	"cartd/cart/rules"
)

// Write describes what has happened to one write so far.
type Write struct {
	WriteRef
	CartID string    `json:"cart_id"`
	At     time.Time `json:"at"`
	Steps  []Step    `json:"steps"` // in the order in which they happened
	Open   []Open    `json:"open"`  // the steps that have not happened yet
	Lost   bool      `json:"lost"`  // no copy is left
}

// WriteRef names a write.
type WriteRef struct {
	ID     string `json:"id"` // its dot, as in [Event]
	Node   string `json:"node"`
	Region string `json:"region"`
}

// Step is an observed event of a write.
type Step struct {
	Kind  StepKind `json:"kind"`
	After float64  `json:"after_ms"` // since the write was accepted
	Node  string   `json:"node"`     // where it happened

	// From is the node that sent or acknowledged the write, or the region if it came from another. It is empty if the node
	// fetched the write, or loaded it from Store.
	From      string    `json:"from,omitempty"`
	WholeCart bool      `json:"whole_cart,omitempty"` // the write arrived in a whole state, and not as a delta
	Store     string    `json:"store,omitempty"`      // the store that was written or read
	Response  *Response `json:"response,omitempty"`

	Copies Copies `json:"copies"` // after this step
}

// StepKind is the type of a step.
type StepKind string

// The kinds of steps.
const (
	Accepted     StepKind = "accepted"
	Received     StepKind = "received"
	Acknowledged StepKind = "acknowledged" // the author has the first acknowledgement
	Responded    StepKind = "responded"
	Saved        StepKind = "saved"  // the first successful commit to a store
	Killed       StepKind = "killed" // a node that had the write lost its memory
)

// Copies lists where a write is. A node that has saved it in a store of its own is listed only under Stores.
//
// Nodes do not report evictions, so Nodes may include one that has dropped the write since it was saved.
type Copies struct {
	Nodes  []string `json:"nodes"` // in memory
	Stores []string `json:"stores"`
}

// Open is a step that a write still awaits.
type Open struct {
	Kind   StepKind `json:"kind"`
	Region string   `json:"region,omitempty"` // for Received: the region, or for the write's own, a second node of it
	Store  string   `json:"store,omitempty"`  // for Saved
}

// ErrNotTraced means that a write is unknown, or that its trace has been dropped.
var ErrNotTraced = errors.New("the demo remembers only the latest writes of the carts that it has shown")

// Write returns a write that a shopper has requested, or [ErrNotTraced].
func (r *Recorder) Write(cart rules.ID, id string) (*Write, error) {
	t := r.copyTrace(cart, id)
	if t == nil {
		return nil, ErrNotTraced
	}

	// A node may commit a delta before its arrival has been recorded.
	slices.SortStableFunc(t.hops, func(a, b hop) int { return a.at.Compare(b.at) })

	w := &Write{WriteRef: t.ref(r.options), CartID: cart.String(), At: t.hops[0].at.UTC(), Steps: t.steps(), Open: []Open{}}
	copies := w.Steps[len(w.Steps)-1].Copies
	w.Lost = len(copies.Nodes)+len(copies.Stores) == 0
	if !w.Lost {
		w.Open = append(w.Open, t.open(r.options)...)
	}
	return w, nil
}

// copyTrace returns a snapshot of a trace that can be read without the recorder's lock, or nil.
func (r *Recorder) copyTrace(cart rules.ID, id string) *trace {
	r.mu.Lock()
	defer r.mu.Unlock()

	c := r.carts[cart]
	if c == nil {
		return nil
	}
	for _, t := range c.traces {
		if dotID(t.dot) == id {
			return &trace{dot: t.dot, author: t.author, hops: slices.Clone(t.hops), responded: t.responded}
		}
	}
	return nil
}

func (t *trace) ref(o Options) WriteRef {
	return WriteRef{ID: dotID(t.dot), Node: t.author, Region: o.Regions[t.author]}
}

// steps replays the hops, and counts the copies after each.
func (t *trace) steps() (steps []Step) {
	nodes, stores := []string{}, []string{}
	for _, h := range t.hops {
		switch h.kind {
		case Accepted, Received:
			nodes = append(nodes, h.node)
		case Saved:
			stores = append(stores, h.store)
		}
		nodes = slices.DeleteFunc(nodes, func(node string) bool {
			killed := h.kind == Killed && node == h.node
			return killed || slices.Contains(stores, node)
		})

		s := Step{
			Kind:      h.kind,
			After:     float64(h.at.Sub(t.hops[0].at).Microseconds()) / 1000,
			Node:      h.node,
			From:      h.from,
			WholeCart: h.wholeCart,
			Store:     h.store,
			Copies:    Copies{Nodes: slices.Clone(nodes), Stores: slices.Clone(stores)},
		}
		if h.kind == Responded {
			s.Response = &h.response
		}
		steps = append(steps, s)
	}
	return steps
}

// open returns the steps that have not happened, in their usual order.
func (t *trace) open(o Options) (open []Open) {
	own := o.Regions[t.author]
	reached := make(map[string]bool) // by region; the author does not count
	for _, h := range t.hops {
		hasWrite := h.kind == Received || h.kind == Saved
		if hasWrite && h.node != t.author {
			reached[o.Regions[h.node]] = true
		}
	}

	sizes := make(map[string]int)
	for _, region := range o.Regions {
		sizes[region]++
	}
	// Once the region's database has the write, a peer that has missed it needs it only if a shopper asks.
	inDatabase := t.has(func(h hop) bool { return h.kind == Saved && h.store == own })
	if !reached[own] && sizes[own] > 1 && !inDatabase {
		open = append(open, Open{Kind: Received, Region: own})
	}
	if !t.responded {
		open = append(open, Open{Kind: Responded})
	}
	for _, region := range slices.Sorted(maps.Keys(sizes)) {
		if region != own && !reached[region] {
			open = append(open, Open{Kind: Received, Region: region})
		}
	}

	for _, store := range t.unsavedIn(o) {
		open = append(open, Open{Kind: Saved, Store: store})
	}
	return open
}

// unsavedIn returns the stores that are expected to save the write, and have not. A node's own store is expected to only
// once the node has the write, because a node may not own the cart.
func (t *trace) unsavedIn(o Options) (stores []string) {
	for node, store := range o.Stores {
		shared := store != node
		hadWrite := t.has(func(h hop) bool { return h.node == node && h.kind != Responded })
		saved := t.has(func(h hop) bool { return h.kind == Saved && h.store == store })
		expected := shared || hadWrite
		if expected && !saved {
			stores = append(stores, store)
		}
	}

	slices.Sort(stores)
	return slices.Compact(stores)
}
