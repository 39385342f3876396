package replication

import (
	"slices"
	"time"
)

// Status is what there is to see of a Core.
type Status struct {
	Links     []LinkStatus    `json:"links"`    // with peers of the region, by start id of the peer
	Bridge    bool            `json:"bridge"`   // this node talks to other regions
	Regions   []RegionStatus  `json:"regions"`  // the others
	Counters  Counters        `json:"counters"` // of all peers since the start, those that were forgotten included
	Placement PlacementStatus `json:"placement"`

	// RefusedCrossings are items from peers about regions that are not known, or that these may not tell of.
	RefusedCrossings uint64 `json:"refused_crossings"`
	// Forgotten are the names of regions that nobody misses any more; Regions has none of them.
	Forgotten []string `json:"forgotten"`
	// Outdated are the names of peers that know an earlier version than this node.
	Outdated []string `json:"outdated"`
}

// PlacementStatus is what there is to see of the slots, as this node knows them, and of the requests for carts that
// it does not own.
type PlacementStatus struct {
	Sites int `json:"sites"` // that own slots
	Own   int `json:"own"`   // slots that this node owns
	Held  int `json:"held"`  // slots that it does not own, and keeps until their owners have what it has of them
	Short int `json:"short"` // slots with no more live owners than nodes may fail at once: their writes need others

	Gained uint64 `json:"gained"` // slots that it came to own since its start
	Lost   uint64 `json:"lost"`   // slots that it ceased to own

	Forwarded uint64 `json:"forwarded"`  // requests that an owner answered
	TakenOver uint64 `json:"taken_over"` // requests that no owner answered, so that this node did
	Unheeded  uint64 `json:"unheeded"`   // times that an owner was asked and did not answer
}

// LinkStatus is what there is to see of a peer and of the link with it.
type LinkStatus struct {
	Peer   string `json:"peer"` // its name
	Start  uint64 `json:"start,string"`
	Region string `json:"region,omitempty"`
	Zone   string `json:"zone,omitempty"`

	Up        bool `json:"up"`
	Draining  bool `json:"draining"` // the peer is about to leave: what it holds does not count
	NeedsSync bool `json:"needs_sync"`
	Repairing bool `json:"repairing"` // a session of repair that this node opened is going on

	RoundTrip   time.Duration `json:"round_trip_ns"`
	ClockOffset time.Duration `json:"clock_offset_ns"` // of the peer's clock from this node's

	BacklogItems  int `json:"backlog_items"` // that wait to be sent, or to be acknowledged
	BacklogBytes  int `json:"backlog_bytes"`
	UnackedFrames int `json:"unacked_frames"`
	UnackedBytes  int `json:"unacked_bytes"`
	OwedStates    int `json:"owed_states"` // whole carts that the peer is to get

	Lag time.Duration `json:"lag_ns"` // age of the oldest item of the backlog; 0 if there is none

	LastError string   `json:"last_error,omitempty"`
	Counters  Counters `json:"counters"`
}

// Counters count what happened on links.
type Counters struct {
	FramesSent     uint64 `json:"frames_sent"`
	BytesSent      uint64 `json:"bytes_sent"`
	ItemsSent      uint64 `json:"items_sent"` // in these frames; those that were sent again count again
	FramesReceived uint64 `json:"frames_received"`
	BytesReceived  uint64 `json:"bytes_received"`

	Duplicates uint64 `json:"duplicates"` // frames that came again
	Gaps       uint64 `json:"gaps"`       // frames that came before one that was missing
	Malformed  uint64 `json:"malformed"`  // frames that could not be decoded

	Refused       uint64 `json:"refused"`         // items that came and were not held
	RefusedByPeer uint64 `json:"refused_by_peer"` // items that were sent and not held

	Overflows uint64 `json:"overflows"` // times that an outbox, or what is to be done for a peer, had no room
	Dropped   uint64 `json:"dropped"`   // items that were not sent, or not looked at, for that reason

	Repairs      uint64 `json:"repairs"`       // sessions of repair that this node opened
	RepairsEqual uint64 `json:"repairs_equal"` // of these, those that found no difference
	RepairsDone  uint64 `json:"repairs_done"`  // of these, those that dealt with all differences
	StatesSent   uint64 `json:"states_sent"`   // whole carts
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

// Status returns what there is to see.
func (c *Core) Status() Status {
	c.mu.Lock()
	defer c.mu.Unlock()
	now, wall := c.o.Now(), c.o.Wall()
	s := Status{Links: make([]LinkStatus, 0, len(c.peers)), Bridge: c.bridge, Regions: c.regionStatusLocked(now, wall), Counters: c.pastCounters}
	s.RefusedCrossings, s.Forgotten = c.rejectedEnvelopes, c.forgottenRegionsLocked()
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

// RegionStatus is what there is to see of another region.
type RegionStatus struct {
	Region    string        `json:"region"`
	Reachable bool          `json:"reachable"`     // there is a route to it from this node
	Since     time.Time     `json:"since"`         // that is so, or not
	Via       string        `json:"via,omitempty"` // the peer that the route goes by: a bridge there, or one of this region
	RoundTrip time.Duration `json:"round_trip_ns"` // of the fastest link with it; of a bridge
	Bridges   []LinkStatus  `json:"bridges"`       // by start id; a node that is no bridge has no link with them

	Sites      int `json:"sites"`       // that own slots there, as its bridge told last
	Processes  int `json:"processes"`   // that run there
	NeedSync   int `json:"need_sync"`   // of these, those that may lack, or have, what this node has, or lacks
	Repairing  int `json:"repairing"`   // of these, those that this node is being compared with
	OwedStates int `json:"owed_states"` // whole carts that they are to get

	Unfilled int  `json:"unfilled"` // slots that were never compared with it
	Divided  bool `json:"divided"`  // its bridges tell of different processes: it is cut in two, or two regions have its name

	Wire uint64 `json:"wire"` // the greatest version that all its members know

	Crossings Crossings `json:"crossings"`
	Repairs   Counters  `json:"repairs"` // of the processes there, since the start
}

// regionStatus returns what there is to see of the other regions, by name. The mutex is held.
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
		for _, p := range c.remoteBridges {
			if p.info.Region != r.name || !p.up && !p.member {
				continue
			}
			s.Bridges = append(s.Bridges, p.status(now, wall))
			if p.up && (s.RoundTrip == 0 || p.roundTrip < s.RoundTrip) {
				s.RoundTrip = p.roundTrip
			}
		}
		all = append(all, s)
	}
	return slices.Clip(all)
}

// Crossings count what goes between this node and another region.
type Crossings struct {
	Sent     uint64 `json:"sent"`     // items of this node's own that went on the way
	Received uint64 `json:"received"` // items for this node
	Relayed  uint64 `json:"relayed"`  // items of and for others of its region, of a bridge
	Dropped  uint64 `json:"dropped"`  // items for which there was no route, or nobody to take them
	Refused  uint64 `json:"refused"`  // items that are not what they have to be
	BytesOut uint64 `json:"bytes_out"`
	BytesIn  uint64 `json:"bytes_in"`

	LastDropped time.Time `json:"last_dropped,omitzero"`
}
