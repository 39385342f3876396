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

// checkPrices returns a conflict if an offer made from state disagrees with the catalog.
func (s *Service) checkPrices(state *rules.State, offer *rules.Offer) error {
	if p, ok := s.carts.(Pricer); ok && !p.CheckPrices(state, offer).OK() {
		return &ConflictError{Err: errPriceChanged, Cart: state}
	}
	return nil
}

// reprice returns the conflict with a repriced cart, and names any products that are no longer sold. It covers the whole cart,
// whatever caused the conflict, because the next attempt will offer all of it.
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
