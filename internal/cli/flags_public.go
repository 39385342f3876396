package cli

import (
	"errors"
	"fmt"
	"math"
	"net/netip"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"
	"golang.org/x/net/http/httpguts"
	"golang.org/x/net/idna"

	"cartd/api"
	"cartd/api/overload"
	"cartd/internal/base/loopback"
	"cartd/internal/node"
	"cartd/internal/node/reload"
	"cartd/internal/ops/status"
)

// publicConfig holds the flags that protect the public listener: TLS, CORS, trusted proxies and limits.
type publicConfig struct {
	tlsCert, tlsKey string
	certificate     *reload.Certificate // nil without --tls-cert

	rateLimit, rateBurst int // requests per second, and burst size, per client address
	clientStreams        int
	dailyCarts           int
	dailyBytes           byteSize
	dailyPayments        int
	devHosts             loopback.Hosts
	proxies              proxyConfig
	corsOrigins          []string
	backOfficePage       bool
	shopPage             bool

	maxInFlight, maxStreams, maxConnections int
	maxQueueDelay                           time.Duration
}

// The range of --max-queue-delay. Below it, garbage collection would count as overload. Above it, requests time out.
const minQueueDelay, maxQueueDelay = 10 * time.Millisecond, overload.MaxDelay

const (
	tlsCertFlag   = status.CertificateFile
	rateLimitFlag = "rate-limit"
	rateBurstFlag = "rate-burst"

	clientStreamsFlag = "client-streams"
	dailyCartsFlag    = "daily-carts"
	dailyBytesFlag    = "daily-bytes"
	dailyPaymentsFlag = "daily-payments"
)

// Default limits per client address. A higher --rate-limit implies that more shoppers share an address, so the other
// defaults scale with it.
const (
	defaultRate          = 20
	defaultClientStreams = 400
	defaultDailyCarts    = 50_000
	defaultDailyBytes    = 256 << 20
	defaultDailyPayments = 500
	defaultPageBytes     = 16 << 20
)

// Upper bounds of --rate-limit and --rate-burst. The burst is bounded because the limiter keeps a string in memory for
// each request of a burst.
const (
	maxRate  = 1_000_000
	maxBurst = 100_000
)

func (c *publicConfig) flags(f *pflag.FlagSet) {
	f.StringVar(&c.tlsCert, tlsCertFlag, "",
		"PEM file with the certificate chain; enables HTTPS on --listen; reloaded on change; or the PEM text itself")
	f.StringVar(&c.tlsKey, "tls-key", "", "PEM file with the private key of --tls-cert, or the PEM text itself")
	f.IntVar(&c.rateLimit, rateLimitFlag, defaultRate,
		"requests per second per client address without an API key; 0 disables all per-address limits")
	f.IntVar(&c.rateBurst, rateBurstFlag, 40, "burst size of --rate-limit")
	f.IntVar(&c.clientStreams, clientStreamsFlag, defaultClientStreams,
		"open event streams per client address without an API key; the default grows with --rate-limit")
	f.IntVar(&c.dailyCarts, dailyCartsFlag, defaultDailyCarts,
		"new carts per day per client address without an API key; 0 for no limit; the default grows with --rate-limit")
	c.dailyBytes = defaultDailyBytes
	f.Var(&c.dailyBytes, dailyBytesFlag,
		"bytes written per day per client address without an API key; 0 for no limit; the default grows with --rate-limit")
	f.IntVar(&c.dailyPayments, dailyPaymentsFlag, defaultDailyPayments,
		"payments started per day per client address without an API key; 0 for no limit; the default grows with --rate-limit")
	devHostFlag(f, &c.devHosts, "loopback listeners accept (--admin-listen, and --listen with --dev)")
	c.proxies.flags(f)
	f.StringSliceVar(&c.corsOrigins, "cors-origin", nil,
		"origin allowed to call the API, such as https://shop.example, https://*.shop.example or *; may be repeated")
	f.BoolVar(&c.shopPage, "shop-page", true, "serve the page of a fictional shop at /; set it to false in production")
	f.BoolVar(&c.backOfficePage, "back-office-page", false, "serve the page for support staff at /back-office; always on with --dev")
	defaults := node.Defaults().Public
	f.IntVar(&c.maxInFlight, "max-in-flight", defaults.Guard.InFlight,
		"maximum concurrent requests; further requests get 503; four times as many may still be uploading")
	f.DurationVar(&c.maxQueueDelay, "max-queue-delay", defaults.MaxQueueDelay,
		"under overload, let reads and writes wait behind purchases, and refuse them with 503 after this time; 3s suits most shops; "+
			"with 0, overload fails payments and can outlast its cause")
	f.IntVar(&c.maxStreams, "max-streams", defaults.Guard.Streams, "maximum open event streams; further streams get 503")
	f.IntVar(&c.maxConnections, "max-connections", defaults.MaxConnections,
		"maximum client connections; at the limit, a new connection replaces an idle one")
}

func devHostFlag(f *pflag.FlagSet, hosts *loopback.Hosts, where string) {
	f.StringSliceVar((*[]string)(hosts), "dev-host", nil, "host name besides localhost that "+where+", such as shop.test; may be repeated")
}

// check validates the flags, parses the proxies and origins, and reads the TLS certificate.
func (c *publicConfig) check(given func(flag string) bool, dev bool) (err error) {
	wantsRateLimit := given(rateLimitFlag) && c.rateLimit != 0
	switch {
	case dev && wantsRateLimit:
		return fmt.Errorf("--dev and --%s contradict each other: --dev disables rate limits", rateLimitFlag)
	case c.rateLimit < 0 || c.rateLimit > maxRate:
		return fmt.Errorf("--%s is %d; it must be 0 to %d", rateLimitFlag, c.rateLimit, maxRate)
	case c.rateBurst < 1 || c.rateBurst > maxBurst:
		return fmt.Errorf("--%s is %d; it must be 1 to %d", rateBurstFlag, c.rateBurst, maxBurst)
	case c.maxInFlight < 1:
		return fmt.Errorf("--max-in-flight is %d; it must be at least 1", c.maxInFlight)
	case c.maxQueueDelay != 0 && (c.maxQueueDelay < minQueueDelay || c.maxQueueDelay > maxQueueDelay):
		return fmt.Errorf("--max-queue-delay is %v; it must be 0, or %v to %v", c.maxQueueDelay, minQueueDelay, maxQueueDelay)
	case c.maxStreams < 1:
		return fmt.Errorf("--max-streams is %d; it must be at least 1", c.maxStreams)
	case c.maxConnections <= c.maxStreams:
		return fmt.Errorf("--max-connections is %d; it must be more than --max-streams (%d), or streams could use up all connections",
			c.maxConnections, c.maxStreams)
	case (c.tlsCert == "") != (c.tlsKey == ""):
		return errors.New("--tls-cert and --tls-key must be set together")
	}
	if err := c.checkQuotas(given, dev); err != nil {
		return err
	}
	if err := c.devHosts.Check(); err != nil {
		return fmt.Errorf("--dev-host is %w", err)
	}
	if err := c.proxies.check(); err != nil {
		return err
	}
	for i, text := range c.corsOrigins {
		c.corsOrigins[i], err = normalizeOrigin(text)
		if err != nil {
			return fmt.Errorf("--cors-origin is %q, %w", text, err)
		}
	}
	if c.tlsCert == "" {
		return nil
	}
	c.certificate, err = reload.ReadCertificate(c.tlsCert, c.tlsKey)
	return err
}

// checkQuotas rejects per-address quotas that are out of range, or that would not be enforced because rate limiting is
// off. It then computes the defaults of the quotas that are not set.
func (c *publicConfig) checkQuotas(given func(flag string) bool, dev bool) error {
	limitsCarts := given(dailyCartsFlag) && c.dailyCarts != 0
	limitsBytes := given(dailyBytesFlag) && c.dailyBytes != 0
	limitsPayments := given(dailyPaymentsFlag) && c.dailyPayments != 0
	wanted := given(clientStreamsFlag) || limitsCarts || limitsBytes || limitsPayments
	enforced := !dev && c.rateLimit != 0
	switch {
	case c.clientStreams < 1:
		return fmt.Errorf("--%s is %d; it must be at least 1", clientStreamsFlag, c.clientStreams)
	case c.dailyCarts < 0:
		return fmt.Errorf("--%s is %d; it must not be negative", dailyCartsFlag, c.dailyCarts)
	case c.dailyBytes != 0 && c.dailyBytes < 1<<20:
		return fmt.Errorf("--%s is %s; it must be 0 or at least 1MiB", dailyBytesFlag, c.dailyBytes)
	case c.dailyPayments < 0:
		return fmt.Errorf("--%s is %d; it must not be negative", dailyPaymentsFlag, c.dailyPayments)
	case wanted && !enforced:
		return fmt.Errorf("--%s, --%s, --%s and --%s contradict --dev and --%s 0, which disable all per-address limits",
			clientStreamsFlag, dailyCartsFlag, dailyBytesFlag, dailyPaymentsFlag, rateLimitFlag)
	}
	if !given(clientStreamsFlag) {
		c.clientStreams = max(c.scaled(defaultClientStreams), c.rateBurst)
	}
	if !given(dailyCartsFlag) {
		c.dailyCarts = c.scaled(defaultDailyCarts)
	}
	if !given(dailyPaymentsFlag) {
		c.dailyPayments = c.scaled(defaultDailyPayments)
	}
	if !given(dailyBytesFlag) {
		c.dailyBytes = byteSize(c.scaled(defaultDailyBytes))
	}
	return nil
}

// scaled multiplies the default limit n by the ratio of --rate-limit to its default. The result is never less than n.
func (c *publicConfig) scaled(n int64) int {
	return int(min(n*int64(max(c.rateLimit, defaultRate))/defaultRate, math.MaxInt))
}

// scheme returns the URL prefix of the API: "https://" with a certificate, otherwise "http://".
func (c *publicConfig) scheme() string {
	if c.certificate != nil {
		return "https://"
	}
	return "http://"
}

// guard returns the API's CORS, proxy and limit settings. Per-address limits are off with --dev or --rate-limit 0.
func (c *config) guard() api.Guard {
	p := &c.public
	g := api.Guard{
		Origins: p.corsOrigins, InFlight: p.maxInFlight, Streams: p.maxStreams,
		Proxies: p.proxies.prefixes, ClientIPHeader: p.proxies.header, TrustedHops: p.proxies.hops, Platforms: c.agents.prefixes,
	}
	if !c.dev && p.rateLimit > 0 {
		g.Rate, g.Burst, g.ClientStreams = p.rateLimit, p.rateBurst, p.clientStreams
		g.DailyCarts, g.DailyBytes, g.PageBytes = p.dailyCarts, int(min(p.dailyBytes, math.MaxInt)), p.scaled(defaultPageBytes)
		g.DailyPayments = p.dailyPayments
	}
	return g
}

// publicListener returns the settings of the node's public listener.
func (c *config) publicListener() node.Public {
	p := &c.public
	return node.Public{
		Guard: c.guard(), Certificate: p.certificate, MaxConnections: p.maxConnections, DevHosts: p.devHosts,
		MaxQueueDelay: p.maxQueueDelay,
		ProxyProtocol: p.proxies.protocol, IdleTimeout: p.proxies.idleTimeout, NoShopPage: !p.shopPage,
		BackOfficePage: p.backOfficePage,
	}
}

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

var errInvalidOrigin = errors.New("not a valid origin: " +
	"use * or a form such as https://shop.example, https://*.shop.example or capacitor://localhost, without a path")

// normalizeOrigin converts a --cors-origin value to the form that browsers send in the Origin header, because origins
// are compared byte for byte. The value may be * for all origins, and its host may start with *. for all subdomains.
func normalizeOrigin(text string) (string, error) {
	text = strings.TrimSpace(text)
	if text == "*" {
		return text, nil
	}
	scheme, address, _ := strings.Cut(text, "://")
	address, wildcard := strings.CutPrefix(address, "*.")
	u, err := url.Parse(scheme + "://" + address)
	valid := err == nil && u.User == nil && isPageScheme(u.Scheme) && strings.TrimPrefix(u.Path, "/") == "" && !strings.ContainsAny(address, "?#")
	if !valid {
		return "", errInvalidOrigin
	}
	host, err := normalizeHost(u, wildcard)
	if err != nil {
		return "", err
	}
	if wildcard {
		host = "*." + host
	}
	port, err := strconv.ParseUint("0"+u.Port(), 10, 16)
	if err != nil {
		return "", fmt.Errorf("not a valid origin: invalid port %s", u.Port())
	}
	defaultPort, hasDefault := defaultPorts[u.Scheme]
	isDefault := hasDefault && port == defaultPort
	if u.Port() != "" && !isDefault {
		host += ":" + strconv.FormatUint(port, 10)
	}
	return u.Scheme + "://" + host, nil
}

// isPageScheme reports whether a page's origin can have the given lowercase scheme. An app can choose any scheme for its
// web view, so only likely mistakes are rejected.
func isPageScheme(scheme string) bool {
	switch scheme {
	case "http", "https":
		return true
	case "", "ftp", "ftps", "sftp", "ws", "wss", "file", "hxxp", "hxxps":
		return false
	}
	hasOneTypo := min(editDistance(scheme, "http"), editDistance(scheme, "https")) == 1
	isJumbled := strings.Trim(scheme, "htps") == "" && editDistance(scheme, "https") == 2 // such as htpss
	return !hasOneTypo && !isJumbled
}

// parseHTTPURL parses text, and reports whether it is an http or https URL without credentials.
func parseHTTPURL(text string) (_ *url.URL, ok bool) {
	u, err := url.Parse(text)
	if err != nil || u.User != nil {
		return nil, false
	}
	return u, u.Scheme == "http" || u.Scheme == "https"
}

// defaultPorts has the port of each scheme that browsers omit from an origin.
var defaultPorts = map[string]uint64{"https": 443, "http": 80}

// idnaProfile converts host names to ASCII as browsers do [UTS 46]. Like browsers, it accepts some names that are
// invalid in the DNS.
var idnaProfile = idna.New(idna.MapForLookup(), idna.BidiRule(), idna.StrictDomainName(false), idna.CheckHyphens(false))

// numericLabel matches a final host name label that makes browsers parse the whole host as an IPv4 address.
var numericLabel = regexp.MustCompile(`^([0-9]+|0x[0-9a-f]*)$`)

// normalizeHost returns the host of u in the form that browsers send. If wildcard is set, the host must be a name,
// because an IP address has no subdomains.
func normalizeHost(u *url.URL, wildcard bool) (string, error) {
	name := u.Hostname()
	if strings.Contains(name, ":") {
		a, err := netip.ParseAddr(name)
		valid := err == nil && a.Zone() == "" && !wildcard
		switch b := a.As16(); {
		case !valid:
			return "", errInvalidOrigin
		case a.Is4In6(): // Go would format the IPv4 part with dots; browsers use hex
			return fmt.Sprintf("[::ffff:%x:%x]", int(b[12])<<8|int(b[13]), int(b[14])<<8|int(b[15])), nil
		}
		return "[" + a.String() + "]", nil
	}
	name, err := idnaProfile.ToASCII(name)
	valid := err == nil && name != "" && !strings.ContainsAny(name, " #%*/:<>?@[\\]^|")
	if !valid {
		return "", errInvalidOrigin
	}
	if numericLabel.MatchString(name[strings.LastIndexByte(name, '.')+1:]) {
		if _, err := netip.ParseAddr(name); err != nil || wildcard {
			return "", fmt.Errorf("not a valid origin: %s is neither a host name nor an IP address such as 10.0.0.7", name)
		}
	}
	return name, nil
}
