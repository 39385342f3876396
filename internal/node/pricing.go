package node

import (
	"context"
	"strings"

	"cartd/api"
	"cartd/cart"
	"cartd/cart/quote"
	"cartd/internal/backend"
	"cartd/internal/ops/status"
)

// pricing holds a node's quote service and its clients of the shop's endpoints.
type pricing struct {
	quotes  *quote.Service
	catalog *backend.Catalog // nil without --catalog-url
	shop    *backend.Quotes  // nil without --quote-url
	gate    gate
	limits  gate // only warns
}

// connectShop creates the clients of the configured endpoints, and sets the live catalog in o. It must precede the start
// of gossip, so that the node's first announcement lists its endpoints.
func (n *Node) connectShop(o *cart.Options) {
	c, p := n.config.Shop, &n.pricing
	options := func(url string) backend.Options {
		return backend.Options{
			URL: url, Secrets: n.shopSecrets, Timeout: c.Timeout, Logger: n.log,
			KeepLimits: n.config.KeepPrices, QuoteConcurrency: c.QuoteConcurrency,
		}
	}
	var flags []string
	if c.CatalogURL != "" {
		flags = append(flags, status.CatalogURL)
		p.catalog = backend.NewCatalog(options(c.CatalogURL))
		o.LiveCatalog = p.catalog
	}
	if c.QuoteURL != "" {
		flags = append(flags, status.QuoteURL)
		p.shop = backend.NewQuotes(options(c.QuoteURL), api.QuoteRequestCartJSON)
	}
	n.onStop(stopTimeout, p.close)
	if c.Sample != nil {
		o.ShopScope = c.Sample.Sells
	}
	p.gate = gate{rule: &sameEndpoints, region: n.region, log: n.log}
	if c.Sample == nil { // the sample shop changes no total of a real product
		p.gate.announce(strings.Join(flags, " "))
	}
}

// shopSecrets returns the current secrets for signing requests to the shop.
func (n *Node) shopSecrets() [][]byte {
	if sample := n.config.Shop.Sample; sample != nil {
		return sample.Secrets
	}
	return *n.secrets.Load()
}

func (p *pricing) close(context.Context) error {
	if p.catalog != nil {
		p.catalog.Close()
	}
	if p.shop != nil {
		p.shop.Close()
	}
	return nil
}

// startQuotes creates the quote service.
func (n *Node) startQuotes() {
	p := &n.pricing
	o := quote.Options{Carts: n.service, Timeout: n.config.Shop.Timeout, TracksUsage: n.hasCheckout()}
	if p.shop != nil {
		o.Shop = p.shop
	}
	if n.region != nil {
		o.Gate = p.gate.check
		n.background(p.gate.follow)
	}
	p.quotes = quote.New(o)
	n.compareLimits()
}

// pricingStatus returns the state of quotes and of the shop's endpoints, as of doc.Time.
func (n *Node) pricingStatus(doc *status.Document) *status.Pricing {
	p := &n.pricing
	q := p.quotes.Stats()
	_, mismatch, _ := p.gate.status()
	report := &status.Pricing{
		Quotes: q.Quotes, CachedQuotes: q.CacheHits, Unavailable: q.Unavailable, RepricedLines: q.RepricedLines,
		Sample: n.config.Shop.Sample != nil, Mismatch: mismatch, LimitNotes: n.limitNotes(),
	}
	if file := n.files[n.config.Catalog.Flag()]; file != nil {
		report.NotSold = file.Shortfall()
		report.KeptLimits = file.Limits().Kept
	}
	if p.catalog != nil {
		s := p.catalog.Stats()
		report.Endpoints = append(report.Endpoints, endpointStatus(doc, "catalog", s.Stats))
		report.Cache = &status.CatalogCache{Hits: s.Hits, Expired: s.Expired, Misses: s.Misses, Entries: s.Entries, Bytes: s.Bytes}
	}
	if p.shop != nil {
		s := p.shop.Stats()
		e := endpointStatus(doc, "quote", s)
		e.Concurrency = s.Concurrency
		e.FixedConcurrency = n.config.Shop.QuoteConcurrency > 0
		e.LastBusy = adjustToClock(doc, s.LastBusy)
		report.Endpoints = append(report.Endpoints, e)
	}
	if client := n.payments.client; client != nil {
		report.Endpoints = append(report.Endpoints, endpointStatus(doc, status.PaymentEndpoint, client.Stats()))
	}
	return report
}

func endpointStatus(doc *status.Document, name string, s backend.Stats) status.Endpoint {
	return status.Endpoint{
		Name: name, Requests: s.Latencies.Count, Seconds: s.Latencies.Sum.Seconds(), Errors: s.Errors, Shed: s.Shed, Latencies: s.Latencies,
		LastHeld:  adjustToClock(doc, s.LastHeld),
		LastError: errorText(s.LastError), LastErrorAt: adjustToClock(doc, s.LastErrorAt), FailingSince: adjustToClock(doc, s.FailingSince),
	}
}
