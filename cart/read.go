package cart

import (
	"context"

	"cartd/cart/rules"
	"cartd/crdt"
)

// Read returns a durable state of a cart that includes the context c, which may be nil. It may wait for the cart to
// load and for this node to catch up with c. Both waits are bounded even if ctx is not.
func (s *Service) Read(ctx context.Context, id rules.ID, a Access, c *rules.Context) (*crdt.State, error) {
	r, err := s.read(ctx, id, a, c)
	if err != nil {
		return s.blankCart(ctx, id, a, s.maskAsNotFound(ctx, id, a, c, err))
	}
	defer r.mu.Unlock()
	return s.visibleState(r.durable, a), nil
}

// Inspect is like [Service.Read], but also returns merged and expired carts, and does not hide the expired lines of a
// customer cart.
func (s *Service) Inspect(ctx context.Context, id rules.ID, a Access, c *rules.Context) (*crdt.State, error) {
	a.inspects = true
	s.loader.invalidate(id)
	return s.Read(ctx, id, a, c)
}

// visibleState returns state as the caller sees it, which hides the expired lines of a customer cart.
func (s *Service) visibleState(state *crdt.State, a Access) *crdt.State {
	if _, ok := rules.CustomerOf(state); !ok || a.inspects {
		return state
	}
	return s.clock.Moment().Show(state)
}

// read returns a resident cart, locked, whose durable state includes c and may be shown to the caller.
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

// awaitReadableLocked waits until r has a durable state that includes c, and authorizes the caller for it. It releases
// r.mu while it waits.
func (s *Service) awaitReadableLocked(ctx context.Context, r *resident, a Access, c *rules.Context) error {
	durable := func() *crdt.State { return r.durable }
	if r.durable == nil {
		if c.Empty() && (len(r.pending) == 0 || r.pending[0].author) {
			return rules.ErrNotFound // its creation has not been acknowledged to any client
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

// AppendContext appends the encoded context of v to b, in a format that all nodes can read.
func (s *Service) AppendContext(b []byte, v *rules.View) []byte {
	return v.AppendShortContext(b, s.contextSize, s.usesCheckpoints(v.State()))
}

// usesCheckpoints reports whether the context of state may currently refer to checkpoints.
func (s *Service) usesCheckpoints(state *crdt.State) bool {
	return rules.HasCheckpoints(state) && s.AllKnow(rules.WireCheckpoints)
}
