package node

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"cartd/internal/jwtauth"
	"cartd/internal/ops/status"
)

// sharedSetting is a setting on which nodes must agree.
type sharedSetting struct {
	flag   string // without dashes; it also stands for the flag with the suffix -file
	traits settingTraits
	value  any // compared as printed; "" if the setting is not set, and nil if its value is unknown
}

type settingTraits uint8

const (
	everywhere settingTraits = 0
	perRegion  settingTraits = 1 // regions may differ from each other
	concealed  settingTraits = 2 // the value may hold a secret
)

// sharedSettings is the table of all settings on which nodes must agree. cartd status compares them. Values are compared
// across releases, so their form must never change.
//
// The nodes also enforce a few themselves: gossip checks the cluster key, the region and the database, a [gate] the ledger
// and the shop's endpoints, and package customerkey the customer key.
func (n *Node) sharedSettings(doc *status.Document) []sharedSetting {
	c := &n.config
	return []sharedSetting{
		{"cluster-key", everywhere, strings.Join(doc.Node.Keys, ",")},
		{"region", perRegion, c.Cluster.Region},
		{"wan-listen", perRegion, presence(c.Cluster.WANListen)},
		{"replicas", perRegion, c.Cluster.Replicas},
		{"tolerate", perRegion, c.Cluster.Tolerate},

		{"database-url", perRegion, presence(c.DatabaseURL)}, // different URLs can lead to one database
		{"database-lag", perRegion, c.DatabaseLag},
		{"durability", everywhere, c.Durability},
		{"full-index", everywhere, c.FullIndex},

		{"dev", everywhere, c.Dev},
		{"api-keys", perRegion | concealed, n.apiKeysSetting()},
		{"cors-origin", perRegion, unordered(c.Public.Guard.Origins)},
		{"max-lines", everywhere, c.Limits.Lines},
		{"max-quantity", everywhere, c.Limits.Quantity},

		{"products", everywhere, n.productsSetting(status.ProductsFile)},
		{"catalog", everywhere, n.productsSetting(status.CatalogFile)},
		{"products-currency", everywhere, c.Catalog.Currency},
		{"products-columns", everywhere, c.Catalog.Columns.String()},
		{"products-encoding", everywhere, c.Catalog.Encoding.String()},
		{"products-timezone", everywhere, c.Catalog.Zone.String()},
		{"products-derive-sku", everywhere, c.Catalog.DeriveSKU},
		{"products-zero-is-free", everywhere, c.Catalog.ZeroIsFree},
		{"products-stock", everywhere, c.Catalog.Stock},
		{"products-shrink-ok", everywhere, c.Catalog.ShrinkOK},
		{"catalog-url", perRegion | concealed, c.Shop.setting(c.Shop.CatalogURL)},
		{"quote-url", perRegion | concealed, c.Shop.setting(c.Shop.QuoteURL)},
		{"keep-prices", everywhere, c.KeepPrices},
		{"legacy-pricing", everywhere, false}, // so that status notes a node of 0.11.0 that still has the flag

		{"customer-key", everywhere, cmp.Or(doc.Customers, new(status.Customers)).Key},
		{"jwt-issuer", everywhere | concealed, n.tokenSetting(func(s jwtauth.Settings) string { return s.Issuer })},
		{"jwt-audience", everywhere, n.tokenSetting(func(s jwtauth.Settings) string { return s.Audiences })},
		{"jwt-audience-claim", everywhere, n.tokenSetting(func(s jwtauth.Settings) string { return s.AudienceClaims })},
		{"jwt-id-claim", everywhere, n.tokenSetting(func(s jwtauth.Settings) string { return s.IDClaim })},
		{"jwt-provider", everywhere, n.tokenSetting(func(s jwtauth.Settings) string { return s.IDPrefix })},
		{"jwks", everywhere | concealed, n.tokenSetting(func(s jwtauth.Settings) string { return s.PublicKeys })},
		{"jwt-secret", everywhere | concealed, n.tokenSetting(func(s jwtauth.Settings) string { return s.Secret })},

		{"ledger-url", everywhere, ledgerSetting(doc.Checkout)},
		{"ledger-timeout", everywhere, c.Checkout.LedgerTimeout},
		{"checkout-ttl", everywhere, c.Checkout.TTL},
		{"separate-guest-orders", everywhere, c.Checkout.SeparateGuestOrders},
		{status.PaymentURL, perRegion | concealed, c.Shop.PaymentURL},
		{"webhook-url", everywhere | concealed, c.Checkout.WebhookURL},
		{"webhook-secret", everywhere | concealed, n.webhookSecretsSetting()},
		{"abandoned-after", everywhere, c.Checkout.AbandonedAfter},

		{"ucp-url", perRegion, c.Agents.URL},
		{"ucp-cart-url", perRegion, c.Agents.CartURL},
		{"ucp-currency", perRegion, strings.Join(c.Agents.Currencies, ",")},
		{"ucp-catalog", perRegion, c.Agents.Catalog},
	}
}

// settingsStatus returns the known values of the shared settings, or nil unless doc describes a node of a cluster.
func (n *Node) settingsStatus(doc *status.Document) (all []status.Setting) {
	if doc.Node == nil {
		return nil
	}
	key := n.currentTicketSecrets()[0] // derived from the active cluster key
	for _, s := range n.sharedSettings(doc) {
		if s.value == nil {
			continue
		}
		shown := status.Setting{Flag: s.flag, Value: fmt.Sprint(s.value), PerRegion: s.traits&perRegion != 0}
		if s.traits&concealed != 0 && shown.Value != "" {
			shown.Value = "digest " + settingDigest(key, s.flag+"="+shown.Value)
			shown.DigestKey = settingDigest(key, "")
		}
		all = append(all, shown)
	}
	return all
}

// settingDigest returns a keyed hash of text, so that a reader of the status cannot test guesses.
func settingDigest(key []byte, text string) string {
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte("cartd setting\x00" + text))
	return hex.EncodeToString(mac.Sum(nil)[:4])
}

func presence(value string) string {
	if value == "" {
		return ""
	}
	return "set"
}

func unordered(values []string) string {
	return strings.Join(slices.Compact(slices.Sorted(slices.Values(values))), ",")
}

// setting returns the URL of an endpoint, unless it belongs to the sample shop, of which each node has its own.
func (s Shop) setting(url string) string {
	if s.Sample != nil {
		return ""
	}
	return url
}

func (n *Node) apiKeysSetting() string {
	keys := n.apiKeys.Load()
	if keys == nil {
		return ""
	}
	return hex.EncodeToString(keys.Digest())
}

func (n *Node) webhookSecretsSetting() string {
	var secrets []string
	for _, secret := range *n.secrets.Load() {
		secrets = append(secrets, hex.EncodeToString(secret))
	}
	return unordered(secrets)
}

func (n *Node) productsSetting(flag string) any {
	file := n.files[flag]
	if file == nil {
		return ""
	}
	if sum := file.Checksum(); sum != "" {
		return "sha256 " + sum
	}
	return nil
}

// tokenSetting lists one field of all identity providers, in the order of their issuers.
func (n *Node) tokenSetting(field func(jwtauth.Settings) string) string {
	if n.customers.verifier == nil {
		return ""
	}
	providers := n.customers.verifier.Settings()
	slices.SortFunc(providers, func(a, b jwtauth.Settings) int { return cmp.Compare(a.Issuer, b.Issuer) })
	var values []string
	for _, p := range providers {
		values = append(values, field(p))
	}
	return strings.TrimRight(strings.Join(values, ";"), ";")
}

func ledgerSetting(c *status.Checkout) any {
	switch {
	case c == nil:
		return ""
	case c.LedgerID == "":
		return nil
	}
	return fmt.Sprintf("ledger %.8s", c.LedgerID)
}
