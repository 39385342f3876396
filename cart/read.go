package cart

import (
	"context"
	"errors"

	"cartd/cart/internal/resident"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// Read returns a durable state of a cart that includes the context c, which may be nil. It may wait for the cart to
// load and for this node to catch up with c. Both waits are bounded even if ctx is not.
func (s *Service) Read(ctx context.Context, id rules.ID, a Access, c *rules.Context) (*crdt.State, error) {
	r, err := s.read(ctx, id, a, c)
	if err != nil {
		return s.blankCart(ctx, id, a, s.maskAsNotFound(ctx, id, a, c, err))
	}
	defer r.Unlock()
	return s.visibleState(r.Durable(), a), nil
}

// Inspect is like [Service.Read], but also returns merged and expired carts, and does not hide the expired lines of a
// customer cart.
func (s *Service) Inspect(ctx context.Context, id rules.ID, a Access, c *rules.Context) (*crdt.State, error) {
	a.inspects = true
	s.table.Invalidate(id)
	return s.Read(ctx, id, a, c)
}

// visibleState returns state as the caller sees it, which hides the expired lines of a customer cart.
func (s *Service) visibleState(state *crdt.State, a Access) *crdt.State {
	if _, ok := rules.CustomerOf(state); !ok || a.inspects {
		return state
	}
	return s.env.Clock.Moment().Show(state)
}

// read returns a cart, locked, whose durable state includes c and may be shown to the caller.
func (s *Service) read(ctx context.Context, id rules.ID, a Access, c *rules.Context) (*resident.Cart, error) {
	r, err := s.acquireFor(ctx, id, a, c)
	if err != nil {
		return nil, err
	}
	if err := s.awaitReadable(ctx, r, a, c); err != nil {
		r.Unlock()
		return nil, err
	}
	return r, nil
}

// awaitReadable waits until r has a durable state that includes c, and authorizes the caller for it.
func (s *Service) awaitReadable(ctx context.Context, r *resident.Cart, a Access, c *rules.Context) error {
	if err := r.AwaitVisible(ctx, c); err != nil {
		return err
	}
	if err := s.authorize(r.Durable(), a); err != nil {
		return err
	}
	if err := r.AwaitDurableContext(ctx, c); err != nil {
		return err
	}
	if r.Durable().Erased {
		return rules.ErrNotFound
	}
	return s.reauthorize(r.Durable(), a)
}

// AppendContext appends the encoded context of v to b; see [rules.View.AppendContext].
func (s *Service) AppendContext(b []byte, v *rules.View) []byte {
	return v.AppendContext(b, s.contextSize)
}

// peek returns the durable state of any cart without an access check, or nil if the cart does not exist. A non-empty
// customer relaxes the test for absence; see [resident.MayCreate].
func (s *Service) peek(ctx context.Context, customer string, id rules.ID) (*crdt.State, error) {
	s.table.Invalidate(id)
	r, err := s.awaitCart(ctx, id, Access{Customer: customer, inspects: true}, nil)
	if errors.Is(err, rules.ErrNotFound) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	defer r.Unlock()
	if r.Durable() == nil {
		if _, ok := r.AwaitDurable(ctx, store.Default); !ok {
			return nil, resident.ErrNotVisible
		}
	}
	return r.Durable(), nil
}

// blankCart returns an empty stand-in state if denial is a not-found error for the calling customer's own cart, which
// is created only by its first write. Otherwise it returns denial.
func (s *Service) blankCart(ctx context.Context, id rules.ID, a Access, denial error) (*crdt.State, error) {
	if a.Customer == "" || !errors.Is(denial, rules.ErrNotFound) {
		return nil, denial
	}
	currency, err := s.customers.CurrencyOfNew(ctx, a.Customer, id)
	if err != nil {
		return nil, err
	}
	return rules.Blank(a.Customer, currency, s.env.Clock.Moment().Time), nil
}

// Rendering is a caller's representation of a state, such as its JSON. It is cached with the cart and shared between
// requests, so it must be immutable. Its method Size returns its bytes of memory.
type Rendering = resident.Rendering

// Render is like [Service.Read], but returns a rendering of the state. It calls render only if there is no cached
// rendering, because the cart has changed or was idle.
func (s *Service) Render(ctx context.Context, id rules.ID, a Access, c *rules.Context, render func(rules.ID, *crdt.State) Rendering) (
	Rendering, error,
) {
	r, err := s.read(ctx, id, a, c)
	if err != nil {
		blank, err := s.blankCart(ctx, id, a, s.maskAsNotFound(ctx, id, a, c, err))
		if err != nil {
			return nil, err
		}
		return render(id, blank), nil
	}
	state := s.visibleState(r.Durable(), a)
	return r.UnlockAndRender(state, render), nil
}

// RenderState returns a rendering of state, which the caller already has. It does not load the cart or check access. If
// the cart is in memory and state is its durable state, RenderState shares the cached rendering with [Service.Render],
// and calls render only if there is none.
func (s *Service) RenderState(id rules.ID, state *crdt.State, render func(rules.ID, *crdt.State) Rendering) Rendering {
	return s.table.Render(id, state, render)
}

// ReadChange fills v with the state after, omitting the lines that are unchanged since before. It includes all lines if
// before is nil, or if seen is given and is not exactly before, because the client could not reconstruct the rest.
func (s *Service) ReadChange(v *rules.View, id rules.ID, before, after *crdt.State, seen *rules.Context) {
	if !s.table.ReadChange(v, id, before, after, seen, s.limits) {
		v.Read(id, after, s.limits)
	}
}
