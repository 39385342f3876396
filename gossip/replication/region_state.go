package replication

import (
	"context"
	"errors"
	"slices"
)

// regionState is what the nodes of a region agree on about another region. They tell each other and join what they hear, so it
// lasts while one of them runs. Other regions are told of the epoch alone.
type regionState struct {
	// epoch counts how often the region was forgotten, or reached after that: it is forgotten while that is odd. See Yu and
	// Rostad, A Low-Cost Set CRDT Based on Causal Lengths, 2020.
	epoch uint64

	// Within an epoch these only grow.
	reached bool    // by some node of this region
	filled  slotSet // slots that were compared with it once: see region_fill.go
}

func (s *regionState) forgotten() bool { return s.epoch%2 == 1 }

// join is commutative, associative and idempotent.
func (s *regionState) join(other *regionState) {
	switch {
	case other.epoch > s.epoch:
		*s = *other
	case other.epoch == s.epoch:
		s.reached, s.filled = s.reached || other.reached, s.filled.or(&other.filled)
	}
}

// What Forget refuses.
var (
	ErrUnknownRegion = errors.New("gossip: unknown region")
	ErrReachable     = errors.New("gossip: the region is still reachable")
)

// Forget has all nodes of all regions stop missing a region that cannot be reached, until one of them reaches it again.
// No timer does that: nothing tells a region that is lost from one that is cut off.
func (c *Core) Forget(name string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch r := c.regionLocked(regionHash(name)); {
	case r == nil:
		return ErrUnknownRegion
	case r.reachable():
		return ErrReachable
	case !r.forgotten():
		c.mergeStateLocked(r, &regionState{epoch: r.epoch + 1})
	}
	return nil
}

// mergeState joins what is known of a region with more, and has the others told where that is news. The mutex is held.
func (c *Core) mergeStateLocked(r *region, more *regionState) {
	before := r.regionState
	r.join(more)
	if r.reachable() {
		r.join(&regionState{epoch: r.epoch + flag(r.forgotten()), reached: true})
	}
	if r.regionState == before {
		return
	}
	c.advertiseAt = c.o.Now()
	switch is, was := r.forgotten(), before.forgotten(); {
	case is && !was:
		c.o.Spawn(0, func(ctx context.Context) {
			c.o.Logger.InfoContext(ctx, "gossip: region forgotten; no longer waiting for it", "region", r.name)
		})
	case was && !is:
		c.o.Spawn(0, func(ctx context.Context) {
			c.o.Logger.InfoContext(ctx, "gossip: forgotten region is reachable again", "region", r.name)
		})
	}
}

// roomForRegion reports whether one more region can be told apart, if need be in the place of a forgotten one. The mutex is
// held.
func (c *Core) reserveRegionLocked() bool {
	if len(c.regions) < maxRegions {
		return true
	}
	i := slices.IndexFunc(c.regions, (*region).forgotten)
	if i >= 0 {
		c.regions = slices.Delete(c.regions, i, i+1)
	}
	return i >= 0
}

// forgottenRegions returns their names, sorted. The mutex is held.
func (c *Core) forgottenRegionsLocked() (names []string) {
	for _, r := range c.regions {
		if r.forgotten() {
			names = append(names, r.name)
		}
	}
	return names
}
