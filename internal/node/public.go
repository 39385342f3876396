package node

import (
	"log/slog"
	"net"
	"net/http"

	"github.com/prometheus/client_golang/prometheus"

	"cartd/api"
	"cartd/internal/base/fileutil"
	"cartd/internal/base/loopback"
	"cartd/internal/node/edge"
	"cartd/internal/node/metrics"
	"cartd/internal/ops/status"
	"cartd/web"
)

// serveClients serves the API and the pages to everybody.
func (n *Node) serveClients(public net.Listener, o api.Options) {
	c, log := &n.config, n.log
	o.Guard, o.Streams, o.Logger = c.Public.Guard, &n.streams, log
	o.Metrics = prometheus.WrapRegistererWithPrefix(metrics.HTTPPrefix, n.metrics)
	if c.Public.Certificate != nil {
		n.files[status.CertificateFile] = c.Public.Certificate.Watch(log)
		n.metrics.MustRegister(metrics.Certificate(c.Public.Certificate.Expires))
	}
	n.serving.Store(true)
	site := api.LimitPages(o, web.Handler(web.Options{Prices: c.Dev}, api.New(o)))
	if c.Dev {
		site = c.Public.restrictHosts(public, c.Listen, site)
	}
	n.public = &http.Server{Handler: n.withConnectionClose(c.withSecurityHeaders(site)), MaxHeaderBytes: maxHeaderBytes}
	n.configureServer(n.public)
	guarded := edge.Guard(n.public, public, c.Public.edgeOptions(log))
	n.metrics.MustRegister(metrics.Listener(guarded))
	n.runServer(guarded, n.public)
}

// How much memory answers may hold that clients are slow to read: all, and those for one network.
const (
	maxUnread           = 256 << 20
	maxUnreadPerNetwork = 32 << 20
)

// Values of headers that are always the same.
var (
	noSniff    = []string{"nosniff"}
	hstsMaxAge = []string{"max-age=31536000"} // for a year
)

// secured has browsers take an answer for what it says it is, and come by TLS once they did.
// In development they may come without: they would hold all of localhost to it.
func (c *Config) withSecurityHeaders(next http.Handler) http.Handler {
	strict := c.Public.Certificate != nil && !c.Dev
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h["X-Content-Type-Options"] = noSniff
		if strict {
			h["Strict-Transport-Security"] = hstsMaxAge
		}
		next.ServeHTTP(w, r)
	})
}

// local has a listener that is on the loopback answer its own names alone, among them the one that it was told to listen on.
func (c *Public) restrictHosts(l net.Listener, listen string, next http.Handler) http.Handler {
	if at, ok := l.Addr().(*net.TCPAddr); !ok || !at.IP.IsLoopback() {
		return next
	}
	return append(loopback.Hosts{listen}, c.DevHosts...).Only(next)
}

// bounds returns what clients may hold of the listener. A quarter of the files that the process may have open is left for
// the store and for other nodes.
func (c *Public) edgeOptions(log *slog.Logger) edge.Options {
	o := edge.Options{Connections: c.MaxConnections, Unread: maxUnread, UnreadPerNetwork: maxUnreadPerNetwork, Proxies: c.Guard.Proxies}
	if files := fileutil.MaxOpen() / 4 * 3; files < o.Connections {
		log.Warn("open-file limit is too low for --max-connections; capping client connections at three quarters of the limit", "connections", files)
		o.Connections = files
	}
	if c.Certificate != nil {
		o.TLS = c.Certificate.TLSConfig()
	}
	return o
}
