package replication

import (
	"slices"
	"time"
)

// Status is a snapshot of a Core's state, for monitoring.
type Status struct {
	Links     []LinkStatus    `json:"links"`    // peers in this region, sorted by start id
	Bridge    bool            `json:"bridge"`   // this node is a bridge
	Regions   []RegionStatus  `json:"regions"`  // remote regions, sorted by name
	Counters  Counters        `json:"counters"` // totals since startup, including forgotten peers
	Placement PlacementStatus `json:"placement"`

	// RefusedCrossings counts items that were rejected because they name an unknown region, or one that the sender may
	// not report on.
	RefusedCrossings uint64 `json:"refused_crossings"`
	// Forgotten lists the names of the forgotten regions, which are not included in Regions.
	Forgotten []string `json:"forgotten"`
	// Outdated lists the names of the peers whose highest wire version is lower than this node's.
	Outdated []string `json:"outdated"`
}

// PlacementStatus describes this node's view of slot ownership, and counts the requests that it tried to forward.
type PlacementStatus struct {
	Sites int `json:"sites"` // sites that own slots
	Own   int `json:"own"`   // slots that this node owns
	Held  int `json:"held"`  // slots in handover: not owned, but kept until their owners have this node's data
	Short int `json:"short"` // slots with too few live owners for a write quorum, whose writes need other holders

	Gained uint64 `json:"gained"` // slots gained since startup
	Lost   uint64 `json:"lost"`   // slots lost since startup

	Forwarded uint64 `json:"forwarded"`  // requests that an owner served
	TakenOver uint64 `json:"taken_over"` // requests that this node served because no owner responded
	Unheeded  uint64 `json:"unheeded"`   // forwarding attempts to which an owner did not respond
}

// LinkStatus describes a peer and the link with it.
type LinkStatus struct {
	Peer   string `json:"peer"` // the peer's name
	Start  uint64 `json:"start,string"`
	Region string `json:"region,omitempty"`
	Zone   string `json:"zone,omitempty"`

	Up        bool `json:"up"`
	Draining  bool `json:"draining"` // the peer is about to stop and no longer counts as a holder
	NeedsSync bool `json:"needs_sync"`
	Repairing bool `json:"repairing"` // a repair session that this node opened is in progress

	RoundTrip   time.Duration `json:"round_trip_ns"`
	ClockOffset time.Duration `json:"clock_offset_ns"` // how far the peer's clock is ahead of this node's

	BacklogItems  int `json:"backlog_items"` // unsent and unacknowledged items
	BacklogBytes  int `json:"backlog_bytes"`
	UnackedFrames int `json:"unacked_frames"`
	UnackedBytes  int `json:"unacked_bytes"`
	OwedStates    int `json:"owed_states"` // whole carts queued to be sent to the peer

	Lag time.Duration `json:"lag_ns"` // age of the oldest item in the backlog; 0 if it is empty

	LastError string   `json:"last_error,omitempty"`
	Counters  Counters `json:"counters"`
}

// Counters holds cumulative statistics about the traffic with peers.
type Counters struct {
	FramesSent     uint64 `json:"frames_sent"`
	BytesSent      uint64 `json:"bytes_sent"`
	ItemsSent      uint64 `json:"items_sent"` // items in the frames sent, including resent ones
	FramesReceived uint64 `json:"frames_received"`
	BytesReceived  uint64 `json:"bytes_received"`

	Duplicates uint64 `json:"duplicates"` // frames received more than once
	Gaps       uint64 `json:"gaps"`       // frames ignored because an earlier one was missing
	Malformed  uint64 `json:"malformed"`  // frames that could not be decoded

	Refused       uint64 `json:"refused"`         // received items that this node rejected
	RefusedByPeer uint64 `json:"refused_by_peer"` // sent items that the peer rejected

	Overflows uint64 `json:"overflows"` // times that an outbox or the queue of received items was full
	Dropped   uint64 `json:"dropped"`   // items dropped because of an overflow, their size or their age

	Repairs      uint64 `json:"repairs"`       // repair sessions that this node opened
	RepairsEqual uint64 `json:"repairs_equal"` // sessions that found no difference
	RepairsDone  uint64 `json:"repairs_done"`  // sessions that found differences and resolved them all
	StatesSent   uint64 `json:"states_sent"`   // whole carts sent
}

// add adds d to c.
func (c *Counters) add(d *Counters) {
	c.FramesSent += d.FramesSent
	c.BytesSent += d.BytesSent
	c.ItemsSent += d.ItemsSent
	c.FramesReceived += d.FramesReceived
	c.BytesReceived += d.BytesReceived
	c.Duplicates += d.Duplicates
	c.Gaps += d.Gaps
	c.Malformed += d.Malformed
	c.Refused += d.Refused
	c.RefusedByPeer += d.RefusedByPeer
	c.Overflows += d.Overflows
	c.Dropped += d.Dropped
	c.Repairs += d.Repairs
	c.RepairsEqual += d.RepairsEqual
	c.RepairsDone += d.RepairsDone
	c.StatesSent += d.StatesSent
}

// Status returns a snapshot of the Core's state.
func (c *Core) Status() Status {
	c.mu.Lock()
	defer c.mu.Unlock()
	now, wall := c.o.Now(), c.o.Wall()
	s := Status{
		Links:            make([]LinkStatus, 0, len(c.peers)),
		Bridge:           c.bridge,
		Regions:          c.regionStatusLocked(now, wall),
		Counters:         c.pastCounters,
		RefusedCrossings: c.rejectedEnvelopes,
		Forgotten:        c.allForgottenLocked(),
	}
	s.Placement = PlacementStatus{
		Sites: len(c.placement.sites),
		Own:   c.placement.own.len(),
		Held:  c.handover.slots.len(),
		Short: c.placement.short,

		Gained: c.handover.gained,
		Lost:   c.handover.lost,

		Forwarded: c.forwards.forwarded,
		TakenOver: c.forwards.takenOver,
		Unheeded:  c.forwards.unanswered,
	}
	for _, p := range c.peers {
		s.Links = append(s.Links, p.status(now, wall))
	}
	for _, p := range c.outdatedLocked() {
		s.Outdated = append(s.Outdated, p.info.Name)
	}
	for p := range c.repairPeersLocked {
		s.Counters.add(&p.counters)
	}
	for _, p := range c.remoteBridges {
		s.Counters.add(&p.counters)
	}
	return s
}

func (p *peer) status(now, wall time.Time) LinkStatus {
	return LinkStatus{
		Peer:   p.info.Name,
		Start:  p.start,
		Region: p.info.Region,
		Zone:   p.info.Zone,

		Up:        p.up,
		Draining:  p.draining,
		NeedsSync: p.needsSync,
		Repairing: p.session != nil,

		RoundTrip:   p.roundTrip,
		ClockOffset: p.wallClock.ahead(now, wall),

		BacklogItems:  p.out.sent + p.out.waiting(),
		BacklogBytes:  p.out.bytes,
		UnackedFrames: p.out.frames.len(),
		UnackedBytes:  p.out.sentBytes,
		OwedStates:    p.pushes.len(),
		Lag:           p.out.lag(now),

		LastError: p.lastErr,
		Counters:  p.counters,
	}
}

// RegionStatus describes a remote region.
type RegionStatus struct {
	Region    string        `json:"region"`
	Reachable bool          `json:"reachable"`     // this node has a route to the region
	Since     time.Time     `json:"since"`         // when Reachable last changed
	Via       string        `json:"via,omitempty"` // name of the next hop: a remote bridge or a local one
	RoundTrip time.Duration `json:"round_trip_ns"` // of the fastest link with the region; 0 unless this node is a bridge
	Bridges   []LinkStatus  `json:"bridges"`       // the region's bridges, sorted by start id; linked only if this node is a bridge

	Sites      int `json:"sites"`       // sites that own slots, as last advertised
	Processes  int `json:"processes"`   // running processes
	NeedSync   int `json:"need_sync"`   // processes whose carts may differ from this node's
	Repairing  int `json:"repairing"`   // processes with which this node has opened a repair session
	OwedStates int `json:"owed_states"` // whole carts queued to be sent to the region

	Unfilled int  `json:"unfilled"` // slots that have never been compared with the region
	Divided  bool `json:"divided"`  // its bridges report disjoint processes: it is partitioned, or two regions share its name

	Wire uint64 `json:"wire"` // highest wire version that all its members support

	Crossings Crossings `json:"crossings"`
	Repairs   Counters  `json:"repairs"` // totals for the region's processes since startup
}

// regionStatusLocked returns the status of each remote region that is not forgotten, sorted by name.
func (c *Core) regionStatusLocked(now, wall time.Time) []RegionStatus {
	all := make([]RegionStatus, 0, len(c.regions))
	for _, r := range c.regions {
		if r.forgotten() {
			continue
		}
		unfilled := c.unfilledLocked(r)
		s := RegionStatus{
			Region: r.name, Reachable: r.reachable(), Since: r.since, Bridges: []LinkStatus{},
			Sites: len(r.placement.sites), Processes: len(r.remotes), Crossings: r.traffic,
			Repairs: r.past, Unfilled: unfilled.len(), Divided: r.divided(), Wire: c.regionWireLocked(r),
		}
		if r.via != nil {
			s.Via = r.via.info.Name
		}
		for _, p := range r.remotes {
			s.NeedSync += int(flag(p.needsSync))
			s.Repairing += int(flag(p.session != nil))
			s.OwedStates += p.pushes.len()
			s.Repairs.add(&p.counters)
		}
		if r.reachable() && c.unpulledLocked(r) {
			s.NeedSync = max(s.NeedSync, 1)
		}
		for _, p := range c.remoteBridges {
			gone := !p.up && !p.member
			if gone || p.info.Region != r.name {
				continue
			}
			s.Bridges = append(s.Bridges, p.status(now, wall))
			fastest := s.RoundTrip == 0 || p.roundTrip < s.RoundTrip
			if p.up && fastest {
				s.RoundTrip = p.roundTrip
			}
		}
		all = append(all, s)
	}
	return slices.Clip(all)
}

// Crossings counts the envelopes between this node and one remote region.
type Crossings struct {
	Sent     uint64 `json:"sent"`     // envelopes that this node originated
	Received uint64 `json:"received"` // envelopes delivered to this node
	Relayed  uint64 `json:"relayed"`  // envelopes that this node relayed from or to other nodes of its region
	Dropped  uint64 `json:"dropped"`  // envelopes without a route or a live recipient
	Refused  uint64 `json:"refused"`  // envelopes rejected because of an invalid sender or recipient
	BytesOut uint64 `json:"bytes_out"`
	BytesIn  uint64 `json:"bytes_in"`

	LastDropped time.Time `json:"last_dropped,omitzero"`
}
