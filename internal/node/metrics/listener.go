package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"cartd/internal/node/edge"
)

var (
	mConnections = prometheus.NewDesc("cartd_http_connections", "Open client connections.", nil, nil)
	mUnread      = prometheus.NewDesc("cartd_http_unread_bytes",
		"Memory held by requests and responses that are waiting for slow clients.", nil, nil)
	mConnectionsDropped = prometheus.NewDesc("cartd_http_connections_dropped_total",
		"Client connections closed to admit a new one, for being too slow, or for holding too much memory, by reason.", []string{"reason"}, nil)
)

// Listener returns a collector for the public listener's connections and unread responses.
func Listener(l *edge.Listener) prometheus.CollectorFunc {
	return func(out chan<- prometheus.Metric) {
		e, s := emitter{out}, l.Stats()
		e.gauge(mConnections, float64(s.Connections))
		e.gauge(mUnread, float64(s.Unread))
		e.counter(mConnectionsDropped, float64(s.Displaced), "displaced")
		e.counter(mConnectionsDropped, float64(s.TimedOut), "timeout")
		e.counter(mConnectionsDropped, float64(s.OverBudget), "budget")
	}
}

var mCertificateExpiry = prometheus.NewDesc("cartd_tls_certificate_expiry_timestamp_seconds",
	"Expiry time of the --tls-cert certificate in use, in seconds since the Unix epoch.", nil, nil)

// Certificate returns a collector for the expiry time of the TLS certificate in use.
func Certificate(expires func() time.Time) prometheus.CollectorFunc {
	return func(out chan<- prometheus.Metric) { emitter{out}.gauge(mCertificateExpiry, float64(expires().Unix())) }
}
