package cart

import (
	"context"
	"errors"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// The methods in this file are for cartd's own protocol adapters, whose commands depend on the cart's state.

// Edit is like [Service.Execute], but edit computes the change from the cart's latest state. It is called under the cart's write
// lock, and again after a catalog lookup, so it must not block or have effects. It may skip commands that the editor rejects.
func (s *Service) Edit(
	ctx context.Context, id rules.ID, a Access, want store.Durability, edit func(rules.Editor, *crdt.State) (rules.Outcome, error),
) (Result, error) {
	return s.edit(ctx, &Request{Cart: id, Access: a, Durability: want}, edit)
}

// edit is [Service.Edit] for a request that may have a context.
func (s *Service) edit(ctx context.Context, q *Request, edit editFunc) (Result, error) {
	live := s.pricing.newStrictLookups()
	defer live.finish()
	for {
		result, err := s.writeOrCreate(ctx, q, func(by rules.Editor, from *crdt.State) (rules.Outcome, error) {
			return live.review(edit(live.attach(by), from))
		})
		if !errors.Is(err, errLookUp) {
			s.countWrite(result.Reached, err)
			return result, err
		}
		live.fetchForWrite(ctx, s)
	}
}

// CreateFrom is like [Service.Create], but first computes the new cart, starting with [rules.Editor.Create]. The rules for the
// function of [Service.Edit] apply to it.
func (s *Service) CreateFrom(ctx context.Context, want store.Durability, first func(rules.Editor) (rules.Outcome, error)) (rules.ID, error) {
	id, result, err := s.create(ctx, Access{}, want, s.pricing.newStrictLookups(), first)
	s.countWrite(result.Reached, err)
	return id, err
}
