package replication

import (
	"context"
	"fmt"
	"slices"
	"time"
)

// remoteSessionTimeout is how long a repair session with a remote process may be silent before it is abandoned. It is
// short because nothing else reveals that a relayed item was lost.
const remoteSessionTimeout = 3 * time.Second

// remote holds the state of a peer that is a process in a remote region. Such a peer has no link, and is reached
// through envelopes. Repair with it covers the slots that both it and this node lead, each as the first live owner in
// its region. The states that repair delivers are relayed to the other owners.
type remote struct {
	region   *region // the peer's region; nil for a local peer or a remote bridge
	leads    slotSet // slots that the peer leads in its region
	inFlight int     // bytes of the states sent to the peer that have no receipt yet
}

// applyRosterLocked rebuilds r's remote peers and placement from its roster. It recomputes the slots that each of them
// leads, and marks them as up or down according to r's reachability.
func (c *Core) applyRosterLocked(r *region) {
	at := &r.placement
	at.sites = at.sites[:0]
	remotes := make([]*peer, 0, len(r.roster.sites))
	r.holders = 0
	for _, s := range r.roster.sites {
		var p *peer
		isLocal := s.start == c.o.Self.Start || c.peerLocked(s.start) != nil
		if s.start != 0 && !isLocal {
			p = c.findOrNewRemoteLocked(r, s.start)
			remotes = append(remotes, p)
		}
		if s.hash == 0 {
			continue
		}
		at.sites = append(at.sites, site{hash: s.hash, zone: s.zone, peer: p})
		if p != nil {
			r.holders++
		}
	}
	r.holders = min(r.holders, r.roster.replicas)
	at.choose(r.roster.replicas)
	slices.SortFunc(remotes, byStart)
	gone := r.remotes
	r.remotes = remotes
	for _, p := range gone {
		if c.remoteLocked(r, p.start) != p {
			c.remoteDownLocked(p)
			c.pastCounters.add(&p.counters)
			r.past.add(&p.counters)
		}
	}
	for _, p := range remotes {
		p.leads = slotSet{}
	}
	for slot := range Slots {
		if p := at.leader(slot); p != nil {
			p.leads.add(slot)
		}
	}
	now := c.o.Now()
	for _, p := range remotes {
		if up := r.reachable(); up != p.up {
			p.up = up
			if up {
				p.compareSoon(c.o.Self.Start, now)
			} else {
				c.remoteDownLocked(p)
			}
		}
		c.updateSharedLocked(p, now)
	}
	c.countRemoteHoldersLocked()
}

// leader returns the process of the slot's highest-ranked owner that has one, or nil. It is meant for a remote region's
// placement.
func (at *placement) leader(slot int) *peer {
	for _, i := range at.of(slot) {
		if p := at.sites[i].peer; p != nil {
			return p
		}
	}
	return nil
}

// findOrNewRemoteLocked returns the peer in r with the given start id, or a new peer that the caller must add to
// r.remotes.
func (c *Core) findOrNewRemoteLocked(r *region, start uint64) *peer {
	if p := c.remoteLocked(r, start); p != nil {
		return p
	}
	who := Member{Start: start, Region: r.name, Name: fmt.Sprintf("%s/%016x", r.name, start)}
	return &peer{start: start, info: who, everLinked: true, remote: remote{region: r}}
}

// remoteLocked returns the peer in r with the given start id, or nil.
func (*Core) remoteLocked(r *region, start uint64) *peer {
	if i, found := find(r.remotes, start); found {
		return r.remotes[i]
	}
	return nil
}

// remoteDownLocked marks a remote process as unreachable, abandons its repair sessions and stops fetches from waiting
// for it.
func (c *Core) remoteDownLocked(p *peer) {
	p.up = false
	p.generation++
	p.inFlight = 0
	c.abandonSessionsLocked(p)
	if finished := c.dropFromFetchesLocked(p); len(finished) > 0 {
		c.o.Spawn(0, func(context.Context) { finished.notify() })
	}
}

// countRemoteHoldersLocked recounts the processes in reachable remote regions that can hold a change, and caches the
// number for [Core.Abroad]. Each region counts for at most its number of owners per slot.
func (c *Core) countRemoteHoldersLocked() {
	n := 0
	for _, r := range c.regions {
		if r.reachable() {
			n += r.holders
		}
	}
	c.remoteHolders.Store(int64(n))
}

// Abroad returns the number of processes in reachable remote regions that can currently hold a change.
func (c *Core) Abroad() int { return int(c.remoteHolders.Load()) }

// remoteAliveLocked reports whether start identifies a reachable process in a remote region.
func (c *Core) remoteAliveLocked(start uint64) bool {
	return slices.ContainsFunc(c.regions, func(r *region) bool {
		p := c.remoteLocked(r, start)
		return p != nil && p.up
	})
}

// SyncedAbroad reports whether this node is in sync with every reachable remote process with which it shares slots. It
// is false from a possible loss of data until repair has succeeded.
func (c *Core) SyncedAbroad() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, r := range c.regions {
		if slices.ContainsFunc(r.remotes, func(p *peer) bool { return p.up && p.needsSync }) {
			return false
		}
		if r.reachable() && c.unpulledLocked(r) {
			return false
		}
	}
	return true
}
