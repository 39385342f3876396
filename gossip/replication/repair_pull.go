package replication

import (
	"maps"
	"time"
)

// A node that gains a slot runs repair concurrently with the slot's other owners and with any node that is handing it
// over. All of them have the missing carts. To transfer each cart only once, the node pulls it from one peer, and the
// sessions with the others skip it. A session that skipped carts has not resolved every difference, so it is repeated,
// and then finds most carts equal.
//
// During a database outage, peers send only their unsaved changes, and different peers may have different ones. In that
// case, the repetition of a session that skipped carts skips none.
const (
	pullWait = 2 * time.Second  // ask another peer if the first has sent no whole cart for this long
	pullTTL  = 10 * time.Second // how long a pull is tracked; after that, any peer may be asked
	maxPulls = 1 << 16          // maximum tracked pulls; further carts may be transferred twice
)

// pull is an outstanding request for a whole cart.
type pull struct {
	from       *peer // the peer that was asked
	generation uint64
	at         time.Time
}

// pullLocked requests a whole cart from p, unless a pending pull should deliver it already. It reports whether it sent
// the request.
func (c *Core) pullLocked(p *peer, id [16]byte) (asked bool) {
	now := c.o.Now()
	p.await(id)
	w, found := c.pulls[id]
	expected := found && w.pending(now)
	if expected && w.excludes(p, now) {
		return false
	}
	// If p was asked before and did not deliver, keep the old timestamp, so that other peers can be asked too.
	askedBefore := found && w.from == p && w.generation == p.generation
	fits := found || len(c.pulls) < maxPulls
	if !askedBefore && fits {
		c.pulls[id] = pull{p, p.generation, now}
	}
	c.sendItemLocked(p, item{kind: kindPull, id: id})
	return true
}

// excludes reports whether the pending pull w prevents asking p for the same cart. Normally it excludes all peers
// except the one that was asked. If that peer is behind a slow link, it instead excludes all remote peers, so that no
// cart crosses the link twice, and allows local peers, which are faster.
func (w *pull) excludes(p *peer, now time.Time) bool {
	if w.from.slowLink(now) {
		return p.region != nil
	}
	return p != w.from
}

// pending reports whether the pulled cart can still be expected: the link is unchanged, and less than pullWait has
// passed since the request or since the peer last sent a whole cart.
func (w *pull) pending(now time.Time) bool {
	last := w.at
	if w.from.stateAt.After(last) {
		last = w.from.stateAt
	}
	sameLink := w.from.up && w.from.generation == w.generation
	return sameLink && w.from.waited(last, now) < pullWait
}

// stateReceivedLocked records that p sent a whole cart, which completes any pull of that cart.
func (c *Core) stateReceivedLocked(p *peer, id [16]byte) {
	p.stateAt = c.o.Now()
	delete(c.pulls, id)
}

// compareAgain requests another session with p, because the last one skipped carts. The Core's mutex must be held.
func (p *peer) compareAgain() { p.compare = !p.shared.empty() }

// forgetPullsLocked stops tracking pulls that have been outstanding for pullTTL.
func (c *Core) forgetPullsLocked(now time.Time) {
	maps.DeleteFunc(c.pulls, func(_ [16]byte, w pull) bool { return w.from.waited(w.at, now) >= pullTTL })
}
