package replication

import (
	"context"
	"fmt"
	"slices"
	"time"
)

// remoteGiveUp is how long a session with a process of another region waits for a word of it: nothing tells that an
// item was lost on the way.
const remoteSessionTimeout = 3 * time.Second

// remote is the part of a peer that is a process of another region, which this node has no link with: what goes there
// crosses. Sessions of repair with it are about the slots that this node leads here, and it there: whose first live
// owners they are. What they bring goes to the other owners, too.
type remote struct {
	region   *region // nil of a peer with a link
	leads    slotSet // slots that it leads
	inFlight int     // bytes of the states that are on their way, of which it has not said that they came
}

// applyRoster finds out which processes a region has, and which of them lead which slots. The mutex is held.
func (c *Core) applyRosterLocked(r *region) {
	at := &r.placement
	at.sites = at.sites[:0]
	remotes := make([]*peer, 0, len(r.roster.sites))
	r.holders = 0
	for _, s := range r.roster.sites {
		var p *peer
		if s.start != 0 && s.start != c.o.Self.Start && c.peerLocked(s.start) == nil {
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
			if p.up = up; up {
				p.compareSoon(c.o.Self.Start, now)
			} else {
				c.remoteDownLocked(p)
			}
		}
		c.updateSharedLocked(p, now)
	}
	c.countRemoteHoldersLocked()
}

// leader returns the process at the first owner of a slot that has one, or nil.
func (at *placement) leader(slot int) *peer {
	for _, i := range at.of(slot) {
		if p := at.sites[i].peer; p != nil {
			return p
		}
	}
	return nil
}

// meetRemote returns a process of a region, which may be a new one. The mutex is held.
func (c *Core) findOrNewRemoteLocked(r *region, start uint64) *peer {
	if p := c.remoteLocked(r, start); p != nil {
		return p
	}
	who := Member{Start: start, Region: r.name, Name: fmt.Sprintf("%s/%016x", r.name, start)}
	return &peer{start: start, info: who, everLinked: true, remote: remote{region: r}}
}

// remote returns the process of a region that has a start id, or nil. The mutex is held.
func (*Core) remoteLocked(r *region, start uint64) *peer {
	if i, found := find(r.remotes, start); found {
		return r.remotes[i]
	}
	return nil
}

// remoteDown gives up what is going on with a process that cannot be reached any more. The mutex is held.
func (c *Core) remoteDownLocked(p *peer) {
	p.up = false
	p.generation++
	p.inFlight = 0
	c.abandonSessionsLocked(p)
	if finished := c.dropFromFetchesLocked(p); len(finished) > 0 {
		c.o.Spawn(0, func(context.Context) { finished.notify() })
	}
}

// countRemoteHolders notes how many processes of other regions are there to hold a change. The mutex is held.
func (c *Core) countRemoteHoldersLocked() {
	n := 0
	for _, r := range c.regions {
		if r.reachable() {
			n += r.holders
		}
	}
	c.remoteHolders.Store(int64(n))
}

// Abroad returns how many processes of other regions are there to hold a change at present.
func (c *Core) Abroad() int { return int(c.remoteHolders.Load()) }

// remoteAlive reports whether a process of another region is there. The mutex is held.
func (c *Core) remoteAliveLocked(start uint64) bool {
	return slices.ContainsFunc(c.regions, func(r *region) bool {
		p := c.remoteLocked(r, start)
		return p != nil && p.up
	})
}

// SyncedAbroad reports whether this node has been compared, since it may have lost something, with all the processes
// of other regions that can be reached and that it is to be compared with.
func (c *Core) SyncedAbroad() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, r := range c.regions {
		if slices.ContainsFunc(r.remotes, func(p *peer) bool { return p.up && p.needsSync }) {
			return false
		}
	}
	return true
}
