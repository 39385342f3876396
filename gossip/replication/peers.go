package replication

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

// peer is another process of the region, or a bridge of another one, from when it is a member or has a link until
// forgetAfter after it is and has neither. Its outbox is filled all that time. Or it is a remote one, without a link.
type peer struct {
	start        uint64    // never changes, nor does remoteBridge; the mutex guards everything else
	remoteBridge bool      // a bridge of another region
	info         Member    // as SetMembers or SetBridges told last, or Up before that
	member       bool      // as SetMembers or SetBridges told last
	left         time.Time // when it ceased to be a member, or its link went down after that
	up           bool      // its link is
	// draining is what the peer's last frame said: it is about to leave.
	draining   bool
	everLinked bool     // its link was up once
	generation uint64   // counts the links; what began on another one has no business here
	wire       uint64   // the version of its frames
	bulletin   bulletin // as it told last

	out outbox
	in  inbox

	owns       slotSet // slots that its site is among the owners of
	shared     slotSet // of these, those that this node owns, too
	handedOver slotSet // slots in handover of which it has what this node has

	heard        time.Time // when the last frame came
	progressAt   time.Time // of a bridge: when it acknowledged more, or bytes came of a frame that is not whole yet
	exchanged    time.Time // when the last frame with items came or went
	heartbeatAt  time.Time // when the next clock is to be sent
	clock        uint64    // the last one sent
	clockAt      time.Time // when
	unechoed     time.Time // when the first clock since the last echo was sent; zero if none was
	echo         uint64    // the peer's clock that is to be echoed; 0 if none
	roundTrip    time.Duration
	reloads      int          // fetches that wait for a file of this node's own
	wallClock    clockReading // of the peer's clock
	clockStepped bool         // that was set since it agreed with another one, as the peer says
	uptime       int64        // ms that this process had run when the link came up
	uptimeLead   int64        // ms that the peer had run longer by then: it finds the same number, with the other sign

	repair
	outage
	remote
	congestion
	fillProgress
	counters Counters
	lastErr  string

	// What belongs to the caller of Receive, who is one at a time; the mutex does not guard it.
	recv struct {
		header        header
		assemblies    [laneCount]assembly
		held          []func(uint64)
		rejected      []rejectedItem
		rejections    []rejection
		slots         []int      // of the items that Carts hold
		states        [][16]byte // whole carts among them, held or not
		rejectedSlots []int      // slots of those that they do not, and that no whole state is to follow
	}
}

// stays reports whether the peer can be counted on to hold something: its link is up, and it is not about to
// leave.
func (p *peer) available() bool { return p.up && !p.draining }

// find returns where the peer of a start id is among peers, or would be.
func find(peers []*peer, start uint64) (int, bool) {
	return slices.BinarySearchFunc(peers, start, func(p *peer, start uint64) int { return cmp.Compare(p.start, start) })
}

func byStart(a, b *peer) int { return cmp.Compare(a.start, b.start) }

// peer returns the peer of the region that has a start id, or nil.
func (c *Core) peerLocked(start uint64) *peer {
	if i, found := find(c.peers, start); found {
		return c.peers[i]
	}
	return nil
}

// linked returns the peer of a start id, of whatever region, if its link is up, or nil.
func (c *Core) linkedLocked(start uint64) *peer {
	for _, peers := range c.linkPeersLocked() {
		if i, found := find(peers, start); found && peers[i].up {
			return peers[i]
		}
	}
	return nil
}

// linkPeers returns the peers of the region and the remote bridges.
func (c *Core) linkPeersLocked() [2][]*peer { return [2][]*peer{c.peers, c.remoteBridges} }

// meet returns the peer of a start id, which is a new one that m tells of if it was not known.
func (c *Core) ensurePeerLocked(m Member) *peer {
	peers, remoteBridge := &c.peers, m.Region != c.o.Self.Region
	if remoteBridge {
		peers = &c.remoteBridges
		c.ensureRegionLocked(m.Region)
	}
	i, found := find(*peers, m.Start)
	if !found {
		p := &peer{start: m.Start, remoteBridge: remoteBridge, info: m, out: outbox{limit: c.o.MaxOutbox}}
		if remoteBridge {
			p.out.lanes = &lanes{states: make(map[[16]byte]int)}
		}
		*peers = slices.Insert(*peers, i, p)
	}
	return (*peers)[i]
}

// SetMembers tells which processes of the region are alive. This one may be among them.
func (c *Core) SetMembers(members []Member) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, m := range members {
		if m.Start != c.o.Self.Start {
			c.ensurePeerLocked(m).info = m
		}
	}
	noteMembers(c.peers, members, c.o.Now())
	c.updatePlacementLocked() // a zone may have changed
}

// noteMembers notes which peers are members.
func noteMembers(peers []*peer, members []Member, now time.Time) {
	for _, p := range peers {
		is := slices.ContainsFunc(members, func(m Member) bool { return m.Start == p.start })
		if p.member && !is {
			p.left = now
		}
		p.member = is
	}
}

// SetBridges tells whether this node is a bridge, and which bridges of other regions there are. Only a bridge has
// links with these: the caller closes those that are up when it ceases to be one. A remote bridge owns
// and holds nothing here; its link carries adverts and envelopes.
func (c *Core) SetBridges(bridge bool, remoteBridges []Member) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.bridge = bridge
	for _, m := range remoteBridges {
		c.ensurePeerLocked(m).info = m
	}
	noteMembers(c.remoteBridges, remoteBridges, c.o.Now())
}

var errNoBridge = errors.New("gossip: cannot link with another region: this node is not a bridge")

// Up tells that there is a link with a peer, which speaks a version of the frames. It carries, in order
// if at all, what Next returns here to Receive there and the other way round, until Down is called
// here and there; nothing of it comes after that. If the peer was up, its former link is down.
func (c *Core) Up(m Member, wire uint64) error {
	if m.Start == c.o.Self.Start {
		return errors.New("gossip: a node cannot link with itself")
	}
	if wire < MinWire || wire > MaxWire {
		return fmt.Errorf("gossip: unsupported wire version %d", wire)
	}
	c.mu.Lock()
	if m.Region != c.o.Self.Region && !c.bridge {
		c.mu.Unlock()
		return errNoBridge
	}
	p := c.ensurePeerLocked(m)
	if !p.member && m.GossipAddr != "" {
		p.info = m
	}
	var finished finishedFetches
	if p.up {
		finished = c.linkDownLocked(p, errors.New("gossip: another link came up"))
	}
	now := c.o.Now()
	p.up = true // that it drains, it goes on to do
	p.generation++
	p.wire, p.uptime = wire, now.Sub(c.began).Milliseconds()
	p.in = inbox{}
	p.heard, p.exchanged, p.heartbeatAt, p.unechoed = now, now, now, time.Time{}
	p.clock, p.echo = 0, 0
	if p.remoteBridge {
		p.out.lanes.interleaves = wire >= 2
	} else {
		if !p.everLinked {
			p.everLinked, p.needsSync = true, true
		}
		c.updatePlacementLocked()
		if soon := now.Add(keepDelay); !c.handover.notified && soon.Before(c.handover.notifyAt) {
			c.handover.notifyAt = soon
		}
		p.compareSoon(c.o.Self.Start, now)
		c.startRepairsLocked(now)
		c.startPushingLocked(p)
	}
	c.advertiseAt = now
	c.o.Wake(p.start)
	c.mu.Unlock()
	finished.notify()
	return nil
}

// Down tells that the link with a peer is gone, and why.
func (c *Core) Down(start uint64, reason error) {
	c.mu.Lock()
	p := c.linkedLocked(start)
	if p == nil {
		c.mu.Unlock()
		return
	}
	finished := c.linkDownLocked(p, reason)
	c.mu.Unlock()
	finished.notify()
}

// down returns the fetches that are over by it. The mutex is held.
func (c *Core) linkDownLocked(p *peer, reason error) finishedFetches {
	p.up = false
	p.generation++
	p.left = c.o.Now()
	if reason != nil {
		p.lastErr = reason.Error()
	}
	p.out.rewind()
	c.dropRoutesLocked(p)
	if p.remoteBridge {
		return nil
	}
	c.abandonSessionsLocked(p)
	c.updatePlacementLocked()
	c.reportLostLocked(p)
	return c.dropFromFetchesLocked(p)
}

// lost tells that a peer cannot be counted on any more. The mutex is held.
func (c *Core) reportLostLocked(p *peer) {
	c.o.Spawn(p.start, func(context.Context) { c.o.Carts.Lost(p.start) })
}

// stale reports whether the peer owes a sign of life, in either direction, for too long. Between regions that
// may stand behind much else, and a link that moves is alive.
func (p *peer) stale(now time.Time) bool {
	since := p.heard
	if !p.unechoed.IsZero() && p.unechoed.Before(since) {
		since = p.unechoed
	}
	if at, found := p.out.oldest(); found && at.Before(since) {
		since = at
	}
	return now.Sub(since) > deadAfter && now.Sub(p.progressAt) > deadAfter
}

// forgetPeers returns the peers but those that left long ago.
func (c *Core) forgetPeersLocked(peers []*peer, now time.Time) []*peer {
	return slices.DeleteFunc(peers, func(p *peer) bool {
		if p.up || p.member || now.Sub(p.left) < forgetAfter {
			return false
		}
		c.pastCounters.add(&p.counters)
		return true
	})
}

// Peers returns how many peers can be counted on to hold something: those with a link that do not drain.
func (c *Core) Peers() (n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range c.peers {
		if p.available() {
			n++
		}
	}
	return n
}

// Alive reports whether the process of a start id is this one, or a peer that can be counted on, or one of another
// region that can be reached.
func (c *Core) Alive(holder uint64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.peerLocked(holder)
	return holder == c.o.Self.Start || p != nil && p.available() || c.remoteAliveLocked(holder)
}
