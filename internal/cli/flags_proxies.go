package cli

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"time"

	"github.com/spf13/pflag"
	"golang.org/x/net/http/httpguts"

	"cartd/internal/node"
)

// maxTrustedHops bounds --trusted-hops. Every hop beyond the real number lets clients choose their address.
const maxTrustedHops = 10

// proxyConfig holds the flags that describe the proxies in front of a node.
type proxyConfig struct {
	trusted     []string
	prefixes    []netip.Prefix // trusted, parsed
	header      string
	hops        int
	protocol    bool
	idleTimeout time.Duration
}

func (c *proxyConfig) flags(f *pflag.FlagSet) {
	f.StringSliceVar(&c.trusted, "trusted-proxy", nil,
		"proxies that may report the client's address, such as 10.0.0.0/8; needed behind a load balancer; may be repeated")
	f.IntVar(&c.hops, "trusted-hops", 0, "number of proxies that append to X-Forwarded-For, such as 2 for a CDN and a load balancer; "+
		"only the nearest must be in --trusted-proxy")
	f.StringVar(&c.header, "client-ip-header", "",
		"header in which trusted proxies pass the client's address, such as CF-Connecting-IP (default X-Forwarded-For)")
	f.BoolVar(&c.protocol, "proxy-protocol", false, "accept a PROXY protocol header, version 1 or 2, from trusted proxies")
	f.DurationVar(&c.idleTimeout, "idle-timeout", node.Defaults().Public.IdleTimeout,
		"how long an idle client connection stays open; must exceed the load balancer's")
}

// check validates the flags and parses the trusted proxies.
func (c *proxyConfig) check() error {
	for _, text := range c.trusted {
		p, err := parsePrefix(text)
		if err != nil {
			return fmt.Errorf("--trusted-proxy is %q; it must be an IP address or a range such as 10.0.0.0/8: %w", text, err)
		}
		c.prefixes = append(c.prefixes, p)
	}
	needsProxy := c.header != "" || c.hops > 0 || c.protocol
	switch {
	case c.hops < 0 || c.hops > maxTrustedHops:
		return fmt.Errorf("--trusted-hops is %d; it must be 0 to %d", c.hops, maxTrustedHops)
	case c.header != "" && !httpguts.ValidHeaderFieldName(c.header):
		return fmt.Errorf("--client-ip-header is %q; it must be the name of a header, such as CF-Connecting-IP", c.header)
	case strings.EqualFold(c.header, "Forwarded"), strings.EqualFold(c.header, "X-Forwarded-For"):
		return fmt.Errorf("--client-ip-header is %s; it must name a header with a single plain address; "+
			"X-Forwarded-For is read without this flag", c.header)
	case c.header != "" && c.hops > 0:
		return errors.New("--client-ip-header and --trusted-hops contradict each other; set only one of them")
	case len(c.prefixes) == 0 && needsProxy:
		return errors.New("--client-ip-header, --trusted-hops and --proxy-protocol need --trusted-proxy, " +
			"with the addresses from which your proxy connects")
	case c.idleTimeout < time.Second:
		return fmt.Errorf("--idle-timeout is %v; it must be at least 1s", c.idleTimeout)
	}
	return nil
}

// parsePrefix parses a trusted proxy, which is a CIDR range or a single IP address. It rejects a range that covers all
// addresses.
func parsePrefix(text string) (netip.Prefix, error) {
	if a, err := netip.ParseAddr(text); err == nil {
		return netip.PrefixFrom(a, a.BitLen()), nil
	}
	p, err := netip.ParsePrefix(text)
	if err == nil && p.Bits() == 0 {
		err = errors.New("this range covers all addresses, so any client could forge X-Forwarded-For")
	}
	return p.Masked(), err
}
