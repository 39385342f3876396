package checkout

import (
	"context"

	"cartd/cart"
	"cartd/cart/rules"
)

// Pricer is an optional interface of [Carts] that checks offers against the catalog and updates outdated prices.
// Without it, checkouts open at the prices stored in the cart. See [cart.Service] for the methods.
type Pricer interface {
	CheckPrices(state *rules.State, offer *rules.Offer) rules.PriceCheck
	Reprice(ctx context.Context, id rules.ID, a cart.Access, state *rules.State) (*rules.State, rules.PriceCheck, error)
}

var _ Pricer = (*cart.Service)(nil)

var errPriceChanged = &rules.Error{Reason: Conflict, Detail: "prices have changed; review the cart and open the checkout again"}

// checkPrices returns a [ConflictError] if an offer made from state has an outdated price or a product that is no
// longer sold. It returns nil if s.carts is not a [Pricer].
func (s *Service) checkPrices(state *rules.State, offer *rules.Offer) error {
	if p, ok := s.carts.(Pricer); ok && !p.CheckPrices(state, offer).OK() {
		return &ConflictError{Err: errPriceChanged, Cart: state}
	}
	return nil
}

// reprice updates the cart's outdated prices from the catalog, and returns the conflict with the updated cart. If some
// products are no longer sold, the returned conflict names them instead of its original cause. reprice covers the whole
// cart, whatever caused the conflict, because the next attempt will offer all of it. If s.carts is not a [Pricer], the
// conflict is returned unchanged.
func (s *Service) reprice(ctx context.Context, q OpenRequest, conflict *ConflictError) error {
	p, ok := s.carts.(Pricer)
	if !ok {
		return conflict
	}
	state, check, err := p.Reprice(ctx, q.Cart, q.Access, conflict.Cart)
	switch {
	case err != nil:
		return err
	case len(check.NotForSale) > 0:
		return &ConflictError{Err: &rules.NotForSaleError{Lines: check.NotForSale}, Cart: state}
	}
	return &ConflictError{Err: conflict.Err, Cart: state}
}
