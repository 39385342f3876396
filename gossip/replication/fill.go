package replication

import (
	"slices"
	"time"
)

// A region that is new, or was built again, is filled by repair, which takes as long as there are carts. Meanwhile a cart that
// is not here may well exist. So the leader of a slot tells its region when the slot was compared with another region. Until
// then every node asks there for a cart that it does not find, and where nobody answers it does not say that there is none.
// A region that was filled once serves alone when it is cut off.

// reviewEvery is how often a node looks how far its comparisons with a region are.
const reviewEvery = 100 * time.Millisecond

// review notes what this node has compared with a region. The mutex is held.
func (c *Core) review(r *region, now time.Time) {
	if now.Before(r.reviewAt) {
		return
	}
	r.reviewAt = now.Add(reviewEvery)
	found, behind := standing{turn: r.turn}, false
	for _, p := range r.remotes {
		switch {
		case !p.up:
		case p.needsSync:
			behind = true
			some := p.filledSlots()
			found.filled = found.filled.or(&some)
		default:
			found.filled = found.filled.or(&p.both)
		}
	}
	c.learn(r, &found)
	if behind != r.behind {
		r.behind, c.wordAt = behind, now
	}
}

// hearBehind notes whether a peer of this region may lack something of another one.
func (r *region) hearBehind(p *peer, behind bool) {
	r.peersBehind = slices.DeleteFunc(r.peersBehind, func(known *peer) bool { return known == p || !known.up })
	if behind {
		r.peersBehind = append(r.peersBehind, p)
	}
}

// unfilled returns the slots of which a region may have carts that this one never got. One that was never reached is not
// waited for. The mutex is held.
func (c *Core) unfilled(r *region) slotSet {
	if !r.reached {
		return slotSet{}
	}
	if slices.ContainsFunc(c.peers, func(p *peer) bool { return p.up && p.wire < wireStanding }) { // which does not tell of its slots
		return c.placement.lead.without(&r.filled)
	}
	return allSlots.without(&r.filled)
}

// mayLack reports whether the leader of a slot in another region may have something of it that was lost on the way here. The
// mutex is held.
func (c *Core) mayLack(leader *peer, slot int) bool {
	if leader.both.has(slot) {
		return leader.needsSync
	}
	r := leader.region
	return c.o.Now().Before(r.settles) || slices.ContainsFunc(r.peersBehind, func(p *peer) bool { return p.up && p.owns.has(slot) })
}

// Filling is how far this region is in its first comparison with another one.
type Filling struct {
	Region   string
	Compared int // slots, of [Slots]
}

// Filling tells of the regions that this one was not wholly compared with yet, by name.
func (c *Core) Filling() (all []Filling) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, r := range c.regions {
		if unfilled := c.unfilled(r); !unfilled.empty() {
			all = append(all, Filling{r.name, Slots - unfilled.len()})
		}
	}
	return all
}
