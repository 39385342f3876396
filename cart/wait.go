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
	// contextWait is how long a request waits for this node to see what the client has seen.
	contextWait = 250 * time.Millisecond
	// refreshAfter is when it asks the store and the other nodes for that, and again.
	refreshAfter = 50 * time.Millisecond
	// loadWait is how long a request waits for a load, whatever delays that. What the store says, it says
	// within loadTimeout, which is before that.
	loadWait    = 2 * time.Second
	loadTimeout = loadWait - 100*time.Millisecond
)

// maxAwaiting bounds the requests that wait for a cart that is not here, which anybody can ask for. Others are answered at once.
const maxAwaiting = 128

// awaitCart is acquire, but where a client has a token or a context of a cart that is not here, it waits for it: it may be on
// its way from another region. A customer waits for one that another node is just making.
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
			err = errContextUnavailable // it is somewhere else, maybe with nodes that this one never met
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

// acquireSeen is acquire for a client that has seen the cart, or not where c is nil.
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

// awaitContext waits until the state that at returns includes what the client has seen.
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

// awaitSafe waits until a change that was pushed is durable, and as durable as is wanted. r.mu is locked on
// the way in and out, but not while it waits.
func (s *Service) awaitChangeLocked(ctx context.Context, r *resident, c *change, want store.Durability) error {
	defer r.endWaitSpanLocked(r.startWaitSpanLocked(ctx), c)
	var stalled <-chan struct{} // the hedger gives up where there are peers
	if !s.mode.clustered() || want.NeedsDatabase() {
		stalled = s.committer.Stalled()
	}
	r.mu.Unlock()
	s.scheduler.Wait(c.done, stalled, ctx.Done())
	r.mu.Lock()
	if !c.durable {
		return errNotDurable
	}
	regions, enough := s.awaitRegionsLocked(ctx, r, c.state, want) // the database commits meanwhile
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

// awaitDurable waits until the latest state of a residence is durable, and as durable as is wanted, or one
// that came after it. r.mu is locked on the way in and out, but not while it waits.
func (s *Service) awaitDurableLocked(ctx context.Context, r *resident, want store.Durability) bool {
	_, durable := s.awaitLatestLocked(ctx, r, want)
	return durable
}

// awaitLatest is awaitDurable, and also tells what that state has reached.
func (s *Service) awaitLatestLocked(ctx context.Context, r *resident, want store.Durability) (store.Reached, bool) {
	target := r.latest
	stall := s.committer.Stalled()
	if s.mode.clustered() && !want.NeedsDatabase() { // the store may take longer, as for a write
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
