package cli

import (
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"regexp"
	"strings"

	"github.com/spf13/pflag"

	"cartd/internal/base/loopback"
	"cartd/internal/base/program"
	"cartd/internal/ops/setup"
)

// shopFlags holds the flags of cartd init that describe a real shop.
type shopFlags struct {
	shop, url        string
	proxies          []string
	noQuote, noLogin bool
	noPayment        bool
}

// flagsThatNeedShop lists the flags that have no meaning without --shop.
var flagsThatNeedShop = []string{"url", "proxy", "no-quote", "no-payment", "no-login"}

func (s *shopFlags) flags(f *pflag.FlagSet) {
	f.StringVar(&s.shop, "shop", "", "address of the shop's pages and back end, such as https://shop.example; writes a complete setup")
	f.StringVar(&s.url, "url", "", "address at which shoppers will reach cartd, such as https://carts.shop.example; required with --shop")
	f.StringSliceVar(&s.proxies, "proxy", nil,
		"IP address or range from which HAProxy connects to the nodes; required with --shop and --nodes; may be repeated")
	f.BoolVar(&s.noQuote, "no-quote", false, "with --shop: the shop has no quote endpoint for discounts, shipping and tax")
	f.BoolVar(&s.noPayment, "no-payment", false, "with --shop: the shop has no payment endpoint, because its back end starts and ends payments")
	f.BoolVar(&s.noLogin, "no-login", false, "with --shop: the shop does not sign tokens for its customers")
	program.NoVariable(f.Lookup("shop"))
	for _, name := range flagsThatNeedShop {
		program.NoVariable(f.Lookup(name))
	}
}

// plan validates the flags. It returns nil without --shop.
func (s *shopFlags) plan(p setup.Plan, given func(flag string) bool) (*setup.Shop, error) {
	if given("add-to") {
		return s.planProxy(p, given)
	}

	nodes := p.Nodes
	if p.InPlace { // the nodes need no proxy
		nodes = nil
	}
	if !given("shop") {
		for _, name := range flagsThatNeedShop {
			if given(name) {
				return nil, fmt.Errorf("--%s needs --shop, such as https://shop.example", name)
			}
		}
		return nil, nil
	}
	if !given("url") {
		return nil, errors.New("--shop needs --url, the address at which shoppers will reach cartd, such as https://carts.shop.example")
	}
	origin, ok := parseSite(s.shop)
	if !ok || loopback.Hosts(nil).CheckURL(origin.String()) != nil {
		return nil, fmt.Errorf("--shop is %q; it must be an HTTPS address without a path, such as https://shop.example", s.shop)
	}
	public, ok := parseSite(s.url)
	isTrial := ok && len(nodes) == 0 && origin.Scheme == "http" && isLocalNode(public)
	isRehearsal := p.InPlace && len(p.Nodes) > 0
	isPublic := ok && public.Scheme == "https" && !isRehearsal
	if isRehearsal && !isTrial {
		return nil, errors.New("--in-place with --nodes is for a rehearsal on this machine; " +
			"use a --shop like http://127.0.0.1:8000, and a node's address as --url, such as http://127.0.0.1:8080")
	}
	if !isPublic && !isTrial {
		return nil, fmt.Errorf("--url is %q; it must be an HTTPS address without a path, such as https://carts.shop.example, "+
			"or http://127.0.0.1:8080 for one node with a --shop like http://127.0.0.1:8000", s.url)
	}
	if public.Host == origin.Host {
		return nil, errors.New("--url is the same as --shop, so the proxy would send the shop's own requests to cartd; " +
			"give cartd a host name of its own, such as carts.shop.example")
	}
	if err := s.checkRegion(nodes); err != nil {
		return nil, err
	}
	return &setup.Shop{Origin: origin.String(), URL: public, Proxies: s.proxies, Quote: !s.noQuote, Payment: !s.noPayment, Login: !s.noLogin}, nil
}

// planProxy validates the flags of a region that is added to a shop. It returns nil if they describe no proxy.
func (s *shopFlags) planProxy(p setup.Plan, given func(flag string) bool) (*setup.Shop, error) {
	for _, name := range []string{"shop", "no-quote", "no-payment", "no-login"} {
		if given(name) {
			return nil, fmt.Errorf("--%s contradicts --add-to, because all regions have the settings of the same shop", name)
		}
	}
	if !given("url") && !given("proxy") {
		return nil, nil
	}

	public, ok := parseSite(s.url)
	switch {
	case p.InPlace:
		return nil, errors.New("--url and --proxy contradict --add-to with --in-place, because a rehearsal has no proxy")
	case !ok || public.Scheme != "https" || !given("proxy"):
		return nil, errors.New("for the new region's HAProxy, set both --proxy, such as 10.1.0.2, and an HTTPS --url, such as https://carts.shop.example")
	}
	return &setup.Shop{URL: public, Proxies: s.proxies}, s.checkRegion(p.Nodes)
}

// isLocalNode reports whether a node on this machine can listen at u without a proxy.
func isLocalNode(u *url.URL) bool {
	isLocal := u.Hostname() == "127.0.0.1" || u.Hostname() == "localhost"
	return u.Scheme == "http" && isLocal && u.Port() != ""
}

// checkRegion validates the addresses that go into a region's HAProxy file and trusted proxies.
func (s *shopFlags) checkRegion(nodes []string) error {
	switch {
	case len(nodes) == 0 && len(s.proxies) > 0:
		return errors.New("--proxy needs --nodes on other machines; a node on this one trusts the proxy here")
	case len(nodes) > 0 && len(s.proxies) == 0:
		return errors.New("--shop with --nodes needs --proxy, the IP address from which HAProxy connects to the nodes, such as 10.0.0.2")
	}
	for _, proxy := range s.proxies {
		prefix, err := parsePrefix(proxy)
		if err != nil || prefix.Addr().IsUnspecified() {
			return fmt.Errorf("--proxy has %q; it must list the proxy's IP addresses or ranges, such as 10.0.0.2 or 10.0.1.0/24", proxy)
		}
		if strings.Contains(proxy, "%") {
			return fmt.Errorf("--proxy has %q; remove the zone after %%, because nodes compare addresses without it", proxy)
		}
	}
	for _, node := range nodes {
		address, err := netip.ParseAddr(node)
		isAddress := err == nil && address.Zone() == ""
		if !isAddress && !plainHostName.MatchString(node) {
			return fmt.Errorf("--nodes has %q; HAProxy needs an IP address, or a host name of letters, digits, dots and hyphens", node)
		}
	}
	return nil
}

// plainHostName matches a host name or an IPv4 address. None of its characters is syntax in a proxy's configuration.
var plainHostName = regexp.MustCompile(`^\w[\w-]*(\.[\w-]+)*$`)

// parseSite parses the address of one web site, and returns it in the form that browsers send as an origin.
func parseSite(text string) (_ *url.URL, ok bool) {
	origin, err := normalizeOrigin(text)
	if err != nil {
		return nil, false
	}
	u, ok := parseHTTPURL(origin)
	return u, ok && plainHostName.MatchString(u.Hostname()) && u.Port() != "0"
}
