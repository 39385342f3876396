package gossip

import (
	"maps"
	"slices"
	"time"

	"cartd/gossip/replication"

	"github.com/hashicorp/memberlist"
)

// Processes with different region names reject each other. If they were meant to form one region, they share a
// database, and each group would serve carts without the other's writes. So when two such groups meet in a join, one of
// them yields: it reports the conflict, and its nodes are not ready.

// rivalFor is how long a rival is remembered. It covers the interval between two joins.
const rivalFor = 2 * rejoinEvery

// group summarizes the live processes that claim one region name.
type group struct {
	size   int
	active bool // one of them serves
	wan    bool // one of them replicates to remote regions
}

func groupOf(all []replication.Member) (g group) {
	for _, m := range all {
		if m.State != replication.Draining {
			g.size++
			g.active = g.active || m.State == replication.Active
			g.wan = g.wan || m.WANAddr != ""
		}
	}
	return g
}

// yieldsTo reports whether g must leave serving to other. Two groups never yield to each other.
func (g group) yieldsTo(other group) bool {
	established := g.active || g.size > 1
	bothReplicate := g.wan && other.wan
	switch {
	case g.active && g.size > 1: // a stranger's mistake must not stop a working region
		return false
	case bothReplicate && established: // two real regions, whose Join lists each other's nodes
		return false
	case g.size != other.size:
		return g.size < other.size
	}
	return other.active && !g.active
}

// rival is a group with another region name, to which this process had to yield when they last met.
type rival struct {
	group
	addr string // gossip address of one of its processes
	seen time.Time
}

// NotifyMerge implements [memberlist.MergeDelegate]. It notes if the other side of a join is a rival. Rejecting those
// processes is left to NotifyAlive. It cancels a join with nodes that use another database. memberlist holds
// no lock during this call.
func (m *members) NotifyMerge(nodes []*memberlist.Node) error {
	if m.admission != nil {
		if err := m.admission.checkJoin(nodes); err != nil {
			return err
		}
	}
	var theirs []replication.Member
	for _, n := range nodes {
		if other, err := decodeMetadata(n.Name, n.Address(), n.Meta); err == nil && n.State == memberlist.StateAlive {
			theirs = append(theirs, other)
		}
	}
	self, others := m.all()
	otherRegion := len(theirs) > 0 && theirs[0].Region != self.Region
	if m.o.wanPool || !otherRegion {
		return nil
	}
	region := theirs[0].Region
	witness := -1
	if groupOf(append(others, self)).yieldsTo(groupOf(theirs)) {
		// The message may be a replay, so one of its processes has to prove that it is alive.
		witness = slices.IndexFunc(theirs, func(other replication.Member) bool { return m.transport.challenge(other) == nil })
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	maps.DeleteFunc(m.rivals, func(name string, r rival) bool { return name == region || time.Since(r.seen) > rivalFor })
	if witness >= 0 {
		m.rivals[region] = rival{groupOf(theirs), theirs[witness].GossipAddr, time.Now()}
	}
	return nil
}

// RegionConflict returns the region name and a gossip address of the nodes that reject this node's region name, if
// these nodes are the ones that should serve. Otherwise it returns two empty strings. A node with a conflict should
// not serve, because it would be cut off from its region.
func (n *Node) RegionConflict() (region, addr string) {
	m := n.members
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(m.rivals)) {
		own := groupOf(append(slices.Collect(maps.Values(m.others)), m.self))
		if r := m.rivals[name]; time.Since(r.seen) <= rivalFor && own.yieldsTo(r.group) {
			return name, r.addr
		}
	}
	return "", ""
}
