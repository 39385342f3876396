package cart

import (
	"context"
	"errors"

	"cartd/cart/internal/source"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// ClearSale removes the sold entries from a cart, and from the customer cart that it was merged into, if any. It does
// not wait for entries that have not reached this node. In that case done is false, and the call must be repeated, at
// any node.
func (s *Service) ClearSale(ctx context.Context, id rules.ID, sold rules.Claim) (done bool, err error) {
	state, done, err := s.clearSale(ctx, id, sold)
	if state == nil {
		return done, err
	}
	// Guest entries that the customer cart does not have yet will arrive there already cleared.
	if into, merged := rules.MergedInto(state); merged {
		_, _, err = s.clearSale(ctx, into, sold)
	}
	return done && err == nil, err
}

// clearSale clears one cart. It returns a nil state if the cart is missing, erased or purged.
func (s *Service) clearSale(ctx context.Context, id rules.ID, sold rules.Claim) (state *crdt.State, done bool, err error) {
	state, _, err = s.amend(ctx, id, store.Default, func(by rules.Editor, state *crdt.State) (*crdt.Delta, error) {
		done = sold.Context().SeenBy(state)
		return by.ClearSale(state, sold), nil
	})
	if errors.Is(err, rules.ErrNotFound) {
		gone, err := s.peek(ctx, "", id)
		if gone == nil {
			return nil, false, err
		}
		return nil, gone.Erased || s.env.Clock.Moment().Purged(gone), err
	}
	return state, done && err == nil, err
}

// Erased reports whether this node has a tombstone for a cart, even one that is not durable yet. It does not consult
// peers.
func (s *Service) Erased(ctx context.Context, id rules.ID) (bool, error) {
	r, err := s.table.Acquire(ctx, id, source.StoreOnly)
	if errors.Is(err, rules.ErrNotFound) {
		return false, nil
	} else if err != nil {
		return false, err
	}
	defer r.Unlock()
	return r.Latest().Erased, nil
}
