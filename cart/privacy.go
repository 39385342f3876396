package cart

import (
	"context"
	"errors"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// EraseGuest erases a guest cart, even if it is merged. It does not check access, and a missing cart is not an error.
func (s *Service) EraseGuest(ctx context.Context, id rules.ID, want store.Durability) error {
	_, err := customerCarts{s}.Erase(ctx, id, want)
	return err
}

// ClearPersonal is like [Service.EraseGuest], but erases only the part of the cart that c has; see [rules.Editor.ErasePart].
// It leaves no tombstone, so the cart's checkouts keep their data.
func (s *Service) ClearPersonal(ctx context.Context, c store.Listed, want store.Durability) (store.Reached, error) {
	_, reached, err := s.amend(ctx, c.ID, want, func(by rules.Editor, from *crdt.State) (*crdt.Delta, error) {
		return by.ErasePart(from, c.State), nil
	})
	if errors.Is(err, rules.ErrNotFound) {
		return reached, nil
	}
	return reached, err
}
