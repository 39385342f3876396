package cli

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// FlagGroup is a titled list of flags that serve one purpose.
type FlagGroup struct {
	Title string
	Flags []string // names without the leading dashes, in display order
}

// ServeFlagGroups returns the groups in which both --help and docs/configuration.md list the flags of cartd serve. Every
// flag is in exactly one group.
func ServeFlagGroups() []FlagGroup {
	return []FlagGroup{
		{"Getting started", []string{"listen", "data-dir", "products", "api-keys-file", "api-keys", "cors-origin", "dev"}},
		{"Listeners", []string{"bind", "platform-env", "admin-listen", "tls-cert", "tls-key", "dev-host"}},
		{"Proxies and networks", []string{"trusted-proxy", "trusted-hops", "client-ip-header", "proxy-protocol", "idle-timeout", "allow-http"}},
		{"Storage", []string{
			"database-url", "database-url-file", "memory", "durability", "database-lag", "database-fsync-elsewhere", "audit-rate",
			"full-index",
		}},
		{"Cluster", []string{
			"cluster-key-file", "cluster-key", "join", "gossip-listen", "link-listen", "advertise-host", "zone",
			"replicas", "tolerate", "drain-time", "flush-time",
		}},
		{"Regions", []string{"region", "wan-listen", "join-wan", "advertise-wan-host"}},
		{"Products and prices", []string{
			"catalog-url", "quote-url", "quote-timeout", "products-currency", "products-columns", "products-timezone",
			"products-derive-sku", "products-stock", "products-shrink-ok", "catalog", "keep-prices", "legacy-pricing",
		}},
		{"Customers", []string{
			"jwt-issuer", "jwt-audience", "jwt-audience-claim", "jwt-id-claim", "jwks", "jwt-secret-file", "jwt-secret", "jwt-provider",
			"customer-key-file", "customer-key",
		}},
		{"Checkout and webhooks", []string{
			"ledger-url", "ledger-url-file", "ledger-timeout", "checkout-ttl", "separate-guest-orders", "webhook-url",
			"webhook-secret-file", "webhook-secret", "abandoned-after",
		}},
		{"Limits", []string{
			"max-lines", "max-quantity", "rate-limit", "rate-burst", "client-streams", "daily-carts", "daily-bytes",
			"max-connections", "max-in-flight", "max-streams",
		}},
		{"Observability", []string{"log-requests", "otlp-endpoint"}},
	}
}

// addTo declares the flags of serve on cmd, and makes its help list them by group.
func (c *config) addTo(cmd *cobra.Command) {
	c.flags(cmd.Flags())
	// A usage template would stop the linker from removing unused methods, so this is a function.
	cmd.SetUsageFunc(printGroupedUsage)
}

// printGroupedUsage prints the usage line and the flags of cmd by group. Flags without a group, such as --help, come last.
func printGroupedUsage(cmd *cobra.Command) error {
	var b strings.Builder
	fmt.Fprintf(&b, "Usage:\n  %s\n", cmd.UseLine())
	listed := make(map[string]bool)
	for _, group := range ServeFlagGroups() {
		set := &pflag.FlagSet{SortFlags: false}
		for _, name := range group.Flags {
			set.AddFlag(cmd.Flags().Lookup(name))
			listed[name] = true
		}
		fmt.Fprintf(&b, "\n%s:\n%s", group.Title, set.FlagUsages())
	}
	var others pflag.FlagSet
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if !listed[f.Name] {
			others.AddFlag(f)
		}
	})
	_, err := fmt.Fprintf(cmd.OutOrStderr(), "%s\nOther flags:\n%s", &b, others.FlagUsages())
	return err
}
