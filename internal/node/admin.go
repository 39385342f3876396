package node

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/pprof"
	"strings"

	"github.com/prometheus/client_golang/prometheus/promhttp"

	"cartd/gossip/replication"
	"cartd/internal/base/loopback"
)

// serveAdmin starts the admin listener.
func (n *Node) serveAdmin(ctx context.Context) error {
	admin, err := n.network().Listen(ctx, n.config.AdminListen)
	if err != nil {
		return fmt.Errorf("--admin-listen: %w", err)
	}
	requests, cancelRequests := context.WithCancel(context.Background())
	n.admin = &http.Server{
		Handler: n.guardHost(admin, rejectCrossOrigin(n.adminHandler())), MaxHeaderBytes: maxHeaderBytes,
		BaseContext: func(net.Listener) context.Context { return requests },
	}
	n.admin.RegisterOnShutdown(cancelRequests) // so that a running profile does not delay shutdown
	n.serve(admin, n.admin)
	n.adminAddr = admin.Addr()
	return nil
}

// guardHost protects a loopback admin listener from DNS rebinding. Unless --dev is set, it exempts the health checks
// and metrics, because a proxy on this machine may forward those requests with the original Host.
func (n *Node) guardHost(l net.Listener, next http.Handler) http.Handler {
	guarded := n.config.Public.restrictHosts(l, n.config.AdminListen, next)
	if n.config.Dev {
		return guarded
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/livez", "/readyz", "/metrics":
			next.ServeHTTP(w, r)
		default:
			guarded.ServeHTTP(w, r)
		}
	})
}

func (n *Node) adminHandler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /livez", func(w http.ResponseWriter, _ *http.Request) {
		writeHealth(w, map[string]string{"process": "ok"}, true)
	})
	mux.HandleFunc("GET /readyz", func(w http.ResponseWriter, _ *http.Request) {
		checks, ready := n.allChecks()
		writeHealth(w, checks, ready)
	})
	mux.HandleFunc("GET /debug/cluster", n.serveStatus)
	mux.HandleFunc("GET /debug/cluster/{start}", n.relayStatus)
	mux.HandleFunc("DELETE /regions/{name}", n.serveForget)
	mux.HandleFunc("PUT /audit", n.serveAudit)
	errorLog := slog.NewLogLogger(n.log.Handler(), slog.LevelError)
	mux.Handle("GET /metrics", promhttp.HandlerFor(n.metrics, promhttp.HandlerOpts{ErrorLog: errorLog}))
	mux.Handle("GET /debug/pprof/", pprofHandler())
	return mux
}

// rejectCrossOrigin rejects browser requests from pages of other origins. It allows following a link, such as those on
// the targets page of Prometheus. Links to profiles are rejected too, because a profile costs CPU time even if the page
// cannot read it.
func rejectCrossOrigin(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mode := r.Header.Get("Sec-Fetch-Mode")
		navigates := mode == "" || mode == "navigate"
		isLink := navigates && r.Header.Get("Origin") == ""
		allowed := isLink && !strings.HasPrefix(r.URL.Path, "/debug/pprof/")
		if loopback.CrossOrigin(r) && !allowed {
			http.Error(w, "the admin listener does not accept cross-origin requests", http.StatusForbidden)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// serveForget handles DELETE /regions/{name}, which forgets a remote region. The method is DELETE because a malicious
// page can make an operator's browser send a POST, but not a DELETE.
func (n *Node) serveForget(w http.ResponseWriter, r *http.Request) {
	err := replication.ErrUnknownRegion
	if n.serving.Load() && n.region != nil {
		err = n.region.Core().Forget(r.PathValue("name"))
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusConflict)
		return
	}
	w.WriteHeader(http.StatusNoContent)
}

func writeHealth(w http.ResponseWriter, checks map[string]string, ok bool) {
	w.Header().Set("Content-Type", "application/json")
	status := "ok"
	if !ok {
		status = "failing"
		w.WriteHeader(http.StatusServiceUnavailable)
	}
	_ = json.NewEncoder(w).Encode(map[string]any{"status": status, "checks": checks}) // fails only if the client has disconnected
}

// pprofHandler serves the runtime profiles. It omits /debug/pprof/cmdline, because the command line may contain a key
// or a password. A profile may run longer than the server's timeouts, since package pprof extends the deadline.
func pprofHandler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("/debug/pprof/", pprof.Index)
	mux.HandleFunc("/debug/pprof/profile", pprof.Profile)
	mux.HandleFunc("/debug/pprof/trace", pprof.Trace)
	return mux
}
