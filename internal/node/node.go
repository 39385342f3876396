package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.opentelemetry.io/otel/trace"

	"cartd/api"
	"cartd/cart"
	"cartd/gossip"
	"cartd/internal/node/metrics"
	"cartd/internal/node/reload"
	"cartd/internal/ops/status"
)

// Node is one running cartd: the store, the service on it, in a cluster the connection with the other nodes,
// and the listeners in front.
type Node struct {
	log           *slog.Logger
	metrics       *prometheus.Registry
	tracer        trace.TracerProvider // nil where nothing is traced
	config        Config
	store         cart.Store
	storeLocation string // where, for logs
	service       *cart.Service
	region        *gossip.Node // nil where the node is alone
	forwards      *forwarder   // nil there, too
	handedOff     bool         // in a stop: the database lacks what other nodes hold, or a file
	spills        spillFiles   // what the store lacks, while the node stops

	customers customers
	sales     sales

	files         map[string]*reload.Watch // that are read again when they change, by their flags
	apiKeys       atomic.Pointer[api.Keys]
	ticketSecrets atomic.Pointer[[][]byte]
	catalog       atomic.Pointer[cart.Catalogue]

	serving atomic.Bool  // all of the above is there
	joining atomic.Bool  // it is not known yet what this node lacks
	streams atomic.Int64 // of events, that clients have open
	tracker status.Tracker
	running context.Context // until stop
	halt    context.CancelFunc

	public, admin         *http.Server
	publicAddr, adminAddr net.Addr
	serveErrs             chan error // what made a listener end

	stops []stopStep // run last to first
}

// ErrInterrupted is what a start ends with that somebody did not wait for: nothing has failed.
var ErrInterrupted = errors.New("interrupted during startup")

// Start starts a node. It runs until [Node.Stop], which is needed also when [Node.Wait] has returned an error.
func Start(ctx context.Context, c Config, log *slog.Logger) (_ *Node, err error) {
	n := &Node{log: log, config: c, serveErrs: make(chan error, 3), files: make(map[string]*reload.Watch)}
	n.metrics = metrics.NewRegistry(n.Status)
	n.running, n.halt = context.WithCancel(context.WithoutCancel(ctx))
	defer func() {
		if err == nil {
			return
		}
		interrupted := ctx.Err() != nil && errors.Is(err, context.Canceled)
		switch failure := n.Stop(); {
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
	n.watchAPIKeys()
	public, err := n.network().Listen(ctx, c.Listen)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("--listen: %w", err), n.store.Close())
	}
	n.publicAddr = public.Addr()
	if err := n.startService(ctx); err != nil {
		return nil, errors.Join(err, public.Close())
	}
	n.compareCustomerKey(ctx)
	o := api.Options{
		Service: n.service, Dev: c.Dev, Keys: n.apiKeys.Load, Ready: n.Ready, Running: n.running,
		Checkouts: n.startSales(), Durability: c.Durability,
		Logger: log.With("forwarded", true), Logged: c.Logged, Tracer: n.tracer,
		Metrics: prometheus.WrapRegistererWithPrefix(metrics.PeerPrefix, n.metrics),
	}
	n.verifyTokens(&o)
	if n.region != nil {
		n.forwards = newForwarder(n.region, c.Dev, log)
		relayed := o
		relayed.Relayed = fromDev
		// Until after the public listener, and with headers that have grown on the way.
		n.serve(n.region.Requests(), &http.Server{
			Handler: n.forwards.peerHandler(n.withConnectionClose(api.New(relayed))), ConnContext: withPeer,
			MaxHeaderBytes: 2 * maxHeaderBytes, Protocols: peerProtocols(),
		})
		n.onStop(stopTimeout, n.forwards.close)
		o.Forwarder = n.forwards
	}
	n.serveClients(public, o)
	for _, w := range n.files {
		n.background(w.Run) // until after the drain
	}
	if n.region != nil {
		n.onStop(n.config.Cluster.DrainTime+stopTimeout, n.drain)
		n.background(n.join)
		n.background(n.track)
	}
	n.warnAboutConfig()
	return n, nil
}

// network returns what the node does its I/O through.
func (n *Node) network() gossip.Network {
	if n.config.Hooks.Network != nil {
		return n.config.Hooks.Network
	}
	return gossip.Internet{}
}

// background runs f beside the rest until stop.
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

// every calls f at once, and then at an interval until ctx is done.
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

// Wait returns when ctx is done, with nil, or when the node cannot go on, with the reason.
func (n *Node) Wait(ctx context.Context) error {
	var storeFailure <-chan struct{}
	f, ok := n.store.(backgroundWriter)
	if ok {
		storeFailure = f.Failed()
	}
	select {
	case <-ctx.Done():
		return nil
	case err := <-n.serveErrs:
		return err
	case <-n.service.Failed():
		return storeFailed(n.service.Err())
	case <-storeFailure:
		return storeFailed(f.Err())
	}
}

// Addr returns where the node listens for clients.
func (n *Node) Addr() net.Addr { return n.publicAddr }

// AdminAddr returns where it listens for operators.
func (n *Node) AdminAddr() net.Addr { return n.adminAddr }

// StoredIn returns the data directory, or the address of the database without its password.
func (n *Node) StoredIn() string { return n.storeLocation }

// Service returns the carts of the node.
func (n *Node) Service() *cart.Service { return n.service }

// Region returns what connects the node with others, or nil where it is alone.
func (n *Node) Region() *gossip.Node { return n.region }
