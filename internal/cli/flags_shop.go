package cli

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"
	_ "time/tzdata" // the container image has no time zone database

	"github.com/spf13/pflag"

	"cartd/cart/checkout/webhook"
	"cartd/cart/rules"
	"cartd/internal/backend"
	"cartd/internal/catalog"
	"cartd/internal/node"
	"cartd/internal/node/reload"
	"cartd/internal/ops/status"
	"cartd/internal/sampleshop"
)

const (
	catalogURLFlag = status.CatalogURL
	quoteURLFlag   = status.QuoteURL
	paymentURLFlag = status.PaymentURL

	// maxQuoteTimeout keeps a request that calls both endpoints and the ledger within the server's write timeout.
	maxQuoteTimeout = 10 * time.Second
)

var (
	errNoLedgerForPayments  = errors.New("--" + paymentURLFlag + " needs --" + ledgerURLFlag + whyLedgerURL)
	errNoWebhookForPayments = errors.New("--" + paymentURLFlag + " needs --" + webhookURLFlag +
		", because the shop would not be told of paid orders; set it to the shop's receiver of orders")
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
	f.StringVar(&c.PaymentURL, paymentURLFlag, "",
		"URL of the shop's payment endpoint, through which the node takes payments; needs --"+webhookURLFlag+", except with --dev")
	f.DurationVar(&c.Timeout, "quote-timeout", node.Defaults().Shop.Timeout,
		"how long to wait for a response from --"+quoteURLFlag+" or --"+catalogURLFlag+", up to 10s")
	f.IntVar(&c.QuoteConcurrency, "quote-concurrency", 0, fmt.Sprintf(
		"most display quotes that this node has in flight at --%s, up to %d; 0 adapts the limit to the back end",
		quoteURLFlag, backend.MaxQuoteConcurrency))
}

func (c *shopConfig) check(catalog *catalogConfig, checkout *checkoutConfig) error {
	switch {
	case c.Timeout <= 0 || c.Timeout > maxQuoteTimeout:
		return fmt.Errorf("--quote-timeout is %v; it must be positive and at most %v", c.Timeout, maxQuoteTimeout)
	case c.QuoteConcurrency < 0 || c.QuoteConcurrency > backend.MaxQuoteConcurrency:
		return fmt.Errorf("--quote-concurrency is %d; it must be from 1 to %d, or 0 to adapt to the back end",
			c.QuoteConcurrency, backend.MaxQuoteConcurrency)
	case c.CatalogURL != "" && catalog.file() != "":
		return fmt.Errorf("--%s and --%s are both a source of prices; set only one of them", catalogURLFlag, catalog.source().Flag())
	}
	c.AllowHTTP = c.allowHTTP.Hosts
	for _, e := range []struct{ flag, url string }{{catalogURLFlag, c.CatalogURL}, {quoteURLFlag, c.QuoteURL}, {paymentURLFlag, c.PaymentURL}} {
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

// wantsTestBank reports whether the sample shop should take the node's payments. The bank keeps them in memory, so the nodes of
// a cluster could not share them.
func (c *config) wantsTestBank() bool { return c.shop.PaymentURL == "" && c.node().Cluster.Keys == nil }

// startSample starts the built-in shop and points c at it. Call stop after the node has stopped.
func (c *shopConfig) startSample(withBank bool) (stop func(), err error) {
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
	if withBank {
		c.Sample.PaymentURL, c.Sample.Bank = shop.PaymentURL(), http.HandlerFunc(shop.ServeBank)
	}
	return func() { _ = shop.Close() }, nil // the shop has no state worth keeping
}

const (
	productsFlag = status.ProductsFile
	catalogFlag  = status.CatalogFile
	currencyFlag = "products-currency"
	stockFlag    = "products-stock"
	columnsFlag  = "products-columns"
	encodingFlag = "products-encoding"
	timezoneFlag = "products-timezone"
	deriveFlag   = "products-derive-sku"
	zeroFlag     = "products-zero-is-free"
	shrinkFlag   = "products-shrink-ok"
)

// catalogConfig holds the flags for the products file and the pricing rules.
type catalogConfig struct {
	products, catalog string // file names; at most one is set
	currency          string
	columns           catalog.Mapping
	encoding          catalog.Encoding
	timezone          string
	zone              *time.Location // set by check
	deriveSKU         bool
	zeroIsFree        bool
	stock             bool
	shrinkOK          bool
	fallback          bool
	keepPrices        bool
	legacyPricing     bool
}

func (c *catalogConfig) flags(f *pflag.FlagSet) {
	f.StringVar(&c.products, productsFlag, "",
		"products file exported from a shop system or spreadsheet, with prices such as 38.00; reloaded on change")
	f.StringVar(&c.catalog, catalogFlag, "", "like --"+productsFlag+", with prices in minor units: sku,title,price,currency,image_url")
	f.BoolVar(&c.shrinkOK, shrinkFlag, false, "reload --"+productsFlag+" even if it has lost more than half of its products")
	f.BoolVar(&c.fallback, "products-fallback", false,
		"if --"+productsFlag+" is invalid or unreadable at startup, use the last accepted file, of which --"+dataDirFlag+" keeps a copy")
	f.BoolVar(&c.keepPrices, "keep-prices", false,
		"open checkouts at the prices in the cart, even if the catalog has changed them or no longer sells a product")
	c.readingFlags(f)

	// Release 0.11.0 documents this flag, so settings may have it with the value false. Only true is an error.
	f.BoolVar(&c.legacyPricing, legacyPricingFlag, false, "")
	f.Lookup(legacyPricingFlag).Hidden = true
}

const legacyPricingFlag = "legacy-pricing"

var errLegacyPricing = errors.New("--legacy-pricing is set, but its rules were removed, because they let a shopper multiply a gift; " +
	"on 0.11.0, mark the new and existing lines that shoppers may raise as adjustable, " +
	"replace each set operation that refreshed a price, and then remove the flag or CARTD_LEGACY_PRICING; " +
	"see docs/upgrading.md#from-0110")

// readingFlags declares the flags that determine how the file is read.
func (c *catalogConfig) readingFlags(f *pflag.FlagSet) {
	f.BoolVar(&c.stock, stockFlag, true,
		"limit quantities by the products file's columns for stock, availability and quantity rules; false ignores them")
	f.StringVar(&c.currency, currencyFlag, "", "currency of prices that have none in the products file, such as EUR")
	f.Var(&c.columns, columnsFlag, "columns of the products file whose headings cartd does not know, such as 'sku=Item no,price=Gross'")
	f.Var(&c.encoding, encodingFlag, "encoding of a products file that is not UTF-8 and has no byte order mark, such as windows-1252")
	f.StringVar(&c.timezone, timezoneFlag, "",
		"time zone of the products file's sale dates without an offset, such as Europe/Berlin (default UTC; "+
			"WooCommerce, Magento and PrestaShop exports with sales need it)")
	f.BoolVar(&c.deriveSKU, deriveFlag, false,
		"sell products without a SKU under one derived from their handle and options, or from the shop system's id")
	f.BoolVar(&c.zeroIsFree, zeroFlag, false, "sell products whose price is 0 for free, instead of treating that price as missing")
}

func (c *catalogConfig) check() error {
	c.currency = strings.ToUpper(strings.TrimSpace(c.currency))
	hasCurrencyOrShrink := c.currency != "" || c.shrinkOK
	hasReadingFlags := c.columns.String() != "" || c.timezone != "" || c.deriveSKU
	switch _, known := rules.Decimals(c.currency); {
	case c.legacyPricing:
		return errLegacyPricing
	case c.products != "" && c.catalog != "":
		return fmt.Errorf("--%s and --%s both name a products file; set only one of them", productsFlag, catalogFlag)
	case c.currency != "" && !known:
		return fmt.Errorf("--%s is %q; it must be an ISO 4217 currency code such as EUR", currencyFlag, c.currency)
	case c.file() == "" && hasCurrencyOrShrink:
		return fmt.Errorf("--%s and --%s need --%s", currencyFlag, shrinkFlag, productsFlag)
	case c.file() == "" && hasReadingFlags:
		return fmt.Errorf("--%s, --%s and --%s need --%s", columnsFlag, timezoneFlag, deriveFlag, productsFlag)
	case c.file() == "" && c.encoding.String() != "":
		return fmt.Errorf("--%s needs --%s", encodingFlag, productsFlag)
	case c.file() == "" && c.zeroIsFree:
		return fmt.Errorf("--%s needs --%s", zeroFlag, productsFlag)
	case c.timezone == "":
		return nil
	}
	var err error
	c.zone, err = time.LoadLocation(strings.TrimSpace(c.timezone))
	if err != nil || c.zone == time.Local { // Local could differ between nodes
		return fmt.Errorf("--%s is %q; it must be an IANA time zone such as Europe/Berlin or America/Los_Angeles", timezoneFlag, c.timezone)
	}
	return nil
}

func (c *catalogConfig) file() string { return cmp.Or(c.products, c.catalog) }

func (c *catalogConfig) source() reload.CatalogSource {
	return reload.CatalogSource{
		File: c.file(), MinorUnits: c.catalog != "", Currency: c.currency, Stock: c.stock && c.file() != "",
		Columns: c.columns, Encoding: c.encoding, Zone: c.zone, DeriveSKU: c.deriveSKU, ZeroIsFree: c.zeroIsFree,
		ShrinkOK: c.shrinkOK || c.catalog != "",
	}
}
