package gossip

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/hashicorp/memberlist"

	"cartd/gossip/replication"
)

// memberlist calls the methods in this file while holding its locks, so they must not wait for memberlist.

// NodeMeta implements [memberlist.Delegate]. It returns the encoded metadata of this process.
func (m *members) NodeMeta(int) []byte {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.admission != nil {
		return encodeMetadataWithRoles(m.self, roleCompares)
	}
	return encodeMetadata(m.self)
}

// NotifyMsg implements [memberlist.Delegate]. It does nothing, because application data travels over links.
func (m *members) NotifyMsg([]byte) {}

// GetBroadcasts implements [memberlist.Delegate]. There are no application broadcasts.
func (m *members) GetBroadcasts(int, int) [][]byte { return nil }

// LocalState implements [memberlist.Delegate]. There is no application state to exchange.
func (m *members) LocalState(bool) []byte { return nil }

// MergeRemoteState implements [memberlist.Delegate]. It does nothing.
func (m *members) MergeRemoteState([]byte, bool) {}

// NotifyAlive implements [memberlist.AliveDelegate]. It rejects a node with invalid metadata, the wrong region or a
// duplicate start id, and one that has not been admitted. memberlist also calls it for this process.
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
		return err
	}
	if m.admission != nil {
		return m.admission.checkAnnouncement(n)
	}
	return nil
}

// NotifyConflict implements [memberlist.ConflictDelegate]. It counts a process that claims the name of another.
func (m *members) NotifyConflict(existing, other *memberlist.Node) {
	err := fmt.Errorf("%w: %s is announced at both %s and %s", errConflict, existing.Name, existing.Address(), other.Address())
	m.rejections.add(gossipConflict, other.Address(), err)
}

// NotifyJoin implements [memberlist.EventDelegate]. It adds the process as a candidate.
func (m *members) NotifyJoin(n *memberlist.Node) { m.update(n) }

// NotifyUpdate implements [memberlist.EventDelegate]. It records the new metadata of the process.
func (m *members) NotifyUpdate(n *memberlist.Node) { m.update(n) }

func (m *members) update(n *memberlist.Node) {
	other, err := decodeMetadata(n.Name, n.Address(), n.Meta)
	if err != nil {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if other.Name == m.self.Name || m.stopped {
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

// NotifyLeave implements [memberlist.EventDelegate]. It removes a process that left or was declared dead.
func (m *members) NotifyLeave(n *memberlist.Node) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.dropCandidateLocked(n.Name)
	other, known := m.others[n.Name]
	if !known {
		return
	}
	delete(m.others, n.Name)
	m.rejoin.Lost(other.GossipAddr, time.Now()) // even after a clean exit: it may restart with seeds that are all gone
	if other.State == replication.Draining {
		m.rejoin.stopQuickRetries(other.GossipAddr) // it was stopping, so a partition is unlikely
	}
	m.o.Logger.Info("gossip: member left or failed", "peer", other.Name, "region", other.Region, "zone", other.Zone)
	m.signal()
}

// gossipLog forwards memberlist's log lines to slog at a lower level. memberlist's errors, such as a node that is down
// or a lost datagram, are conditions that it handles itself, so they become warnings.
type gossipLog struct{ logger *slog.Logger }

func (l gossipLog) Write(line []byte) (int, error) {
	level, text := slog.LevelWarn, bytes.TrimSpace(line)
	for _, known := range []struct {
		prefix string
		level  slog.Level
	}{
		{"[DEBUG] ", slog.LevelDebug},
		{"[INFO] ", slog.LevelDebug}, // members logs the same events itself
		{"[WARN] ", slog.LevelInfo},
		{"[ERR] ", slog.LevelWarn},
		{"[ERROR] ", slog.LevelWarn},
	} {
		if rest, ok := bytes.CutPrefix(text, []byte(known.prefix)); ok {
			level, text = known.level, rest
			break
		}
	}
	text = bytes.TrimPrefix(text, []byte("memberlist: "))
	if bytes.Contains(text, []byte(errDatabase.Error())) || bytes.Contains(text, []byte(errNotCompared.Error())) {
		level = slog.LevelDebug // admission logs each refusal once
	}
	l.logger.Log(context.Background(), level, "gossip: memberlist", "said", string(text))
	return len(line), nil
}
