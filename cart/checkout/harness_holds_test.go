package checkout_test

import (
	"context"
	"slices"

	"cartd/cart/checkout"
	"cartd/cart/hold"
	"cartd/cart/rules"
)

// These methods implement checkout.Holds for the in-memory ledger.

// usage returns the usage of a key, without the pending attempts of the given carts.
func (t *tables) usage(key hold.Hash, except []rules.ID) hold.Usage {
	usage := hold.Usage{Sold: t.soldHolds[key]}
	for _, r := range t.rows {
		i := slices.IndexFunc(r.holds, func(h hold.Hold) bool { return h.Hash == key })
		if i >= 0 && r.isReserved() && !slices.Contains(except, r.Cart) {
			usage.Pending += r.holds[i].Quantity
		}
	}
	return usage
}

// shortage returns an error unless all holds fit.
func (t *tables) shortage(holds []hold.Hold, except []rules.ID) error {
	var shortages []hold.Shortage
	for _, h := range holds {
		if usage := t.usage(h.Hash, except); !hold.Fits(h, usage) {
			shortages = append(shortages, hold.Shortage{Hold: h, Usage: usage})
		}
	}
	if len(shortages) > 0 {
		return &hold.UnavailableError{Shortages: shortages}
	}
	return nil
}

// takeHolds records the holds of an attempt that has started, or of a sale.
func (t *tables) takeHolds(r *row, holds []hold.Hold) {
	r.holds = holds
	for _, h := range holds {
		var sold int64
		if r.State == checkout.Completed {
			sold = h.Quantity
		}
		t.soldHolds[h.Hash] += sold
	}
}

func (l ledger) CheckHolds(ctx context.Context, holds []hold.Hold, carts []rules.ID) error {
	_, err := transact(ctx, l, "CheckHolds", func() (int, error) { return 0, l.shortage(holds, carts) })
	return err
}

func (l ledger) HoldUsage(ctx context.Context, key hold.Hash) (hold.Usage, error) {
	return transact(ctx, l, "HoldUsage", func() (hold.Usage, error) { return l.usage(key, nil), nil })
}

func (l ledger) HoldUsages(ctx context.Context, keys []hold.Hash) (map[hold.Hash]hold.Usage, error) {
	return transact(ctx, l, "HoldUsages", func() (map[hold.Hash]hold.Usage, error) {
		usages := make(map[hold.Hash]hold.Usage)
		for _, key := range keys {
			if _, everTaken := l.soldHolds[key]; everTaken {
				usages[key] = l.usage(key, nil)
			}
		}
		return usages, nil
	})
}
