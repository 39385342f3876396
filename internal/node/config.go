package node

import (
	"time"

	"cartd/api"
	"cartd/cart"
	"cartd/cart/rules"
	"cartd/gossip"
	"cartd/internal/base/loopback"
	"cartd/internal/jwtauth"
	"cartd/internal/node/reload"
	"cartd/internal/webhook"
)

// Config is the settings of a node. Begin with [Defaults]; that they are in range is for the caller to check.
type Config struct {
	Listen      string // for clients
	AdminListen string // for operators

	DataDir        string
	HasDataDir     bool   // it was chosen, and may be used beside a database
	DatabaseURL    string // holds a password: never to be shown
	FsyncElsewhere bool   // a database server that runs with fsync=off is taken

	Durability  cart.Durability // of requests that name none
	DatabaseLag time.Duration   // for which what PostgreSQL has committed may be lost in a failover

	Limits cart.Limits
	Memory int64 // for carts, in bytes

	Dev         bool // callers are trusted without an API key
	APIKeysFile string
	APIKeys     *api.Keys // as read from that file; nil: nobody has one
	Catalog     reload.CatalogSource

	KeepPrices    bool // checkouts do not consult the catalog
	LegacyPricing bool // the price rules of the first release apply

	Customers Customers
	Checkout  Checkout
	Public    Public
	Cluster   Cluster

	Logged       api.Logged // which requests
	OTLPEndpoint string     // empty: nothing is traced

	Hooks Hooks
}

// Customers is how those who log in, and their carts, are known.
type Customers struct {
	Key *rules.CustomerKey // nil: a node that is alone makes its own

	Tokens   jwtauth.Options
	KeysFrom reload.TokenKeySource // that their keys were read from, if any
	KeysURL  string                // that they are fetched from instead
}

// TakesTokens reports whether there are keys for them, or will be.
func (c Customers) TakesTokens() bool { return c.Tokens.Keys != nil || c.KeysURL != "" }

// Checkout is where sales are decided, and who is told of them.
type Checkout struct {
	LedgerURL     string        // holds a password: never to be shown. Empty: see [Config.HasLedger]
	TTL           time.Duration // of an open checkout
	LedgerTimeout time.Duration // for each call to the ledger

	WebhookURL        string // empty: nobody is told
	WebhookSecrets    webhook.Secrets
	WebhookSecretFile string        // that they were read from, if any
	AbandonedAfter    time.Duration // 0: never
}

// Public is what stands between the HTTP API and callers from anywhere.
type Public struct {
	Guard          api.Guard
	Certificate    *reload.Certificate // nil: no TLS
	MaxConnections int
	DevHosts       loopback.Hosts // that listeners on the loopback answer, beside localhost
}

// Cluster is what a node needs to be one of a region.
type Cluster struct {
	Keys          *gossip.Keyring // nil: the node is alone
	KeyFile       string          // that they were read from, if any
	Region        string
	Zone          string
	Join          []string
	GossipListen  string
	LinkListen    string
	WANListen     string // empty: the region keeps to itself
	JoinWAN       []string
	AdvertiseHost string
	AdvertiseWAN  string        // host
	Replicas      int           // owners of a cart
	Tolerate      int           // nodes that may fail at once
	DrainTime     time.Duration // for which a node that stops goes on serving
	FlushTime     time.Duration // for which it then waits for the database, or for other nodes
}

// Defaults returns the default limits and times. Where to listen and to keep carts is left open, and no address is limited.
func Defaults() Config {
	return Config{
		Limits: cart.Limits{Lines: 1000, Quantity: cart.DefaultLimits.Quantity},
		Memory: 1 << 30,
		// With 4096 at once a node that answers 10,000 a second rides out 0.4 s in which its disk does not.
		Public:  Public{Guard: api.Guard{InFlight: 4096, Streams: 10_000}, MaxConnections: 15_000},
		Cluster: Cluster{Region: "local", Replicas: 3, Tolerate: 1, DrainTime: 2 * time.Second, FlushTime: time.Minute},
		Logged:  api.LogFailures,

		DatabaseLag: time.Minute,
		Checkout:    Checkout{TTL: time.Hour, LedgerTimeout: time.Second, AbandonedAfter: 24 * time.Hour},
	}
}

// ConfigError is a start that failed for what a setting names, and not for the machine.
type ConfigError struct{ error }

func (e ConfigError) Unwrap() error { return e.error }

// LongestStop returns how long whoever stops a node should wait before killing it.
func (c Cluster) LongestStop() time.Duration {
	return c.DrainTime + c.FlushTime + 50*time.Second
}

// usesDataDir reports whether a node keeps anything there: beside a database, only where it was given one.
func (c *Config) usesDataDir() bool { return c.DatabaseURL == "" || c.HasDataDir }

// HasCustomerKey reports whether a node is given one, or can keep one of its own.
func (c *Config) HasCustomerKey() bool {
	return c.Customers.Key != nil || c.Cluster.Keys == nil && c.usesDataDir()
}
