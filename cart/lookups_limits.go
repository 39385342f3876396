package cart

import (
	"context"

	"cartd/cart/rules"
)

// limitLookups is the live catalog for lines with a fixed price, which need only their sales limit. Such a line may be
// in no catalog, and some shops fail a whole request for an unknown SKU. These items are therefore fetched separately.
type limitLookups struct{ *lookups }

// ForLimits implements [rules.LiveListings].
func (l *lookups) ForLimits() rules.LiveListings { return limitLookups{l} }

// WasLimited implements [rules.LiveListings].
func (l *lookups) WasLimited(currency, key string) bool {
	listing, _ := l.pricing.live.Cached(currency, rules.ItemOf(key))
	return listing.Quantities.SalesLimit != nil
}

// LimitHidden implements [rules.LiveListings].
func (l *lookups) LimitHidden(key string) bool { return l.items[key].limitHidden }

// Listing implements [rules.LiveListings].
func (l limitLookups) Listing(currency, key string) (rules.Listing, bool) {
	before, used := l.items[key]
	listing, known := l.lookups.Listing(currency, key)
	if item, recorded := l.items[key]; recorded {
		item.limitOnly = !used || before.limitOnly
		l.record(key, item)
	}
	return listing, known
}

// LimitResult is the result of a lookup for an item's sales limit.
type LimitResult struct {
	Listing *rules.Listing // nil if the lookup has failed
	// Hidden means that the item may have a limit: no earlier result is cached, and the shop is down or busy. It is false if
	// the shop fails only for this item, which is then not one of its products.
	Hidden bool
}

// startLimits begins to fetch items for their sales limits. The returned function waits for the results and records them.
func (l *lookups) startLimits(ctx context.Context, keys []string) func() {
	if len(keys) == 0 {
		return func() {}
	}
	wait := l.pricing.live.StartLimits(ctx, l.currency, itemsOf(keys))
	return func() {
		for i, result := range wait() {
			if result.Listing != nil {
				l.recordFetched(keys[i], *result.Listing)
				continue
			}
			item := l.items[keys[i]]
			item.limitHidden = result.Hidden
			l.record(keys[i], item)
		}
	}
}
