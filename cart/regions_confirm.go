package cart

import (
	"context"
	"slices"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// A write that is to outlive its region waits until others confirm it. They get the whole cart for that. A delta would not do:
// a node holds one without knowing whether its region has what it builds on, and finding out would take a second round trip.

// The cart is sent so often, and waited for so long each time: it may be lost with a bridge.
const (
	confirmTries = 2
	confirmWait  = 600 * time.Millisecond
)

// EffectiveDurability returns the durability for requests that name none, given the configured default. If too few regions
// remain for it, each forgotten region lowers the number by one. A region that is only unreachable, or that was never
// heard of, lowers nothing: that takes an operator's decision.
func (s *Service) EffectiveDurability(configured store.Durability) store.Durability {
	need := configured.Regions()
	if need <= 1 {
		return configured
	}
	counter := s.replicatorCaps.regions
	if counter == nil {
		return configured
	}
	remaining, forgotten := counter.RegionCounts()
	return configured&store.Database | store.InRegions(min(need, max(remaining, need-forgotten)))
}

// awaitRegions waits until as many regions as are wanted hold a state that is durable here, and returns how many do: 0 where
// want names none. r.mu is locked on the way in and out, but not while it waits.
func (s *Service) awaitRegionsLocked(ctx context.Context, r *resident, state *crdt.State, want store.Durability) (regions int, enough bool) {
	need, all := want.Regions(), 1
	if need == 0 {
		return 0, true
	}
	remote := s.replicatorCaps.confirmer
	if remote != nil {
		all = remote.Regions()
	}
	if need < 0 {
		need = all
	}
	if need == 1 || need > all {
		return 1, need == 1
	}
	var others []string
	held := func(region string) {
		r.mu.Lock()
		defer r.mu.Unlock()
		if !slices.Contains(others, region) {
			others = append(others, region)
			r.broadcastLocked()
		}
	}
	for try := 0; try < confirmTries && !enough && ctx.Err() == nil; try++ {
		// An owner that has not loaded the cart follows its version by the deltas. A state that is not where they end would have
		// repair load it.
		r.flushOutboundLocked()
		if r.durable != nil && extentOf(r.durable).covers(state) {
			state = r.durable
		}
		remote.CrossAndConfirm(r.id, statePayload(state), held)
		over, stop := s.scheduler.After(confirmWait)
		enough = r.awaitLocked(ctx, over, func() bool { return 1+len(others) >= need })
		stop()
	}
	return 1 + len(others), enough
}

var errTooFewRegions = &rules.Error{Reason: rules.NotDurable, Detail: "the write has taken effect, but fewer regions hold it than were asked for: " +
	"repeat it under the same Idempotency-Key"}
