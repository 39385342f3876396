package cart

import (
	"context"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

const (
	// contextWait limits how long a request waits for this node to catch up with the client's context.
	contextWait = 250 * time.Millisecond
	// refreshAfter is the interval at which the cart is refreshed from the store and the peers during that wait.
	refreshAfter = 50 * time.Millisecond
	// loadWait limits how long a request waits for a load. The store's own limit, loadTimeout, is shorter so that the
	// request gets the store's error.
	loadWait    = 2 * time.Second
	loadTimeout = loadWait - 100*time.Millisecond
)

// awaitContextLocked waits until the state returned by at includes c, refreshing the cart meanwhile. It releases r.mu
// while it waits. It gives up without an error if c is older than the cart.
func (s *Service) awaitContextLocked(ctx context.Context, r *resident, c *rules.Context, at func() *crdt.State) error {
	ready := func() bool { state := at(); return state != nil && (state.Erased || c.SeenBy(state)) }
	if ready() || at() != nil && (s.hasExpired(c) || !s.mode.clustered() && c.Predates(r.latest)) {
		return nil
	}
	for waited := time.Duration(0); waited < contextWait; waited += refreshAfter {
		over, stop := s.scheduler.After(refreshAfter)
		seen := r.awaitLocked(ctx, over, ready)
		stop()
		if r.isNewerLocked() {
			return errNewerCart
		}
		if seen {
			return nil
		}
		if ctx.Err() != nil {
			break
		}
		s.loader.refreshLocked(r)
	}
	if ctx.Err() == nil && at() != nil && s.isLeftOver(c, r.latest) {
		return nil
	}
	return errContextUnavailable
}

// hasExpired reports whether c is the context of a customer cart that has expired since, unless it was written again.
// Its events may have been purged everywhere, so nothing waits for them.
func (s *Service) hasExpired(c *rules.Context) bool { return c.Dated() && c.Expired(s.clock.Moment()) }

// creationLag is how long after its creation a customer cart may still meet another that was created concurrently,
// while all regions are caught up.
const creationLag = time.Minute

// isLeftOver reports whether c, which has no date, must belong to a purged cart that had the same id as state.
func (s *Service) isLeftOver(c *rules.Context, state *crdt.State) bool {
	return !c.Dated() && c.Predates(state) && s.clock.Moment().Sub(state.Lifetime.Created.Time()) > creationLag && s.caughtUp()
}

var errContextUnavailable = &rules.Error{Reason: rules.ContextUnavailable, Detail: "this node has not caught up with the Cart-Context yet; retry, possibly at another node"}

// awaitDurableLocked waits until r.latest, or a later state, is durable and has reached want. It reports whether that
// happened in time, and releases r.mu while it waits.
func (s *Service) awaitDurableLocked(ctx context.Context, r *resident, want store.Durability) bool {
	_, durable := s.awaitLatestLocked(ctx, r, want)
	return durable
}

// awaitLatestLocked is like awaitDurableLocked, but also returns the durability reached.
func (s *Service) awaitLatestLocked(ctx context.Context, r *resident, want store.Durability) (store.Reached, bool) {
	target := r.latest
	stall := s.committer.Stalled()
	if s.mode.clustered() && !want.NeedsDatabase() { // peers may make it durable even while the store is stalled
		over, stop := s.scheduler.After(giveUpAfter)
		defer stop()
		stall = over
	}
	if want.NeedsDatabase() && s.mode.clustered() && r.dirtyLocked() {
		s.saveLocked(r, required)
	}
	needsStore := want.NeedsDatabase() || !s.mode.clustered()
	durable := func() bool {
		return r.durable != nil && extentOf(r.durable).covers(target) && (!needsStore || r.confirmStoredLocked(target))
	}
	rejected := func() bool { return r.rejected && needsStore }
	r.awaitLocked(ctx, stall, func() bool { return durable() || rejected() })
	if !durable() || !s.sharing.confirmLocked(ctx, r) {
		return store.Reached{}, false
	}
	regions, enough := s.awaitRegionsLocked(ctx, r, target, want)
	return r.reachedByLocked(target, 0, regions), enough
}
