package cart

import (
	"context"

	"cartd/cart/rules"
)

// Freshness is the state of an item in the cache of a [LiveCatalog].
type Freshness int

// The states of a cached item.
const (
	Missing Freshness = iota
	Stale             // its time to live has passed
	Fresh
)

// LiveCatalog is the shop's catalog endpoint together with a cache. It must be safe for concurrent use.
type LiveCatalog interface {
	// Cached returns the last known listing of an item. It never blocks and never calls the shop.
	Cached(currency string, item rules.Item) (rules.Listing, Freshness)
	// Fetch asks the shop now, sharing requests that are in flight, and returns one listing per item. It fills the
	// cache even if ctx ends first.
	Fetch(ctx context.Context, currency string, items []rules.Item) ([]rules.Listing, error)
	// Refresh runs Fetch in the background. It never blocks.
	Refresh(currency string, items []rules.Item)
	// StartLimits begins to fetch items for their sales limits. Unlike in Fetch, the items fail independently. The caller must
	// call wait once. It returns a result for each item.
	StartLimits(ctx context.Context, currency string, items []rules.Item) (wait func() []LimitResult)
}

type checkoutKey struct{}

// ForCheckout marks ctx as that of a request that opens a checkout, so that a [LiveCatalog] can give it priority.
func ForCheckout(ctx context.Context) context.Context {
	return context.WithValue(ctx, checkoutKey{}, true)
}

// IsCheckout reports whether ctx was marked by [ForCheckout].
func IsCheckout(ctx context.Context) bool { return ctx.Value(checkoutKey{}) != nil }
