package checkout

import (
	"context"
	"errors"
	"slices"

	"cartd/cart/hold"
	"cartd/cart/quote"
	"cartd/cart/rules"
)

// ProductUsages returns the usage of those SKUs that the ledger has ever counted.
func (s *Service) ProductUsages(ctx context.Context, skus []string) (map[string]hold.Usage, error) {
	keys := make([]hold.Hash, len(skus))
	for i, sku := range skus {
		keys[i] = hold.HashOf(hold.SKUKey(sku))
	}
	bySKU := make(map[string]hold.Usage)
	err := s.callLedger(ctx, s.timeout, func(ctx context.Context) error {
		byKey, err := s.ledger.HoldUsages(ctx, keys)
		for i, key := range keys {
			if usage, counted := byKey[key]; counted {
				bySKU[skus[i]] = usage
			}
		}
		return err
	})
	return bySKU, err
}

var errLimitUnknown = &rules.Error{
	Reason: quote.Unavailable,
	Detail: "the shop's catalog cannot confirm the sales limit of a product right now; retry later",
}

// checkUnknownLimits returns an error if the ledger has counted one of the SKUs, for which the catalog has not responded.
// Such a product has had a limit. A SKU that is among holds has its limit from there.
func (s *Service) checkUnknownLimits(ctx context.Context, skus []string, holds []hold.Hold) error {
	skus = slices.DeleteFunc(slices.Clone(skus), func(sku string) bool {
		hash := hold.HashOf(hold.SKUKey(sku))
		return slices.ContainsFunc(holds, func(h hold.Hold) bool { return h.Hash == hash })
	})
	if len(skus) == 0 {
		return nil
	}
	counted, err := s.ProductUsages(ctx, skus)
	switch {
	case errors.Is(err, hold.ErrNoTables):
		return nil
	case len(counted) > 0:
		return errLimitUnknown
	}
	return err
}
