package gossip

import (
	"cmp"
	"slices"
	"time"

	"cartd/gossip/replication"
)

// NodeStatus is a snapshot of a node's membership, connections and replication state.
type NodeStatus struct {
	Self    replication.Member   `json:"self"`
	Members []replication.Member `json:"members"`            // the other live members of the region
	WANAddr string               `json:"wan_addr,omitempty"` // this node's host:port in the WAN pool, if any
	WAN     []replication.Member `json:"wan,omitempty"`      // the other members of the WAN pool, with their WAN addresses
	// Strays lists the names of WAN members that have claimed this region for 3 minutes without being its members.
	Strays      []string           `json:"strays,omitempty"`
	StaleSeeds  bool               `json:"stale_seeds"`         // no node of a remote region responds at any JoinWAN address
	Connections []ConnectionStatus `json:"connections"`         // sorted by the peer's start id
	Refused     map[string]uint64  `json:"refused"`             // counts of rejected network input, by reason
	RefusedAt   time.Time          `json:"refused_at,omitzero"` // time of the latest rejection
	Core        replication.Status `json:"core"`
}

// ConnectionStatus describes the link to one peer, whether it is up or down.
type ConnectionStatus struct {
	Peer     string    `json:"peer"` // the peer's member name
	Start    uint64    `json:"start,string"`
	Up       bool      `json:"up"`
	Since    time.Time `json:"since,omitzero"` // when the link came up
	Wire     uint64    `json:"wire,omitempty"` // negotiated wire version
	Key      string    `json:"key,omitempty"`  // fingerprint of the key that the peer authenticated with
	Dialled  bool      `json:"dialled"`        // this process is the side that dials
	Failures uint64    `json:"failures"`       // failed dials and dropped links since the last stable link
	Error    string    `json:"error,omitempty"`
}

// Status returns a snapshot of the node's state. It may be called before [Node.Start] and after [Node.Stop].
func (n *Node) Status() NodeStatus {
	s := NodeStatus{Core: n.core.Status()}
	s.Refused, s.RefusedAt = n.rejections.snapshot()
	s.Self, s.Members = n.members.all()
	up := n.links.all()
	for _, l := range up {
		s.Connections = append(s.Connections, n.connection(s.Self, l.peer, l))
	}
	expected := s.Members
	if n.wan != nil {
		var self replication.Member
		self, s.WAN = n.wan.pool.all()
		s.WANAddr = self.GossipAddr
		s.Strays = n.wan.split.names()
		s.StaleSeeds = n.wan.pool.staleSeeds()
		s.Self.Bridge = self.Bridge
		if self.Bridge {
			expected = slices.Concat(expected, replication.RemoteBridges(self, s.WAN))
		}
	}
	for _, m := range expected {
		if up[m.Start] == nil {
			s.Connections = append(s.Connections, n.connection(s.Self, m, nil))
		}
	}
	slices.SortFunc(s.Connections, func(a, b ConnectionStatus) int { return cmp.Compare(a.Start, b.Start) })
	return s
}

func (n *Node) connection(self, peer replication.Member, l *link) ConnectionStatus {
	c := ConnectionStatus{Peer: peer.Name, Start: peer.Start, Dialled: self.Start < peer.Start}
	if l != nil {
		c.Up = true
		c.Since = l.since
		c.Wire = l.wire
		c.Key = l.peerKey.String()
	}
	dials := n.dials
	if peer.Region != self.Region {
		dials = n.wan.dials
	}
	failures, err := dials.lastFailure(peer.Start)
	c.Failures = failures
	if err != nil {
		c.Error = err.Error()
	}
	return c
}
