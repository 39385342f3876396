package cart

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/trace"

	"cartd/cart/rules"
)

// CatalogWait is the longest that one write waits for a [LiveCatalog].
const CatalogWait = 500 * time.Millisecond

// errLookUp discards an edit that must be repeated after a lookup. It never reaches a caller.
var errLookUp = errors.New("cart: the edit needs a catalog lookup")

// lookups is the live catalog as one request sees it. It answers from the cache, and collects the items for which that
// is not enough. It asks the shop for an item at most once. A nil *lookups stands for no live catalog.
type lookups struct {
	pricing  *pricing
	forQuote bool // stale listings do not count, and a listing does not change unless the request fetches it
	strict   bool // a write fetches the stale listings that it used, because its edit may hide a rejection
	currency string
	items    map[string]knownItem // by line key; a write records only the items that are not fresh
	wanted   []string             // the keys to fetch next
	waited   time.Duration        // by a write, out of CatalogWait
}

// knownItem is one item as a request knows it.
type knownItem struct {
	listing   rules.Listing
	freshness Freshness
	asked     bool // the item is wanted, or was fetched with or without success
	confirmed bool // the listing comes from this request's fetch
	limitOnly bool // only the sales limit is needed; see limitLookups

	limitHidden bool // see [LimitResult.Hidden]
}

func (p *pricing) newLookups() *lookups {
	if p.live == nil {
		return nil
	}
	return &lookups{pricing: p}
}

func (p *pricing) newStrictLookups() *lookups {
	l := p.newLookups()
	if l != nil {
		l.strict = true
	}
	return l
}

// Covers implements [rules.LiveListings].
func (l *lookups) Covers(sku string) bool { return l.pricing.inScope(sku) }

// Listing implements [rules.LiveListings].
func (l *lookups) Listing(currency, key string) (rules.Listing, bool) {
	l.currency = currency
	item, recorded := l.items[key]
	if item.limitOnly {
		item.limitOnly = false
		l.record(key, item)
	}
	if !recorded {
		item.listing, item.freshness = l.pricing.live.Cached(currency, rules.ItemOf(key))
		if l.forQuote && item.freshness == Stale {
			item.freshness = Missing
		}
		if l.forQuote || item.freshness != Fresh {
			l.record(key, item)
		}
	}
	if item.freshness == Missing {
		l.want(key)
	}
	return item.listing, item.freshness != Missing
}

// Confirmed implements [rules.LiveListings].
func (l *lookups) Confirmed(key string) bool {
	l.want(key)
	return l.items[key].confirmed
}

func (l *lookups) record(key string, item knownItem) {
	if l.items == nil {
		l.items = make(map[string]knownItem)
	}
	l.items[key] = item
}

func (l *lookups) want(key string) {
	item, recorded := l.items[key]
	if item.asked {
		return
	}
	if !recorded { // keep the cached listing in case the shop does not respond
		item.listing, item.freshness = l.pricing.live.Cached(l.currency, rules.ItemOf(key))
	}
	item.asked = true
	l.record(key, item)
	l.wanted = append(l.wanted, key)
}

// confirm asks the shop for every item that the request has used, even if its cached listing is fresh. An item that the
// shop was already asked for is not fetched again.
func (l *lookups) confirm(ctx context.Context) {
	for _, key := range slices.Sorted(maps.Keys(l.items)) {
		l.want(key)
	}
	if !l.pending() {
		return
	}
	keys := l.wanted
	l.fetch(ctx)

	// A fetch fails as a whole if one item does, but it caches the others. Their old listings must not be used.
	for _, key := range keys {
		if l.items[key].confirmed {
			continue
		}
		if listing, freshness := l.pricing.live.Cached(l.currency, rules.ItemOf(key)); freshness == Fresh {
			l.items[key] = knownItem{listing: listing, freshness: Fresh, asked: true}
		}
	}
}

// pending reports whether any item is waiting to be fetched.
func (l *lookups) pending() bool { return l != nil && len(l.wanted) > 0 }

// fetch asks the shop for the wanted items. If that fails, they keep their cached listings, if any.
func (l *lookups) fetch(ctx context.Context) {
	keys := l.wanted
	l.wanted = nil
	ctx, span := trace.SpanFromContext(ctx).TracerProvider().Tracer("cartd/cart").Start(ctx, "await catalog")
	defer span.End()
	span.SetAttributes(attribute.Int("cartd.items", len(keys)))

	var needed, limitOnly []string
	for _, key := range keys {
		if l.items[key].limitOnly {
			limitOnly = append(limitOnly, key)
		} else {
			needed = append(needed, key)
		}
	}
	awaitLimits := l.startLimits(ctx, limitOnly)
	if !l.fetchTogether(ctx, needed) {
		span.SetStatus(codes.Error, "the shop's catalog did not respond")
	}
	awaitLimits()
}

// fetchTogether asks the shop for the items in one call, and reports whether it has responded for all of them.
func (l *lookups) fetchTogether(ctx context.Context, keys []string) bool {
	if len(keys) == 0 {
		return true
	}
	listings, err := l.pricing.live.Fetch(ctx, l.currency, itemsOf(keys))
	if err != nil || len(listings) != len(keys) {
		return false
	}
	for i, key := range keys {
		l.recordFetched(key, listings[i])
	}
	return true
}

func (l *lookups) recordFetched(key string, listing rules.Listing) {
	l.items[key] = knownItem{listing: listing, freshness: Fresh, asked: true, confirmed: true}
}

func itemsOf(keys []string) []rules.Item {
	items := make([]rules.Item, len(keys))
	for i, key := range keys {
		items[i] = rules.ItemOf(key)
	}
	return items
}

// attach returns an editor that uses l.
func (l *lookups) attach(by rules.Editor) rules.Editor {
	if l != nil {
		by.Live = l
	}
	return by
}

// review returns the result of an edit, or errLookUp if it needs items that the shop has not been asked for. A rejection
// also needs the stale items that it used, because the product may be back in stock.
func (l *lookups) review(outcome rules.Outcome, err error) (rules.Outcome, error) {
	if l == nil || l.waited >= CatalogWait {
		return outcome, err
	}
	mayBeRejected := err != nil || l.strict
	for key, item := range l.items {
		if mayBeRejected && item.freshness == Stale {
			l.want(key)
		}
	}
	if l.pending() {
		return rules.Outcome{}, errLookUp
	}
	return outcome, err
}

// fetchForWrite is like fetch, within the rest of CatalogWait. It leaves at least half of the request's time for the
// write itself.
func (l *lookups) fetchForWrite(ctx context.Context, s *Service) {
	start := s.env.Clock.Elapsed()
	wait := CatalogWait - l.waited
	if deadline, ok := ctx.Deadline(); ok {
		wait = min(wait, time.Until(deadline)/2)
	}
	ctx, cancel := s.env.Scheduler.WithTimeout(ctx, wait)
	defer cancel()
	l.fetch(ctx)
	l.waited += time.Duration(s.env.Clock.Elapsed() - start)
	if ctx.Err() != nil {
		l.waited = CatalogWait
	}
}

// finish refreshes, in the background, the items that a write used although they were stale, or had no time to fetch.
func (l *lookups) finish() {
	if l == nil {
		return
	}
	for key, item := range l.items {
		if item.freshness == Stale {
			l.want(key)
		}
	}
	if l.pending() {
		l.pricing.live.Refresh(l.currency, itemsOf(l.wanted))
	}
}

// unconsulted is the live catalog for edits that only need to know which SKUs it covers, such as logins and sales.
type unconsulted func(sku string) bool

func (inScope unconsulted) Covers(sku string) bool { return inScope(sku) }

func (unconsulted) Listing(string, string) (rules.Listing, bool) { return rules.Listing{}, false }

func (unconsulted) Confirmed(string) bool { return false }

func (inScope unconsulted) ForLimits() rules.LiveListings { return inScope }

func (unconsulted) WasLimited(string, string) bool { return false }

func (unconsulted) LimitHidden(string) bool { return false }
