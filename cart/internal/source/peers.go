package source

import (
	"sync/atomic"
	"time"

	"cartd/cart/rules"
	"cartd/crdt"
	"cartd/internal/base/lookup"
)

// Peers is a node's replicator, with the rules for what it sends and accepts. A standalone node has [NoPeers].
type Peers struct {
	Replicator
	Tolerate int // how many peers, together with this node, form a write quorum
	env      *Env

	rejected struct{ malformed, tooNew, overMemory, expired atomic.Int64 }
}

func newPeers(e *Env, o Options) *Peers {
	p := &Peers{Replicator: o.Replicator, Tolerate: max(o.Tolerate, 1), env: e}
	if p.Replicator == nil {
		p.Replicator = NoPeers{}
	}
	return p
}

// QuorumReachable reports whether enough peers are linked to form a write quorum.
func (p *Peers) QuorumReachable() bool { return p.Peers() >= p.Tolerate }

// RegionsReachable reports whether enough nodes of remote regions are reachable to form a write quorum.
func (p *Peers) RegionsReachable() bool { return p.Abroad() >= p.Tolerate }

// Reach says which nodes a fetch asks. Each also asks the regions that this one is known to be behind.
type Reach uint8

// The reaches of a fetch.
const (
	ThisRegion Reach = iota
	AllRegions
	Holders // like ThisRegion, but only the owners and the nodes that may hold the slot for them
)

// States returns other nodes' durable states of a cart, and whether every node gave a definite response.
func (p *Peers) States(id rules.ID, reach Reach) (states []*crdt.State, complete bool) {
	copies := p.await(func(done func(lookup.Result)) {
		if reach == Holders {
			p.FetchFromHolders(id, withResult(done))
		} else {
			p.Fetch(id, reach == AllRegions, withResult(done))
		}
	})
	return copies.States, !copies.Unavailable
}

// MaxAhead is how far in the future a peer's timestamp may be. A hybrid logical clock continues from the largest
// timestamp that it has joined, even after the faulty clock is corrected [Kulkarni et al. 2014, section 3.3]. Rejecting
// a timestamp would therefore split the cluster until that time arrives, so the limit excludes only values that no real
// clock produces. A node whose clock is known to be wrong creates no events anyway.
const MaxAhead = 100 * 365 * 24 * time.Hour

// Accepts reports whether a delta from another node has plausible timestamps, and is not due to be purged. Otherwise it counts
// the reason.
func (p *Peers) Accepts(d *crdt.Delta) bool {
	switch {
	case d.Newest() > crdt.TimestampAt(p.env.Clock.Wall().Add(MaxAhead)):
		p.rejected.tooNew.Add(1)
	case p.env.Clock.Moment().Purged(&d.State):
		p.rejected.expired.Add(1)
	default:
		return true
	}
	return false
}

// CountMalformed counts a payload that no correct node can have sent.
func (p *Peers) CountMalformed() { p.rejected.malformed.Add(1) }

// CountOverMemory counts a payload that was rejected for lack of memory.
func (p *Peers) CountOverMemory() { p.rejected.overMemory.Add(1) }

// Refused counts the payloads from peers that this node rejected, by reason.
type Refused struct {
	Malformed  int64 // not decodable, or impossible for a correct node to send
	TooNew     int64 // a timestamp is more than a century ahead
	OverMemory int64 // unsaved changes have exhausted the memory budget
	Expired    int64 // the cart is purged or due to be purged
}

// Refused returns the counts of rejected payloads.
func (p *Peers) Refused() Refused {
	r := &p.rejected
	return Refused{Malformed: r.malformed.Load(), TooNew: r.tooNew.Load(), OverMemory: r.overMemory.Load(), Expired: r.expired.Load()}
}
