package restore

import (
	"context"
	"errors"

	"cartd/cart"
	"cartd/cart/rules"
)

// eachCart calls visit with the id of each cart in a store.
func eachCart(ctx context.Context, store cart.Store, visit func(cart.ID) error) error {
	for after := (cart.ID{}); ; {
		page, err := store.Versions(ctx, after, cart.LastID, cartsPerPage)
		if err != nil {
			return err
		}
		for _, v := range page {
			after = v.ID
			if err := visit(v.ID); err != nil {
				return err
			}
		}
		if len(page) < cartsPerPage {
			return nil
		}
	}
}

// eachCartOfKind calls visit with each of the target's carts of a kind. If the store cannot list carts yet, it loads
// them all.
func (r *restoration) eachCartOfKind(ctx context.Context, kind rules.Kind, visit func(cart.Listed) error) error {
	if lister, ok := r.into.(cart.Lister); ok {
		if err := eachListed(ctx, lister, kind, visit); !errors.Is(err, cart.ErrUnlisted) {
			return err
		}
	}
	return eachCart(ctx, r.into, func(id cart.ID) error {
		state, err := r.stored(ctx, id)
		if err != nil || rules.KindOf(state) != kind {
			return err
		}
		return visit(cart.Listed{ID: id, State: state})
	})
}

func eachListed(ctx context.Context, store cart.Lister, kind rules.Kind, visit func(cart.Listed) error) error {
	for q := (cart.Query{Kind: kind, Limit: cartsPerCommit}); ; {
		page, next, err := store.List(ctx, q)
		if err != nil {
			return err
		}
		for _, c := range page {
			if err := visit(c); err != nil {
				return err
			}
		}
		if q.After = next; next == nil {
			return nil
		}
	}
}
