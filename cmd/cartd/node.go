package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/exaring/otelpgx"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"go.opentelemetry.io/otel/trace"

	"cartd/api"
	"cartd/cart"
	"cartd/cart/postgres"
	"cartd/cart/sqlite"
	"cartd/gossip"
	"cartd/web"
)

// Bounds on connections. Slow clients lose theirs.
const (
	readHeaderTimeout = 5 * time.Second
	readTimeout       = 10 * time.Second // headers and the 64 KiB of a body
	writeTimeout      = 30 * time.Second // since the headers were read: a body that is too slow gets its answer
	idleTimeout       = 2 * time.Minute
	maxHeaderBytes    = 32 << 10
	// stopTimeout bounds how long a stop waits for requests in flight, and then for the store.
	stopTimeout = 15 * time.Second
	flushWarn   = 5 * time.Second // when it says that it waits for --flush-time
	leftTimeout = time.Second     // for the rest, after that
	// joinTimeout bounds how long a node is not ready because it may lack what other nodes have. While the database
	// cannot be read it bounds only how long it waits for those that it has no link with.
	joinTimeout = 10 * time.Second
	meetTimeout = 2 * time.Second // of that, because it has not met any
	// meetAbroadTimeout is longer: the first node of a region waits for others before it reaches other regions.
	meetAbroadTimeout = 5 * time.Second
	joinTick          = 20 * time.Millisecond
	// witnessEvery is how often the database is asked for the time, and witnessTimeout how old the answer is at most.
	witnessEvery   = 5 * time.Second
	witnessTimeout = 2 * time.Second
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

	files     map[string]*fileWatch // that are read again when they change, by their flags
	apiKeys   atomic.Pointer[api.Keys]
	catalogue atomic.Pointer[cart.Catalogue]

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

// stopping is a step of a stop, and how long it may take.
type stopping struct {
	most time.Duration
	do   func(context.Context) error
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
	admin, err := n.network().Listen(ctx, c.adminListen)
	if err != nil {
		return n, fmt.Errorf("--admin-listen: %w", err)
	}
	asked, end := context.WithCancel(context.Background())
	n.admin = &http.Server{
		Handler: n.adminHandler(), MaxHeaderBytes: maxHeaderBytes,
		BaseContext: func(net.Listener) context.Context { return asked },
	}
	n.admin.RegisterOnShutdown(end) // no stop waits for a profile
	n.serve(admin, n.admin)
	n.adminAddr = admin.Addr()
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
		n.forwards = newForwarder(n.region)
		// Until after the public listener, and with headers that have grown on the way.
		n.serve(n.region.Requests(), &http.Server{
			Handler: n.forwards.answer(n.closing(api.New(o))), MaxHeaderBytes: 2 * maxHeaderBytes, Protocols: peerProtocols(),
		})
		n.onStop(stopTimeout, n.forwards.close)
		o.Forwarder = n.forwards
	}
	o.Guard, o.Streams, o.Logger = c.guard(), &n.streams, log
	o.Metrics = prometheus.WrapRegistererWithPrefix(httpMetrics, n.metrics)
	if c.public.certificate != nil {
		n.files[tlsCertFlag] = c.public.certificate.watch(log)
		n.metrics.MustRegister(c.public.certificate)
	}
	n.serving.Store(true)
	page := web.Handler(web.Options{Prices: c.dev}, api.New(o))
	n.public = &http.Server{Handler: n.closing(c.secured(page)), MaxHeaderBytes: maxHeaderBytes}
	if c.public.certificate != nil {
		n.public.TLSConfig = c.public.certificate.config()
	}
	n.serve(c.public.limited(public, log), n.public)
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

func (n *node) openStore(ctx context.Context) (err error) {
	c := n.config
	if c.databaseURL == "" {
		n.storedIn = c.dataDir
		// Only a store that was opened goes into the interface: nil in there would not be nil.
		s, err := sqlite.Open(ctx, c.dataDir, sqlite.Options{Logger: n.log, Replicated: c.cluster.keys != nil})
		if err == nil {
			n.store = s
		}
		return err
	}
	if n.storedIn, err = postgres.Address(c.databaseURL); err != nil {
		return err
	}
	// The nodes of a cluster hold writes without the database, from the start.
	o := postgres.Options{Logger: n.log, Lazy: c.cluster.keys != nil, FsyncElsewhere: c.fsync.elsewhere}
	o.Replicated, o.Landmarks = c.cluster.keys != nil, n.keptLandmarks()
	if n.tracer != nil {
		o.Tracer = otelpgx.NewTracer(otelpgx.WithTracerProvider(n.tracer))
	}
	s, err := postgres.Open(ctx, c.databaseURL, o)
	if err == nil {
		n.store = s
	}
	return err
}

// startService starts the service on the store and, in a cluster, what connects it with the other nodes.
// Each of these two needs the other: the carts are filled in before the region calls them.
func (n *node) startService(ctx context.Context) error {
	c := n.config
	limits := cart.DefaultLimits
	limits.Lines = c.maxLines
	o := cart.Options{Store: n.store, Limits: limits, Catalogue: n.catalogue.Load, Memory: int64(c.memory), Logger: n.log}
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
			n.files[keyFileFlag] = newKeyWatch(c.cluster.keyFile, *c.cluster.keys, region.SetKeys, n.log)
		}
		n.joining.Store(true)
	}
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

// timekeeper is a database with a clock of its own.
type timekeeper interface {
	Time(ctx context.Context) (time.Time, error)
}

// witness tells what the clock of the database says, by which the nodes of a region find out whose is off. When it cannot
// be asked, what it said before goes on counting for a while.
func witness(ctx context.Context, db timekeeper, core *gossip.Core) {
	ticker := time.NewTicker(witnessEvery)
	defer ticker.Stop()
	for {
		asking, cancel := context.WithTimeout(ctx, witnessTimeout)
		if clock, err := db.Time(asking); err == nil {
			core.Witness(clock)
		}
		cancel()
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
	}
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

// join makes the node an active one as soon as it has met another one, if it knows of any, and has what that
// has, and what other regions have that can be reached: while the database cannot be read, of it what the database
// lacks. What it does not find out in time, repair finds later.
func (n *node) join(ctx context.Context) {
	ticker := time.NewTicker(joinTick)
	defer ticker.Stop()
	began := time.Now()
	for !n.mayBeActive(time.Since(began)) {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
	}
	n.joining.Store(false)
	n.region.SetState(gossip.Active)
	core := n.region.Core()
	n.log.Info("active", "linked", core.Peers(), "indexed", n.service.Indexed(), "synced", core.Synced())
}

// mayBeActive reports whether a node that has waited for so long may be counted on by others.
func (n *node) mayBeActive(waited time.Duration) bool {
	if len(n.region.RefusedBy()) > 0 {
		return false
	}
	core := n.region.Core()
	met := len(n.config.cluster.join) == 0 || core.Peers() > 0 || waited > meetTimeout
	late := waited > joinTimeout
	if n.unreachable() != nil {
		linked, away := core.Uncovered()
		return met && linked == 0 && (away == 0 || late)
	}
	abroad := len(n.config.cluster.joinWAN) == 0 || core.Abroad() > 0 || waited > meetAbroadTimeout
	return met && abroad && n.service.Indexed() && core.Synced() && core.SyncedAbroad() || late
}

// drain tells the other nodes that this one is about to leave, so that none counts on what it holds, and goes on
// serving for a while: for those who send requests here until they have noticed that it is not ready. Whoever stops it may
// have little patience, so what the store lacks goes to a file first.
func (n *node) drain(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, n.config.cluster.drainTime)
	defer cancel()
	n.region.SetState(gossip.Draining)
	_, _ = n.keepUnsaved() // an error is logged
	<-ctx.Done()
	return nil
}

// closing has clients close their connection after an answer, from when the node is not ready any more: one
// that is still open when the listener closes may be closed under a request. So it has after a body in chunks: net/http
// does not tell whether a length was given as well, by which a proxy may have sent what follows. [RFC 9112, 6.3]
func (n *node) closing(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if n.running.Err() != nil || r.TransferEncoding != nil {
			w.Header().Set("Connection", "close")
		}
		next.ServeHTTP(w, r)
	})
}

// flush saves what the nodes of the region hold and the database lacks, or leaves it to the other nodes: as soon as
// enough of them have it. Until then it keeps it for them, and at last leaves it in a file.
func (n *node) flush(ctx context.Context) error {
	_, _ = n.keepUnsaved() // with what the last requests wrote; an error is logged
	ctx, cancel := context.WithTimeout(ctx, n.config.cluster.flushTime)
	defer cancel()
	late := time.AfterFunc(flushWarn, func() {
		n.log.Warn("the database lacks writes, and too few other nodes hold them: the node goes on holding them",
			"for", n.config.cluster.flushTime, "database", n.service.Stalled())
	})
	defer late.Stop()
	err := n.service.Flush(ctx)
	switch {
	case err == nil:
		n.unsaved.clear()
		return nil
	case errors.Is(err, cart.ErrLeft):
		n.left = true
		n.log.Warn("the database lacks writes, which are left to the other nodes", "database", n.service.Stalled())
		n.unsaved.clear()
		return nil
	}
	if path, failure := n.keepUnsaved(); failure == nil {
		n.left = true
		n.log.Warn("the database lacks writes, and too few other nodes hold them: they are in a file, which the next start takes up",
			"file", path, "database", n.service.Stalled())
		return nil
	}
	return fmt.Errorf("the database lacks writes, and too few other nodes hold them: %w", err)
}

// closeService closes the service. What is left to other nodes need not wait for the database once more.
func (n *node) closeService(ctx context.Context) error {
	if !n.left {
		return n.service.Close(ctx)
	}
	ctx, cancel := context.WithTimeout(ctx, leftTimeout)
	defer cancel()
	err := n.service.Close(ctx)
	if errors.Is(err, context.DeadlineExceeded) || errors.As(err, new(cart.RefusedError)) {
		return nil // as flush said
	}
	return err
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

// serve serves a listener until stop, by TLS where the server has a configuration of that.
func (n *node) serve(l net.Listener, server *http.Server) {
	server.ReadHeaderTimeout, server.ReadTimeout = readHeaderTimeout, readTimeout
	server.WriteTimeout, server.IdleTimeout = writeTimeout, idleTimeout
	server.HTTP2 = &http.HTTP2Config{MaxConcurrentStreams: maxStreams, MaxReceiveBufferPerStream: streamWindow}
	server.DisableGeneralOptionsHandler = true // "OPTIONS *" is a path that there is not
	server.ErrorLog = slog.NewLogLogger(n.log.Handler(), slog.LevelDebug)
	serve := server.Serve
	if server.TLSConfig != nil {
		serve = func(l net.Listener) error { return server.ServeTLS(l, "", "") }
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		if err := serve(l); !errors.Is(err, http.ErrServerClosed) {
			n.served <- err
		}
	}()
	n.onStop(stopTimeout, func(ctx context.Context) error {
		err := server.Shutdown(ctx)
		if err != nil {
			err = errors.Join(err, server.Close())
		}
		<-done
		return err
	})
}

// failing is a store that writes behind the commits too, where no request is told of a failure.
type failing interface {
	Failed() <-chan struct{}
	Err() error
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

func storeFailed(err error) error {
	return fmt.Errorf("the store failed, and what it was asked to write may be lost: no write is acknowledged any more; "+
		"look after the disk or the database and start again: %w", err)
}

// onStop adds a step, which is taken before those that are there.
func (n *node) onStop(most time.Duration, do func(context.Context) error) {
	n.stops = append(n.stops, stopping{most, do})
}

// stop ends the node: not ready, but in a region serving until that is noticed; requests in flight finish, those that
// other nodes have passed on last; what was accepted is written, or held by enough other nodes, and the operator's listener goes last.
func (n *node) stop() error {
	n.halt()
	var errs []error
	for i := len(n.stops) - 1; i >= 0; i-- {
		errs = append(errs, within(n.stops[i].most, n.stops[i].do))
	}
	n.stops = nil
	return errors.Join(errs...)
}

// within calls stop with a context that ends after timeout, and gives up on it a moment later: a write
// that hangs in the kernel is not to be interrupted, and the process ends all the same.
func within(timeout time.Duration, stop func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	done := make(chan error, 1)
	go func() { done <- stop(ctx) }()
	select {
	case err := <-done:
		return err
	case <-time.After(timeout + time.Second):
		return fmt.Errorf("it did not stop within %v", timeout)
	}
}

func (n *node) adminHandler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /livez", func(w http.ResponseWriter, _ *http.Request) {
		report(w, map[string]string{"process": "ok"}, true)
	})
	mux.HandleFunc("GET /readyz", func(w http.ResponseWriter, _ *http.Request) {
		checks, ready := n.ready()
		report(w, checks, ready)
	})
	mux.HandleFunc("GET /debug/cluster", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		e := json.NewEncoder(w)
		e.SetIndent("", "  ")
		_ = e.Encode(n.status()) // who asked may be gone
	})
	mux.HandleFunc("DELETE /regions/{name}", n.serveForget)
	mux.Handle("GET /metrics", promhttp.HandlerFor(n.metrics, promhttp.HandlerOpts{ErrorLog: slog.NewLogLogger(n.log.Handler(), slog.LevelError)}))
	mux.Handle("GET /debug/pprof/", profiles())
	return mux
}

// ready returns what each check says, and whether the node is ready. A check that says something else than
// ok need not be failing: a database that is away is none where enough nodes are there.
func (n *node) ready() (checks map[string]string, ready bool) {
	checks = map[string]string{"serving": "ok", "store": "ok"}
	ready = true
	fail := func(check, why string) { checks[check], ready = why, false }
	if n.running.Err() != nil {
		fail("serving", "stopping")
	}
	if !n.serving.Load() {
		fail("serving", "starting")
		return checks, ready
	}
	if flag := n.config.access.catalogue.flag(); n.files[flag] != nil {
		if why := n.files[flag].read().summary(); why != "" {
			checks[flag] = "what was in the file before stays in use: " + why
		}
	}
	refuses := n.service.Ready()
	ready = ready && refuses == nil
	if away := n.unreachable(); away != nil {
		checks["store"] = away.Error()
		ready = ready && n.hasHolders()
	} else if why := cmp.Or(n.service.Stalled(), refuses); why != nil {
		checks["store"] = why.Error()
	}
	if n.region == nil {
		return checks, ready
	}
	core := n.region.Core()
	checks["peers"] = fmt.Sprintf("%d linked, %d needed", core.Peers(), n.config.cluster.tolerate)
	checks["joining"], checks["clock"] = "ok", "ok"
	if n.joining.Load() {
		fail("joining", "finding out what this node lacks")
		if by := n.region.RefusedBy(); len(by) > 0 {
			fail("joining", fmt.Sprintf("its cluster key is refused by %s: give it the keys of the other nodes", by[0]))
		}
	}
	checks["filling"] = cmp.Or(howFar(core.Filling()...), "ok")
	if offset, bad := core.ClockSkew(); bad {
		fail("clock", fmt.Sprintf("that of this node is off by %s, as most others say", inWords(offset.Abs())))
	}
	return checks, ready
}

// hasHolders reports whether enough other nodes are there to hold a write, in this region or in others.
func (n *node) hasHolders() bool {
	if n.region == nil {
		return false
	}
	core, needed := n.region.Core(), n.config.cluster.tolerate
	return core.Peers() >= needed || core.Abroad() >= needed
}

func (n *node) isReady() bool {
	_, ready := n.ready()
	return ready
}

// unreachable returns why the database cannot be reached at present, or nil.
func (n *node) unreachable() error {
	if s, ok := n.store.(*postgres.Store); ok {
		return s.Reachable()
	}
	return nil
}

func report(w http.ResponseWriter, checks map[string]string, ok bool) {
	w.Header().Set("Content-Type", "application/json")
	status := "ok"
	if !ok {
		status = "failing"
		w.WriteHeader(http.StatusServiceUnavailable)
	}
	_ = json.NewEncoder(w).Encode(map[string]any{"status": status, "checks": checks}) // who asked may be gone
}
