package cart

import (
	"cmp"
	"context"
	"errors"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// Execute applies a request, and returns when its effect is durable or it has been rejected.
//
// After an error with reason [rules.NotDurable], the request may still take effect. Retry it with the same Key, so that
// it counts once.
func (s *Service) Execute(ctx context.Context, q *Request) (Result, error) {
	result, err := s.execute(ctx, q)
	s.countWrite(result.Reached, err)
	return result, err
}

func (s *Service) execute(ctx context.Context, q *Request) (Result, error) {
	if err := s.limits.CheckBatch(q.Steps); err != nil {
		return Result{}, err
	}
	return s.writeOrCreate(ctx, q, func(by rules.Editor, from *crdt.State) (rules.Outcome, error) {
		return by.Apply(ctx, from, q.commands())
	})
}

// amend writes to any cart that is not erased, without an access check. If edit returns a nil delta, nothing is
// written. For an erased or purged cart, amend returns [rules.ErrNotFound].
func (s *Service) amend(ctx context.Context, id rules.ID, want store.Durability,
	edit func(rules.Editor, *crdt.State) (*crdt.Delta, error),
) (*crdt.State, store.Reached, error) {
	q := Request{Cart: id, Access: internalAccess, Durability: want}
	result, err := s.write(ctx, &q, func(by rules.Editor, from *crdt.State) (outcome rules.Outcome, err error) {
		if outcome.Delta, err = edit(by, from); err == nil && outcome.Delta != nil {
			outcome.State, err = from.Apply(outcome.Delta)
		}
		return outcome, err
	})
	if errors.Is(err, errGone) {
		err = rules.ErrNotFound
	}
	return result.State, result.Reached, err
}

// editFunc computes the next state of a cart.
type editFunc func(by rules.Editor, from *crdt.State) (rules.Outcome, error)

// write is the path of every write to an existing cart. It loads the cart, authorizes the caller, waits for the
// caller's context, calls edit under the cart's write lock, and waits until the result is durable.
func (s *Service) write(ctx context.Context, q *Request, edit editFunc) (Result, error) {
	r, err := s.loader.acquireFor(ctx, q.Cart, q.Access, q.Context)
	if err != nil {
		return Result{}, err
	}
	defer r.mu.Unlock()
	if err := s.authorizeWriteLocked(ctx, r, q.Access); err != nil {
		return Result{}, err
	}
	if err := s.awaitContextLocked(ctx, r, q.Context, func() *crdt.State { return r.latest }); err != nil {
		return Result{}, err
	}
	if r.latest.Erased { // during the wait
		return Result{}, s.authorizeWriteLocked(ctx, r, q.Access)
	}
	var result Result
	var ch *change
	err = r.writeExclusivelyLocked(ctx, func() error {
		from := r.latest
		if from.Erased {
			return rules.ErrNotFound
		}
		outcome, err := s.editLocked(r, q.Access, edit)
		if result.Steps, result.Replayed = outcome.Steps, outcome.Replayed; err != nil || outcome.Delta == nil {
			return err
		}
		if err := cmp.Or(s.clock.CheckWritable(), r.checkWritableLocked(q.Durability)); err != nil {
			return err
		}
		ch = s.appendLocked(r, outcome.Delta, from, outcome.State, q.Durability)
		if result.Before, result.State = from, ch.state; ch.state.Erased { // a peer's tombstone arrived during the edit
			ch = nil
			return rules.ErrNotFound
		}
		return nil
	})
	switch {
	case err != nil && errors.Is(err, &rules.Error{Reason: rules.NotDurable}):
		return Result{}, err
	case ch != nil:
		if err := s.awaitChangeLocked(ctx, r, ch, q.Durability); err != nil {
			return Result{}, err
		}
		result.Reached = r.reachedLocked(ch)
		return result, nil
	}
	// A rejection or a replay reveals the state that it observed, so that state must be durable first.
	reached, durable := s.awaitLatestLocked(ctx, r, q.Durability)
	switch {
	case !durable:
		return Result{}, errNotDurable
	case err != nil:
		return Result{}, err
	case r.durable.Erased:
		return Result{}, rules.ErrNotFound
	}
	result.State, result.Reached = s.visibleState(r.durable, q.Access), reached
	result.Before = result.State
	return result, nil
}

// editLocked calls edit on r.latest. It releases r.mu during the call, so that reads, commits and peers' deltas can
// proceed. The caller must also hold the write lock.
func (s *Service) editLocked(r *resident, a Access, edit editFunc) (rules.Outcome, error) {
	from := r.latest
	r.mu.Unlock()
	defer r.mu.Lock()
	return edit(s.editor(r.replica, a), from)
}

func (s *Service) editor(replica crdt.ReplicaID, a Access) rules.Editor {
	return rules.Editor{
		Replica: replica, Limits: s.limits, Catalogue: s.pricing.catalog(), Trusted: a.Trusted, LegacyPricing: s.pricing.legacyPricing,
		Clock: s.clock.Wall, Now: s.clock.Moment(), ContextSize: s.contextSize, Wire: s.wire,
	}
}

var errNotDurable = &rules.Error{Reason: rules.NotDurable, Detail: "the write is not safe yet and may still take effect: " +
	"repeat it under the same Idempotency-Key"}

// checkWritable returns an error if neither peers nor the store could currently give a write the wanted durability.
// Call it before changing anything.
func (s *Service) checkWritable(want store.Durability) error {
	err := s.Ready()
	if err == nil && want.NeedsDatabase() {
		err = s.committer.Unavailable()
	}
	if err != nil {
		return &rules.Error{Reason: rules.NotDurable, Detail: "the store takes no writes at present: nothing was changed", Err: err}
	}
	return nil
}

// checkWritableLocked is like Service.checkWritable. It also fails if the cart is quarantined and only the store could
// make the write safe.
func (r *resident) checkWritableLocked(want store.Durability) error {
	s := r.service
	if r.rejected && (want.NeedsDatabase() || !s.quorumReachable() && !s.regionsReachable()) {
		return &rules.Error{Reason: rules.NotDurable, Detail: "the store refuses what is in this cart: nothing was changed"}
	}
	return s.checkWritable(want)
}

// appendLocked adds the local delta d to r's pending changes, and starts saving and replicating it. Applying d to base
// gave state. If a peer's delta has arrived since, d is applied again to r.latest.
func (s *Service) appendLocked(r *resident, d *crdt.Delta, base, state *crdt.State, want store.Durability) *change {
	from := r.latest
	if from != base {
		var err error
		if state, err = from.Apply(d); err != nil {
			panic(err) // d was made from a state that r.latest includes
		}
	}
	c := &change{state: state, delta: d, events: extentOf(&d.State), author: true, done: make(chan struct{})}
	if state == from { // a tombstone absorbs every delta
		return c
	}
	r.pushLocked(c)
	s.recordChangeLocked(r, from, d)
	if s.mode.clustered() {
		if want.NeedsDatabase() {
			s.saveLocked(r, required)
		} else if s.mode.sharesStore() && !s.quorumReachable() {
			s.saveLocked(r, tentative)
		}
		s.flusher.watch(c)
		if !s.quorumReachable() && !s.databaseCommitting() {
			c.askRegionsLocked()
		}
		s.replicator.Replicate(r.id, crdt.AppendDelta(make([]byte, 0, 96), d), func(holder uint64) { r.acknowledge(c, holder) })
	}
	return c
}

// reachedLocked returns the durability that c has reached.
func (r *resident) reachedLocked(c *change) store.Reached {
	return r.reachedByLocked(c.state, len(c.holders), int(c.regions))
}

// reachedByLocked returns the durability of a durable state that the given numbers of peers and regions are known to
// hold.
func (r *resident) reachedByLocked(state *crdt.State, peers, regions int) store.Reached {
	if r.service.mode.commitIsSafe() && r.storedDurablyLocked(state) {
		return store.Reached{Database: true, Regions: regions}
	}
	return store.Reached{Holders: 1 + max(peers, r.service.tolerate), Regions: regions}
}
