package cart

import (
	"context"

	"cartd/cart/rules"
	"cartd/crdt"
)

// Read returns the durable state of a cart, which includes what c tells of. It waits for a load of the cart
// and for the context, both of which have bounds of their own.
func (s *Service) Read(ctx context.Context, id rules.ID, a Access, c *rules.Context) (*crdt.State, error) {
	r, err := s.read(ctx, id, a, c)
	if err != nil {
		return s.blankCart(ctx, id, a, s.maskAsNotFound(ctx, id, a, c, err))
	}
	defer r.mu.Unlock()
	return s.visibleState(r.durable, a), nil
}

// Inspect is Read, but returns a cart that is merged or has expired as it is kept.
func (s *Service) Inspect(ctx context.Context, id rules.ID, a Access, c *rules.Context) (*crdt.State, error) {
	a.inspects = true
	s.loader.invalidate(id)
	return s.Read(ctx, id, a, c)
}

// shown returns what a caller sees of a cart.
func (s *Service) visibleState(state *crdt.State, a Access) *crdt.State {
	if _, ok := rules.CustomerOf(state); !ok || a.inspects {
		return state
	}
	return s.clock.Moment().Show(state)
}

// read returns the resident cart, locked, whose durable state the caller may have.
func (s *Service) read(ctx context.Context, id rules.ID, a Access, c *rules.Context) (*resident, error) {
	r, err := s.loader.acquireFor(ctx, id, a, c)
	if err != nil {
		return nil, err
	}
	if err := s.awaitReadableLocked(ctx, r, a, c); err != nil {
		r.mu.Unlock()
		return nil, err
	}
	return r, nil
}

var errNotVisible = &rules.Error{Reason: rules.Unavailable, Detail: "the cart is not safe yet, as far as this node knows"}

// readable waits until there is a durable state that includes what c tells of, and returns why the caller cannot have it, or
// nil. r.mu is locked on the way in and out, but not while it waits.
func (s *Service) awaitReadableLocked(ctx context.Context, r *resident, a Access, c *rules.Context) error {
	durable := func() *crdt.State { return r.durable }
	if r.durable == nil {
		if c.Empty() && (len(r.pending) == 0 || r.pending[0].author) {
			return rules.ErrNotFound // not created yet, as far as anybody was told
		}
		if s.awaitContextLocked(ctx, r, nil, durable) != nil {
			return errNotVisible
		}
	}
	if err := s.authorize(r.durable, a); err != nil {
		return err
	}
	if err := s.awaitContextLocked(ctx, r, c, durable); err != nil {
		return err
	}
	if r.durable.Erased {
		return rules.ErrNotFound
	}
	return nil
}

// AppendContext appends the context of a client that was shown v, in a form that all nodes read.
func (s *Service) AppendContext(b []byte, v *rules.View) []byte {
	return v.AppendShortContext(b, s.contextSize, s.usesCheckpoints(v.State()))
}

// summarizes reports whether the context of a state may name checkpoints at present.
func (s *Service) usesCheckpoints(state *crdt.State) bool {
	return rules.HasCheckpoints(state) && s.AllKnow(rules.WireCheckpoints)
}
