package cli

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/pflag"

	"cartd/internal/node"
	"cartd/internal/ops/status"
	"cartd/internal/sampleshop"
	"cartd/internal/webhook"
)

const (
	catalogURLFlag = status.CatalogURL
	quoteURLFlag   = status.QuoteURL

	// maxQuoteTimeout keeps a request that calls both endpoints and the ledger within the server's write timeout.
	maxQuoteTimeout = 10 * time.Second
)

// shopConfig holds the flags for the endpoints of the shop's back end.
type shopConfig struct {
	node.Shop
	allowHTTP *httpHosts
}

func (c *shopConfig) flags(f *pflag.FlagSet) {
	c.allowHTTP = allowHTTPFlag(f)
	f.StringVar(&c.CatalogURL, catalogURLFlag, "", "URL of the shop's catalog endpoint, for prices and stock; replaces --"+productsFlag)
	f.StringVar(&c.QuoteURL, quoteURLFlag, "", "URL of the shop's quote endpoint, for discounts, shipping and tax")
	f.DurationVar(&c.Timeout, "quote-timeout", node.Defaults().Shop.Timeout,
		"how long to wait for a response from --"+quoteURLFlag+" or --"+catalogURLFlag+", up to 10s")
}

func (c *shopConfig) check(catalog *catalogConfig, checkout *checkoutConfig) error {
	switch {
	case c.Timeout <= 0 || c.Timeout > maxQuoteTimeout:
		return fmt.Errorf("--quote-timeout is %v; it must be positive and at most %v", c.Timeout, maxQuoteTimeout)
	case c.CatalogURL != "" && catalog.file() != "":
		return fmt.Errorf("--%s and --%s are both a source of prices; set only one of them", catalogURLFlag, catalog.source().Flag())
	}
	for _, e := range []struct{ flag, url string }{{catalogURLFlag, c.CatalogURL}, {quoteURLFlag, c.QuoteURL}} {
		if e.url == "" {
			continue
		}
		if err := c.allowHTTP.CheckURL(e.url); err != nil {
			return fmt.Errorf("--%s is %w", e.flag, err)
		}
		if checkout.WebhookSecrets == nil {
			return fmt.Errorf("--%s needs --%s, to sign its requests; to create a secret, put whsec_ before the output of \"cartd keygen\"",
				e.flag, webhookSecretFlag)
		}
	}
	return nil
}

// wantsSampleShop reports whether the node runs with --dev, and without any source of prices or price rule of its own.
func (c *config) wantsSampleShop() bool {
	catalog := &c.access.catalog
	hasPrices := c.shop.CatalogURL != "" || c.shop.QuoteURL != "" || catalog.file() != ""
	return c.dev && !hasPrices && !catalog.keepPrices
}

// startSample starts the built-in shop and points c at it. Call stop after the node has stopped.
func (c *shopConfig) startSample() (stop func(), err error) {
	shop, err := sampleshop.Start()
	if err != nil {
		return nil, err
	}
	secrets, err := webhook.ParseSecrets(shop.Secret())
	if err != nil {
		return nil, errors.Join(err, shop.Close())
	}
	c.CatalogURL, c.QuoteURL = shop.CatalogURL(), shop.QuoteURL()
	c.Sample = &node.SampleShop{Sells: sampleshop.Sells, Secrets: secrets}
	return func() { _ = shop.Close() }, nil // the shop has no state to lose
}
