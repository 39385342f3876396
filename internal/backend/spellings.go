package backend

import (
	"context"
	"slices"
	"strings"
	"sync"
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

// maxPlainSpellings is the most results of plainSpellings.
const maxPlainSpellings = 3

// plainSpellings returns the other spellings under which the sales of a canonical SKU may count, plainest first. The ledger
// counts by the results, so they must never change.
func plainSpellings(sku string) []string {
	upper := rules.CanonicalSKU(stabletext.Unicode17.ToUpper(sku))
	bare := rules.CanonicalSKU(stabletext.Unicode17.ToUpper(stabletext.Unicode17.WithoutMarks(sku)))
	plainest := rules.CanonicalSKU(strings.TrimLeft(bare, "0"))

	spellings := slices.Compact([]string{plainest, bare, upper}) // many databases ignore only case, or only case and accents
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

// probeAndPublish publishes the lookups with their shared spellings.
//
// Some healthy shops fail or hang for an unknown SKU, and that must refuse no sale. So the lookups get their earlier results if the
// probe fails, or before a caller would give up. A late result still serves the next callers.
func (c *Catalog) probeAndPublish(currency string, lookups []*lookup, expires time.Time) {
	queuedAt := time.Now()
	for _, l := range lookups {
		l.probedAt = time.Now()
		if l.queuedAt.Before(queuedAt) {
			queuedAt = l.queuedAt
		}
	}

	publish := sync.OnceFunc(func() { c.publish(currency, lookups, expires) })
	remaining := c.endpoint.opts.Timeout - time.Since(queuedAt)
	deadline := time.AfterFunc(remaining*3/4, publish)
	found := c.findSpellings(currency, lookups)

	if deadline.Stop() {
		for l, spelling := range found {
			l.listing.SharedSpelling = spelling
		}
		publish()
		return
	}

	publish() // waits for the timer's call
	for l, spelling := range found {
		c.cache.setSpelling(l.key, spelling)
	}
}

// findSpellings returns the shared spelling, which may be "", of each lookup for which the shop has responded.
func (c *Catalog) findSpellings(currency string, lookups []*lookup) map[*lookup]string {
	ctx, cancel := context.WithTimeout(c.running, c.endpoint.opts.Timeout)
	defer cancel()

	spellings := make(map[*lookup]string)
	for some := range slices.Chunk(lookups, maxItems/maxPlainSpellings) {
		listings := c.probe(ctx, currency, some)
		if listings == nil {
			continue
		}
		for _, l := range some {
			spellings[l] = c.sharedSpelling(l, currency, listings)
		}
	}
	return spellings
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

// sharedSpelling returns the plainest spelling under which the result of a probe has a lookup's product, or "".
func (c *Catalog) sharedSpelling(l *lookup, currency string, found map[string]rules.Listing) string {
	for _, item := range plainItemsOf(l.item) {
		if isSameProduct(l.listing, found[string(appendKey(nil, currency, item))]) {
			c.warnOfLimits(c.limits.checkSpellings(item.SKU, l.item.SKU))
			return item.SKU
		}
	}
	return ""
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
