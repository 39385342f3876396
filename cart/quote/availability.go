package quote

import (
	"context"
	"maps"
	"slices"

	"cartd/cart/hold"
	"cartd/cart/rules"
)

// Products returns the catalog's terms for valid, canonical SKUs. It asks the shop at most once.
func (s *Service) Products(ctx context.Context, currency string, skus []string) []rules.Supply {
	prices := s.carts.Prices()
	products := make([]rules.Supply, len(skus))
	lookUp := func() {
		for i, sku := range skus {
			products[i] = prices.Supply(currency, sku)
		}
	}
	lookUp()
	if prices.Pending() {
		ctx, cancel := s.shopContext(ctx)
		defer cancel()
		prices.Fetch(ctx)
		lookUp()
	}
	return products
}

// Availability is like [Service.Products], but each status also reflects the sales and payments so far.
func (s *Service) Availability(ctx context.Context, currency string, skus []string) []rules.Supply {
	products := s.Products(ctx, currency, skus)
	limited, positions := make([]string, 0, 8), make([]int, 0, 8)
	for i, p := range products {
		if p.Limited && p.Status == rules.SupplyAvailable {
			limited = append(limited, skus[i])
			positions = append(positions, i)
		}
	}
	for i, reading := range s.usage.Read(ctx, limited) {
		p := &products[positions[i]]
		p.Status = rules.SupplyUnknown
		if reading.Fresh {
			p.Status = statusAfter(p, reading.Usage)
		}
	}
	return products
}

// statusAfter returns the status of a limited product that is otherwise available, given the units that are taken.
func statusAfter(p *rules.Supply, taken hold.Usage) rules.SupplyStatus {
	switch unsold := p.SalesLimit - taken.Sold; {
	case unsold < p.Smallest:
		return rules.SupplySoldOut
	case unsold-taken.Pending < p.Smallest:
		return rules.SupplyInPayment
	}
	return rules.SupplyAvailable
}

// TrackUsage keeps the service's counts of limited products up to date until ctx is done. It requires [Options.TracksUsage].
// read asks the ledger, and may leave out the SKUs that are unused.
func (s *Service) TrackUsage(ctx context.Context, read func(ctx context.Context, skus []string) (map[string]hold.Usage, error)) {
	s.usage.Run(ctx, read)
}

// BeginSale lets the counts reflect this node's own sales at once. Call it before the ledger is asked for a sale with the given
// holds, and call record if that request has made the sale.
func (s *Service) BeginSale(holds []hold.Hold) (record func()) { return s.usage.BeginSale(holds) }

// limitWarnings returns a warning for each line whose SKU has more units in v than are left unsold, unless check already
// rejects the line. Pending payments do not count, because one may be the shopper's own.
func (s *Service) limitWarnings(ctx context.Context, v *rules.View, check *rules.PriceCheck) (warnings []Message) {
	if len(check.SalesLimits) == 0 {
		return nil
	}
	shortages := s.shortages(ctx, v, check.SalesLimits)
	rejected := make(map[rules.LineID]bool)
	for _, l := range check.NotForSale {
		rejected[l.ID] = true
	}
	for _, l := range check.Unavailable {
		rejected[l.ID] = true
	}
	for _, l := range v.Lines {
		shortage, short := shortages[rules.CanonicalSKU(l.SKU)]
		if !short || rejected[l.ID] {
			continue
		}
		shortage.Line = l.ID
		warnings = append(warnings, Message{
			Code: salesLimitExceeded, Severity: Warning, Line: l.ID, Detail: shortage.Detail(),
			Available: shortage.Available(), PaymentsPending: new(false),
		})
	}
	return warnings
}

// shortages returns the SKUs of which v has more units than are left unsold.
func (s *Service) shortages(ctx context.Context, v *rules.View, limits map[string]int64) map[string]hold.Shortage {
	units := make(map[string]int64)
	for _, l := range v.Lines {
		units[rules.CanonicalSKU(l.SKU)] += l.Quantity
	}
	shortages := make(map[string]hold.Shortage)
	skus := slices.Collect(maps.Keys(limits))
	for i, reading := range s.usage.Read(ctx, skus) {
		wanted := hold.Hold{Quantity: units[skus[i]], Limit: limits[skus[i]]}
		sold := hold.Usage{Sold: reading.Sold}
		stillTrue := reading.Fresh || sold.Sold >= wanted.Limit // sales are never undone
		if stillTrue && !hold.Fits(wanted, sold) {
			shortages[skus[i]] = hold.Shortage{Hold: wanted, Usage: sold}
		}
	}
	return shortages
}
