package node

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/pprof"
	"net/netip"
	"strconv"
	"strings"

	"github.com/prometheus/client_golang/prometheus/promhttp"

	"cartd/gossip/replication"
	"cartd/internal/base/loopback"
	"cartd/internal/ops/status"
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
	errorLog := slog.NewLogLogger(n.log.Handler(), slog.LevelError)
	mux.Handle("GET /metrics", promhttp.HandlerFor(n.metrics, promhttp.HandlerOpts{ErrorLog: errorLog}))

	mux.Handle("DELETE /regions/{name}", ownMachineOnly(n.serveForget))
	mux.Handle("DELETE /departures", ownMachineOnly(n.serveForgetDeparture))
	mux.Handle("PUT /audit", ownMachineOnly(n.serveAudit))
	mux.Handle("GET /debug/pprof/", ownMachineOnly(pprofHandler().ServeHTTP))
	return mux
}

// ownMachineOnly rejects requests from other machines. The admin listener has no credentials, and must be open to whatever
// probes the node or scrapes its metrics.
func ownMachineOnly(next http.HandlerFunc) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !isFromOwnMachine(r) {
			http.Error(w, "this route accepts requests only from the node's own machine; send it there, or through a tunnel", http.StatusForbidden)
			return
		}
		next(w, r)
	})
}

// isFromOwnMachine reports whether r comes from a loopback address, or from the address at which it arrived.
func isFromOwnMachine(r *http.Request) bool {
	remote, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil {
		return false
	}
	if remote.Addr().IsLoopback() {
		return true
	}

	local, err := netip.ParseAddrPort(fmt.Sprint(r.Context().Value(http.LocalAddrContextKey)))
	return err == nil && local.Addr() == remote.Addr()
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

// statusHost is the Host of a request for a peer's status. No release lets a client choose the Host of a forwarded
// request, so only a node can ask.
const statusHost = "status.cartd"

// serveStatus handles GET /debug/cluster.
func (n *Node) serveStatus(w http.ResponseWriter, r *http.Request) {
	n.refreshAudit(r.Context())
	doc := n.Status()
	doc.Settings = n.settingsStatus(doc)
	w.Header().Set("Content-Type", "application/json")
	e := json.NewEncoder(w)
	e.SetIndent("", "  ")
	_ = e.Encode(doc) // fails only if the client has disconnected
}

// withPeerAdmin wraps next, the handler for requests from peers, so that it also serves this node's status and the
// operators' commands.
func (n *Node) withPeerAdmin(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.Host {
		case statusHost:
			n.serveStatus(w, r)
		case departureHost:
			n.servePeerForgetDeparture(w, r)
		case auditHost:
			n.servePeerAudit(w, r)
		default:
			next.ServeHTTP(w, r)
		}
	})
}

// askPeer sends a request to [Node.withPeerAdmin] at the peer with the given start id.
func (n *Node) askPeer(ctx context.Context, start uint64, method, host, path string) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, method, "https://"+status.StartID(start)+path, nil)
	if err != nil {
		return nil, err
	}
	request.Host = host
	request.Close = true // a peer's shutdown need not wait for this connection
	return n.forwards.transport.RoundTrip(request)
}

// relayStatus handles GET /debug/cluster/{start}. It fetches the status of the peer with that start id over the link
// port, so that admin listeners can stay on the loopback address.
func (n *Node) relayStatus(w http.ResponseWriter, r *http.Request) {
	start, err := strconv.ParseUint(r.PathValue("start"), 16, 64)
	hasPeers := n.serving.Load() && n.forwards != nil
	if err != nil || !hasPeers {
		http.NotFound(w, r)
		return
	}
	response, err := n.askPeer(r.Context(), start, http.MethodGet, statusHost, "/debug/cluster")
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadGateway)
		return
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		http.NotFound(w, r)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_, _ = io.Copy(w, response.Body) // the client notices a truncated document
}
