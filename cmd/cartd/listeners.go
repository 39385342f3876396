package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"cartd/api"
	"cartd/internal/edge"
	"cartd/internal/loopback"
	"cartd/web"
)

// Bounds on connections. Slow clients lose theirs.
const (
	readHeaderTimeout = 5 * time.Second
	readTimeout       = 10 * time.Second // headers and the 64 KiB of a body
	writeTimeout      = 30 * time.Second // since the headers were read: a body that is too slow gets its answer
	idleTimeout       = 2 * time.Minute
	maxHeaderBytes    = 32 << 10
)

// serveClients serves the API and the pages to everybody.
func (n *node) serveClients(public net.Listener, o api.Options) {
	c, log := &n.config, n.log
	o.Guard, o.Streams, o.Logger = c.guard(), &n.streams, log
	o.Metrics = prometheus.WrapRegistererWithPrefix(httpMetrics, n.metrics)
	if c.public.certificate != nil {
		n.files[tlsCertFlag] = c.public.certificate.watch(log)
		n.metrics.MustRegister(c.public.certificate)
	}
	n.serving.Store(true)
	site := api.LimitPages(o, web.Handler(web.Options{Prices: c.dev}, api.New(o)))
	if c.dev {
		site = c.public.local(public, c.listen, site)
	}
	n.public = &http.Server{Handler: n.closing(c.secured(site)), MaxHeaderBytes: maxHeaderBytes}
	n.configureServer(n.public)
	guarded := edge.Guard(n.public, public, c.public.bounds(log))
	n.metrics.MustRegister(edgeMetrics(guarded))
	n.runServer(guarded, n.public)
}

// serveOperators starts the listener for operators.
func (n *node) serveOperators(ctx context.Context) error {
	admin, err := n.network().Listen(ctx, n.config.adminListen)
	if err != nil {
		return fmt.Errorf("--admin-listen: %w", err)
	}
	asked, end := context.WithCancel(context.Background())
	n.admin = &http.Server{
		Handler: n.config.public.local(admin, n.config.adminListen, notForPages(n.adminHandler())), MaxHeaderBytes: maxHeaderBytes,
		BaseContext: func(net.Listener) context.Context { return asked },
	}
	n.admin.RegisterOnShutdown(end) // no stop waits for a profile
	n.serve(admin, n.admin)
	n.adminAddr = admin.Addr()
	return nil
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

// notForPages refuses what pages of other origins ask of the operators' listener. They may link to it, as Prometheus does to
// its targets, but not to profiles, which cost the node time whether they are read or not.
func notForPages(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mode := r.Header.Get("Sec-Fetch-Mode")
		link := r.Header.Get("Origin") == "" && (mode == "" || mode == "navigate")
		if loopback.CrossOrigin(r) && (!link || strings.HasPrefix(r.URL.Path, "/debug/pprof/")) {
			http.Error(w, "this is not for pages of other origins", http.StatusForbidden)
			return
		}
		next.ServeHTTP(w, r)
	})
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

// serve serves a listener for operators or other nodes until stop.
func (n *node) serve(l net.Listener, server *http.Server) {
	n.configureServer(server)
	server.HTTP2 = &http.HTTP2Config{MaxConcurrentStreams: maxStreams, MaxReceiveBufferPerStream: streamWindow}
	n.runServer(l, server)
}

// configureServer sets what all servers of a node have in common.
func (n *node) configureServer(server *http.Server) {
	server.ReadHeaderTimeout, server.ReadTimeout = readHeaderTimeout, readTimeout
	server.WriteTimeout, server.IdleTimeout = writeTimeout, idleTimeout
	server.DisableGeneralOptionsHandler = true // "OPTIONS *" is a path that there is not
	server.ErrorLog = slog.NewLogLogger(n.log.Handler(), slog.LevelDebug)
}

// runServer runs a server until stop.
func (n *node) runServer(l net.Listener, server *http.Server) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		if err := server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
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
