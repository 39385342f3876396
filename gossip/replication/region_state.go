package replication

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// regionState is a CRDT that holds what the nodes of this region know about a remote region. They exchange it in
// adverts and join it, so it survives as long as one of them runs. Only the epoch is shared with other regions.
type regionState struct {
	// epoch is incremented when the region is forgotten, and again when it is next reached, so an odd value means
	// forgotten. See Yu and Rostad, A Low-Cost Set CRDT Based on Causal Lengths, 2020.
	epoch uint64

	// Within one epoch, the following fields only grow.
	reached bool    // some node of this region has reached the remote region
	filled  slotSet // slots that have been compared with it at least once; see region_fill.go
}

func (s *regionState) forgotten() bool { return s.epoch%2 == 1 }

// join merges other into s. The higher epoch wins, and states with equal epochs are united. It is commutative,
// associative and idempotent.
func (s *regionState) join(other *regionState) {
	switch {
	case other.epoch > s.epoch:
		*s = *other
	case other.epoch == s.epoch:
		s.reached = s.reached || other.reached
		s.filled = s.filled.or(&other.filled)
	}
}

// Errors returned by [Core.Forget].
var (
	ErrUnknownRegion = errors.New("gossip: unknown region")
	ErrReachable     = errors.New("gossip: the region is still reachable")
)

// Forget makes all nodes of all regions stop waiting for an unreachable region, until one of them reaches it again.
// This never happens automatically, because a destroyed region cannot be distinguished from a partitioned one. Forget
// returns [ErrUnknownRegion] if the region is neither known nor recalled. The error is or wraps [ErrReachable] if this region or
// one of its neighbors reaches it.
func (c *Core) Forget(name string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	r := c.regionLocked(regionHash(name))
	if r == nil {
		r = c.reviveLocked(name)
	}
	switch {
	case r == nil && slices.Contains(c.recalledForgotten, name):
	case r == nil:
		return ErrUnknownRegion
	case r.reachable():
		return ErrReachable
	case !r.forgotten():
		if others := c.regionsThatReachLocked(r); len(others) > 0 {
			return fmt.Errorf("%w from %s", ErrReachable, strings.Join(others, ", "))
		}
		c.mergeStateLocked(r, &regionState{epoch: r.epoch + 1})
	}
	return nil
}

// mergeStateLocked joins more into r's state and schedules adverts if the state changed. A reachable region is always
// marked as reached and not forgotten.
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
	case was && !is && !r.reachable():
		c.o.Spawn(0, func(ctx context.Context) {
			c.o.Logger.InfoContext(ctx, "gossip: another node or region has reached a forgotten region; waiting for it again", "region", r.name)
		})
	case was && !is:
		c.o.Spawn(0, func(ctx context.Context) {
			c.o.Logger.InfoContext(ctx, "gossip: forgotten region is reachable again", "region", r.name)
		})
	}
}

// reserveRegionLocked reports whether another region can be added. If there are already maxRegions, it evicts a
// forgotten region if possible.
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

// forgottenRegionsLocked returns the sorted names of the known regions that are forgotten.
func (c *Core) forgottenRegionsLocked() (names []string) {
	for _, r := range c.regions {
		if r.forgotten() {
			names = append(names, r.name)
		}
	}
	return names
}
