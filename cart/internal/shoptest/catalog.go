// Package shoptest has in-memory stand-ins for the shop's endpoints and a store, for the tests of carts, quotes and
// checkouts.
package shoptest

import (
	"context"
	"errors"
	"strings"
	"sync"
	"time"

	"cartd/cart"
	"cartd/cart/rules"
)

// TTL is how long a [Catalog] treats a listing as fresh.
const TTL = time.Minute

// ErrDown is the error of an endpoint that is down.
var ErrDown = errors.New("the shop is down")

// Products holds a shop's listings, by [Name] or, for all options, by SKU with a trailing "*".
type Products map[string]rules.Listing

// At returns the listing of a product that has only a price.
func At(price int64) rules.Listing { return rules.Listing{ForSale: true, UnitPrice: price} }

// Name formats an item as its SKU followed by "/" and each option's value.
func Name(item rules.Item) string {
	parts := []string{item.SKU}
	for _, o := range item.Options {
		parts = append(parts, o.Value)
	}
	return strings.Join(parts, "/")
}

// Catalog is one node's [cart.LiveCatalog]. Change its fields only while no call is running.
type Catalog struct {
	Products Products
	Now      func() time.Time
	// During, if not nil, runs in each Fetch after the shop has read its products. Its error fails the call.
	During func(context.Context) error

	mu    sync.Mutex
	cache map[string]cached
	calls []string
}

type cached struct {
	rules.Listing
	at time.Time
}

// Cached implements [cart.LiveCatalog].
func (c *Catalog) Cached(_ string, item rules.Item) (rules.Listing, cart.Freshness) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch entry, ok := c.cache[Name(item)]; {
	case !ok:
		return rules.Listing{}, cart.Missing
	case c.Now().Sub(entry.at) >= TTL:
		return entry.Listing, cart.Stale
	default:
		return entry.Listing, cart.Fresh
	}
}

// Fetch implements [cart.LiveCatalog].
func (c *Catalog) Fetch(ctx context.Context, _ string, items []rules.Item) ([]rules.Listing, error) {
	c.record("fetch", items)
	at, listings := c.Now(), make([]rules.Listing, len(items))
	for i, item := range items {
		var exact bool
		listings[i], exact = c.Products[Name(item)]
		if !exact {
			listings[i] = c.Products[item.SKU+"*"]
			listings[i].AnyOptions = listings[i].ForSale
		}
	}
	if c.During != nil {
		if err := c.During(ctx); err != nil {
			return nil, err
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.cache == nil {
		c.cache = make(map[string]cached)
	}
	for i, item := range items {
		c.cache[Name(item)] = cached{listings[i], at}
	}
	return listings, nil
}

// StartLimits implements [cart.LiveCatalog]. It fetches each item alone, and blames a failure on that item.
func (c *Catalog) StartLimits(ctx context.Context, currency string, items []rules.Item) func() []cart.LimitResult {
	return func() []cart.LimitResult {
		results := make([]cart.LimitResult, len(items))
		for i := range items {
			if listings, err := c.Fetch(ctx, currency, items[i:i+1]); err == nil {
				results[i].Listing = &listings[0]
			}
		}
		return results
	}
}

// Refresh implements [cart.LiveCatalog]. It only records the call.
func (c *Catalog) Refresh(_ string, items []rules.Item) { c.record("refresh", items) }

func (c *Catalog) record(call string, items []rules.Item) {
	words := []string{call}
	for _, item := range items {
		words = append(words, Name(item))
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.calls = append(c.calls, strings.Join(words, " "))
}

// Calls returns the calls since the last use of Calls, as in "fetch A B; refresh C".
func (c *Catalog) Calls() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	calls := strings.Join(c.calls, "; ")
	c.calls = nil
	return calls
}

// Forget empties the cache.
func (c *Catalog) Forget() {
	c.mu.Lock()
	defer c.mu.Unlock()
	clear(c.cache)
}

// Down is a value for During that fails at once.
func Down(context.Context) error { return ErrDown }

// Hang is a value for During that never responds.
func Hang(ctx context.Context) error {
	<-ctx.Done()
	return ctx.Err()
}
