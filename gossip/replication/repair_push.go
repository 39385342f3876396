package replication

import (
	"context"
	"time"

	"cartd/internal/base/slots"
)

// maxPushes bounds the carts that wait to be pushed to a peer: more than a round of a session can be about.
const maxPushes = 1 << 16

// queuePush notes that a peer is to get the state of a cart. The mutex is held.
func (c *Core) queuePushLocked(p *peer, id [16]byte) {
	if _, found := p.inPushes[id]; found {
		return
	}
	if len(p.inPushes) == maxPushes {
		c.markNeedsSyncLocked(p, "too many carts are queued for the peer")
		return
	}
	if p.inPushes == nil {
		p.inPushes = make(map[[16]byte]struct{})
	}
	p.inPushes[id] = struct{}{}
	p.pushes.push(id)
	c.startPushingLocked(p)
}

// startPushing starts a job that sends the queued states, unless there is one, or no room. The mutex is held.
func (c *Core) startPushingLocked(p *peer) {
	if p.up && !p.pushing && p.pushes.len() > 0 && c.canSendStateLocked(p) {
		p.pushing = true
		c.o.Spawn(p.start, func(ctx context.Context) { c.pushStates(ctx, p) })
	}
}

// roomForState reports whether so little is on its way to the peer that a state does not make others wait for long.
// What is for another region waits at a bridge, with that of all other nodes.
func (c *Core) canSendStateLocked(p *peer) bool {
	r := p.region
	if r == nil {
		return p.out.bytes < min(stateWindow, p.out.limit/2)
	}
	room, all := stateWindow, 0
	if p.congested(c.o.Now()) {
		room = congestedStateWindow
	}
	for _, q := range r.remotes {
		all += q.inFlight
	}
	return r.via != nil && p.inFlight < room && all < maxWindow && c.canSendStateLocked(r.via)
}

// pushStates sends the queued states while there is room.
func (c *Core) pushStates(ctx context.Context, p *peer) {
	for {
		id, unsaved, some := c.nextPush(p)
		if !some {
			return
		}
		payloads, held, err := c.pushPayloads(ctx, p, id, unsaved)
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

// nextPush returns a cart whose state is to be sent now, or of it what the database lacks. If there is none, the job
// is over. What changes in the cart from here on is not pushed, unless it is queued again.
func (c *Core) nextPush(p *peer) (id [16]byte, unsaved, some bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !p.up || p.pushes.len() == 0 || !c.canSendStateLocked(p) {
		p.pushing = false
		c.nextStepLocked(p)
		return id, false, false
	}
	id = p.pushes.pop()
	delete(p.inPushes, id)
	return id, p.session != nil && p.session.unsaved.has(slots.Of(id)), true
}

// step has something done, in a job, when no state waits to be pushed. The mutex is held.
func (c *Core) queueStepLocked(p *peer, do func(context.Context)) {
	p.steps.push(do)
	c.nextStepLocked(p)
}

// nextStep starts the next step, if it may be taken. The mutex is held.
func (c *Core) nextStepLocked(p *peer) {
	if p.stepping || p.pushing || p.pushes.len() > 0 || p.steps.len() == 0 {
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

// stateFor returns the state of a cart that a peer is to get, and what to call when it holds it: a remote one gets what
// is durable.
func (c *Core) stateFor(ctx context.Context, p *peer, id [16]byte) (payload []byte, held func(holder uint64), err error) {
	if p.region == nil {
		return c.o.Carts.State(ctx, id)
	}
	payload, err = c.o.Carts.Durable(ctx, id)
	return payload, nil, err
}

// sendState sends a state to a peer. The mutex is held.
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
