package cli

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"cartd/api/ucp"
	"cartd/cart/rules"
	"cartd/internal/base/loopback"
	"cartd/internal/node"
	"cartd/internal/sampleshop"
)

// agentsConfig holds the flags for shopping agents.
type agentsConfig struct {
	node.Agents
	platforms []string
	prefixes  []netip.Prefix // platforms, parsed
}

func (c *agentsConfig) flags(f *pflag.FlagSet) {
	f.StringVar(&c.URL, "ucp-url", "", "public address of the nodes, such as https://cart.shop.example; serves shopping agents over UCP and MCP")
	f.StringVar(&c.CartURL, "ucp-cart-url", "", "page on which a shopper takes over an agent's cart, such as https://shop.example/cart#cartd={code}")
	f.StringSliceVar(&c.Currencies, "ucp-currency", nil, "currency of agents' carts; may be repeated, and the first is the default")
	f.BoolVar(&c.Catalog, "ucp-catalog", false, "let agents search and look up the products of --"+productsFlag)
	f.StringSliceVar(&c.platforms, "ucp-platform", nil,
		"addresses of a known agent platform, such as 203.0.113.0/24, to which only the limits of each cart apply; may be repeated")
}

func (c *agentsConfig) check(catalog *catalogConfig) error {
	if c.URL == "" {
		if c.CartURL != "" || len(c.Currencies) > 0 || c.Catalog || len(c.platforms) > 0 {
			return errors.New("--ucp-cart-url, --ucp-currency, --ucp-catalog and --ucp-platform need --ucp-url")
		}
		return nil
	}
	isSecure := func(url string) bool { return loopback.Hosts{}.CheckURL(url) == nil }
	switch _, isPlain := parseHTTPURL(c.URL); {
	case !isSecure(c.URL) || !isPlain || strings.ContainsAny(c.URL, "?#"):
		return errors.New("--ucp-url must be an https or loopback URL without a password or a query, such as https://cart.shop.example")
	case !isSecure(c.CartURL) || !strings.Contains(c.CartURL, ucp.CodePlaceholder):
		return errors.New("--ucp-url needs --ucp-cart-url, an https or loopback URL with {code}, such as https://shop.example/cart#cartd={code}")
	case len(c.Currencies) == 0:
		return errors.New("--ucp-url needs --ucp-currency, such as EUR")
	case c.Catalog && catalog.file() == "":
		return errors.New("--ucp-catalog needs --" + productsFlag + ", because a catalog endpoint cannot list its products")
	}
	for i, text := range c.Currencies {
		c.Currencies[i] = strings.ToUpper(strings.TrimSpace(text))
		if rules.CheckCurrency(c.Currencies[i]) != nil {
			return fmt.Errorf("--ucp-currency is %q; it must be an ISO 4217 currency code such as EUR", text)
		}
	}
	for _, text := range c.platforms {
		p, err := parsePrefix(text)
		if err != nil {
			return fmt.Errorf("--ucp-platform is %q; it must be an IP address or a range such as 203.0.113.0/24, and not all addresses", text)
		}
		c.prefixes = append(c.prefixes, p)
	}
	return nil
}

// useSampleShop lets agents fill carts with the sample shop's products.
func (c *agentsConfig) useSampleShop() {
	if c.URL == "" {
		c.Currencies = []string{sampleshop.Currency}
	}
	if slices.Contains(c.Currencies, sampleshop.Currency) {
		c.Products = sampleshop.Catalog()
	}
}
