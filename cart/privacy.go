package cart

import (
	"context"
	"errors"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
	"cartd/internal/privacy"
)

// EraseGuest erases a guest cart, even if it is merged. It does not check access, and a missing cart is not an error.
func (s *Service) EraseGuest(ctx context.Context, id rules.ID, want store.Durability) error {
	_, err := customerCarts{s}.Erase(ctx, id, want)
	return err
}

// ClearPersonal is like [Service.EraseGuest], but deletes only the personal registers that c has, so that the cart's checkouts
// keep their data.
func (s *Service) ClearPersonal(ctx context.Context, c store.Listed, want store.Durability) error {
	// A deletion in a merged cart would also remove the value from the customer's cart, if the login took it there.
	var taken crdt.Registers
	if into, merged := rules.MergedInto(c.State); merged {
		target, err := s.peek(ctx, "", into)
		if err != nil {
			return err
		}
		if target != nil {
			taken = target.Registers
		}
	}
	_, _, err := s.amend(ctx, c.ID, want, func(by rules.Editor, from *crdt.State) (*crdt.Delta, error) {
		event := crdt.Event{Replica: by.Replica, At: from.Lifetime.Updated + 1} // does not cause a reminder
		d := event.Touch(from)
		for _, r := range c.State.Registers {
			copied := taken.Find(r.Name)
			isTaken := copied != nil && copied.Stamp == r.Stamp
			if privacy.IsPersonal(r.Name) && !isTaken {
				event.Retract(d, r)
			}
		}
		return d, nil
	})
	if errors.Is(err, rules.ErrNotFound) {
		return nil
	}
	return err
}
