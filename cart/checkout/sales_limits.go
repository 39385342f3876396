package checkout

import (
	"context"
	"errors"
	"fmt"
	"maps"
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

// unlistedError is a conflict because of products that have had a sales limit, and that the catalog no longer lists.
type unlistedError struct {
	skus  []string // at least one
	lines map[string]rules.LineID
}

func (e *unlistedError) Error() string { return e.Unwrap().Error() }

func (e *unlistedError) Unwrap() error {
	return &rules.Error{
		Reason: Conflict,
		Detail: fmt.Sprintf("%q has had a sales limit, and the catalog no longer lists it; remove it, or list it in the catalog again", e.skus[0]),
	}
}

func (e *unlistedError) messages() (all []quote.Message) {
	for _, sku := range e.skus {
		all = append(all, quote.Message{
			Code: holdUnavailable, Severity: quote.Error, Detail: "the product was limited, and is no longer available",
			Line: e.lines[sku], Available: new(int64(0)), PaymentsPending: new(false),
		})
	}
	return all
}

// checkUnstatedLimits returns an error if q has a product whose limit the catalog has not stated, although the ledger has counted
// it. Such a product has had a limit. A SKU that is among holds has its limit from there. state is the quoted cart.
func (s *Service) checkUnstatedLimits(ctx context.Context, q *quote.Quote, holds []hold.Hold, state *rules.State) error {
	skus := slices.Concat(q.UnknownLimits, slices.Sorted(maps.Keys(q.Unlisted)))
	skus = slices.DeleteFunc(skus, func(sku string) bool {
		hash := hold.HashOf(hold.SKUKey(sku))
		return slices.ContainsFunc(holds, func(h hold.Hold) bool { return h.Hash == hash })
	})
	if len(skus) == 0 {
		return nil
	}

	usages, err := s.ProductUsages(ctx, skus)
	if errors.Is(err, hold.ErrNoTables) {
		return nil
	}
	if err != nil || len(usages) == 0 {
		return err
	}

	counted := slices.Sorted(maps.Keys(usages))
	if slices.ContainsFunc(counted, func(sku string) bool { return slices.Contains(q.UnknownLimits, sku) }) {
		return errLimitUnknown
	}
	return &ConflictError{Err: &unlistedError{counted, q.Unlisted}, Cart: state}
}
