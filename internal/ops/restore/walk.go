package restore

import (
	"context"
	"errors"

	"cartd/cart/rules"
	"cartd/cart/store"
)

// eachCart calls visit with the id of each cart in a store.
func eachCart(ctx context.Context, db store.Store, visit func(rules.ID) error) error {
	for after := (rules.ID{}); ; {
		page, err := db.Versions(ctx, after, rules.LastID, cartsPerPage)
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
func (r *restoration) eachCartOfKind(ctx context.Context, kind rules.Kind, visit func(store.Listed) error) error {
	if err := eachListed(ctx, r.into, kind, visit); !errors.Is(err, store.ErrUnlisted) {
		return err
	}
	return eachCart(ctx, r.into, func(id rules.ID) error {
		state, err := r.stored(ctx, id)
		if err != nil || rules.KindOf(state) != kind {
			return err
		}
		return visit(store.Listed{ID: id, State: state})
	})
}

func eachListed(ctx context.Context, db store.Lister, kind rules.Kind, visit func(store.Listed) error) error {
	for q := (store.Query{Kind: kind, Limit: cartsPerCommit}); ; {
		page, next, err := db.List(ctx, q)
		if err != nil {
			return err
		}
		for _, c := range page {
			if err := visit(c); err != nil {
				return err
			}
		}
		q.After = next
		if next == nil {
			return nil
		}
	}
}
