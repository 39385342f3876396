package cli

import (
	"cmp"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"cartd/cart/rules"
	"cartd/internal/node"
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
		"listen on the port in the variable PORT, and use DATABASE_URL as --database-url, as platforms such as Heroku set them")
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
		"memory budget for carts, such as 512MiB; the least recently used carts are evicted; the whole process uses more")
	f.IntVar(&c.auditRate, "audit-rate", defaults.AuditRate,
		"stored carts that the daily audit checks per second; with 0 it runs only on cartd audit")
	f.BoolVar(&c.fullIndex, "full-index", false,
		"keep no change log in PostgreSQL; "+
			"in a cluster, the nodes of all regions then index every stored cart, and scan their databases every minute")
	c.public.flags(f)
	c.access.flags(f)
	c.shop.flags(f)
	c.customers.flags(f)
	c.checkout.flags(f)
	c.durability.flags(f)
	c.cluster.flags(f)
	c.observe.flags(f)
}

// load fills in unset flags from the environment and validates the result. All its errors are usage errors.
func (c *config) load(cmd *cobra.Command, environ []string) error {
	if err := fromEnvironment(cmd, environ); err != nil {
		return usageError{err}
	}
	if err := c.check(cmd.Flags().Changed); err != nil {
		return usageError{err}
	}
	return nil
}

// node converts the flags to a node's configuration. It is only valid after check has read the files that they name.
func (c *config) node() node.Config {
	return node.Config{
		Listen:          c.listen,
		AdminListen:     c.adminListen,
		DataDir:         c.dataDir,
		HasDataDir:      c.hasDataDir,
		DatabaseURL:     c.databaseURL,
		DatabaseURLFile: c.urlFiles.database,
		FsyncElsewhere:  c.fsync.elsewhere,
		Limits:          rules.Limits{Lines: c.maxLines, Quantity: c.maxQuantity},
		Memory:          int64(c.memory),
		AuditRate:       c.auditRate,
		FullIndex:       c.fullIndex,
		Dev:             c.dev,
		APIKeysFile:     c.access.secret.file,
		APIKeys:         c.access.keys,
		Catalog:         c.access.catalog.source(),
		KeepPrices:      c.access.catalog.keepPrices,
		LegacyPricing:   c.access.catalog.legacyPricing,
		Shop:            c.shop.Shop,
		Customers:       c.customers.Customers,
		Checkout:        c.checkout.Checkout,
		Durability:      c.durability.level,
		DatabaseLag:     c.durability.lag,
		Public:          c.publicListener(),
		Cluster:         c.cluster.Cluster,
		Logged:          requestLogModes[c.observe.logRequests],
		OTLPEndpoint:    c.observe.otlpEndpoint,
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
	if err := cmp.Or(c.customers.check(), c.checkout.check(given), c.durability.check(c.cluster.Cluster)); err != nil {
		return err
	}
	if err := c.shop.check(&c.access.catalog, &c.checkout); err != nil {
		return err
	}
	c.hasDataDir, c.checkout.LedgerURLFile = given(dataDirFlag), c.urlFiles.ledger
	switch n := c.node(); {
	case n.Customers.TakesTokens() && !n.HasCustomerKey():
		return errNoCustomerKey
	case n.Checkout.WebhookURL != "" && !n.HasLedger():
		return errNoLedger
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
