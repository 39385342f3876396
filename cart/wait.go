package cart

import (
	"context"
	"errors"
	"time"

	"cartd/cart/internal/sched"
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

// maxAwaiting limits how many requests may wait for an unknown cart at once, because any client can cause that wait.
// Further requests fail immediately.
const maxAwaiting = 128

// awaitCart is like acquire, but in a cluster it waits up to contextWait for an unknown cart if the client has a token
// or context for it. The cart may be in flight from another region. A customer's request also waits for a cart that
// another node is just creating.
func (l *loader) awaitCart(ctx context.Context, id rules.ID, a Access, c *rules.Context) (*resident, error) {
	s := l.service
	expected := !c.Empty() || a.Token != nil
	if !expected && a.Customer == "" && !a.inspects || !s.mode.clustered() {
		return l.acquire(ctx, id, true)
	}
	if s.shard(id).get(id) != nil {
		if r, err := l.acquire(ctx, id, true); !errors.Is(err, rules.ErrNotFound) {
			return r, err
		}
	}
	over, stop := s.scheduler.After(contextWait)
	defer stop()
	f := s.newFollower(id)
	defer f.Close()
	for {
		r, err := l.acquire(ctx, id, true)
		switch {
		case !expected && (errors.Is(err, rules.ErrNotFound) || a.Customer != "" && mayCreate(err)):
			return nil, rules.ErrNotFound
		case errors.Is(err, rules.ErrNotFound) && c.Empty():
		case errors.Is(err, rules.ErrNotFound):
			err = errContextUnavailable // the context proves that it exists, possibly on nodes that this one has never met
		case !errors.Is(err, &rules.Error{Reason: rules.Unavailable}), errors.Is(err, store.ErrNewer):
			return r, err
		}
		crowded := l.awaiting.Add(1) > maxAwaiting
		if !crowded {
			s.scheduler.Wait(f.next, over, ctx.Done())
		}
		l.awaiting.Add(-1)
		if crowded || sched.Closed(over) || ctx.Err() != nil {
			return nil, err
		}
		f.subscribe()
	}
}

// acquireFor returns a resident cart, locked, for a client with the given credentials and context. It does not
// authorize the client, but checks the credentials of a failed lookup anyway, so that its timing matches a denial.
func (l *loader) acquireFor(ctx context.Context, id rules.ID, a Access, c *rules.Context) (*resident, error) {
	r, err := l.awaitCart(ctx, id, a, c)
	if err == nil && r.isNewerLocked() {
		r.mu.Unlock()
		r, err = nil, errNewerCart
	}
	if err != nil {
		l.service.grants(a, new(crdt.State), l.service.clock.Moment().Time)
	}
	return r, err
}

// awaitContextLocked waits until the state returned by at includes c, refreshing the cart meanwhile. It releases r.mu
// while it waits.
func (s *Service) awaitContextLocked(ctx context.Context, r *resident, c *rules.Context, at func() *crdt.State) error {
	ready := func() bool { state := at(); return state != nil && (state.Erased || c.SeenBy(state)) }
	if ready() {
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
	return errContextUnavailable
}

var errContextUnavailable = &rules.Error{Reason: rules.ContextUnavailable, Detail: "this node has not seen what Cart-Context tells of; another one may have"}

// awaitChangeLocked waits until the local change c is durable and has reached want. It releases r.mu while it waits.
func (s *Service) awaitChangeLocked(ctx context.Context, r *resident, c *change, want store.Durability) error {
	defer r.endWaitSpanLocked(r.startWaitSpanLocked(ctx), c)
	var stalled <-chan struct{} // with peers, the flusher gives up instead
	if !s.mode.clustered() || want.NeedsDatabase() {
		stalled = s.committer.Stalled()
	}
	r.mu.Unlock()
	s.scheduler.Wait(c.done, stalled, ctx.Done())
	r.mu.Lock()
	if !c.durable {
		return errNotDurable
	}
	regions, enough := s.awaitRegionsLocked(ctx, r, c.state, want) // the database commit proceeds concurrently
	if !enough {
		return errTooFewRegions
	}
	c.regions = uint8(regions)
	if want.NeedsDatabase() {
		r.awaitLocked(ctx, s.committer.Stalled(), func() bool { return r.rejected || r.confirmStoredLocked(c.state) })
		if !r.storedDurablyLocked(c.state) {
			return errNotDurable
		}
	}
	return nil
}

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
	if !durable() {
		return store.Reached{}, false
	}
	regions, enough := s.awaitRegionsLocked(ctx, r, target, want)
	return r.reachedByLocked(target, 0, regions), enough
}
