package backend

import (
	"context"
	"slices"
	"strings"
	"time"

	"cartd/cart/rules"
	"cartd/internal/base/stabletext"
)

// A shop's database may ignore case, accents and leading zeros, and its endpoint may repeat the requested spelling. The ledger
// counts each spelling separately, so each could sell a whole limit.
//
// The client therefore probes: it also asks for the plain spellings of a limited item. If the shop lists the same product under
// one, a sale counts there too. All nodes reach the same result, whichever spellings they have seen.

// reprobeAfter bounds the probes for an item, and the time until a corrected endpoint is noticed.
const reprobeAfter = time.Minute

// plainSpellings returns the other spellings under which the sales of a canonical SKU may count, plainest first. The ledger
// counts by the results, so they must never change.
func plainSpellings(sku string) []string {
	upper := rules.CanonicalSKU(stabletext.Unicode17.ToUpper(sku))
	bare := stabletext.Unicode17.ToUpper(stabletext.Unicode17.WithoutMarks(sku))
	plainest := rules.CanonicalSKU(strings.TrimLeft(bare, "0"))

	spellings := slices.Compact([]string{plainest, upper}) // some databases ignore only case
	return slices.DeleteFunc(spellings, func(other string) bool { return other == sku || other == "" })
}

// recallSpelling gives a lookup with a new listing the result of its last probe, and reports whether another is due.
func (c *Catalog) recallSpelling(l *lookup) (due bool) {
	if l.listing.Quantities.SalesLimit == nil {
		return false
	}
	if old := c.cache.get([]byte(l.key)); old != nil {
		l.listing.SharedSpelling = old.listing.SharedSpelling
		l.probedAt = old.probedAt
	}
	return l.listing.ForSale && time.Since(l.probedAt) >= reprobeAfter && len(plainSpellings(l.item.SKU)) > 0
}

// findSpellings sets the shared spellings of the lookups' listings. It ends before any caller gives up, and keeps the earlier
// results if the shop fails, because some healthy shops fail or hang for an unknown SKU.
func (c *Catalog) findSpellings(currency string, lookups []*lookup) {
	first := slices.MinFunc(lookups, func(a, b *lookup) int { return a.queuedAt.Compare(b.queuedAt) })
	remaining := c.endpoint.opts.Timeout - time.Since(first.queuedAt)
	if remaining <= 0 {
		return
	}
	ctx, cancel := context.WithTimeout(c.running, remaining*3/4)
	defer cancel()

	for some := range slices.Chunk(lookups, maxItems/2) { // an item has up to two plain spellings
		found := c.probe(ctx, currency, some)
		for _, l := range some {
			l.probedAt = time.Now()
			if found != nil {
				c.setSpelling(l, currency, found)
			}
		}
	}
}

// plainItemsOf returns an item in each of its plain spellings.
func plainItemsOf(item rules.Item) (items []rules.Item) {
	for _, sku := range plainSpellings(item.SKU) {
		items = append(items, rules.Item{SKU: sku, Options: item.Options})
	}
	return items
}

// probe asks the shop for the plain spellings of the lookups' items, and returns the listings by key. It returns nil if the request
// fails, and records no failure.
func (c *Catalog) probe(ctx context.Context, currency string, lookups []*lookup) map[string]rules.Listing {
	var items []rules.Item
	var keys []string
	for _, l := range lookups {
		for _, item := range plainItemsOf(l.item) {
			if key := string(appendKey(nil, currency, item)); !slices.Contains(keys, key) {
				items = append(items, item)
				keys = append(keys, key)
			}
		}
	}

	body, failure := c.endpoint.post(ctx, c.endpoint.client, encodeLookup(currency, items))
	if failure != nil {
		return nil
	}
	response, _ := decodeLookup(body, currency, items) // an item with an error is not listed
	if response.results == nil {
		return nil
	}

	found := make(map[string]rules.Listing, len(keys))
	for i, key := range keys {
		found[key] = response.results[i].listing
	}
	return found
}

// setSpelling sets the shared spelling of a lookup's listing from the result of a probe.
func (c *Catalog) setSpelling(l *lookup, currency string, found map[string]rules.Listing) {
	l.listing.SharedSpelling = ""
	for _, item := range plainItemsOf(l.item) {
		if isSameProduct(l.listing, found[string(appendKey(nil, currency, item))]) {
			l.listing.SharedSpelling = item.SKU
			c.warnOfLimits(c.limits.checkSpellings(item.SKU, l.item.SKU))
			return
		}
	}
}

// isSameProduct reports whether two listings have the same title and terms. It disregards the maximum quantity, because a sale
// between the two lookups may have lowered it.
func isSameProduct(a, b rules.Listing) bool {
	a.Quantities.Max, b.Quantities.Max = nil, nil
	return sameTerms(a, b) && titleOf(a) == titleOf(b)
}

func titleOf(l rules.Listing) string {
	if l.Title == nil {
		return ""
	}
	return *l.Title
}
