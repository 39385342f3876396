package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"
	"go.opentelemetry.io/otel/trace"

	"cartd/api"
	"cartd/cart"
	"cartd/cart/postgres"
	"cartd/gossip"
)

// node is one running cartd: the store, the service on it, in a cluster the connection with the other nodes,
// and the listeners in front.
type node struct {
	log      *slog.Logger
	metrics  *prometheus.Registry
	tracer   trace.TracerProvider // nil where nothing is traced
	config   config
	store    cart.Store
	storedIn string // where, for logs
	service  *cart.Service
	region   *gossip.Node // nil where the node is alone
	forwards *forwarder   // nil there, too
	left     bool         // in a stop: the database lacks what other nodes hold, or a file
	unsaved  unsavedFiles // what the store lacks, while the node stops

	files         map[string]*fileWatch // that are read again when they change, by their flags
	apiKeys       atomic.Pointer[api.Keys]
	ticketSecrets atomic.Pointer[[][]byte]
	catalogue     atomic.Pointer[cart.Catalogue]

	serving atomic.Bool  // all of the above is there
	joining atomic.Bool  // it is not known yet what this node lacks
	streams atomic.Int64 // of events, that clients have open
	spells  spells
	running context.Context // until stop
	halt    context.CancelFunc

	public, admin         *http.Server
	publicAddr, adminAddr net.Addr
	served                chan error // what made a listener end

	stops []stopping // run last to first
}

// errInterrupted is what a start ends with that somebody did not wait for: nothing has failed.
var errInterrupted = errors.New("told to stop while it started")

// startNode starts a node. It runs until stop, and needs to be stopped when wait returns.
func startNode(ctx context.Context, c config, log *slog.Logger) (n *node, err error) {
	n = &node{log: log, config: c, served: make(chan error, 3), files: make(map[string]*fileWatch)}
	n.metrics = newRegistry(n.status)
	n.running, n.halt = context.WithCancel(context.WithoutCancel(ctx))
	defer func() {
		if err == nil {
			return
		}
		interrupted := ctx.Err() != nil && errors.Is(err, context.Canceled)
		switch failure := n.stop(); {
		case !interrupted:
			err = errors.Join(err, failure)
		case failure != nil:
			err = uncleanly(failure)
		default:
			err = errInterrupted
		}
	}()
	if err := n.watchCatalogue(); err != nil {
		return n, err
	}
	if err := n.serveOperators(ctx); err != nil {
		return n, err
	}
	if err := n.startTracing(ctx); err != nil {
		return n, err
	}
	if err := n.openStore(ctx); err != nil {
		return n, err
	}
	n.store = through(c.seams.store, n.store)
	n.watchAccess()
	public, err := n.network().Listen(ctx, c.listen)
	if err != nil {
		return n, errors.Join(fmt.Errorf("--listen: %w", err), n.store.Close())
	}
	n.publicAddr = public.Addr()
	if err := n.startService(ctx); err != nil {
		return n, errors.Join(err, public.Close())
	}
	o := api.Options{
		Service: n.service, Dev: c.dev, Keys: n.apiKeys.Load, Ready: n.isReady, Running: n.running,
		Logger: log.With("forwarded", true), Logged: logged[c.observe.logRequests], Tracer: n.tracer,
		Metrics: prometheus.WrapRegistererWithPrefix(peerMetrics, n.metrics),
	}
	if n.region != nil {
		n.forwards = newForwarder(n.region, c.dev, log)
		relayed := o
		relayed.Relayed = fromDev
		// Until after the public listener, and with headers that have grown on the way.
		n.serve(n.region.Requests(), &http.Server{
			Handler: n.forwards.answer(n.closing(api.New(relayed))), ConnContext: withPeer,
			MaxHeaderBytes: 2 * maxHeaderBytes, Protocols: peerProtocols(),
		})
		n.onStop(stopTimeout, n.forwards.close)
		o.Forwarder = n.forwards
	}
	n.serveClients(public, o)
	for _, w := range n.files {
		n.background(w.run) // until after the drain
	}
	if n.region != nil {
		n.onStop(n.config.cluster.drainTime+stopTimeout, n.drain)
		n.background(n.join)
		n.background(n.look)
	}
	n.warn()
	return n, nil
}

// startService starts the service on the store and, in a cluster, what connects it with the other nodes.
// Each of these two needs the other: the carts are filled in before the region calls them.
func (n *node) startService(ctx context.Context) error {
	c := n.config
	limits := cart.Limits{Lines: c.maxLines, Quantity: c.maxQuantity}
	o := cart.Options{Store: n.store, Limits: limits, Catalogue: n.catalogue.Load, Memory: int64(c.memory), Logger: n.log}
	keys, err := n.ticketKeys()
	if err != nil {
		return errors.Join(err, n.store.Close())
	}
	n.ticketSecrets.Store(new(keys.TicketSecrets()))
	o.TicketSecrets = func() [][]byte { return *n.ticketSecrets.Load() }
	var carts struct{ gossip.Carts }
	if c.cluster.keys != nil {
		region, err := gossip.New(n.gossipOptions(&carts))
		if err != nil {
			return errors.Join(err, n.store.Close())
		}
		o.Replicator = through(c.seams.replicator, cart.Replicator(region.Core()))
		o.Placed, o.Tolerate, o.Shared = true, c.cluster.tolerate, c.databaseURL != ""
		o.Wire = region.Wire
		n.region = region
		if c.cluster.keyFile != "" {
			n.files[keyFileFlag] = newKeyWatch(c.cluster.keyFile, *c.cluster.keys, n.setKeys, n.log)
		}
		n.joining.Store(true)
	}
	o.Scheduler = c.seams.scheduler
	n.service = cart.New(o)
	n.onStop(stopTimeout, n.closeService)
	if db, ok := n.store.(*postgres.Store); ok {
		n.background(func(ctx context.Context) { n.watchDatabase(ctx, db, &c) })
	}
	if n.region == nil {
		return nil
	}
	carts.Carts = through(c.seams.carts, gossip.Carts(n.service))
	if err := n.region.Start(ctx); err != nil {
		var l *gossip.ListenError
		if errors.As(err, &l) {
			return fmt.Errorf("--%s-listen: %w", l.Port, l.Err)
		}
		return err
	}
	n.onStop(stopTimeout, n.region.Stop)
	if db, ok := n.store.(timekeeper); ok {
		n.background(func(ctx context.Context) { witness(ctx, db, n.region.Core()) })
	}
	left := n.takeUpUnsaved()
	n.background(func(ctx context.Context) { n.settleUnsaved(ctx, left) })
	n.onStop(c.cluster.flushTime+stopTimeout, n.flush)
	return nil
}

// setKeys puts other cluster keys to use.
func (n *node) setKeys(keys gossip.Keyring) error {
	if err := n.region.SetKeys(keys); err != nil {
		return err
	}
	n.ticketSecrets.Store(new(keys.TicketSecrets()))
	return nil
}

func (n *node) gossipOptions(carts gossip.Carts) gossip.Options {
	c := n.config.cluster
	return gossip.Options{
		Member:        gossip.Member{Region: c.region, Zone: c.zone, APIAddr: n.apiAddr()},
		Keys:          *c.keys,
		GossipListen:  c.gossipListen,
		LinkListen:    c.linkListen,
		AdvertiseHost: c.advertiseHost,
		Join:          c.join,
		WANListen:     c.wanListen,
		JoinWAN:       c.joinWAN,
		AdvertiseWAN:  c.advertiseWAN,
		Replicas:      c.replicas,
		Tolerate:      c.tolerate,
		Carts:         carts,
		Network:       n.network(),
		Logger:        n.log,
	}
}

// network returns what the node does its I/O through.
func (n *node) network() gossip.Network {
	if n.config.seams.network != nil {
		return n.config.seams.network
	}
	return gossip.Internet{}
}

// apiAddr returns where other nodes find the HTTP API, or nothing where that is not known.
func (n *node) apiAddr() string {
	host, port, err := net.SplitHostPort(n.publicAddr.String())
	if err != nil {
		return ""
	}
	switch ip := net.ParseIP(host); {
	case n.config.cluster.advertiseHost != "" && !ip.IsLoopback():
		host = n.config.cluster.advertiseHost
	case ip.IsUnspecified():
		return ""
	}
	if n.config.public.certificate != nil {
		return "https://" + net.JoinHostPort(host, port)
	}
	return net.JoinHostPort(host, port)
}

// background runs f beside the rest until stop.
func (n *node) background(f func(context.Context)) {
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

// wait returns when ctx is done, with nil, or when the node cannot go on, with the reason.
func (n *node) wait(ctx context.Context) error {
	var behind <-chan struct{}
	f, ok := n.store.(failing)
	if ok {
		behind = f.Failed()
	}
	select {
	case <-ctx.Done():
		return nil
	case err := <-n.served:
		return err
	case <-n.service.Failed():
		return storeFailed(n.service.Err())
	case <-behind:
		return storeFailed(f.Err())
	}
}
