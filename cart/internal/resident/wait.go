package resident

import (
	"context"
	"time"

	"cartd/cart/internal/flush"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

const (
	// ContextWait limits how long a request waits for this node to catch up with the client's context, unless other regions
	// have been asked and have not replied yet.
	ContextWait = 250 * time.Millisecond
	// RefreshAfter is the interval at which the cart is refreshed from the store and the peers during that wait.
	RefreshAfter = 50 * time.Millisecond
	// contextSearchWait is the rest of quickSearchWait after that. A later reply serves the client's retry.
	contextSearchWait = RefreshAfter + quickSearchWait - ContextWait
	// CreationLag is how long after its creation a customer cart may still meet another that was created concurrently,
	// while all regions are caught up.
	CreationLag = time.Minute
)

// Errors of requests that have waited in vain.
var (
	ErrContextUnavailable = &rules.Error{
		Reason: rules.ContextUnavailable,
		Detail: "this node has not caught up with the Cart-Context yet; retry, possibly at another node",
	}
	ErrNotVisible = &rules.Error{Reason: rules.Unavailable, Detail: "this node cannot confirm yet that the cart is durable; retry"}
)

// AwaitLatestContext waits until the latest state includes c, which may be nil. It refreshes the cart meanwhile, and gives up
// without an error if c is older than the cart.
func (r *Cart) AwaitLatestContext(ctx context.Context, c *rules.Context) error {
	return r.awaitContextLocked(ctx, c, r.Latest)
}

// AwaitDurableContext is like [Cart.AwaitLatestContext], for the durable state.
func (r *Cart) AwaitDurableContext(ctx context.Context, c *rules.Context) error {
	return r.awaitContextLocked(ctx, c, r.Durable)
}

// AwaitVisible waits until the cart has a durable state, for a reader with the context c.
func (r *Cart) AwaitVisible(ctx context.Context, c *rules.Context) error {
	if r.durable != nil {
		return nil
	}
	createdElsewhere := len(r.pending) > 0 && !r.pending[0].author
	if c.Empty() && !createdElsewhere {
		return rules.ErrNotFound // its creation has not been acknowledged to any client
	}
	if r.AwaitDurableContext(ctx, nil) != nil {
		return ErrNotVisible
	}
	return nil
}

// awaitContextLocked waits until the state that at returns includes c.
func (r *Cart) awaitContextLocked(ctx context.Context, c *rules.Context, at func() *crdt.State) error {
	t := r.table
	ready := func() bool {
		state := at()
		if state == nil {
			return false
		}
		return state.Erased || c.SeenBy(state)
	}
	if ready() {
		return nil
	}
	if at() != nil && r.cannotCatchUpLocked(c) {
		return nil
	}
	for waited := time.Duration(0); waited < ContextWait; waited += RefreshAfter {
		seen := r.awaitForLocked(ctx, RefreshAfter, ready)
		if err := r.CheckFormat(); err != nil {
			return err
		}
		if seen {
			return nil
		}
		if ctx.Err() != nil {
			break
		}
		t.refreshLocked(r)
		if waited == 0 {
			t.startSearchLocked(r)
		}
	}
	if r.searching {
		r.awaitForLocked(ctx, contextSearchWait, func() bool { return ready() || !r.searching })
	}
	if ready() {
		return r.CheckFormat()
	}
	if ctx.Err() != nil {
		return ErrContextUnavailable
	}
	if at() != nil && t.isLeftOver(c, r.latest) {
		return nil
	}
	return ErrContextUnavailable
}

// cannotCatchUpLocked reports whether the events of c may have been purged, and no node can send them.
func (r *Cart) cannotCatchUpLocked(c *rules.Context) bool {
	if r.table.HasExpired(c) {
		return true
	}
	return !r.table.Mode.Clustered() && c.Predates(r.latest)
}

// HasExpired reports whether c is the context of a customer cart that has expired since, unless it was written again.
// Its events may have been purged everywhere, so nothing waits for them.
func (t *Table) HasExpired(c *rules.Context) bool { return c.Dated() && c.Expired(t.Clock.Moment()) }

// isLeftOver reports whether c, which has no date, must belong to a purged cart that had the same id as state.
func (t *Table) isLeftOver(c *rules.Context, state *crdt.State) bool {
	if c.Dated() || !c.Predates(state) {
		return false
	}
	age := t.Clock.Moment().Sub(state.Lifetime.Created.Time())
	return age > CreationLag && t.Peers.CaughtUp()
}

// AwaitDurable waits until the latest state, or a later one, is durable and has reached want. It returns the durability
// reached, and whether that happened in time.
func (r *Cart) AwaitDurable(ctx context.Context, want store.Durability) (store.Reached, bool) {
	t := r.table
	if r.blockedLocked() {
		r.pending[0].retried = true // a replay appends no change that would look for a holder
	}

	target := r.latest
	zones := t.zoneGoalFor(want)
	needsStore := want.NeedsDatabase() || !t.Mode.Clustered()
	stall := t.committer.Stalled()
	if !needsStore { // peers may make it durable even while the store is stalled
		over, stop := t.Scheduler.After(flush.GiveUpAfter)
		defer stop()
		stall = over
	}
	if needsStore && t.Mode.Clustered() && r.dirtyLocked() {
		t.saveLocked(r, required)
	}
	durable := func() bool {
		if r.durable == nil || !extentOf(r.durable).covers(target) {
			return false
		}
		return !needsStore || r.confirmStoredLocked(target)
	}
	rejected := func() bool { return r.rejected && needsStore }
	r.awaitLocked(ctx, stall, func() bool { return durable() || rejected() })
	if !durable() || !t.confirmAdmissionLocked(ctx, r) || !r.awaitZonesLocked(ctx, target, zones) {
		return store.Reached{}, false
	}
	regions, enough := t.awaitRegionsLocked(ctx, r, target, want)
	return r.reachedByLocked(target, 0, regions), enough
}
