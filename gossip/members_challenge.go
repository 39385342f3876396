package gossip

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"slices"
	"time"

	"cartd/gossip/replication"
	"cartd/internal/base/pack"
	"cartd/internal/base/retry"

	"github.com/vmihailenco/msgpack/v5/msgpcode"
)

// A memberlist message proves that its sender had the key, but not when it was sent. A replayed recording can therefore
// announce processes that died long ago. Names and timestamps cannot expose a replay, because the same names return
// after a partition and clocks may be wrong. So an announced process is only a candidate until it gives a sign of life
// that cannot have been recorded: a link handshake, or the reply to a challenge.
//
// A challenge is an ordinary memberlist ping with a random nonce as its sequence number. Every release replies to it,
// and only if the ping carries its own name. It also works for processes that have no link to this one, such as most
// nodes in remote regions.

// The message types of memberlist's ping and ack.
const (
	pingTag = 0
	ackTag  = 2
)

// maxChallengeDelay caps the delay between challenges, which doubles from minRedial.
const maxChallengeDelay = 2 * time.Second

var errStaleReply = errors.New("the reply does not match the challenge")

// candidate is a process that memberlist reports as alive, but that has not proved it yet.
type candidate struct {
	replication.Member
	stop context.CancelFunc // stops the challenges
}

// addCandidateLocked adds other as a candidate and challenges it until it is promoted or dropped. m.mu must be held.
func (m *members) addCandidateLocked(other replication.Member) {
	ctx, stop := context.WithCancel(m.transport.ctx)
	m.candidates[other.Name] = &candidate{other, stop}
	m.challenges.Go(func() {
		backoff := retry.Backoff{Min: minRedial, Max: maxChallengeDelay}
		for {
			err := m.transport.challenge(other)
			if err == nil {
				break
			}
			delay := backoff.Next()
			if !retry.Sleep(ctx, delay) {
				return
			}
			if delay == 4*minRedial { // log once, and not for a brief failure
				m.o.Logger.Info("gossip: announced node does not respond on its gossip port; it is not a member until it does",
					"peer", other.Name, "error", err)
			}
		}
		m.mu.Lock()
		defer m.mu.Unlock()
		m.promoteLocked(other.Name)
	})
}

// dropCandidateLocked removes and returns the named candidate, or returns nil if there is none. m.mu must be held.
func (m *members) dropCandidateLocked(name string) *candidate {
	c := m.candidates[name]
	if c != nil {
		c.stop()
		delete(m.candidates, name)
		m.signal()
	}
	return c
}

// promoteLocked turns the named candidate, if there is one, into a member. m.mu must be held.
func (m *members) promoteLocked(name string) {
	if c := m.dropCandidateLocked(name); c != nil {
		m.others[name] = c.Member
		m.rejoin.Alive(c.GossipAddr)
		m.o.Logger.Info("gossip: member joined", "peer", name, "region", c.Region, "zone", c.Zone)
	}
}

// announced returns the other members and the candidates.
func (m *members) announced() []replication.Member {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Collect(m.eachAnnouncedLocked)
}

// eachAnnouncedLocked yields the other members and then the candidates. m.mu must be held.
func (m *members) eachAnnouncedLocked(yield func(replication.Member) bool) {
	for _, other := range m.others {
		if !yield(other) {
			return
		}
	}
	for _, c := range m.candidates {
		if !yield(c.Member) {
			return
		}
	}
}

// challenge pings other's gossip port with a random nonce. It returns nil if the reply echoes the nonce, which proves
// that the process is alive now.
func (t *transport) challenge(other replication.Member) error {
	conn, err := t.DialTimeout(other.GossipAddr, dialTimeout)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	if err := conn.SetDeadline(time.Now().Add(handshakeTimeout)); err != nil {
		return err
	}
	var nonce [4]byte
	rand.Read(nonce[:])
	nonce[0] |= 0x80 // stay clear of memberlist's own sequence numbers
	number := pack.AppendUint(pack.AppendString(nil, "SeqNo"), uint64(binary.BigEndian.Uint32(nonce[:])))
	ping := append([]byte{pingTag, msgpcode.FixedMapLow | 2}, number...)
	ping = pack.AppendString(pack.AppendString(ping, "Node"), other.Name)
	if _, err := conn.Write(t.gate.sealStream(ping)); err != nil {
		return err
	}
	reply, err := t.gate.readReply(conn)
	if err != nil {
		return err
	}
	if reply[0] != ackTag || !bytes.Contains(reply, number) {
		return errStaleReply
	}
	return nil
}

// Uncovered is like [replication.Core.Uncovered], but also counts as away the active nodes that are announced and have
// not yet proved that they are alive. It is safer for a joining node to wait briefly for a dead node than to miss the
// unsaved changes of a live one.
//
// A linked peer that is not announced counts as away too. It stands for the members that this node's join has yet to return.
func (n *Node) Uncovered() (linked, away int) {
	// A process passes through these stages in this order, so one that advances meanwhile is not missed.
	unannounced := n.unannouncedPeers()
	candidates := n.members.activeCandidates()
	linked, away = n.core.Uncovered()
	return linked, away + candidates + unannounced
}

// unannouncedPeers returns the number of linked processes of this region that memberlist does not list.
func (n *Node) unannouncedPeers() (count int) {
	for start, l := range n.links.all() {
		_, announced := n.members.byStart(start)
		if !announced && !l.remote {
			count++
		}
	}
	return count
}

func (m *members) activeCandidates() (n int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, c := range m.candidates {
		if c.State == replication.Active {
			n++
		}
	}
	return n
}
