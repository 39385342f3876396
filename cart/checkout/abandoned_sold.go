package checkout

import (
	"context"
	"slices"
	"time"

	"cartd/cart/rules"
)

// clearSold removes already sold entries from the carts that still show them, as carts restored from a backup can. It
// returns the carts that had none. The removal is a write, so a cart with further lines is reported as abandoned when
// it is idle again.
func (s *Service) clearSold(ctx context.Context, carts []idleCart, now time.Time) (unsold []idleCart, err error) {
	if len(carts) == 0 {
		return nil, nil
	}
	keys := make([][]Key, len(carts))
	for i, c := range carts {
		keys[i] = rules.SaleKeys(c.state)
	}
	var found Findings
	err = s.callLedger(ctx, batchTimeout, func(ctx context.Context) (err error) {
		found, err = s.ledger.Survey(ctx, Inquiry{Keys: slices.Concat(keys...), Now: now})
		return err
	})
	if err != nil {
		return nil, err
	}
	salesByKey := make(map[Key]*Checkout)
	for _, row := range found.Sales {
		sale, err := checkoutAt(row, now)
		if err != nil {
			return nil, err
		}
		for _, key := range sale.claim.Keys {
			salesByKey[key] = sale
		}
	}
	for i, c := range carts {
		var cleared []*Checkout
		for _, key := range keys[i] {
			if sale := salesByKey[key]; sale != nil && !slices.Contains(cleared, sale) {
				if _, err := s.carts.ClearSale(ctx, c.id, sale.claim); err != nil {
					return nil, err
				}
				cleared = append(cleared, sale)
			}
		}
		if len(cleared) == 0 {
			unsold = append(unsold, c)
		}
	}
	return unsold, nil
}
