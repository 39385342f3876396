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

// A message of memberlist proves that its author had the key, but not when: a recording of one announces processes that
// died long ago. Neither their names nor their age tell, since the same names come back after a partition and clocks may be
// wrong. So an announced process is only a candidate until it has given this one a sign of life that cannot have been
// recorded: the handshake of a link, or the answer to a challenge.
//
// A challenge is memberlist's own ping, with a random number in place of a serial one. Every release answers it, under its
// own name alone, and so do processes that this one has no link with, such as most of those in remote regions.

// The first bytes of memberlist's ping and of its answer.
const (
	pingTag = 0
	ackTag  = 2
)

// maxChallengePause bounds the pauses between challenges, which double from minRedial on.
const maxChallengeDelay = 2 * time.Second

var errStaleReply = errors.New("the reply does not match the challenge")

// candidate is a process that memberlist takes for alive, and that has not proved it yet.
type candidate struct {
	replication.Member
	stop context.CancelFunc // ends its challenges
}

// addCandidate challenges a process until it is admitted or dropped. The mutex is held.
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
			if delay == 4*minRedial { // once, and not for a hiccup
				m.o.Logger.Info("gossip: announced node does not respond on its gossip port; it is not a member until it does", "peer", other.Name, "error", err)
			}
		}
		m.mu.Lock()
		defer m.mu.Unlock()
		m.promoteLocked(other.Name)
	})
}

// dropCandidate removes the candidate of a name and returns it, or nil. The mutex is held.
func (m *members) dropCandidateLocked(name string) *candidate {
	c := m.candidates[name]
	if c != nil {
		c.stop()
		delete(m.candidates, name)
		m.signal()
	}
	return c
}

// admit makes a member of the candidate of a name, if there is one. The mutex is held.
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

// eachAnnounced yields the same. The mutex is held.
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

// challenge returns nil if a process answers at its gossip port now.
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
	nonce[0] |= 0x80 // beyond the serial numbers
	number := pack.AppendUint(pack.AppendString(nil, "SeqNo"), uint64(binary.BigEndian.Uint32(nonce[:])))
	ping := append([]byte{pingTag, msgpcode.FixedMapLow | 2}, number...)
	ping = pack.AppendString(pack.AppendString(ping, "Node"), other.Name)
	if _, err := conn.Write(t.gate.sealStream(ping)); err != nil {
		return err
	}
	reply, err := t.gate.readReply(conn)
	if err == nil && (reply[0] != ackTag || !bytes.Contains(reply, number)) {
		return errStaleReply
	}
	return err
}

// Uncovered is [replication.Core.Uncovered], with the active candidates among those that are away: a node that joins had
// better wait a little for one that is dead than miss what a live one holds.
func (n *Node) Uncovered() (linked, away int) {
	candidates := n.members.activeCandidates() // first, since they become members
	linked, away = n.core.Uncovered()
	return linked, away + candidates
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
