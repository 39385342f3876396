package store

// Monitored is a shared [Store] whose database is checked about once a second, apart from the service's calls. The
// service then need not send probes of its own to learn of an outage or a new incarnation.
type Monitored interface {
	// Responsive reports whether the latest check is recent and succeeded. It does no I/O.
	Responsive() bool
}
