package node

import (
	"net"
	"net/http"
	"net/netip"
	"slices"
	"time"

	"cartd/api"
	"cartd/api/overload"
	"cartd/cart"
	"cartd/cart/checkout"
	"cartd/cart/checkout/webhook"
	"cartd/cart/quote"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/gossip"
	"cartd/gossip/replication"
	"cartd/internal/base/loopback"
	"cartd/internal/jwtauth"
	"cartd/internal/node/reload"
)

// Config configures a node. Start from [Defaults]. The caller must validate the values, because [Start] does not.
type Config struct {
	Listen      string // address of the public API
	AdminListen string // address of the admin listener

	DataDir         string
	HasDataDir      bool   // DataDir was set explicitly, so it is used even with a database
	DatabaseURL     string // may contain a password; never print or log it
	DatabaseURLFile string // file that DatabaseURL was read from, if any
	FsyncElsewhere  bool   // accept a PostgreSQL server that runs with fsync=off

	Durability  store.Durability // for requests without a Cart-Durability header
	DatabaseLag time.Duration    // how long after a commit a PostgreSQL failover may still lose it
	FullIndex   bool             // keep no change log, and scan all stored carts instead
	AuditRate   int              // carts a second; 0 turns the periodic audit off

	Limits rules.Limits
	Memory int64 // budget for carts, in bytes

	Dev              bool // trust callers without an API key
	APIKeysFile      string
	APIKeys          *api.Keys // initial contents of APIKeysFile; nil if there are no API keys
	Catalog          reload.CatalogSource
	ProductsFallback bool // start with the last accepted products if the file cannot be loaded

	KeepPrices bool // checkouts take only sales limits from the catalog

	Shop      Shop
	Agents    Agents
	Customers Customers
	Checkout  Checkout
	Public    Public
	Cluster   Cluster

	Logged       api.Logged // which requests to log
	OTLPEndpoint string     // empty disables tracing

	Hooks Hooks
}

// MaxAuditRate is the highest rate of the audit, in carts a second.
const MaxAuditRate = 1_000_000

// Shop configures the endpoints of the shop's back end. Requests to them are signed with the webhook secrets.
type Shop struct {
	CatalogURL string        // replaces Config.Catalog; may contain a secret, so never log it
	QuoteURL   string        // may contain a secret, so never log it
	Timeout    time.Duration // for each request to those two

	QuoteConcurrency int // the limit on display quotes in flight; it adapts if zero

	PaymentURL string         // may contain a secret, so never log it
	AllowHTTP  loopback.Hosts // whose payment pages need no TLS

	Sample *SampleShop // nil in production
}

// SampleShop marks the endpoints as those of the built-in shop of --dev and the demo.
type SampleShop struct {
	Sells   func(sku string) bool // other SKUs behave as if there were no endpoints
	Secrets webhook.Secrets       // used instead of the webhook secrets

	// PaymentURL and Bank are the payment endpoint and the pages of the test bank. Both are unset without that bank.
	PaymentURL string
	Bank       http.Handler
}

// Customers configures how a node authenticates customers and derives their cart ids.
type Customers struct {
	Key *rules.CustomerKey // if nil, a standalone node creates its own key

	Providers []TokenProvider // whose JWTs identify customers
}

// TokenProvider is an identity provider, and the files from which its keys were read.
type TokenProvider struct {
	jwtauth.Provider
	Files []reload.TokenKeySource
}

// TakesTokens reports whether the node accepts customers' JWTs.
func (c Customers) TakesTokens() bool { return len(c.Providers) > 0 }

// Verifier returns a new verifier for the tokens of c.Providers.
func (c Customers) Verifier() *jwtauth.Verifier {
	var providers []jwtauth.Provider
	for _, p := range c.Providers {
		providers = append(providers, p.Provider)
	}
	return jwtauth.New(providers...)
}

// Checkout configures the ledger, checkouts and webhooks.
type Checkout struct {
	LedgerURL     string        // may contain a password; never log it. If empty, see [Config.HasLedger]
	LedgerURLFile string        // file that LedgerURL was read from, if any
	TTL           time.Duration // how long a checkout stays open
	LedgerTimeout time.Duration // for each call to the ledger

	SeparateGuestOrders bool // keep a guest's orders from the customer who logs in next

	WebhookURL        string // empty disables webhooks
	WebhookSecrets    webhook.Secrets
	WebhookSecretFile string        // file that WebhookSecrets were read from, if any
	AbandonedAfter    time.Duration // time without a write until a cart is reported as abandoned; 0 disables
}

// Public configures TLS and the limits that protect the public listener from untrusted clients.
type Public struct {
	Guard          api.Guard
	Certificate    *reload.Certificate // nil disables TLS
	MaxConnections int
	MaxQueueDelay  time.Duration  // how long reads and writes may wait under sustained overload; 0 disables
	DevHosts       loopback.Hosts // host names besides localhost that loopback listeners accept
	ProxyProtocol  bool           // Guard.Proxies may send a PROXY protocol header
	IdleTimeout    time.Duration  // how long a client connection stays open between requests
	NoShopPage     bool           // respond to / with 404, instead of the fictional shop
	BackOfficePage bool           // serve /back-office; Dev implies it
}

// Cluster configures a node's membership in a region, and replication between regions.
type Cluster struct {
	Keys          *gossip.Keyring // nil for a standalone node
	KeyFile       string          // file that Keys were read from, if any
	Region        string
	Zone          string
	Join          []string
	GossipListen  string
	LinkListen    string
	WANListen     string // empty disables cross-region replication
	JoinWAN       []string
	AdvertiseHost string
	AdvertiseWAN  string        // host advertised to remote regions
	Replicas      int           // number of owners of each cart
	Tolerate      int           // number of nodes that may fail at once
	DrainTime     time.Duration // how long a stopping node keeps serving
	FlushTime     time.Duration // how long it then waits for the database or peers to get its unsaved writes
}

// Defaults returns a Config with the default limits and timeouts. It has no listen addresses, no store and no
// per-address rate limits.
func Defaults() Config {
	return Config{
		Limits: rules.Limits{Lines: 1000, Quantity: rules.DefaultLimits.Quantity},
		Memory: 1 << 30,
		Public: Public{
			// With 4,096 requests in flight, a node that serves 10,000 per second survives a disk stall of 0.4 s.
			Guard:          api.Guard{InFlight: 4096, Streams: 10_000},
			MaxConnections: 15_000,
			MaxQueueDelay:  overload.MaxDelay, // the value that refuses the fewest requests
			IdleTimeout:    idleTimeout,
		},
		Cluster: Cluster{Region: "local", Replicas: 3, Tolerate: 1, DrainTime: 2 * time.Second, FlushTime: time.Minute},
		Logged:  api.LogFailures,

		DatabaseLag: time.Minute,
		AuditRate:   cart.DefaultAuditRate,
		Shop:        Shop{Timeout: quote.DefaultTimeout},
		Checkout:    Checkout{TTL: time.Hour, LedgerTimeout: time.Second, AbandonedAfter: 24 * time.Hour, SeparateGuestOrders: true},
	}
}

// ConfigError wraps a startup error that is caused by a setting, such as an invalid products file, and not by the
// machine.
type ConfigError struct{ error }

func (e ConfigError) Unwrap() error { return e.error }

// LongestStop returns how long a supervisor should wait for a stopping node before killing it.
func (c Cluster) LongestStop() time.Duration {
	return c.DrainTime + c.FlushTime + 50*time.Second
}

// usesDataDir reports whether the node keeps files in DataDir. With a database, it does so only if DataDir was set
// explicitly.
func (c *Config) usesDataDir() bool { return c.DatabaseURL == "" || c.HasDataDir }

// HasCustomerKey reports whether the node will have a customer key: either a configured one, or one that a standalone
// node keeps in its data directory or its database.
func (c *Config) HasCustomerKey() bool { return c.Customers.Key != nil || c.Cluster.Keys == nil }

// Hooks lets the demo and tests replace a node's network and scheduler, and wrap its parts. Each field may be nil.
type Hooks struct {
	Network    gossip.Network
	Store      func(store.Store) store.Store
	Replicator func(*replication.Core) cart.Replicator
	Carts      func(replication.Carts) replication.Carts
	Scheduler  cart.Scheduler
	Ledger     checkout.Ledger // replaces the configured ledger; the node neither closes it nor sends its webhooks
}

// applyHook returns f(v), or v if f is nil.
func applyHook[T any](f func(T) T, v T) T {
	if f == nil {
		return v
	}
	return f(v)
}

const (
	// adviseDatabase names both forms, because the flag --data-dir contradicts the variable.
	adviseDatabase = "use CARTD_DATABASE_URL, or --database-url if --data-dir is on the command line"
	adviseDataDir  = "set CARTD_DATA_DIR"
)

// warnAboutConfig logs settings that are valid but risky, or probably unintended.
func (n *Node) warnAboutConfig() {
	c := n.config
	if c.Dev {
		n.log.Warn("--dev: any caller can open any cart and set prices, without rate limits; do not expose this node")
	}
	if !c.Dev && slices.ContainsFunc(c.Customers.Providers, func(p TokenProvider) bool { return p.Secret != nil }) {
		n.log.Warn("--jwt-secret-file: anyone who can read it can impersonate any customer; " +
			"prefer public keys if your identity provider has them")
	}
	if c.KeepPrices && c.Shop.CatalogURL != "" {
		n.log.Warn("--keep-prices: " +
			"quotes and checkouts take no prices from --catalog-url, so a line that was added while the shop was down stays without a price")
	}
	if n.region == nil {
		return
	}
	if c.DatabaseURL == "" {
		n.log.Warn("this node stores carts in a local file, which can be lost with it, so writes fail unless enough peers hold them; "+
			"to give the region a shared store, "+adviseDatabase,
			"needed", c.Cluster.Tolerate)
	}
	if !n.hasCheckout() {
		n.log.Info("checkout is disabled because these nodes do not share a database; set --ledger-url to enable it")
	}
	self := n.region.Status().Self
	a, err := netip.ParseAddrPort(self.LinkAddr)
	onLoopback := err == nil && a.Addr().IsLoopback()
	if onLoopback && joinsOtherMachines(slices.Concat(c.Cluster.Join, c.Cluster.JoinWAN)) {
		n.log.Warn("nodes on other machines cannot reach this node because it listens on a loopback address; "+
			"check --bind, --gossip-listen, --link-listen, --wan-listen and --advertise-host",
			"gossip", self.GossipAddr, "link", self.LinkAddr)
	}
}

// joinsOtherMachines reports whether any address in join is neither localhost nor a loopback IP address.
func joinsOtherMachines(join []string) bool {
	return slices.ContainsFunc(join, func(address string) bool {
		host, _, _ := net.SplitHostPort(address)
		ip, err := netip.ParseAddr(host)
		isLoopback := err == nil && ip.IsLoopback()
		return host != "localhost" && !isLoopback
	})
}
