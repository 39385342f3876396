package cli

import (
	"errors"
	"fmt"
	"math"

	"github.com/spf13/pflag"

	"cartd/api"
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
	devHosts             loopback.Hosts
	proxies              proxyConfig
	corsOrigins          []string

	maxInFlight, maxStreams, maxConnections int
}

const (
	tlsCertFlag   = status.CertificateFile
	rateLimitFlag = "rate-limit"
	rateBurstFlag = "rate-burst"

	clientStreamsFlag = "client-streams"
	dailyCartsFlag    = "daily-carts"
	dailyBytesFlag    = "daily-bytes"
)

// Default limits per client address. A higher --rate-limit implies that more shoppers share an address, so the other
// defaults scale with it.
const (
	defaultRate          = 20
	defaultClientStreams = 400
	defaultDailyCarts    = 50_000
	defaultDailyBytes    = 256 << 20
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
	devHostFlag(f, &c.devHosts, "loopback listeners accept (--admin-listen, and --listen with --dev)")
	c.proxies.flags(f)
	f.StringSliceVar(&c.corsOrigins, "cors-origin", nil,
		"origin allowed to call the API, such as https://shop.example, https://*.shop.example or *; may be repeated")
	defaults := node.Defaults().Public
	f.IntVar(&c.maxInFlight, "max-in-flight", defaults.Guard.InFlight,
		"maximum concurrent requests; further requests get 503; four times as many may still be uploading")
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
	wanted := given(clientStreamsFlag) || limitsCarts || limitsBytes
	enforced := !dev && c.rateLimit != 0
	switch {
	case c.clientStreams < 1:
		return fmt.Errorf("--%s is %d; it must be at least 1", clientStreamsFlag, c.clientStreams)
	case c.dailyCarts < 0:
		return fmt.Errorf("--%s is %d; it must not be negative", dailyCartsFlag, c.dailyCarts)
	case c.dailyBytes != 0 && c.dailyBytes < 1<<20:
		return fmt.Errorf("--%s is %s; it must be 0 or at least 1MiB", dailyBytesFlag, c.dailyBytes)
	case wanted && !enforced:
		return fmt.Errorf("--%s, --%s and --%s contradict --dev and --%s 0, which disable all per-address limits",
			clientStreamsFlag, dailyCartsFlag, dailyBytesFlag, rateLimitFlag)
	}
	if !given(clientStreamsFlag) {
		c.clientStreams = max(c.scaled(defaultClientStreams), c.rateBurst) // 0.1.0 used the burst as this limit
	}
	if !given(dailyCartsFlag) {
		c.dailyCarts = c.scaled(defaultDailyCarts)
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
		Proxies: p.proxies.prefixes, ClientIPHeader: p.proxies.header, TrustedHops: p.proxies.hops,
	}
	if !c.dev && p.rateLimit > 0 {
		g.Rate, g.Burst, g.ClientStreams = p.rateLimit, p.rateBurst, p.clientStreams
		g.DailyCarts, g.DailyBytes, g.PageBytes = p.dailyCarts, int(min(p.dailyBytes, math.MaxInt)), p.scaled(defaultPageBytes)
	}
	return g
}

// publicListener returns the settings of the node's public listener.
func (c *config) publicListener() node.Public {
	p := &c.public
	return node.Public{
		Guard: c.guard(), Certificate: p.certificate, MaxConnections: p.maxConnections, DevHosts: p.devHosts,
		ProxyProtocol: p.proxies.protocol, IdleTimeout: p.proxies.idleTimeout,
	}
}
