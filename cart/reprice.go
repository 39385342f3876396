package cart

import (
	"context"

	"cartd/cart/rules"
	"cartd/crdt"
)

// pricing holds the [Options] that determine prices.
type pricing struct {
	catalog       func() *rules.Catalogue // never nil, but may return nil
	keepPrices    bool
	legacyPricing bool
}

// checkoutCatalog returns the catalog that checkouts are compared with, or nil if there is none.
func (s *Service) checkoutCatalog() *rules.Catalogue {
	if s.pricing.keepPrices {
		return nil
	}
	return s.pricing.catalog()
}

// CheckPrices compares an offer made from state with the current catalog.
func (s *Service) CheckPrices(state *crdt.State, offer *rules.Offer) rules.PriceCheck {
	return s.checkoutCatalog().CheckOffer(state, offer, s.clock.Moment().Time)
}

// Reprice updates the outdated prices of a cart that the caller has read as state. It returns the resulting durable state, and the
// lines that disagreed with the catalog beforehand. If state has no outdated price, it writes nothing and returns state.
func (s *Service) Reprice(ctx context.Context, id rules.ID, a Access, state *crdt.State) (*crdt.State, rules.PriceCheck, error) {
	catalog := s.checkoutCatalog()
	check := catalog.CheckCart(state, s.clock.Moment().Time)
	if len(check.Outdated) == 0 {
		return state, check, nil
	}
	result, err := s.write(ctx, &Request{Cart: id, Access: a}, func(by rules.Editor, from *crdt.State) (outcome rules.Outcome, err error) {
		by.Catalogue = catalog // the products file may have been reloaded since
		check = catalog.CheckCart(by.Now.Show(from), by.Now.Time)
		if outcome.Delta = by.Reprice(from); outcome.Delta != nil {
			outcome.State, err = from.Apply(outcome.Delta)
		}
		return outcome, err
	})
	if err != nil {
		return nil, rules.PriceCheck{}, s.maskAsNotFound(ctx, id, a, nil, err)
	}
	return s.visibleState(result.State, a), check, nil
}
