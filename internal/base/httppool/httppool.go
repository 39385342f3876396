// Package httppool limits how long an HTTP client reuses its connections.
//
// A client resolves a host name only when it connects, and net/http keeps a busy connection forever. Without a limit,
// requests would keep going to the old server after the name has moved to another.
package httppool

import (
	"net/http"
	"sync"
	"time"
)

// MaxAge is how long a pool of connections gets new requests.
const MaxAge = time.Minute

// Transport is an [http.RoundTripper] that replaces its whole pool of connections after [MaxAge]. Requests in flight finish
// on their old connections. Closing single connections instead would abort the requests that share one over HTTP/2.
type Transport struct {
	newPool func() *http.Transport

	mu       sync.Mutex
	current  *http.Transport // nil before the first request
	previous *http.Transport // may still have requests in flight
	expires  time.Time       // of current
}

// New returns a transport that gets each pool from newPool. A pool must have an IdleConnTimeout, which closes the
// connections that were busy when the pool was replaced.
func New(newPool func() *http.Transport) *Transport { return &Transport{newPool: newPool} }

// Default returns a transport with the settings of [http.DefaultTransport].
func Default() *Transport { return New(http.DefaultTransport.(*http.Transport).Clone) }

// RoundTrip implements [http.RoundTripper].
func (t *Transport) RoundTrip(r *http.Request) (*http.Response, error) {
	pool, replaced := t.pool()
	if replaced != nil {
		replaced.CloseIdleConnections()
	}
	return pool.RoundTrip(r)
}

// pool returns the pool for a new request, and the expired pool if this call has replaced it.
func (t *Transport) pool() (current, replaced *http.Transport) {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := time.Now()
	if now.Before(t.expires) {
		return t.current, nil
	}
	t.previous = t.current
	t.current = t.newPool()
	t.expires = now.Add(MaxAge)
	return t.current, t.previous
}

// CloseIdleConnections closes the connections that have no request in flight. [http.Client.CloseIdleConnections] calls it.
func (t *Transport) CloseIdleConnections() {
	t.mu.Lock()
	pools := []*http.Transport{t.current, t.previous}
	t.mu.Unlock()
	for _, pool := range pools {
		if pool != nil {
			pool.CloseIdleConnections()
		}
	}
}
