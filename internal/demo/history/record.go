package history

import (
	"maps"
	"slices"
	"time"

	"cartd/crdt"
)

// record is what is kept of one cart.
type record struct {
	// start is what the events before the first request made of the cart; nil as long as that is not known.
	start    *crdt.State
	requests []request // in the order in which they were executed
	known    crdt.VV   // the events of start and requests
	sold     crdt.VV   // the events before the last sale
	erased   bool
	nodes    map[string]*node
	kept     bool   // somebody asked for it
	used     uint64 // when it was last asked for or, if never, made
}

// request is the events that one request made, as one delta.
type request struct {
	node  string
	at    time.Time
	delta *crdt.Delta
	saw   crdt.VV                  // what the node had
	sold  crdt.VV                  // that of the record, by then
	seen  map[string]time.Duration // by region: after at
	// held tells that another node has it. Until then nobody is shown it, and it may be lost with its author.
	held bool
}

// node is what one node has of the cart.
type node struct {
	vv      crdt.VV
	erased  bool
	waiting []*crdt.Delta // for events that it lacks
}

// last returns the last event of the request, or none where that erased the cart.
func (q *request) last() crdt.Dot {
	for _, d := range q.delta.VV {
		if d.Seq > q.delta.Base.Get(d.Replica) {
			return d
		}
	}
	return crdt.Dot{}
}

// made reports whether an event is one of the request.
func (q *request) made(dot crdt.Dot) bool { return q.delta.VV.Has(dot) && !q.delta.Base.Has(dot) }

func (r *record) node(name string) *node {
	n := r.nodes[name]
	if n == nil {
		n = new(node)
		r.nodes[name] = n
	}
	return n
}

// authored enters a delta that a node of a region has made. What nodes send again is known.
func (r *record) authored(name, region string, at time.Time, d *crdt.Delta) {
	if r.known.Descends(d.VV) && !d.Erased || r.erased {
		return
	}
	r.erased = d.Erased
	n := r.node(name)
	r.requests = append(r.requests, request{
		node: name, at: at, delta: d, saw: n.vv.Join(d.Base), sold: r.sold, seen: map[string]time.Duration{region: 0},
	})
	r.known = r.known.Join(d.VV)
	n.join(d)
}

// arrived enters that a node of a region took a delta from another one.
func (r *record) arrived(name, region string, at time.Time, d *crdt.Delta) {
	n := r.node(name)
	n.join(d)
	for i := range r.requests {
		q := &r.requests[i]
		_, seen := q.seen[region]
		if q.node == name || seen && q.held || !n.has(q) {
			continue
		}
		q.held = true
		if !seen {
			q.seen[region] = at.Sub(q.at)
		}
	}
}

// maxWaiting bounds the deltas that a node cannot join yet: repair sends it a whole state in time.
const maxWaiting = 32

// join makes d known to the node, and what waited for that.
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

// has reports whether the node has the events of a request, be it that it cannot show them yet.
func (n *node) has(q *request) bool {
	if q.delta.Erased || n.erased {
		return n.erased
	}
	last := q.last()
	return n.vv.Descends(q.delta.VV) || slices.ContainsFunc(n.waiting, func(w *crdt.Delta) bool {
		return w.VV.Has(last) && !w.Base.Has(last)
	})
}

// begin makes what nodes have of the cart its start, and forgets the requests that are part of that.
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

// fold makes the first n requests part of the start, where that is known. What only its author had is gone by now.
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

// narrow leaves of a copy what a state has.
func (r *record) narrow(s *crdt.State) {
	if !s.VV.Descends(r.start.VV) {
		r.start, r.requests = s, nil
	}
	r.requests = slices.DeleteFunc(r.requests, func(q request) bool { return !s.VV.Descends(q.delta.VV) || q.delta.Erased && !s.Erased })
}

// copy returns what can be read while r goes on.
func (r *record) copy() *record {
	clone := &record{start: r.start, requests: slices.Clone(r.requests), known: r.known}
	for i := range clone.requests {
		clone.requests[i].seen = maps.Clone(clone.requests[i].seen)
	}
	return clone
}
