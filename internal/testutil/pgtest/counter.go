package pgtest

import (
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
)

// Counter is a proxy on a loopback port that counts round trips. A round trip begins whenever a client sends for the
// first time, or after it has received. A Counter that was created outside a synctest bubble may be used inside one.
type Counter struct {
	// URL reaches the database through the proxy.
	URL string

	holdNext atomic.Bool
	held     chan chan struct{} // passes the channel that resumes a round trip
	closing  chan struct{}

	mu    sync.Mutex
	trips map[net.Conn]int // by client, since the last Take
}

// NewCounter starts a proxy in front of the server or pooler at a URL. Its clients must disconnect before the test ends.
func NewCounter(tb testing.TB, target string) *Counter {
	tb.Helper()
	p := listenBefore(tb, target)
	c := &Counter{
		URL:     p.url,
		held:    make(chan chan struct{}, 1),
		closing: make(chan struct{}),
		trips:   make(map[net.Conn]int),
	}
	var relays sync.WaitGroup
	relay := func(to, from net.Conn, beforeWrite onWrite) {
		_, _ = io.Copy(to, io.TeeReader(from, beforeWrite)) // until either side closes
		_ = to.Close()
	}
	serve := func(client, server net.Conn) {
		var awaitsReply atomic.Bool
		onRequest := func() {
			if !awaitsReply.Swap(true) {
				c.beginTrip(client)
			}
		}
		relays.Go(func() { relay(server, client, onRequest) })
		relays.Go(func() { relay(client, server, func() { awaitsReply.Store(false) }) })
	}
	relays.Go(func() { p.accept(serve) })
	tb.Cleanup(func() {
		_ = p.listener.Close()
		close(c.closing)
		relays.Wait()
	})
	return c
}

func (c *Counter) beginTrip(client net.Conn) {
	c.mu.Lock()
	c.trips[client]++
	c.mu.Unlock()
	if !c.holdNext.Swap(false) {
		return
	}
	resumed := make(chan struct{})
	c.held <- resumed
	select {
	case <-resumed:
	case <-c.closing:
	}
}

// Take returns the number of round trips since the last call, and the number of connections that made them.
func (c *Counter) Take() (trips, conns int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, n := range c.trips {
		trips += n
	}
	conns = len(c.trips)
	clear(c.trips)
	return trips, conns
}

// Hold calls start, waits for the next round trip to begin, and delays it until resume is called. Other connections
// continue.
func (c *Counter) Hold(start func()) (resume func()) {
	c.holdNext.Store(true)
	start()
	resumed := <-c.held
	return func() { close(resumed) }
}

type onWrite func()

func (f onWrite) Write(b []byte) (int, error) {
	f()
	return len(b), nil
}
