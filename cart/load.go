package cart

import (
	"context"
	"errors"
	"fmt"

	"go.opentelemetry.io/otel/trace"

	"cartd/cart/internal/sched"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// load is a cart on its way into memory, for all who want it.
type load struct {
	asks     bool          // the peers too
	done     chan struct{} // closed when the rest is set
	resident *resident
	err      error
}

// acquire returns the resident cart of id, awake and locked. It loads the cart where it is not
// resident; many that want it at once cause one load. ask has the peers asked where the store does not
// have it, cannot tell, or may not have all that they have, and has a visitor updated.
func (s *Service) acquire(ctx context.Context, id rules.ID, ask bool) (*resident, error) {
	sh := s.shard(id)
	for {
		r, visitor := sh.find(id)
		if r == nil {
			var err error
			if r, err = s.load(ctx, sh, id, ask && s.replicator != nil, nil); err != nil {
				return nil, err
			}
			_, visitor = sh.find(id)
		}
		r.mu.Lock()
		if r.phase == evicted {
			r.mu.Unlock()
			continue
		}
		r.used = s.tick.Load()
		if ask && visitor {
			if err := s.update(ctx, r); err != nil {
				r.mu.Unlock()
				return nil, err
			}
		}
		return r, nil
	}
}

// load returns the resident cart of id, once it is, or gives up after loadWait. The load is nobody's:
// it goes on when the request that asked for it first ends. A cart that there is not is made by first, unless that is nil.
func (s *Service) load(ctx context.Context, sh *shard, id rules.ID, ask bool, first *beginning) (*resident, error) {
	over, stop := s.scheduler.After(loadWait)
	defer stop()
	for {
		sh.mu.Lock()
		if r := sh.wake(id); r != nil {
			sh.mu.Unlock()
			return r, nil
		}
		l := sh.loads[id]
		if l == nil {
			l = &load{asks: ask, done: make(chan struct{})}
			sh.loads[id] = l
			s.tasks.Go(func() {
				l.resident, l.err = s.fetch(trace.ContextWithSpan(s.tasks.Context(), trace.SpanFromContext(ctx)), sh, id, ask)
				if first != nil && mayBegin(l.err) {
					l.resident, l.err = s.admitNew(sh, id, first)
				}
				sh.mu.Lock()
				sh.loaded(id)
				sh.mu.Unlock()
				close(l.done)
			})
		}
		sh.mu.Unlock()
		s.scheduler.Wait(l.done, over, ctx.Done())
		switch {
		case !sched.Closed(l.done) && first != nil:
			return nil, errNotDurable
		case !sched.Closed(l.done):
			return nil, &rules.Error{Reason: rules.Unavailable, Detail: "the cart was not loaded in time", Err: ctx.Err()}
		case l.err != nil && ask && !l.asks:
			continue // the peers may have it
		case first != nil && mayBegin(l.err):
			continue // it was the load of another request
		}
		return l.resident, l.err
	}
}

// fetch makes a cart resident that is in the store, or with a peer.
func (s *Service) fetch(ctx context.Context, sh *shard, id rules.ID, ask bool) (*resident, error) {
	l := s.lookUp(ctx, id, ask)
	stored, states, err := s.firstAnswer(l, id)
	slow := errors.Is(err, errSlow)
	if freshnessAfter(err) == current { // by itself, what is retained may be out of date
		sh.lendRetained(id)
	}
	var part *crdt.State
	if err == nil && !stored.Erased && stored.Lifetime.Created == 0 {
		// What a peer held of the cart was saved, and its beginning was not yet.
		part, stored, err = stored, nil, errPart
	}
	absent, incomplete := errors.Is(err, rules.ErrNotFound), errors.Is(err, store.ErrIncomplete) && s.replicator != nil
	r := &resident{id: id, replica: newReplicaID(), service: s, sequence: sequence{latest: new(crdt.State)}}
	began, doubtful := false, false
	r.unjoined = part != nil || errors.Is(err, store.ErrDamaged)
	if part == nil {
		r.freshness = freshnessAfter(err)
	}
	own := sh.owns(id)
	trusted := s.trusted(id)
	if err == nil {
		r.latest, r.stored = stored, extentOf(stored)
		if trusted {
			r.durable = stored
		}
		doubtful = ask && (!own || !s.replicator.Synced() || sh.keepsGap(id, stored))
	} else {
		whole, _ := sh.beginning(id)
		began = whole != nil
		doubtful = ask && !slow && !(began && absent)
	}
	complete := true
	if doubtful {
		states, complete = s.ask(id, false)
		if len(states) == 0 && !began && (part != nil || incomplete || absent && s.mayHaveLost(id)) {
			states, complete = s.ask(id, true)
		}
	}
	for _, state := range states {
		r.latest = crdt.Join(r.latest, state)
		if r.durable != nil {
			state = crdt.Join(r.durable, state)
		}
		r.durable = state
	}
	if part != nil && (r.durable != nil || began) {
		r.latest, r.stored = crdt.Join(r.latest, part), extentOf(part)
	}
	if r.durable != nil && (trusted || extentOf(r.durable).covers(r.latest)) {
		r.durable = r.latest
	}
	if err != nil && r.durable == nil && !began {
		return nil, s.missing(ctx, id, err, ask, complete)
	}
	if ask {
		r.read = s.tick.Load() + 1
	}
	if err := s.admit(sh, r); err != nil {
		return nil, err
	}
	if slow {
		s.refreshBy(r, l)
	}
	r.mu.Unlock()
	return r, nil
}

// mayHaveLost reports whether this region may have had a cart that the store does not find.
func (s *Service) mayHaveLost(id rules.ID) bool {
	sh := s.shard(id)
	return sh.keeps(id) || sh.indexes(id) || s.storeCaps.Emptied()
}

// missing returns the refusal of a cart for which the store has an error, and that no peer gave, if they were asked.
func (s *Service) missing(ctx context.Context, id rules.ID, err error, asked, allAnswered bool) error {
	switch absent := errors.Is(err, rules.ErrNotFound); {
	case absent && !allAnswered:
		refusal := &rules.Error{Reason: rules.Unavailable, Detail: "nodes that may have the cart did not answer, or cannot tell"}
		if (s.shared || s.shard(id).owns(id)) && !s.mayHaveLost(id) {
			refusal.Err = errNoTrace
		}
		return refusal
	case absent && s.shard(id).keeps(id), errors.Is(err, errPart):
		return &rules.Error{Reason: rules.Unavailable, Detail: "the cart cannot be put together", Err: errPart}
	case absent && !asked && s.replicator != nil: // for repair, which brings what the store has lost
		return rules.ErrNotFound
	case absent:
		return s.ruleOut(ctx, id)
	case errors.Is(err, store.ErrIncomplete) && s.replicator != nil:
		s.incomplete.add(id, 0)
		if asked && allAnswered {
			err = fmt.Errorf("%w, and %w", err, errNowhere)
		}
		return &rules.Error{Reason: rules.Unavailable, Detail: "the cart cannot be put together", Err: err}
	case errors.Is(err, store.ErrNewer):
		return errNewerCart
	case errors.Is(err, store.ErrDamaged):
		return &rules.Error{Reason: rules.Unavailable, Detail: "what is stored of the cart is damaged", Err: err}
	}
	return &rules.Error{Reason: rules.Unavailable, Detail: "the cart cannot be loaded", Err: err}
}

// admit makes a cart resident, if there is room for it, and locks it before anybody can evict it. It is
// joined with the fragments that came before it.
func (s *Service) admit(sh *shard, r *resident) error {
	if !s.makeRoom() {
		return &rules.Error{Reason: rules.ServiceOverCapacity, Detail: "the node holds as many unsaved carts as its memory allows"}
	}
	r.mu.Lock()
	r.used = s.tick.Load()
	s.residents.Add(1)
	sh.mu.Lock()
	sh.attach(r, !sh.own.has(r.id))
	indexed, version := sh.version(r.id), store.VersionHash(r.id, r.latest)
	stale := indexed != 0 && indexed != version && sh.fragments[r.id] == nil
	sh.setVersion(r.id, version)
	sh.followed[r.id].tell() // it may be newer than what was here before
	sh.mu.Unlock()
	if stale { // the store has said that it has another version
		s.refresh(r)
	}
	s.resized(r)
	if !s.acknowledges() && r.durable != r.latest && extentOf(r.latest).any() {
		r.conceal()
	}
	if r.durable != nil && r.dirty() { // what a peer had and the store did not
		s.changed(r, nil, &crdt.Delta{State: *r.latest})
	}
	s.joinFragments(r)
	s.customers.Observe(r.id, r.latest)
	return nil
}
