package sim

import (
	"context"
	"fmt"
	"time"

	"cartd/gossip/replication"
)

// forwardTimeout is how long an owner has to respond to a forwarded request.
const forwardTimeout = 500 * time.Millisecond

// serve executes a request on n or forwards it to an owner of the cart, like the HTTP forwarder. It runs in the
// request's activity.
func (n *node) serve(ctx context.Context, q *request, a *response) {
	w := n.world
	if q.kind == toCreate {
		w.execute(ctx, n, q, a)
		return
	}
	forwarded := q.hops > 0
	here := forwarded || n.core.Forward(q.subject.id, func(owner replication.Member) (answered bool) {
		if forwarded {
			w.fail("forward", "%s forwarded a request a second time: cart %s, session %s, to %s", n.name(), q.subject.label, q.session, owner.Name)
			return true
		}
		return n.forward(ctx, owner, q, a)
	})
	if !here || n.dead || w.failed() {
		return
	}
	if !forwarded && n.placed && !n.owns(q.subject.id) {
		w.count["take-overs"]++
		w.trace("%s takes over %s for %s", n.name(), q.subject.label, q.session)
	}
	w.execute(ctx, n, q, a)
}

// forward sends a request to an owner and reports whether the owner responded in time. A write without an idempotency
// key is given one first, so that it counts once even if several nodes execute it.
func (n *node) forward(ctx context.Context, owner replication.Member, q *request, a *response) (answered bool) {
	w := n.world
	if ctx.Err() != nil || n.dead {
		return false
	}
	w.count["forwards"]++
	if q.kind == toWrite && q.key == "" {
		q.key = fmt.Sprintf("forward-%d", w.count["forwards"])
	}
	w.trace("%s passes %s of %s on to %s", n.name(), q.session, q.subject.label, owner.Name)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	deadline := w.after(forwardTimeout, cancel)
	defer func() { deadline.stopped = true }()

	over := ctx.Done()
	p := w.processAt(owner.LinkAddr)
	silent := w.rand.IntN(4) == 0 // a failed connection times out instead of being refused
	if !w.carry(n, p, over) || p.closed {
		if silent {
			w.wait(over, nil, nil)
		}
		return n.noResponse(owner)
	}
	again := *q
	again.hops++
	b := &response{done: make(chan struct{})}
	there, abandon := context.WithCancel(p.running)
	w.start(p, p.name()+" forwarded request of "+q.session, func() {
		defer close(b.done)
		p.serve(there, &again, b)
	}).request = &again
	w.wait(b.done, over, p.gone)
	if !isClosed(b.done) {
		w.after(w.delay(n, p), abandon) // the owner sees the connection close
		return n.noResponse(owner)
	}
	abandon()
	if p.dead || w.rand.Float64() < w.plan.loseAnswers || !w.carry(p, n, over) {
		return n.noResponse(owner)
	}
	a.err, a.state, a.context, a.replayed = b.err, b.state, b.context, b.replayed
	return true
}

// noResponse records that an owner did not respond to a forwarded request. It always returns false.
func (n *node) noResponse(owner replication.Member) bool {
	n.world.count["unanswered"]++
	n.world.trace("%s gets no answer from %s", n.name(), owner.Name)
	return false
}

// carry simulates sending a message between two processes, and reports whether it arrives before over is closed.
func (w *world) carry(from, to *node, over <-chan struct{}) bool {
	w.sleep(w.vary(w.network.latency), over)
	for to != nil && !to.dead && !from.dead && !w.passes(from, to) && !isClosed(over) {
		w.sleep(40*time.Millisecond, over) // TCP retransmits
	}
	return to != nil && !to.dead && !from.dead && !isClosed(over)
}

// processAt returns the live process that listens on a link address, or nil.
func (w *world) processAt(linkAddr string) *node {
	for _, m := range w.machines {
		if p := m.process; p != nil && p.member.LinkAddr == linkAddr && !p.dead {
			return p
		}
	}
	return nil
}
