package gossip

import (
	"fmt"
	"time"

	"github.com/hashicorp/memberlist"

	"cartd/gossip/replication"
)

// memberlist calls the methods below with its locks held: they do nothing that could wait for it.

// NodeMeta returns the metadata of this process.
func (m *members) NodeMeta(int) []byte {
	m.mu.Lock()
	defer m.mu.Unlock()
	return encodeMetadata(m.self)
}

// NotifyMsg ignores messages: there are links for them. So do the next three methods.
func (m *members) NotifyMsg([]byte) {}

// GetBroadcasts has none.
func (m *members) GetBroadcasts(int, int) [][]byte { return nil }

// LocalState has none.
func (m *members) LocalState(bool) []byte { return nil }

// MergeRemoteState ignores it.
func (m *members) MergeRemoteState([]byte, bool) {}

// NotifyAlive refuses what is no member of this pool. It is asked about this process too.
func (m *members) NotifyAlive(n *memberlist.Node) error {
	other, err := decodeMetadata(n.Name, n.Address(), n.Meta)
	if err != nil {
		m.rejections.add(gossipMember, n.Address(), err)
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if other.Region != m.self.Region && !m.o.wanPool {
		err = fmt.Errorf("%w: the peer is in %q, this node is in %q", errRegion, other.Region, m.self.Region)
		m.rejections.add(gossipRegion, n.Address(), err)
		return err
	}
	if err = m.conflictLocked(other); err != nil {
		m.rejections.add(gossipConflict, n.Address(), err)
	}
	return err
}

// NotifyConflict counts a process that comes with the name of another one.
func (m *members) NotifyConflict(existing, other *memberlist.Node) {
	err := fmt.Errorf("%w: %s is announced at both %s and %s", errConflict, existing.Name, existing.Address(), other.Address())
	m.rejections.add(gossipConflict, other.Address(), err)
}

// NotifyJoin takes in a process.
func (m *members) NotifyJoin(n *memberlist.Node) { m.update(n) }

// NotifyUpdate takes in what changed of a process.
func (m *members) NotifyUpdate(n *memberlist.Node) { m.update(n) }

func (m *members) update(n *memberlist.Node) {
	other, err := decodeMetadata(n.Name, n.Address(), n.Meta)
	m.mu.Lock()
	defer m.mu.Unlock()
	if err != nil || other.Name == m.self.Name || m.stopped {
		return
	}
	if _, member := m.others[other.Name]; member {
		m.others[other.Name] = other
	} else if c := m.candidates[other.Name]; c != nil {
		c.Member = other
	} else {
		m.addCandidateLocked(other)
	}
	m.signal()
}

// NotifyLeave removes a process that left or is taken for dead.
func (m *members) NotifyLeave(n *memberlist.Node) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.dropCandidateLocked(n.Name)
	other, known := m.others[n.Name]
	if !known {
		return
	}
	delete(m.others, n.Name)
	m.rejoin.Lost(other.GossipAddr, time.Now()) // who left in order may come back, too, with seeds that name nobody any more
	if other.State == replication.Draining {
		m.rejoin.stopQuickRetries(other.GossipAddr) // it was stopping, so a partition is unlikely
	}
	m.o.Logger.Info("gossip: member left or failed", "peer", other.Name, "region", other.Region, "zone", other.Zone)
	m.signal()
}
