package cli

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"cartd/api"
	"cartd/cart/rules"
	"cartd/internal/base/program"
	"cartd/internal/keyfile"
	"cartd/internal/node"
	"cartd/internal/ops/status"
)

// config holds the flags of serve and check.
type config struct {
	bind        string
	platformEnv bool // applied by fromPlatform
	listen      string
	adminListen string
	dataDir     string
	hasDataDir  bool   // --data-dir was set explicitly, so it is used even with a database
	databaseURL string // may contain a password; never print or log it
	urlFiles    urlFiles
	fsync       fsyncConfig
	dev         bool
	maxLines    int
	maxQuantity int64
	memory      byteSize
	auditRate   int
	fullIndex   bool
	access      accessConfig
	shop        shopConfig
	agents      agentsConfig
	customers   customersConfig
	checkout    checkoutConfig
	durability  durabilityConfig
	public      publicConfig
	cluster     clusterConfig
	observe     observeConfig
}

// flags declares all flags of serve on f. Each one also needs an entry in [ServeFlagGroups].
func (c *config) flags(f *pflag.FlagSet) {
	defaults := node.Defaults()
	c.memory = byteSize(defaults.Memory)
	f.StringVar(&c.bind, bindFlag, "",
		"IP address or host name for all listeners except --admin-listen; "+
			"a listener's own flag overrides it, unless that has only a port, as in :8000")
	f.BoolVar(&c.platformEnv, platformEnvFlag, false,
		"listen on the port in the variable PORT, and use DATABASE_URL as --database-url, as platforms such as Heroku set them; "+
			"needs a database, or a --data-dir on a volume")
	f.StringVar(&c.listen, listenFlag, "127.0.0.1:8080", "address of the HTTP API")
	f.StringVar(&c.adminListen, adminListenFlag, "127.0.0.1:8081",
		"address of the admin listener: /livez, /readyz, /metrics, /debug/cluster, /debug/pprof/")
	f.StringVar(&c.dataDir, dataDirFlag, defaultDataDir, dataDirUsage)
	f.StringVar(&c.databaseURL, databaseURLFlag, "", databaseURLUsage)
	c.urlFiles.flags(f)
	c.fsync.flags(f)
	f.BoolVar(&c.dev, "dev", false, "for development: let any caller open any cart and set prices, without rate limits")
	f.IntVar(&c.maxLines, "max-lines", defaults.Limits.Lines, "maximum lines per cart, 1 to 10000")
	f.Int64Var(&c.maxQuantity, "max-quantity", defaults.Limits.Quantity, "maximum units per line, 1 to 1000000")
	f.Var(&c.memory, "memory",
		"memory budget for carts, such as 512MiB; the least recently used carts are evicted; the whole process uses more; "+
			"the default is lower on a small machine or in a small container")
	f.IntVar(&c.auditRate, "audit-rate", defaults.AuditRate,
		"stored carts that the daily audit checks per second; with 0 it runs only on cartd audit")
	f.BoolVar(&c.fullIndex, "full-index", false,
		"keep no change log in PostgreSQL; "+
			"in a cluster, the nodes of all regions then index every stored cart, and scan their databases every minute")
	c.public.flags(f)
	c.access.flags(f)
	c.shop.flags(f)
	c.agents.flags(f)
	c.customers.flags(f)
	c.checkout.flags(f)
	c.durability.flags(f)
	c.cluster.flags(f)
	c.observe.flags(f)
}

// load fills in unset flags from the environment and validates the result. All its errors are usage errors.
func (c *config) load(cmd *cobra.Command, environ []string) error {
	flags := cmd.Flags()
	dirOnCommandLine := flags.Changed(dataDirFlag)

	ignored, err := applyEnvironment(flags, environ)
	if err != nil {
		return usageError{err}
	}
	if err := ignored.applyToNode(flags, environ); err != nil {
		return usageError{err}
	}

	if err := c.check(flags.Changed); err != nil {
		return usageError{err}
	}
	if err := c.checkPlatformStore(dirOnCommandLine); err != nil {
		return usageError{err}
	}
	return nil
}

// node converts the flags to a node's configuration. It is only valid after check has read the files that they name.
func (c *config) node() node.Config {
	return node.Config{
		Listen:           c.listen,
		AdminListen:      c.adminListen,
		DataDir:          c.dataDir,
		HasDataDir:       c.hasDataDir,
		DatabaseURL:      c.databaseURL,
		DatabaseURLFile:  c.urlFiles.database,
		FsyncElsewhere:   c.fsync.elsewhere,
		Limits:           rules.Limits{Lines: c.maxLines, Quantity: c.maxQuantity},
		Memory:           int64(c.memory),
		AuditRate:        c.auditRate,
		FullIndex:        c.fullIndex,
		Dev:              c.dev,
		APIKeysFile:      c.access.secret.file,
		APIKeys:          c.access.keys,
		Catalog:          c.access.catalog.source(),
		ProductsFallback: c.access.catalog.fallback,
		KeepPrices:       c.access.catalog.keepPrices,
		Shop:             c.shop.Shop,
		Agents:           c.agents.Agents,
		Customers:        c.customers.Customers,
		Checkout:         c.checkout.Checkout,
		Durability:       c.durability.level,
		DatabaseLag:      c.durability.lag,
		Public:           c.publicListener(),
		Cluster:          c.cluster.Cluster,
		Logged:           requestLogModes[c.observe.logRequests],
		OTLPEndpoint:     c.observe.otlpEndpoint,
	}
}

// check rejects settings that are out of range or contradict each other, and reads the key files. The function given
// reports whether a flag was set, on the command line or through its variable.
func (c *config) check(given func(flag string) bool) error {
	if err := c.public.check(given, c.dev); err != nil {
		return err
	}
	if err := c.cluster.check(given); err != nil {
		return err
	}
	if err := c.applyBind(given); err != nil {
		return err
	}
	if err := c.checkListeners(); err != nil {
		return err
	}
	if err := c.observe.check(); err != nil {
		return err
	}
	if err := c.access.check(); err != nil {
		return err
	}
	if err := cmp.Or(c.customers.check(), c.checkout.check(given), c.durability.check(c.cluster.Cluster, c.databaseURL)); err != nil {
		return err
	}
	if err := c.shop.check(&c.access.catalog, &c.checkout); err != nil {
		return err
	}
	if err := c.agents.check(&c.access.catalog); err != nil {
		return err
	}
	c.hasDataDir, c.checkout.LedgerURLFile = given(dataDirFlag), c.urlFiles.ledger
	switch n := c.node(); {
	case n.Customers.TakesTokens() && !n.HasCustomerKey():
		return errNoCustomerKey
	case n.Checkout.WebhookURL != "" && !n.HasLedger():
		return errNoLedger
	case n.Shop.PaymentURL != "" && !n.HasLedger():
		return errNoLedgerForPayments
	case n.Shop.PaymentURL != "" && n.Checkout.WebhookURL == "" && !c.dev:
		return errNoWebhookForPayments
	case c.dataDir == "":
		return errNoDataDir
	case c.maxLines < 1 || c.maxLines > 10_000:
		return fmt.Errorf("--max-lines is %d; it must be 1 to 10000", c.maxLines)
	case c.maxQuantity < 1 || c.maxQuantity > 1_000_000:
		return fmt.Errorf("--max-quantity is %d; it must be 1 to 1000000", c.maxQuantity)
	case c.memory < 1<<20:
		return fmt.Errorf("--memory is %s; it must be at least 1MiB", c.memory)
	case c.auditRate < 0 || c.auditRate > node.MaxAuditRate:
		return fmt.Errorf("--audit-rate is %d; it must be 0 to %d", c.auditRate, node.MaxAuditRate)
	}
	if err := c.fsync.check(given); err != nil {
		return err
	}
	if given(databaseURLFlag) {
		return checkDatabaseURL(c.databaseURL)
	}
	return nil
}

// ParseServeFlags returns the node configuration that cartd serve would use with the given arguments and environment.
func ParseServeFlags(args, environ []string) (node.Config, error) {
	var c config
	cmd := &cobra.Command{Use: "serve"}
	c.flags(cmd.Flags())
	if err := cmd.ParseFlags(args); err != nil {
		return node.Config{}, err
	}
	if err := c.load(cmd, environ); err != nil {
		return node.Config{}, err
	}
	return c.node(), nil
}

// ServeFlagGroups returns the groups in which both --help and docs/configuration.md list the flags of cartd serve. Every
// flag that is not hidden is in exactly one group.
func ServeFlagGroups() []program.FlagGroup {
	return []program.FlagGroup{
		{Title: "Getting started", Flags: []string{"listen", "data-dir", "products", "api-keys-file", "api-keys", "cors-origin", "dev"}},
		{Title: "Listeners", Flags: []string{
			"bind", "platform-env", "admin-listen", "tls-cert", "tls-key", "dev-host", "shop-page", "back-office-page",
		}},
		{Title: "Proxies and networks", Flags: []string{
			"trusted-proxy", "trusted-hops", "client-ip-header", "proxy-protocol", "idle-timeout", "allow-http",
		}},
		{Title: "Storage", Flags: []string{
			"database-url", "database-url-file", "memory", "durability", "database-lag", "database-fsync-elsewhere", "audit-rate",
			"full-index",
		}},
		{Title: "Cluster", Flags: []string{
			"cluster-key-file", "cluster-key", "join", "gossip-listen", "link-listen", "advertise-host", "zone",
			"replicas", "tolerate", "drain-time", "flush-time",
		}},
		{Title: "Regions", Flags: []string{"region", "wan-listen", "join-wan", "advertise-wan-host"}},
		{Title: "Products and prices", Flags: []string{
			"catalog-url", "quote-url", "quote-timeout", "quote-concurrency", "products-currency", "products-columns", "products-timezone",
			"products-encoding", "products-derive-sku", "products-zero-is-free", "products-stock", "products-shrink-ok", "products-fallback",
			"catalog", "keep-prices",
		}},
		{Title: "Customers", Flags: []string{
			"jwt-issuer", "jwt-audience", "jwt-audience-claim", "jwt-id-claim", "jwks", "jwt-secret-file", "jwt-secret", "jwt-provider",
			"customer-key-file", "customer-key",
		}},
		{Title: "Checkout and webhooks", Flags: []string{
			"ledger-url", "ledger-url-file", "ledger-timeout", "checkout-ttl", "separate-guest-orders", "payment-url",
			"webhook-url", "webhook-secret-file", "webhook-secret", "abandoned-after",
		}},
		{Title: "Shopping agents", Flags: []string{"ucp-url", "ucp-cart-url", "ucp-currency", "ucp-catalog", "ucp-platform"}},
		{Title: "Limits", Flags: []string{
			"max-lines", "max-quantity", "rate-limit", "rate-burst", "client-streams", "daily-carts", "daily-bytes", "daily-payments",
			"max-connections", "max-in-flight", "max-queue-delay", "max-streams",
		}},
		{Title: "Observability", Flags: []string{"log-requests", "otlp-endpoint"}},
	}
}

// addTo declares the flags of serve on cmd, and makes its help list them by group.
func (c *config) addTo(cmd *cobra.Command) {
	c.flags(cmd.Flags())
	program.GroupFlags(cmd, 0, ServeFlagGroups())
}

const (
	bindFlag        = "bind"
	listenFlag      = "listen"
	adminListenFlag = "admin-listen"
)

// listener is a flag that holds a listen address.
type listener struct {
	flag    string
	address *string
}

// listeners returns the listeners that the node will open.
func (c *config) listeners() []listener {
	all := []listener{{listenFlag, &c.listen}, {adminListenFlag, &c.adminListen}}
	if c.cluster.Keys != nil {
		all = append(all, listener{"gossip-listen", &c.cluster.GossipListen}, listener{"link-listen", &c.cluster.LinkListen})
		if c.cluster.WANListen != "" {
			all = append(all, listener{wanListenFlag, &c.cluster.WANListen})
		}
	}
	return all
}

// applyBind makes --bind the host of each listener whose flag is not set or has only a port. It skips the admin
// listener, which has no authentication.
func (c *config) applyBind(given func(flag string) bool) error {
	if !given(bindFlag) {
		return nil
	}
	bind := c.bind
	bracketed := len(bind) > 2 && bind[0] == '[' && bind[len(bind)-1] == ']'
	if bracketed {
		bind = bind[1 : len(bind)-1]
	}
	if _, err := netip.ParseAddr(bind); err != nil && !isHost(bind) {
		return fmt.Errorf("--%s is %q; it must be an IP address or host name of this machine, without a port", bindFlag, c.bind)
	}
	resolved, err := net.ResolveIPAddr("ip", bind)
	if err == nil {
		err = checkNotLoopback(bind, resolved.IP)
	}
	if err != nil {
		return fmt.Errorf("--%s: %w", bindFlag, err)
	}
	for _, l := range c.listeners() {
		host, port, err := net.SplitHostPort(*l.address)
		hasOwnHost := host != "" && given(l.flag)
		followsBind := l.flag != adminListenFlag && !hasOwnHost
		if err == nil && followsBind {
			*l.address = net.JoinHostPort(bind, port)
		}
	}
	return nil
}

// checkNotLoopback rejects a host name that unexpectedly stands for a loopback address, as a machine's own name does on
// Debian. Each node would then serve alone.
func checkNotLoopback(host string, ip net.IP) error {
	_, err := netip.ParseAddr(host)
	explicit := err == nil || strings.EqualFold(host, "localhost")
	if explicit || !ip.IsLoopback() {
		return nil
	}
	return fmt.Errorf("%s is the loopback address %s on this machine, which other machines cannot reach; use the machine's IP address",
		host, ip)
}

// checkListeners rejects invalid listen addresses, and any address that two listeners share.
func (c *config) checkListeners() error {
	all := c.listeners()
	for i, l := range all {
		address := *l.address
		if _, err := net.ResolveTCPAddr("tcp", address); err != nil || address == "" {
			return fmt.Errorf("--%s is %q; it must be an address such as 127.0.0.1:8080", l.flag, address)
		}
		for _, other := range all[:i] {
			if address == *other.address && !strings.HasSuffix(address, ":0") {
				return fmt.Errorf("--%s and --%s are both %s; each listener needs its own address", other.flag, l.flag, address)
			}
		}
	}
	return nil
}

// accessConfig holds the flags for API keys and the catalog.
type accessConfig struct {
	secret  secretConfig
	keys    *api.Keys // nil if secret is not set
	catalog catalogConfig
}

const apiKeysFlag = status.APIKeysFile

func (c *accessConfig) flags(f *pflag.FlagSet) {
	c.secret.flags(f, apiKeysFlag, "file of API key hashes, as printed by cartd apikey; reloaded on change")
	c.catalog.flags(f)
}

// check reads the API keys and validates the catalog flags. It leaves reading the catalog to the node: the
// configuration lives as long as the process, and would keep the first catalog in memory after a reload.
func (c *accessConfig) check() (err error) {
	c.keys, err = readSecret(&c.secret, keyfile.Source.APIKeys, `generate a key with "cartd apikey"`)
	if err != nil {
		return err
	}
	return c.catalog.check()
}

// observeConfig holds the flags for request logging and tracing.
type observeConfig struct {
	logRequests  string
	otlpEndpoint string
}

// requestLogModes maps the values of --log-requests to the API's logging modes.
var requestLogModes = map[string]api.Logged{"none": api.LogNothing, "errors": api.LogFailures, "all": api.LogAll}

func (c *observeConfig) flags(f *pflag.FlagSet) {
	f.StringVar(&c.logRequests, "log-requests", "errors", "which requests to log: none, errors (status 5xx, or slower than a second) or all")
	f.StringVar(&c.otlpEndpoint, "otlp-endpoint", "",
		"send traces to this OpenTelemetry collector, such as http://127.0.0.1:4318 (default: no tracing)")
}

func (c *observeConfig) check() error {
	if _, ok := requestLogModes[c.logRequests]; !ok {
		return fmt.Errorf("--log-requests is %q; it must be none, errors or all", c.logRequests)
	}
	if c.otlpEndpoint == "" {
		return nil
	}
	u, ok := parseHTTPURL(c.otlpEndpoint)
	valid := ok && u.Host != "" && u.RawQuery == "" && u.Fragment == ""
	if !valid {
		return errors.New("--otlp-endpoint must be a collector's URL such as http://127.0.0.1:4318; " +
			"put credentials in OTEL_EXPORTER_OTLP_HEADERS")
	}
	return nil
}
