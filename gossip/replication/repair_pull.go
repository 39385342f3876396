package replication

import (
	"maps"
	"time"
)

// A node that comes to own a slot is compared with its other owners, and with whoever hands it over, all at once: each of
// them has what this node lacks. So that a cart comes once, it is pulled from one of them, and the sessions with the
// others leave it out. These have not dealt with every difference then: they are repeated, and find most carts equal.
//
// Where the database cannot be read, what a peer sends is not the whole cart, and another one may have other parts of
// it: there a session that left out something leaves out nothing when it is repeated.
const (
	pullWait = 2 * time.Second  // without a whole cart of a peer, before another one is asked
	pullTTL  = 10 * time.Second // from when all are asked again
	maxPulls = 1 << 16          // beyond these, carts may come twice
)

// pull is a request for a whole cart that has not come yet.
type pull struct {
	from       *peer // who was asked
	generation uint64
	at         time.Time
}

// pull asks a peer for a whole cart, unless another one is about to send it. The mutex is held.
func (c *Core) pullLocked(p *peer, id [16]byte) (asked bool) {
	now := c.o.Now()
	p.await(id)
	w, found := c.pulls[id]
	again := found && w.from == p && w.generation == p.generation
	if found && w.pending(now) && w.excludes(p, now) {
		return false
	}
	// Where the peer did not send it before, others are to have their turn.
	if !again && (found || len(c.pulls) < maxPulls) {
		c.pulls[id] = pull{p, p.generation, now}
	}
	c.sendItemLocked(p, item{kind: kindPull, id: id})
	return true
}

// excludes reports whether a peer is not asked while the pull is pending. On a narrow link nothing is to go twice, and
// a peer of this region is quicker.
func (w *pull) excludes(p *peer, now time.Time) bool {
	if w.from.slowLink(now) {
		return p.region != nil
	}
	return p != w.from
}

// pending reports whether the cart may still come.
func (w *pull) pending(now time.Time) bool {
	last := w.at
	if w.from.stateAt.After(last) {
		last = w.from.stateAt
	}
	return w.from.up && w.from.generation == w.generation && w.from.waited(last, now) < pullWait
}

// stateReceived notes that a peer sent a whole cart. The mutex is held.
func (c *Core) stateReceivedLocked(p *peer, id [16]byte) {
	p.stateAt = c.o.Now()
	delete(c.pulls, id)
}

// compareAgain wants a session since the last one left out carts. The mutex is held.
func (p *peer) compareAgain() { p.compare = !p.shared.empty() }

// forgetPulls drops those that are old. The mutex is held.
func (c *Core) forgetPullsLocked(now time.Time) {
	maps.DeleteFunc(c.pulls, func(_ [16]byte, w pull) bool { return w.from.waited(w.at, now) >= pullTTL })
}
