package cli

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/pflag"

	"cartd/cart/rules"
	"cartd/internal/base/pg"
	"cartd/internal/keyfile"
	"cartd/internal/node"
	"cartd/internal/ops/status"
)

const (
	ledgerURLFlag     = "ledger-url"
	webhookURLFlag    = "webhook-url"
	webhookSecretFlag = status.WebhookSecretFile

	// maxCheckoutTTL bounds --checkout-ttl. A checkout's lifetime plus its one-week grace period must fit into the 8
	// days during which the sales of a merged guest cart are attributed to the customer.
	maxCheckoutTTL = 24 * time.Hour
	// maxLedgerTimeout keeps a request with several calls to the ledger within the server's write timeout.
	maxLedgerTimeout = 10 * time.Second
)

var errNoLedger = errors.New("--" + webhookURLFlag + " needs --" + ledgerURLFlag + whyLedgerURL)

const whyLedgerURL = ", because these nodes do not share a database; " +
	"set it on all nodes to one PostgreSQL database, which for several regions is usually the --database-url of the first"

// checkoutConfig holds the flags for the ledger, checkouts and webhooks.
type checkoutConfig struct {
	node.Checkout
	secret    secretConfig
	allowHTTP *httpHosts
}

func (c *checkoutConfig) flags(f *pflag.FlagSet) {
	defaults := node.Defaults().Checkout
	c.allowHTTP = allowHTTPFlag(f)
	f.StringVar(&c.LedgerURL, ledgerURLFlag, "", "PostgreSQL database that records sales, shared by all regions "+
		"(default: --database-url unless --wan-listen is set, or ledger.db in a standalone node's --data-dir; otherwise no checkout)")
	f.DurationVar(&c.LedgerTimeout, "ledger-timeout", defaults.LedgerTimeout,
		"how long a request waits for each call to the ledger, up to 10s")
	f.DurationVar(&c.TTL, "checkout-ttl", defaults.TTL, "how long a checkout stays open, up to 24h")
	f.BoolVar(&c.SeparateGuestOrders, "separate-guest-orders", defaults.SeparateGuestOrders,
		"keep the orders that a guest completed before a login out of the customer's access and export; "+
			"with false, the next person to log in on a shared browser can read them")
	f.StringVar(&c.WebhookURL, webhookURLFlag, "", "URL that receives webhooks; the same on all nodes")
	c.secret.flags(f, webhookSecretFlag, "file with one or two secrets that sign webhooks and requests to the shop; reloaded on change")
	f.DurationVar(&c.AbandonedAfter, "abandoned-after", defaults.AbandonedAfter,
		"time without a write after which a cart is reported as abandoned; 0 disables")
}

// check validates the flags and reads the webhook secrets.
func (c *checkoutConfig) check(given func(flag string) bool) (err error) {
	if given(ledgerURLFlag) { // reject an empty URL, which would silently select the default ledger
		if err := checkLedgerURL(c.LedgerURL); err != nil {
			return err
		}
	}
	abandonedTooLate := given("abandoned-after") && c.AbandonedAfter >= rules.TimeToLive
	switch {
	case c.TTL <= 0 || c.TTL > maxCheckoutTTL:
		return fmt.Errorf("--checkout-ttl is %v; it must be positive and at most %v", c.TTL, maxCheckoutTTL)
	case c.LedgerTimeout <= 0 || c.LedgerTimeout > maxLedgerTimeout:
		return fmt.Errorf("--ledger-timeout is %v; it must be positive and at most %v", c.LedgerTimeout, maxLedgerTimeout)
	case c.AbandonedAfter < 0 || abandonedTooLate:
		return fmt.Errorf("--abandoned-after is %v; it must be 0, or positive and less than a cart's lifetime of %v",
			c.AbandonedAfter, rules.TimeToLive)
	case c.WebhookURL != "" && !c.secret.given():
		return fmt.Errorf("--%s needs --%s", webhookURLFlag, webhookSecretFlag)
	}
	if err := c.allowHTTP.CheckURL(c.WebhookURL); err != nil && c.WebhookURL != "" {
		return fmt.Errorf("--%s is %w", webhookURLFlag, err)
	}
	c.WebhookSecretFile = c.secret.file
	c.WebhookSecrets, err = readSecret(&c.secret, keyfile.Source.WebhookSecrets,
		`to create a secret, put whsec_ before the output of "cartd keygen"`)
	return err
}

func checkLedgerURL(url string) error {
	if err := pg.CheckURL(url); err != nil {
		return fmt.Errorf("--%s is %w", ledgerURLFlag, err) // err never contains the password
	}
	return nil
}
