package replication

import (
	"context"
	"time"

	"cartd/internal/base/slots"
)

// maxPushes limits the carts that are queued to be pushed to one peer. It exceeds the number that one round of a
// session can find.
const maxPushes = 1 << 16

// pushKind says how much of a cart to send. A greater value includes the smaller ones.
type pushKind uint8

const (
	pushUnsaved pushKind = iota
	pushWhole
	pushPending // like pushWhole, but never reduced to pushUnsaved, whose acknowledgement is not reported
)

// queuePushLocked queues a cart's whole state to be sent to p.
func (c *Core) queuePushLocked(p *peer, id [16]byte) { c.queueLocked(p, id, pushWhole) }

// queueLocked queues a cart to be sent to p, unless it is already queued. If the queue is full, it marks p as needing
// sync instead.
func (c *Core) queueLocked(p *peer, id [16]byte, kind pushKind) {
	if was, found := p.inPushes[id]; found {
		p.inPushes[id] = max(was, kind)
		return
	}
	if len(p.inPushes) == maxPushes {
		c.markNeedsSyncLocked(p, "too many carts are queued for the peer")
		return
	}
	if p.inPushes == nil {
		p.inPushes = make(map[[16]byte]pushKind)
	}
	p.inPushes[id] = kind
	p.pushes.push(id)
	c.startPushingLocked(p)
}

// startPushingLocked starts a job that sends the states queued for p. It does nothing if p is down, such a job is
// already running, or too much data is in flight.
func (c *Core) startPushingLocked(p *peer) {
	if !p.pushing && c.canPushLocked(p) {
		p.pushing = true
		c.o.Spawn(p.start, func(ctx context.Context) { c.pushStates(ctx, p) })
	}
}

// canPushLocked reports whether a state is queued for p and can be sent now.
func (c *Core) canPushLocked(p *peer) bool {
	return p.up && p.pushes.len() > 0 && c.canSendStateLocked(p)
}

// canSendStateLocked reports whether p's backlog is small enough that another state will not delay other items for
// long. States for a remote peer share a bridge's queue with the traffic of all other nodes, so it also limits the
// unconfirmed bytes per peer and per region.
func (c *Core) canSendStateLocked(p *peer) bool {
	r := p.region
	if r == nil {
		return p.out.bytes < min(stateWindow, p.out.limit/2)
	}
	if r.via == nil {
		return false
	}
	window := stateWindow
	if p.congested(c.o.Now()) {
		window = congestedStateWindow
	}
	regionInFlight := 0
	for _, q := range r.remotes {
		regionInFlight += q.inFlight
	}
	return p.inFlight < window && regionInFlight < maxWindow && c.canSendStateLocked(r.via)
}

// pushStates sends the states queued for p until the queue is empty or too much data is in flight. It runs in a job.
func (c *Core) pushStates(ctx context.Context, p *peer) {
	for {
		id, kind, some := c.nextPush(p)
		if !some {
			return
		}
		payloads, held, err := c.pushPayloads(ctx, p, id, kind)
		c.mu.Lock()
		if p.session != nil {
			p.session.activeAt = c.o.Now()
		}
		if err != nil {
			c.markNeedsSyncLocked(p, "cannot load a cart to send to the peer")
			p.unloadable = true
			payloads = nil
		}
		for _, payload := range payloads {
			c.sendStateLocked(p, item{kind: kindState, id: id, body: payload}, held)
		}
		c.mu.Unlock()
	}
}

// nextPush dequeues the next cart to push to p, and returns how much of it to send. If some is false, the push job must
// end, and the next session step may start. The cart must be queued again for later changes to be pushed.
func (c *Core) nextPush(p *peer) (id [16]byte, kind pushKind, some bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.canPushLocked(p) {
		p.pushing = false
		c.nextStepLocked(p)
		return id, kind, false
	}
	id = p.pushes.pop()
	kind = p.inPushes[id]
	delete(p.inPushes, id)
	if kind == pushWhole && p.session != nil && p.session.unsaved.has(slots.Of(id)) {
		kind = pushUnsaved
	}
	return id, kind, true
}

// queueStepLocked queues a session step, which runs in a job once no states are waiting to be pushed to p.
func (c *Core) queueStepLocked(p *peer, do func(context.Context)) {
	p.steps.push(do)
	c.nextStepLocked(p)
}

// nextStepLocked starts p's next queued step, unless another step is running or states remain to be pushed.
func (c *Core) nextStepLocked(p *peer) {
	busy := p.stepping || p.pushing || p.pushes.len() > 0
	if busy || p.steps.len() == 0 {
		return
	}
	p.stepping = true
	do := p.steps.pop()
	c.o.Spawn(p.start, func(ctx context.Context) {
		do(ctx)
		c.mu.Lock()
		defer c.mu.Unlock()
		p.stepping = false
		c.nextStepLocked(p)
	})
}

// stateFor returns the state of a cart to send to p. A local peer gets the latest state, and held must be called when
// it holds that state. A remote peer gets only the durable state, and held is nil.
func (c *Core) stateFor(ctx context.Context, p *peer, id [16]byte) (payload []byte, held func(holder uint64), err error) {
	if p.region == nil {
		return c.o.Carts.State(ctx, id)
	}
	payload, err = c.o.Carts.Durable(ctx, id)
	return payload, nil, err
}

// sendStateLocked sends a state to p. For a remote peer it requests a receipt, and counts the state as in flight until
// the receipt arrives or expires.
func (c *Core) sendStateLocked(p *peer, it item, held func(holder uint64)) {
	p.counters.StatesSent++
	if p.region == nil {
		c.sendLocked(p, entry{encoded: it.encode(), held: held}, time.Time{})
		return
	}
	k := &pendingReceipt{peer: p, generation: p.generation, size: len(it.body)}
	p.inFlight += k.size
	c.sendRemoteLocked(p, it, c.awaitReceiptLocked(k))
}
