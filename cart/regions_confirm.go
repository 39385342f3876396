package cart

import (
	"context"
	"slices"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// A write that must survive the loss of its region is sent up to confirmTries times, confirmWait apart, because a
// failing bridge may drop it.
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

// awaitRegionsLocked waits until as many regions as want requires hold a state that is durable here. It returns how
// many do, or 0 if want names no regions. It releases r.mu while it waits.
//
// It sends the whole cart. A node would hold a delta without knowing whether its region has the base, and checking that
// would take a second round trip.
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
		// A remote owner that has not loaded the cart tracks its version from the deltas. If the state did not end
		// where they end, the version would be wrong, and anti-entropy would load the cart needlessly.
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
