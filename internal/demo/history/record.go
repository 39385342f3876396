package history

import (
	"maps"
	"slices"
	"time"

	"cartd/crdt"
)

// record holds the recorded deltas of one cart.
type record struct {
	// start is the cart's state before the first recorded request. It is nil while that state is unknown.
	start    *crdt.State
	requests []request // in execution order
	known    crdt.VV   // all events in start and requests
	sold     crdt.VV   // the events before the last sale
	erased   bool
	nodes    map[string]*node
	kept     bool   // the page has requested this cart
	used     uint64 // Recorder.clock at the last request for the cart, or at its creation

	traces  []*trace       // of the latest writes that shoppers requested, oldest first
	editing map[string]int // for each region, the shoppers' edits that have no response yet
}

// request holds the delta that one API request created.
type request struct {
	node  string
	at    time.Time
	delta *crdt.Delta
	saw   crdt.VV                  // the events that the node had at the time
	sold  crdt.VV                  // record.sold at the time
	seen  map[string]time.Duration // for each region, the delay after at until the delta arrived
	// held is set once another node has the delta. Until then no reader sees it, and it may be lost with its author.
	held bool
}

// node tracks which of the cart's events one node has.
type node struct {
	vv      crdt.VV
	erased  bool
	waiting []*crdt.Delta // deltas whose base the node does not have yet
}

// last returns the request's last event, or the zero dot if the request erased the cart.
func (q *request) last() crdt.Dot {
	for d := range q.delta.VV.Latest() {
		if d.Seq > q.delta.Base.Get(d.Replica) {
			return d
		}
	}
	return crdt.Dot{}
}

// made reports whether the request created the event dot.
func (q *request) made(dot crdt.Dot) bool { return q.delta.VV.Has(dot) && !q.delta.Base.Has(dot) }

func (r *record) node(name string) *node {
	n := r.nodes[name]
	if n == nil {
		n = new(node)
		r.nodes[name] = n
	}
	return n
}

// authored records a delta that the named node created. It ignores a delta that is already known, since nodes resend
// deltas.
func (r *record) authored(name, region string, at time.Time, d *crdt.Delta) {
	resent := r.known.Descends(d.VV) && !d.Erased
	if resent || r.erased {
		return
	}
	r.erased = d.Erased
	n := r.node(name)
	r.requests = append(r.requests, request{
		node: name, at: at, delta: d, saw: n.vv.Join(d.Base), sold: r.sold, seen: map[string]time.Duration{region: 0},
	})
	r.known = r.known.Join(d.VV)
	n.join(d)

	if r.editing[region] > 0 && !d.Erased {
		r.beginTrace(&r.requests[len(r.requests)-1])
	}
}

// arrived records that the named node received a delta from another node.
func (r *record) arrived(name, region string, at time.Time, d *crdt.Delta) {
	n := r.node(name)
	n.join(d)
	for i := range r.requests {
		q := &r.requests[i]
		_, seen := q.seen[region]
		recorded := seen && q.held
		if q.node == name || recorded || !n.has(q) {
			continue
		}
		q.held = true
		if !seen {
			q.seen[region] = at.Sub(q.at)
		}
	}
}

// maxWaiting limits the deltas that a node cannot join yet. Dropping the oldest is safe, because repair eventually
// sends the whole state.
const maxWaiting = 32

// join adds d to the node's events, along with any waiting deltas that become joinable.
func (n *node) join(d *crdt.Delta) {
	n.erased = n.erased || d.Erased
	if len(n.waiting) == maxWaiting {
		n.waiting = n.waiting[1:]
	}
	n.waiting = append(n.waiting, d)
	for joined := true; joined; {
		joined = false
		n.waiting = slices.DeleteFunc(n.waiting, func(w *crdt.Delta) bool {
			if !n.vv.Descends(w.Base) {
				return false
			}
			n.vv, joined = n.vv.Join(w.VV), true
			return true
		})
	}
}

// has reports whether the node has received a request's events, even if it cannot join them yet.
func (n *node) has(q *request) bool {
	if q.delta.Erased || n.erased {
		return n.erased
	}
	last := q.last()
	return n.vv.Descends(q.delta.VV) || slices.ContainsFunc(n.waiting, func(w *crdt.Delta) bool {
		return w.VV.Has(last) && !w.Base.Has(last)
	})
}

// begin sets the start state to the join of the nodes' states, and drops the requests that it already includes.
func (r *record) begin(states map[string]*crdt.State) {
	r.start = new(crdt.State)
	for name, s := range states {
		r.start = crdt.Join(r.start, s)
		n := r.node(name)
		n.vv = n.vv.Join(s.VV)
	}
	r.known = r.known.Join(r.start.VV)
	r.requests = slices.DeleteFunc(r.requests, func(q request) bool { return r.start.VV.Descends(q.delta.VV) && !q.delta.Erased })
}

// fold drops the first n requests and joins them into the start state, if that is known. A request that still only its
// author has is treated as lost.
func (r *record) fold(n int) {
	for _, q := range r.requests[:n] {
		if r.start == nil || !q.held {
			continue
		}
		if next, err := r.start.Apply(q.delta); err == nil {
			r.start = next
		}
	}
	r.requests = slices.Delete(r.requests, 0, n)
}

// narrow restricts the record to the events in s. Call it only on a copy.
func (r *record) narrow(s *crdt.State) {
	if !s.VV.Descends(r.start.VV) {
		r.start, r.requests = s, nil
	}
	r.requests = slices.DeleteFunc(r.requests, func(q request) bool { return !s.VV.Descends(q.delta.VV) || q.delta.Erased && !s.Erased })
}

// copy returns a snapshot of r that can be read without the recorder's lock.
func (r *record) copy() *record {
	clone := &record{start: r.start, requests: slices.Clone(r.requests), known: r.known}
	for i := range clone.requests {
		clone.requests[i].seen = maps.Clone(clone.requests[i].seen)
	}
	return clone
}
