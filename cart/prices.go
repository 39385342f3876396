package cart

import (
	"context"
	"iter"
	"slices"

	"cartd/cart/rules"
	"cartd/crdt"
)

// pricing holds the [Options] that determine prices.
type pricing struct {
	catalog     func() *rules.Catalogue // never nil, but may return nil
	live        LiveCatalog             // may be nil
	unconsulted rules.LiveListings      // nil if live is
	scope       func(sku string) bool   // may be nil
	keepPrices  bool
}

func newPricing(o Options) pricing {
	p := pricing{catalog: o.Catalogue, live: o.LiveCatalog, scope: o.ShopScope, keepPrices: o.KeepPrices}
	if p.catalog == nil {
		p.catalog = func() *rules.Catalogue { return nil }
	}
	if p.live != nil {
		p.unconsulted = unconsulted(p.inScope)
	}
	return p
}

func (p *pricing) inScope(sku string) bool { return p.scope == nil || p.scope(sku) }

// HasLiveCatalog reports whether quotes and checkouts consult a [LiveCatalog].
func (s *Service) HasLiveCatalog() bool { return s.pricing.live != nil }

// WritesAskShop reports whether a write may wait for a [LiveCatalog], for up to [CatalogWait].
func (s *Service) WritesAskShop() bool { return s.pricing.live != nil }

// InShopScope reports whether a cart has a line within [Options.ShopScope]. Without a scope, it is true even for an
// empty cart.
func (s *Service) InShopScope(state *crdt.State) bool {
	return s.pricing.scope == nil || slices.ContainsFunc(state.Lines, func(l *crdt.Line) bool {
		return state.Quantity(l) > 0 && s.pricing.inScope(rules.ItemOf(l.Key).SKU)
	})
}

// Prices is the catalog as one quote or checkout sees it. It stays the same if the products file is reloaded or a cached
// listing expires meanwhile. The zero Prices has no catalog. It is not safe for concurrent use.
type Prices struct {
	service  *Service
	catalogs rules.Catalogs
	live     *lookups
}

// Prices returns the current catalog. With [Options.KeepPrices], its checks find only sales limits.
func (s *Service) Prices() Prices {
	p := Prices{s, rules.Catalogs{File: s.pricing.catalog(), At: s.env.Clock.Moment().Time}, s.pricing.newLookups()}
	p.catalogs.KeepPrices = s.pricing.keepPrices
	if p.live != nil {
		p.live.forQuote = true
		p.catalogs.Live = p.live
	}
	return p
}

// Check compares a state with the listings that are known so far; see [rules.Catalogs.Check]. It notes the items that are
// missing, stale or differ from the cart, for [Prices.Fetch].
func (p Prices) Check(state *crdt.State, texts bool) rules.PriceCheck {
	return p.catalogs.Check(state, texts)
}

// Supply returns the terms of a valid SKU without options. Like [Prices.Check], it notes a missing or stale item.
func (p Prices) Supply(currency, sku string) rules.Supply { return p.catalogs.Supply(currency, sku) }

// SalesLimits iterates over the sales limits of the products file; see [rules.Catalogue.SalesLimits].
func (p Prices) SalesLimits() iter.Seq2[string, int64] { return p.catalogs.File.SalesLimits() }

// LimitedSKUs returns a page of the products file's limited SKUs; see [rules.Catalogue.LimitedSKUs].
func (p Prices) LimitedSKUs(after string, n int) []string {
	return p.catalogs.File.LimitedSKUs(after, n)
}

// Pending reports whether [Prices.Check] has noted items that the shop has not been asked for.
func (p Prices) Pending() bool { return p.live.pending() }

// Fetch asks the shop for all pending items at once. If it does not respond, later checks report them as unanswered.
//
// If ctx is marked by [ForCheckout], Fetch also asks for the checked items whose listings are fresh, because they may
// have sold out since. Those keep their listings if the shop does not respond.
func (p Prices) Fetch(ctx context.Context) {
	switch {
	case p.live != nil && IsCheckout(ctx):
		p.live.confirm(ctx)
	case p.Pending():
		p.live.fetch(ctx)
	}
}

// Preview returns the state that [Prices.Reprice] would make of state, without writing it.
func (p Prices) Preview(state *crdt.State, check *rules.PriceCheck) (*crdt.State, error) {
	const anyReplica = 1 // the event is never merged with another copy of the cart
	by := rules.Editor{Replica: anyReplica, Limits: p.service.Limits(), Now: p.service.env.Clock.Moment()}
	delta := by.Reprice(state, p.catalogs, check)
	if delta == nil {
		return state, nil
	}
	return state.Apply(delta)
}

// Reprice updates the lines that check, a result of [Prices.Check], lists as outdated or retitled; there must be at least
// one. It returns the resulting durable state, and the number of lines that it wrote.
func (p Prices) Reprice(ctx context.Context, id rules.ID, a Access, check *rules.PriceCheck) (_ *crdt.State, lines int, _ error) {
	s := p.service
	q := Request{Cart: id, Access: a}
	q.Access.essential = true // otherwise the cart could be neither quoted nor sold
	result, err := s.write(ctx, &q, func(by rules.Editor, from *crdt.State) (outcome rules.Outcome, err error) {
		outcome.Delta = by.Reprice(from, p.catalogs, check)
		if outcome.Delta != nil {
			lines = len(outcome.Delta.Lines)
			outcome.State, err = from.Apply(outcome.Delta)
		}
		return outcome, err
	})
	if err != nil {
		return nil, 0, s.maskAsNotFound(ctx, id, a, nil, err)
	}
	return s.visibleState(result.State, a), lines, nil
}
