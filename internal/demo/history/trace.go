package history

import (
	"fmt"
	"slices"
	"time"

	"cartd/cart/rules"
	"cartd/crdt"
)

// Limits on the traces of one kept cart.
const (
	maxTraces = 16  // the oldest is dropped
	maxHops   = 256 // a longer trace is dropped, because its counts would be wrong; only many restarts get there
)

// trace holds the observed events of one write that a shopper has requested.
type trace struct {
	dot       crdt.Dot // the write's last event
	author    string
	hops      []hop           // in the order in which they were recorded; the first is the acceptance
	holders   map[string]bool // the nodes whose current process has received the write
	responded bool
}

// hop is an observed event of a write. See [Step] for its fields.
type hop struct {
	kind       StepKind
	at         time.Time
	node, from string
	store      string
	wholeCart  bool
	response   Response
}

func dotID(dot crdt.Dot) string { return fmt.Sprintf("%x:%d", uint64(dot.Replica), dot.Seq) }

// isIn reports whether a delta or a whole state carries the write.
func (t *trace) isIn(d *crdt.Delta) bool { return d.VV.Has(t.dot) && !d.Base.Has(t.dot) }

func (t *trace) has(matches func(h hop) bool) bool { return slices.ContainsFunc(t.hops, matches) }

// beginTrace starts to trace the write that q made.
func (r *record) beginTrace(q *request) {
	t := &trace{
		dot:     q.last(),
		author:  q.node,
		hops:    []hop{{kind: Accepted, at: q.at, node: q.node}},
		holders: map[string]bool{q.node: true},
	}
	if len(r.traces) == maxTraces {
		r.traces = slices.Delete(r.traces, 0, 1)
	}
	r.traces = append(r.traces, t)
}

// eachTrace calls observe for each of the cart's traces, and then drops those that have grown too long.
func (r *record) eachTrace(observe func(*trace)) {
	for _, t := range r.traces {
		observe(t)
	}
	r.traces = slices.DeleteFunc(r.traces, func(t *trace) bool { return len(t.hops) > maxHops })
}

// traceArrival records that d has reached the node of h.
func (r *record) traceArrival(h hop, d *crdt.Delta) {
	h.kind = Received
	h.wholeCart = len(d.Base) == 0
	r.eachTrace(func(t *trace) {
		if t.isIn(d) && !t.holders[h.node] {
			t.holders[h.node] = true
			t.hops = append(t.hops, h)
		}
	})
}

// Response is the outcome of a shopper's request.
type Response struct {
	Status     int    `json:"status"`               // 0 if the connection broke
	Durability string `json:"durability,omitempty"` // the Cart-Durability header
}

// Editing reports that a shopper's request to edit a kept cart has reached a node. The write that it causes is traced,
// unlike those that nodes make by themselves. The caller must call done once, with the response.
func (r *Recorder) Editing(id rules.ID, node string) (done func(Response)) {
	began := time.Now()
	region := r.options.Regions[node] // the node may forward the request within it

	r.mu.Lock()
	defer r.mu.Unlock()
	c := r.carts[id]
	if c == nil || !c.kept {
		return func(Response) {}
	}
	c.editing[region]++

	return func(response Response) {
		r.mu.Lock()
		defer r.mu.Unlock()
		c.editing[region]--

		// A cart's writes become durable in order, so a response belongs to the oldest one that has none.
		i := slices.IndexFunc(c.traces, func(t *trace) bool {
			return !t.responded && r.options.Regions[t.author] == region && !t.hops[0].at.Before(began)
		})
		rejected := response.Status/100 == 4
		if i < 0 || rejected {
			return
		}

		t := c.traces[i]
		t.responded = true
		t.hops = append(t.hops, hop{kind: Responded, at: time.Now(), node: node, response: response})
	}
}

// acknowledging wraps held, the callback for a payload that node sends, so that the recorder sees which peers acknowledge
// the node's traced writes in it.
func (r *Recorder) acknowledging(node string, id rules.ID, payload []byte, held func(holder uint64)) func(holder uint64) {
	if held == nil {
		return nil
	}
	traces := r.tracesIn(node, id, payload)
	if len(traces) == 0 {
		return held
	}

	return func(holder uint64) {
		r.acknowledged(traces, holder)
		held(holder)
	}
}

// tracesIn returns the traces of the writes in a payload that author has made.
func (r *Recorder) tracesIn(author string, id rules.ID, payload []byte) (traces []*trace) {
	r.mu.Lock()
	defer r.mu.Unlock()

	c := r.carts[id]
	if c == nil || len(c.traces) == 0 {
		return nil
	}
	d, err := crdt.DecodeDelta(payload)
	if err != nil {
		return nil
	}

	for _, t := range c.traces {
		if t.author == author && t.isIn(d) {
			traces = append(traces, t)
		}
	}
	return traces
}

// acknowledged records the first acknowledgement of each write, which is the one that its response waits for.
func (r *Recorder) acknowledged(traces []*trace, holder uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()

	for _, t := range traces {
		repeated := t.has(func(h hop) bool { return h.kind == Acknowledged })
		if !repeated && !r.killed[t.author] {
			t.hops = append(t.hops, hop{kind: Acknowledged, at: time.Now(), node: t.author, from: r.nodeOfLocked(holder)})
		}
	}
}

// Starting reports that a new process of a node is about to start. The previous one must have ended.
func (r *Recorder) Starting(node string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.killed, node)
}

// Started reports the start id by which peers know a node's current process.
func (r *Recorder) Started(node string, start uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.starts[node] = start
}

// Killed reports that a node has lost its memory.
func (r *Recorder) Killed(node string) {
	r.mu.Lock()
	defer r.mu.Unlock()

	r.killed[node] = true
	killed := hop{kind: Killed, at: time.Now(), node: node}
	for _, c := range r.carts {
		c.eachTrace(func(t *trace) {
			if t.holders[node] {
				delete(t.holders, node)
				t.hops = append(t.hops, killed)
				c.checkLoss(t)
			}
		})
		if r.sharesStore(node) { // it will know only what it loads or receives again
			delete(c.nodes, node)
		}
	}
}

// checkLoss takes a write out of the history if no node or store has it. A later arrival would bring it back.
func (r *record) checkLoss(t *trace) {
	if len(t.holders) > 0 || t.has(func(h hop) bool { return h.kind == Saved }) {
		return
	}
	for i := range r.requests {
		if q := &r.requests[i]; q.last() == t.dot {
			q.held = false
		}
	}
}

// nodeOfLocked returns the node with a start id, or "" if that is not its current process. r.mu must be held.
func (r *Recorder) nodeOfLocked(start uint64) string {
	for node, current := range r.starts {
		if current == start {
			return node
		}
	}
	return ""
}
