package gossip

import (
	"slices"

	"cartd/gossip/replication"
)

// A process that shares no wire version with this one gets no link, so the two would accept writes without each other's. It stays
// a member all the same: cut off from the pool, it would take a cart that it lacks for one that does not exist.

// TooOld returns a live process that this node cannot link with because of its old release: a member of this region, or a bridge
// of another. A joining node that finds one must not serve.
func (n *Node) TooOld() (old replication.Member, found bool) {
	self, others := n.members.all()
	if n.wan != nil {
		_, all := n.wan.pool.all()
		others = append(others, replication.RemoteBridges(self, all)...)
	}

	i := slices.IndexFunc(others, isTooOld)
	if i < 0 {
		return old, false
	}
	return others[i], true
}

func isTooOld(m replication.Member) bool { return m.MaxWire < replication.MinWire }

// Surveyed reports whether [Node.TooOld] covers the processes that the seeds lead to. It can stay false for many seconds if a
// seed is silent, or if an old process has just died. It must not be called before [Node.Start].
func (n *Node) Surveyed() bool {
	return !slices.ContainsFunc(n.pools(), (*members).isSurveying)
}

// isSurveying reports whether a first join is in progress that may find unknown processes, or an old process has yet to prove
// that it is alive.
func (m *members) isSurveying() bool {
	m.mu.Lock()
	defer m.mu.Unlock()

	for _, c := range m.candidates {
		if isTooOld(c.Member) {
			return true
		}
	}
	if m.hasActiveMemberLocked() { // it has announced all others, so silent seeds do not matter
		return false
	}
	return !m.triedAllSeedsLocked()
}
