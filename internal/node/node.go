package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.opentelemetry.io/otel/trace"
	"golang.org/x/sync/singleflight"

	"cartd/api"
	"cartd/api/overload"
	"cartd/cart"
	"cartd/cart/checkout/webhook"
	"cartd/cart/postgres"
	"cartd/cart/rules"
	"cartd/cart/sqlite"
	"cartd/cart/store"
	"cartd/gossip"
	"cartd/internal/node/metrics"
	"cartd/internal/node/reload"
	"cartd/internal/node/tracing"
	"cartd/internal/ops/status"
)

// Node is a running cartd node. It consists of the store, the cart service, the listeners and, in a cluster, the
// connections to other nodes.
type Node struct {
	log           *slog.Logger
	metrics       *prometheus.Registry
	tracer        trace.TracerProvider // nil if tracing is disabled
	config        Config
	store         store.Store     // database or localStore, wrapped by Hooks.Store
	database      *postgres.Store // nil on SQLite
	localStore    *sqlite.Store   // nil on PostgreSQL
	storeLocation string          // directory or database address, for logs
	service       *cart.Service
	region        *gossip.Node // nil for a standalone node
	forwards      *forwarder   // nil for a standalone node
	handedOff     bool         // shutdown left unsaved changes to peers or a spill file
	spills        spillFiles   // files with unsaved changes, written at shutdown or adopted at startup
	handovers     handovers    // only in a region with local stores

	customers customers
	pricing   pricing
	sales     sales
	payments  payments
	shedder   *overload.Shedder // nil without a maximum queue delay

	files         map[string]*reload.Watch // reloadable files, by flag name
	apiKeys       atomic.Pointer[api.Keys]
	ticketSecrets atomic.Pointer[[][]byte]
	secrets       atomic.Pointer[webhook.Secrets] // sign webhooks and requests to the shop
	catalog       atomic.Pointer[rules.Catalogue]

	serving         atomic.Bool  // the fields above are initialized
	joining         atomic.Bool  // the node is still catching up with its peers
	refused         atomic.Bool  // it is joining, and its database, cluster key or region name is rejected, or a node is too old
	wasReady        atomic.Bool  // a readiness check has passed
	loggedUnreached sync.Once    // see reportUnreached
	streams         atomic.Int64 // number of open event streams
	sharedAddress   sharedAddress
	untrustedProxy  sharedAddress
	diskProbe       singleflight.Group
	tracker         status.Tracker
	losses          metrics.Losses
	running         context.Context // canceled when Stop begins
	halt            context.CancelFunc
	aborted         context.Context // canceled if the node must stop serving at once; its cause says why
	abort           context.CancelCauseFunc

	public, admin         *http.Server
	publicAddr, adminAddr net.Addr
	serveErrs             chan error // errors that ended a listener

	stops []stopStep // run in reverse order
}

// ErrInterrupted is returned by [Start] if its context was canceled during startup. It does not indicate a failure.
var ErrInterrupted = errors.New("interrupted during startup")

// Start starts a node, which runs until [Node.Stop]. The caller must call Stop even if [Node.Wait] has returned an
// error.
func Start(ctx context.Context, c Config, log *slog.Logger) (_ *Node, err error) {
	n := &Node{log: log, config: c, serveErrs: make(chan error, 3), files: make(map[string]*reload.Watch)}
	n.metrics = metrics.NewRegistry(n.Status, &n.losses)
	n.running, n.halt = context.WithCancel(context.WithoutCancel(ctx))
	n.aborted, n.abort = context.WithCancelCause(context.Background())
	defer func() {
		if err == nil {
			return
		}
		interrupted := ctx.Err() != nil && errors.Is(err, context.Canceled)
		failure := n.Stop()
		switch {
		case !interrupted:
			err = errors.Join(err, failure)
		case failure != nil:
			err = fmt.Errorf("stopped, but not cleanly: %w", failure)
		default:
			err = ErrInterrupted
		}
	}()
	if err := n.watchCatalog(); err != nil {
		return nil, err
	}
	if err := n.serveAdmin(ctx); err != nil {
		return nil, err
	}
	if err := n.startTracing(ctx); err != nil {
		return nil, err
	}
	if err := n.openStore(ctx); err != nil {
		return nil, err
	}
	n.store = applyHook(c.Hooks.Store, n.store)
	if err := n.openLedger(ctx); err != nil {
		return nil, errors.Join(err, n.store.Close())
	}
	n.saveCatalogCopy()
	n.watchAPIKeys()
	n.watchWebhookSecrets()
	public, err := n.network().Listen(ctx, c.Listen)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("--listen: %w", err), n.store.Close())
	}
	n.publicAddr = public.Addr()
	if err := n.startService(ctx); err != nil {
		return nil, errors.Join(err, public.Close())
	}
	n.compareCustomerKey(ctx)
	n.startQuotes()
	o := api.Options{
		Service: n.service, Dev: c.Dev, Keys: n.apiKeys.Load, Ready: n.Ready, Running: n.running,
		Quotes: n.pricing.quotes, Checkouts: n.startSales(), Durability: c.Durability,
		Logger: log.With("forwarded", true), Logged: c.Logged, Tracer: n.tracer,
		Metrics: prometheus.WrapRegistererWithPrefix(metrics.PeerPrefix, n.metrics),
	}
	o.Payments = n.startPayments()
	o.Agents = n.newAgents()
	n.verifyTokens(&o)
	if err := n.startShedding(&o); err != nil {
		return nil, errors.Join(err, public.Close())
	}
	joinBegan := time.Now()
	if n.region != nil {
		if err := n.surveyCluster(ctx); err != nil {
			return nil, errors.Join(err, public.Close())
		}
		o.Refused = n.refused.Load
		n.servePeers(o)
		o.Forwarder = n.forwards
	}
	n.serveClients(public, o)
	for _, w := range n.files {
		n.background(w.Run) // registered before the drain, so reloading continues during it
	}
	n.onStop(n.config.Cluster.DrainTime+stopTimeout, n.drain)
	if n.region != nil {
		n.background(func(ctx context.Context) { n.join(ctx, joinBegan) })
		n.background(n.track)
	}
	n.warnAboutConfig()
	return n, nil
}

// network returns the network on which the node listens and dials: the real one, unless a hook replaces it.
func (n *Node) network() gossip.Network {
	if n.config.Hooks.Network != nil {
		return n.config.Hooks.Network
	}
	return gossip.Internet{}
}

// background runs f in a new goroutine. It registers a shutdown step that cancels f's context and waits for f to
// return.
func (n *Node) background(f func(context.Context)) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		f(ctx)
	}()
	n.onStop(stopTimeout, func(context.Context) error {
		cancel()
		<-done
		return nil
	})
}

// every calls f immediately, and then once per interval until ctx is done.
func every(ctx context.Context, interval time.Duration, f func()) {
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for {
		f()
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
	}
}

// Wait blocks until ctx is done, and then returns nil. If a listener or the store fails first, the ledger's file is
// deleted, or the node gives up joining, it returns that error.
func (n *Node) Wait(ctx context.Context) error {
	var storeFailure <-chan struct{}
	if n.localStore != nil { // it also writes in the background, where no request sees a failure
		storeFailure = n.localStore.Failed()
	}
	select {
	case <-ctx.Done():
		return nil
	case err := <-n.serveErrs:
		return err
	case <-n.aborted.Done():
		return context.Cause(n.aborted)
	case <-n.service.Failed():
		return storeFailed(n.service.Err())
	case <-storeFailure:
		return storeFailed(n.localStore.Err())
	}
}

// Addr returns the address of the public listener.
func (n *Node) Addr() net.Addr { return n.publicAddr }

// AdminAddr returns the address of the admin listener.
func (n *Node) AdminAddr() net.Addr { return n.adminAddr }

// StoredIn returns the data directory, or the address of the database without its password.
func (n *Node) StoredIn() string { return n.storeLocation }

// Service returns the node's cart service.
func (n *Node) Service() *cart.Service { return n.service }

// Region returns the gossip node that connects this node to its peers, or nil for a standalone node.
func (n *Node) Region() *gossip.Node { return n.region }

// traceFlushTimeout bounds how long shutdown waits for the collector to receive the remaining spans.
const traceFlushTimeout = 2 * time.Second

// startTracing exports spans to the configured collector until the node stops. It does nothing if there is no OTLP
// endpoint.
func (n *Node) startTracing(ctx context.Context) error {
	if n.config.OTLPEndpoint == "" {
		return nil
	}
	tracer, stop, err := tracing.Start(ctx, n.config.OTLPEndpoint, n.adminAddr.String(), n.log)
	if err != nil {
		return fmt.Errorf("--otlp-endpoint: %w", err)
	}
	n.tracer = tracer
	n.onStop(traceFlushTimeout, stop)
	return nil
}
