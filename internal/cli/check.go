package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"cartd/api"
	"cartd/cart/hold"
	"cartd/cart/quote"
	"cartd/cart/rules"
	"cartd/internal/backend"
	"cartd/internal/base/program"
	"cartd/internal/catalog"
	"cartd/internal/node"
	"cartd/internal/node/reload"
)

func checkCommand(environ []string) *cobra.Command {
	var c config
	var shop shopCheck
	cmd := &cobra.Command{
		Use:   "check",
		Short: "Validate the settings of serve, their files, the databases and the shop's endpoints",
		Long: "Validate the flags and variables of serve, and read the files that they name. Exit with 0 if they are valid, or with\n" +
			"2 and the error that serve would print.\n\n" +
			"Connect to --" + databaseURLFlag + " and --" + ledgerURLFlag + ", if they are set. Exit with 2 if a node would refuse the server's\n" +
			"certificate, or needs TLS that the server lacks. A database that is down or rejects the login is only listed as not tested.\n\n" +
			"Then send one sample request each to --" + catalogURLFlag + ", --" + quoteURLFlag + " and --" + paymentURLFlag + ", if they are set, " +
			"and print the\n" +
			"results. Exit with 1 if a response is missing or invalid, or if the payment endpoint accepts a wrong signature.\n" +
			"Before starting a node, use --offline: a node runs well without the shop.\n" +
			"A sample with a sales limit is also looked up in another case, which the endpoint must not list.\n\n" +
			"This command opens no port and changes nothing, so it can run beside a node with the same settings. It creates no\n" +
			"payment and sends no webhook. Standard error has a note for each finding that needs a look but does not stop a node,\n" +
			"and lists the parts that were not tested.",
		Args: usageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := c.load(cmd, environ); err != nil {
				return err
			}

			if err := shop.loadProducts(cmd, c.access.catalog.source()); err != nil {
				return usageError{err}
			}
			if err := c.checkDataDir(); err != nil {
				return usageError{err}
			}
			if err := node.CheckStore(cmd.Context(), c.node()); err != nil {
				return usageError{err}
			}
			if err := node.CheckDatabaseFingerprint(cmd.Context(), c.node()); err != nil {
				return usageError{err}
			}
			if err := shop.checkStores(cmd.Context(), cmd.ErrOrStderr(), c.node()); err != nil {
				return usageError{err}
			}
			noteDataDir(cmd.ErrOrStderr(), c.node())
			warnAboutPayments(cmd.ErrOrStderr(), c.node())
			if err := shop.run(cmd.Context(), cmd.OutOrStdout(), c.node()); err != nil {
				return err
			}
			shop.printUntested(cmd.ErrOrStderr(), c.node())
			_, err := fmt.Fprintln(cmd.OutOrStdout(), "ok")
			return err
		},
	}
	c.addTo(cmd)
	shop.flags(cmd.Flags())
	return cmd
}

// checkDataDir returns an error if the SQLite store's directory cannot be created because the path, or one of its
// parents, is a file. The error has the same text as the one that serve would get from the store.
func (c *config) checkDataDir() error {
	info, err := os.Stat(c.dataDir)
	isFile := err == nil && !info.IsDir()
	blocked := isFile || errors.Is(err, syscall.ENOTDIR)
	if !blocked || c.databaseURL != "" {
		return nil
	}
	return fmt.Errorf("sqlite: open %s: %w", c.dataDir, os.MkdirAll(c.dataDir, 0o700)) // MkdirAll must fail here, and names the file
}

// samplePrice is the price in the sample cart, in minor units, unless the catalog has one.
const samplePrice = 1000

// shopCheck calls the shop's endpoints once with a sample.
type shopCheck struct {
	offline       bool
	sku, currency string
	options       map[string]string
	products      atomic.Pointer[rules.Catalogue] // nil without a products file
}

func (s *shopCheck) flags(f *pflag.FlagSet) {
	f.BoolVar(&s.offline, "offline", false, "do not call the shop's endpoints, and do not test the databases")
	f.StringVar(&s.sku, "sample-sku", "SAMPLE", "SKU to send to the shop's endpoints; name a real product to check its fields")
	f.StringVar(&s.currency, "sample-currency", "EUR", "currency to send to the shop's endpoints")
	f.StringToStringVar(&s.options, "sample-options", nil, "`options` to send to --"+catalogURLFlag+" with the SKU, such as size=42,color=red")
	for _, name := range []string{"offline", "sample-sku", "sample-currency", "sample-options"} {
		program.NoVariable(f.Lookup(name)) // serve, which shares the environment, would reject the variable
	}
}

// loadProducts loads the products file, if there is one, and logs what a node would log about it.
func (s *shopCheck) loadProducts(cmd *cobra.Command, source reload.CatalogSource) error {
	if source.File == "" {
		return nil
	}
	_, err := reload.Catalog(source, &s.products, commandLogger(cmd))
	return err
}

func hasEndpoint(c node.Config) bool {
	return c.Shop.CatalogURL != "" || c.Shop.QuoteURL != "" || c.Shop.PaymentURL != ""
}

// run prints one result for each configured endpoint, and returns an error if any of them failed.
func (s *shopCheck) run(ctx context.Context, out io.Writer, c node.Config) error {
	if s.offline || !hasEndpoint(c) {
		return nil
	}
	s.sku, s.currency = rules.CanonicalSKU(s.sku), strings.ToUpper(s.currency)
	listing := s.listingInFile()
	if _, err := s.cart(ctx, listing); err != nil {
		return usageError{fmt.Errorf("invalid --sample-sku or --sample-currency: %w", err)}
	}
	options := func(url string) backend.Options {
		return backend.Options{URL: url, Timeout: c.Shop.Timeout, Secrets: func() [][]byte { return c.Checkout.WebhookSecrets }}
	}
	var failure error
	report := func(flag string, began time.Time, result string, err error) {
		if err != nil {
			failure, result = exitCode(1), "failed: "+err.Error()
		}
		fmt.Fprintf(out, "--%s (%v): %s\n", flag, time.Since(began).Round(time.Millisecond), result)
	}
	if url := c.Shop.CatalogURL; url != "" {
		began := time.Now()
		result, err := s.lookUp(ctx, options(url), &listing)
		report(catalogURLFlag, began, result, err)
	}
	if url := c.Shop.QuoteURL; url != "" {
		began := time.Now()
		result, err := s.quote(ctx, options(url), listing)
		report(quoteURLFlag, began, result, err)
	}
	if url := c.Shop.PaymentURL; url != "" {
		began := time.Now()
		err := checkPaymentEndpoint(ctx, options(url))
		report(paymentURLFlag, began, "accepts the signature, and rejects a wrong one", err)
	}
	return failure
}

// listingInFile returns the sample's entry in the products file, or one with samplePrice if it has none.
func (s *shopCheck) listingInFile() rules.Listing {
	if products := s.products.Load(); products != nil {
		if offer, _ := products.Find(s.sku, s.currency, time.Now()); offer != nil {
			return rules.Listing{UnitPrice: offer.UnitPrice.Amount, Title: offer.Title, ImageURL: offer.ImageURL}
		}
	}
	return rules.Listing{UnitPrice: samplePrice}
}

// lookUp asks the catalog endpoint for the sample, and describes the result. If it is for sale, lookUp sets *listing.
func (s *shopCheck) lookUp(ctx context.Context, o backend.Options, listing *rules.Listing) (string, error) {
	client := backend.NewCatalog(o)
	defer client.Close()
	found, err := client.Fetch(ctx, s.currency, s.items(s.sku))
	if err != nil {
		return "", err
	}
	result := fmt.Sprintf("%q is not for sale in %s; to check a product's fields, name it with --sample-sku", s.sku, s.currency)
	if found[0].ForSale {
		*listing = found[0]
		result = fmt.Sprintf("%q costs %s", s.sku, s.money(listing.UnitPrice))
	}
	if limit := found[0].Quantities.SalesLimit; limit != nil {
		result += "\n  hold: " + describeHold(hold.SKUKey(s.sku), 1, *limit)
	}
	if warning := client.Stats().LastWarning; warning != nil {
		result += "\n  ignored: " + warning.Error()
	}
	if other := inOtherCase(s.sku); other != s.sku && found[0].Quantities.SalesLimit != nil {
		_, _ = client.Fetch(ctx, s.currency, s.items(other)) // a failure sells nothing
	}
	for _, warning := range client.LimitWarnings() {
		result += "\n  warning: " + warning
	}
	return result, nil
}

// items returns the request for a SKU with the sample's options.
func (s *shopCheck) items(sku string) []rules.Item {
	item := rules.Item{SKU: sku}
	for _, name := range slices.Sorted(maps.Keys(s.options)) {
		item.Options = append(item.Options, rules.Pair{Name: name, Value: s.options[name]})
	}
	return []rules.Item{item}
}

func inOtherCase(sku string) string {
	if lower := strings.ToLower(sku); lower != sku {
		return lower
	}
	return strings.ToUpper(sku)
}

// quote asks the quote endpoint for the sample cart, and describes the result.
func (s *shopCheck) quote(ctx context.Context, o backend.Options, listing rules.Listing) (string, error) {
	v, err := s.cart(ctx, listing)
	if err != nil {
		return "", err
	}
	quotes := backend.NewQuotes(o, api.QuoteRequestCartJSON)
	defer quotes.Close()
	response, err := quotes.Sample(ctx, v)
	if err != nil {
		return "", err
	}
	subtotal, repriced := response.Prices[v.Lines[0].ID] // the cart has one unit
	if !repriced {
		subtotal = v.Subtotal
	}
	total, _ := quote.Total(subtotal, response.Adjustments) // the response was checked for overflow
	if total < 0 {
		return "", fmt.Errorf("the discounts make the total negative: %s for a subtotal of %s", s.money(total), s.money(subtotal))
	}
	lines := []string{fmt.Sprintf("a subtotal of %s makes a total of %s", s.money(subtotal), s.money(total))}
	if repriced {
		lines = append(lines, fmt.Sprintf("unit price: %s instead of %s", s.money(subtotal), s.money(v.Subtotal)))
	}
	for _, a := range response.Adjustments {
		line := fmt.Sprintf("%s %q: %s", a.Type, a.Label, s.money(a.Amount))
		if a.Included {
			line += ", included"
		}
		if a.Metadata != nil {
			for _, p := range *a.Metadata {
				line += fmt.Sprintf(", %s=%q", p.Name, p.Value)
			}
		}
		lines = append(lines, line)
	}
	for _, option := range response.ShippingOptions {
		lines = append(lines, fmt.Sprintf("shipping option %q: %s", option.ID, s.money(option.Amount)))
	}
	for _, m := range response.Messages {
		lines = append(lines, fmt.Sprintf("%s message %q: %q", m.Severity, m.Code, m.Detail))
	}
	for _, h := range response.Holds {
		lines = append(lines, "hold: "+describeHold(h.Key, h.Quantity, h.Limit))
	}
	if warning := quotes.Stats().LastWarning; warning != nil {
		lines = append(lines, "ignored: "+warning.Error())
	}
	return strings.Join(lines, "\n  "), nil
}

// cart returns a guest's cart with one unit of the sample product. It exists only in memory.
func (s *shopCheck) cart(ctx context.Context, l rules.Listing) (*rules.View, error) {
	editor := rules.Editor{Replica: 1, Limits: rules.DefaultLimits, Clock: time.Now, Now: rules.Moment{Time: time.Now()}}
	details := rules.Details{UnitPrice: &rules.Money{Amount: l.UnitPrice, Currency: s.currency}, Title: l.Title, ImageURL: l.ImageURL}
	steps := []rules.Step{{Command: rules.Add{Line: rules.LineRef{SKU: s.sku}, Quantity: 1, Details: details}}}
	if err := editor.Limits.CheckNewCart(s.currency, steps); err != nil {
		return nil, err
	}
	created, err := editor.Create(ctx, s.currency, rules.NewToken(), steps)
	if err != nil {
		return nil, err
	}
	v := new(rules.View)
	v.Read(rules.NewID(), created.State, editor.Limits)
	return v, nil
}

// money formats an amount as a shopper sees it, which shows at once if the shop sent major units.
func (s *shopCheck) money(amount int64) string {
	if amount < 0 {
		return "-" + s.money(-amount)
	}
	return catalog.FormatMoney(rules.Money{Amount: amount, Currency: s.currency})
}
