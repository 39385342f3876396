package cart

import (
	"cmp"
	"context"
	"errors"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// Execute applies a request and returns once what it did is durable, or was refused. After an
// Error of reason NotDurable it may have been applied: the retry under the same key counts once.
func (s *Service) Execute(ctx context.Context, q *Request) (Result, error) {
	result, err := s.execute(ctx, q)
	s.answered(result.Reached, err)
	return result, err
}

func (s *Service) execute(ctx context.Context, q *Request) (Result, error) {
	if err := s.limits.CheckBatch(q.Steps); err != nil {
		return Result{}, err
	}
	return s.writeOrBegin(ctx, q, func(by rules.Editor, from *crdt.State) (rules.Outcome, error) {
		return by.Apply(ctx, from, q.commands())
	})
}

// amend makes an event of the Service's own in any cart that is not erased. edit returns nil where
// there is nothing to do.
func (s *Service) amend(ctx context.Context, id rules.ID, want store.Durability,
	edit func(rules.Editor, *crdt.State) (*crdt.Delta, error),
) (*crdt.State, store.Reached, error) {
	q := Request{Cart: id, Access: ownAccess, Durability: want}
	result, err := s.write(ctx, &q, func(by rules.Editor, from *crdt.State) (made rules.Outcome, err error) {
		if made.Delta, err = edit(by, from); err == nil && made.Delta != nil {
			made.State, err = from.Apply(made.Delta)
		}
		return made, err
	})
	if errors.Is(err, errGone) {
		err = rules.ErrNotFound
	}
	return result.State, result.Reached, err
}

// editing makes the next state of a cart.
type editing func(by rules.Editor, from *crdt.State) (rules.Outcome, error)

// write has the cart of a request edited in its turn, and returns once that is durable, or was refused.
func (s *Service) write(ctx context.Context, q *Request, edit editing) (Result, error) {
	r, err := s.loader.acquireSeen(ctx, q.Cart, q.Access, q.Context)
	if err != nil {
		return Result{}, err
	}
	defer r.mu.Unlock()
	if err := s.admitsWrite(ctx, r, q.Access); err != nil {
		return Result{}, err
	}
	if err := s.awaitContext(ctx, r, q.Context, func() *crdt.State { return r.latest }); err != nil {
		return Result{}, err
	}
	if r.latest.Erased { // while it waited
		return Result{}, s.admitsWrite(ctx, r, q.Access)
	}
	var result Result
	var ch *change
	err = r.inTurn(ctx, func() error {
		from := r.latest
		if from.Erased {
			return rules.ErrNotFound
		}
		made, err := s.author(r, q.Access, edit)
		if result.Steps, result.Replayed = made.Steps, made.Replayed; err != nil || made.Delta == nil {
			return err
		}
		if err := cmp.Or(s.clock.CheckWritable(), r.writable(q.Durability)); err != nil {
			return err
		}
		ch = s.push(r, made.Delta, from, made.State, q.Durability)
		if result.Before, result.State = from, ch.state; ch.state.Erased { // by a peer, while it was made
			ch = nil
			return rules.ErrNotFound
		}
		return nil
	})
	switch {
	case err != nil && errors.Is(err, &rules.Error{Reason: rules.NotDurable}):
		return Result{}, err
	case ch != nil:
		if err := s.awaitSafe(ctx, r, ch, q.Durability); err != nil {
			return Result{}, err
		}
		result.Reached = r.reached(ch)
		return result, nil
	}
	// A refusal or a replay tells of what it observed, so that has to be durable first.
	reached, durable := s.awaitLatest(ctx, r, q.Durability)
	switch {
	case !durable:
		return Result{}, errNotDurable
	case err != nil:
		return Result{}, err
	case r.durable.Erased:
		return Result{}, rules.ErrNotFound
	}
	result.State, result.Reached = s.shown(r.durable, q.Access), reached
	result.Before = result.State
	return result, nil
}

// author applies a request in its turn. r.mu is locked on the way in and out, but not meanwhile.
func (s *Service) author(r *resident, a Access, edit editing) (rules.Outcome, error) {
	from := r.latest
	r.mu.Unlock()
	defer r.mu.Lock()
	return edit(s.editor(r.replica, a), from)
}

func (s *Service) editor(replica crdt.ReplicaID, a Access) rules.Editor {
	return rules.Editor{
		Replica: replica, Limits: s.limits, Catalogue: s.pricing.catalogue(), Trusted: a.Trusted, LegacyPricing: s.pricing.legacyPricing,
		Clock: s.clock.Wall, Now: s.clock.Moment(), ContextSize: s.contextSize, Wire: s.wire,
	}
}

var errNotDurable = &rules.Error{Reason: rules.NotDurable, Detail: "the write is not safe yet and may still take effect: " +
	"repeat it under the same Idempotency-Key"}

// writable refuses a write that neither peers nor the store would take as is wanted, before anything is
// changed.
func (s *Service) writable(want store.Durability) error {
	err := s.Ready()
	if err == nil && want.NeedsDatabase() {
		err = s.committer.Unavailable()
	}
	if err != nil {
		return &rules.Error{Reason: rules.NotDurable, Detail: "the store takes no writes at present: nothing was changed", Err: err}
	}
	return nil
}

// writable refuses a write to a cart that the store refuses too, where the store would have to hold it. r.mu is locked.
func (r *resident) writable(want store.Durability) error {
	s := r.service
	if r.rejected && (want.NeedsDatabase() || !s.reachable() && !s.regionsReachable()) {
		return &rules.Error{Reason: rules.NotDurable, Detail: "the store refuses what is in this cart: nothing was changed"}
	}
	return s.writable(want)
}

// push makes a delta the next change of a residence and sends it on its way. It led from a state to another
// when it was made; what peers sent meanwhile is concurrent to it. r.mu is locked.
func (s *Service) push(r *resident, d *crdt.Delta, made, state *crdt.State, want store.Durability) *change {
	from := r.latest
	if from != made {
		var err error
		if state, err = from.Apply(d); err != nil {
			panic(err) // its author had what it needs, and a state only grows
		}
	}
	c := &change{state: state, delta: d, events: extentOf(&d.State), author: true, done: make(chan struct{})}
	if state == from { // erased
		return c
	}
	r.push(c)
	s.changed(r, from, d)
	if s.mode.clustered() {
		if want.NeedsDatabase() {
			s.save(r, required)
		} else if s.mode.sharesStore() && !s.reachable() {
			s.save(r, tentative)
		}
		s.flusher.watch(c)
		if !s.reachable() && !s.saves() {
			c.askRegions()
		}
		s.replicator.Replicate(r.id, crdt.AppendDelta(make([]byte, 0, 96), d), func(holder uint64) { r.heldBy(c, holder) })
	}
	return c
}

// reached tells how safe a change is. r.mu is locked.
func (r *resident) reached(c *change) store.Reached {
	return r.reachedBy(c.state, len(c.holders), int(c.regions))
}

// reachedBy tells how safe a durable state is that so many peers and regions are known to hold. r.mu is locked.
func (r *resident) reachedBy(state *crdt.State, peers, regions int) store.Reached {
	if r.service.mode.commitIsSafe() && r.storedDurably(state) {
		return store.Reached{Database: true, Regions: regions}
	}
	return store.Reached{Holders: 1 + max(peers, r.service.tolerate), Regions: regions}
}
