package replication

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"time"
)

// peer holds this node's state for another process, which is one of the following:
//
//   - A process in this region.
//   - A bridge of a remote region, with remoteBridge set.
//   - A remote process that is reached only through envelopes, with region set.
//
// A peer of the first two kinds is created when it becomes a member or gets a link, and is removed once it has had
// neither for forgetAfter. Its outbox accepts items throughout that time.
type peer struct {
	start        uint64    // immutable, as is remoteBridge; the Core's mutex guards all other fields except recv
	remoteBridge bool      // the peer is a bridge of a remote region
	info         Member    // from the last SetMembers or SetBridges, or from Up if the peer is not a member
	member       bool      // the last SetMembers or SetBridges listed the peer
	left         time.Time // when it last stopped being a member or lost its link
	up           bool      // its link is up or, for a remote process, its region is reachable
	// draining is set if the peer's last frame said that it is about to stop.
	draining   bool
	everLinked bool     // its link has been up at least once
	generation uint64   // changes when the link comes up or goes down, to invalidate work begun on an earlier link
	wire       uint64   // wire version of the link
	bulletin   bulletin // its latest announcements

	out outbox
	in  inbox

	owns       slotSet // slots that its site owns
	shared     slotSet // slots that both it and this node own or, for a remote process, lead
	handedOver slotSet // slots in handover whose data it has received from this node

	ownedBeforeDrain slotSet // owns, when this node began to drain
	bypassed         bool    // its site owns nothing until it is linked again; see bypassLostSitesLocked

	heard        time.Time // when the last frame arrived
	progressAt   time.Time // remote bridge only: when it last acknowledged a new frame or sent part of one
	exchanged    time.Time // when a frame with items was last sent or received
	heartbeatAt  time.Time // when the next heartbeat is due
	clock        uint64    // clock value of the last heartbeat sent
	clockAt      time.Time // when that heartbeat was sent
	unechoed     time.Time // when the first heartbeat since the last echo was sent; zero if there was none
	echo         uint64    // the peer's clock value that must be echoed, or 0
	roundTrip    time.Duration
	reloads      int          // number of its fetches that are waiting for this node's local store
	wallClock    clockReading // last reading of the peer's clock
	clockStepped bool         // the peer reports that its clock has stepped since it last agreed with another
	uptime       int64        // this process's uptime in ms when the link came up
	uptimeLead   int64        // the peer's uptime minus this process's, in ms; the peer computes the exact negative

	repair
	linkClaims
	outage
	remote
	congestion
	thirdRegions
	fillProgress
	counters Counters
	lastErr  string

	// recv is scratch space for Receive. It needs no lock, because Receive handles only one frame of a peer at a time.
	recv struct {
		header        header
		assemblies    [laneCount]assembly
		held          []func(uint64)
		rejected      []rejectedItem
		rejections    []rejection
		slots         []int      // slots of the payloads that Carts accepted
		states        [][16]byte // ids of the whole carts received, accepted or not
		rejectedSlots []int      // slots of the rejected payloads that no whole state will replace
	}
}

// available reports whether the peer can count as a holder: its link is up and it is not draining.
func (p *peer) available() bool { return p.up && !p.draining }

// find searches the sorted peers for a start id. It returns the peer's index or insertion point, and whether it was
// found.
func find(peers []*peer, start uint64) (int, bool) {
	return slices.BinarySearchFunc(peers, start, func(p *peer, start uint64) int { return cmp.Compare(p.start, start) })
}

func byStart(a, b *peer) int { return cmp.Compare(a.start, b.start) }

// peerLocked returns the peer in this region with the given start id, or nil.
func (c *Core) peerLocked(start uint64) *peer {
	if i, found := find(c.peers, start); found {
		return c.peers[i]
	}
	return nil
}

// linkedLocked returns the local peer or remote bridge with the given start id if its link is up, or else nil.
func (c *Core) linkedLocked(start uint64) *peer {
	for _, peers := range c.linkPeersLocked() {
		if i, found := find(peers, start); found && peers[i].up {
			return peers[i]
		}
	}
	return nil
}

// linkPeersLocked returns all peers that can have a link with this node: those in this region, and the remote bridges.
func (c *Core) linkPeersLocked() [2][]*peer { return [2][]*peer{c.peers, c.remoteBridges} }

// ensurePeerLocked returns the peer with m's start id, creating it if necessary. A member of another region is added as
// a remote bridge.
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

// SetMembers sets the live processes of this region. The list may include this process.
func (c *Core) SetMembers(members []Member) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, m := range members {
		if m.Start != c.o.Self.Start {
			c.ensurePeerLocked(m).info = m
		}
	}
	noteMembers(c.peers, members, c.o.Now())
	c.updatePlacementLocked() // a member's zone may have changed
}

// noteMembers sets each peer's member flag according to members, and records the departure time of peers that are no
// longer listed.
func noteMembers(peers []*peer, members []Member, now time.Time) {
	for _, p := range peers {
		listed := slices.ContainsFunc(members, func(m Member) bool { return m.Start == p.start })
		if p.member && !listed {
			p.left = now
		}
		p.member = listed
	}
}

// SetBridges sets whether this node is a bridge, and lists the bridges of the remote regions. Only a bridge may link
// with them, so the caller must close those links when this node stops being one. A remote bridge neither owns slots
// nor counts as a holder in this region. Its link carries adverts and envelopes.
func (c *Core) SetBridges(bridge bool, remoteBridges []Member) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.bridge = bridge
	for _, m := range remoteBridges {
		p := c.ensurePeerLocked(m)
		p.info = m
		c.noteBridgeWireLocked(p)
	}
	noteMembers(c.remoteBridges, remoteBridges, c.o.Now())
}

var errNoBridge = errors.New("gossip: cannot link with another region: this node is not a bridge")

// Up reports a new link with the peer m that uses the given wire version. It replaces any existing link with that peer.
//
// The link must carry the frames from each side's [Core.Next] to the other side's [Core.Receive]. It may lose frames,
// but must not reorder them or deliver any after [Core.Down] has been called.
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
	p.up = true // p.draining is kept: a draining peer is still draining on a new link
	p.generation++
	p.wire = wire
	p.uptime = now.Sub(c.began).Milliseconds()
	p.in = inbox{}
	p.linkClaims = linkClaims{}
	p.thirdRegions = thirdRegions{}
	p.bypassed = false
	p.heard, p.exchanged, p.heartbeatAt = now, now, now
	p.unechoed = time.Time{}
	p.clock, p.echo = 0, 0
	if !p.remoteBridge {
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
	if p.remoteBridge {
		c.advertiseLocked(now) // before any request: the other region drops it until the advert has given it a route back
	}
	c.o.Wake(p.start)
	c.mu.Unlock()
	finished.notify()
	return nil
}

// Down reports that the link with a peer has closed. The reason, which may be nil, is shown in [LinkStatus].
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

// linkDownLocked handles the loss of the link with p. It returns the fetches that end as a result, which the caller
// must notify after unlocking.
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
	c.noteZoneLossLocked(p)
	c.abandonSessionsLocked(p)
	c.updatePlacementLocked()
	c.reportLostLocked(p)
	c.compareSurvivorsLocked()
	return c.dropFromFetchesLocked(p)
}

// reportLostLocked queues a job that calls Carts.Lost, because p no longer counts as a holder.
func (c *Core) reportLostLocked(p *peer) {
	c.o.Spawn(p.start, func(context.Context) { c.o.Carts.Lost(p.start) })
}

// stale reports whether the link should be closed because a frame, echo or acknowledgement from the peer is more than
// deadAfter overdue. This detects a failure in either direction. Between regions, the response may be queued behind
// other data, so a link that still makes progress is not stale. Within a region, progress is not enough, because
// claimReviewEvery assumes that a frame arrives within deadAfter or its link closes.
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

// forgetPeersLocked removes the peers that have been neither members nor linked for forgetAfter, and returns the
// remaining ones.
func (c *Core) forgetPeersLocked(peers []*peer, now time.Time) []*peer {
	if c.draining && c.o.LocalStore { // NeedsHandover counts them
		return peers
	}
	return slices.DeleteFunc(peers, func(p *peer) bool {
		gone := !p.up && !p.member
		if !gone || now.Sub(p.left) < forgetAfter {
			return false
		}
		c.pastCounters.add(&p.counters)
		return true
	})
}

// Peers returns the number of peers in this region that can hold a change: those that are linked and not draining.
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

// Alive reports whether the process with the start id holder still counts as a holder. That is true of this process, of
// a linked peer that is not draining, and of a reachable process in a remote region.
func (c *Core) Alive(holder uint64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if p := c.peerLocked(holder); p != nil && p.available() {
		return true
	}
	return holder == c.o.Self.Start || c.remoteAliveLocked(holder)
}

// Member describes a process in the cluster.
type Member struct {
	Start  uint64 // start id, chosen at random on startup, so a restarted process is a different holder
	Name   string // process name, unique in the cluster
	Region string
	Zone   string // failure domain; empty if zones are not used
	State  MemberState

	LinkAddr   string // host:port of the link listener
	GossipAddr string // host:port of the memberlist in the pool that reported this member
	APIAddr    string // host:port of the HTTP API

	MinWire, MaxWire uint64 // range of supported wire versions

	Keys []Fingerprint // fingerprints of the cluster keys, active key first; empty in a member reported by a link

	WANAddr string // host:port of the WAN memberlist; empty if there is none, and in members reported by the WAN pool
	Bridge  bool   // the process is a bridge; set only in members reported by the WAN pool or by a link
}

// MemberState is a stage in a member's life cycle.
type MemberState uint8

// The states of a member.
const (
	Joining MemberState = iota + 1
	Active
	Draining // about to stop; no longer counts as a holder
)

// The range of wire versions that this release supports. MaxWire is raised by every change that adds a route, field,
// frame type or context format. See [Core.Wire], and docs/formats.md#protocol-versions for what each version added.
const (
	MinWire = 7
	MaxWire = 9
)

// UnknownWire stands for the wire version of a process or region that has not reported one. It is lower than every supported
// version, so no feature that needs all nodes is used meanwhile. Adverts and saved records contain it.
const UnknownWire = 1

// MaxPlace is the maximum length of a region or zone name, in bytes.
const MaxPlace = 64

// Fingerprint is a short hash by which operators identify a cluster key. It does not reveal the key.
type Fingerprint [4]byte

// String returns the fingerprint as 8 hexadecimal digits.
func (f Fingerprint) String() string { return hex.EncodeToString(f[:]) }
