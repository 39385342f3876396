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

// serveClients serves the API and the web pages on the public listener.
func (n *Node) serveClients(public net.Listener, o api.Options) {
	c, log := &n.config, n.log
	o.Guard, o.Streams, o.Logger = c.Public.Guard, &n.streams, log
	o.SharedAddress = n.sharedAddress.record
	o.Metrics = prometheus.WrapRegistererWithPrefix(metrics.HTTPPrefix, n.metrics)
	if c.Public.Certificate != nil {
		n.files[status.CertificateFile] = c.Public.Certificate.Watch(log)
		n.metrics.MustRegister(metrics.Certificate(c.Public.Certificate.Expires))
	}
	n.serving.Store(true)
	site := api.LimitPages(o, web.Handler(web.Options{Prices: c.Dev, SampleShop: c.Shop.Sample != nil}, api.New(o)))
	if c.Dev {
		site = c.Public.restrictHosts(public, c.Listen, site)
	}
	n.public = &http.Server{Handler: n.withConnectionClose(c.withSecurityHeaders(site)), MaxHeaderBytes: maxHeaderBytes}
	n.configureServer(n.public)
	n.public.IdleTimeout = c.Public.IdleTimeout
	guarded := edge.Guard(n.public, public, c.Public.edgeOptions(log))
	n.metrics.MustRegister(metrics.Listener(guarded))
	n.runServer(guarded, n.public)
}

// Memory budgets, in bytes, for responses that clients are slow to read: in total, and per client network.
const (
	maxUnread           = 256 << 20
	maxUnreadPerNetwork = 32 << 20
)

// Constant header values, shared between responses.
var (
	noSniff    = []string{"nosniff"}
	hstsMaxAge = []string{"max-age=31536000"} // one year
)

// withSecurityHeaders adds headers that disable content sniffing and, with TLS, enable HSTS. It omits HSTS with --dev,
// because browsers would then require TLS for everything on localhost.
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

// restrictHosts protects a loopback listener from DNS rebinding. The returned handler accepts only requests for
// localhost, the host in listen, or DevHosts. If l is not on a loopback address, it returns next unchanged.
func (c *Public) restrictHosts(l net.Listener, listen string, next http.Handler) http.Handler {
	if at, ok := l.Addr().(*net.TCPAddr); !ok || !at.IP.IsLoopback() {
		return next
	}
	return append(loopback.Hosts{listen}, c.DevHosts...).Only(next)
}

// edgeOptions returns the limits and TLS configuration of the public listener. It caps client connections at three
// quarters of the open-file limit, which leaves the rest for the store and for peers.
func (c *Public) edgeOptions(log *slog.Logger) edge.Options {
	o := edge.Options{
		Connections: c.MaxConnections, Unread: maxUnread, UnreadPerNetwork: maxUnreadPerNetwork,
		Proxies: c.Guard.Proxies, ProxyProtocol: c.ProxyProtocol,
	}
	if files := fileutil.MaxOpen() / 4 * 3; files < o.Connections {
		log.Warn("open-file limit is too low for --max-connections; capping client connections at three quarters of the limit; "+
			"raise the limit or lower the flag", "connections", files)
		o.Connections = files
	}
	if c.Certificate != nil {
		o.TLS = c.Certificate.TLSConfig()
	}
	return o
}
