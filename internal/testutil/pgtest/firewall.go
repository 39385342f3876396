package pgtest

import (
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// Firewall is a proxy on a loopback port that can slow down connections or forget them.
type Firewall struct {
	// URL reaches the database through the proxy.
	URL string

	epoch     atomic.Int64 // counts the calls of Forget
	byteTime  atomic.Int64 // nanoseconds per byte from the server
	dialDelay atomic.Int64 // nanoseconds
	received  atomic.Int64
	closing   chan struct{}
	running   sync.WaitGroup
}

// NewFirewall starts a proxy in front of the server or pooler at a URL.
func NewFirewall(tb testing.TB, target string) *Firewall {
	tb.Helper()
	p := listenBefore(tb, target)
	f := &Firewall{URL: p.url, closing: make(chan struct{})}
	f.running.Go(func() { p.accept(f.serve) })
	tb.Cleanup(func() {
		_ = p.listener.Close()
		close(f.closing)
		f.running.Wait()
	})
	return f
}

// Forget silences the open connections for good, without closing them. New connections work.
func (f *Firewall) Forget() { f.epoch.Add(1) }

// Throttle limits the rate at which each client receives.
func (f *Firewall) Throttle(bytesPerSecond int64) {
	f.byteTime.Store(int64(time.Second) / bytesPerSecond)
}

// DelayNew holds back the first message of each new connection for d.
func (f *Firewall) DelayNew(d time.Duration) { f.dialDelay.Store(int64(d)) }

// Received returns the number of bytes that were forwarded to clients.
func (f *Firewall) Received() int64 { return f.received.Load() }

func (f *Firewall) serve(client, server net.Conn) {
	epoch := f.epoch.Load()
	hangIfForgotten := func() {
		if f.epoch.Load() != epoch {
			<-f.closing
		}
	}
	relay := func(to io.WriteCloser, from io.Reader) {
		_, _ = io.Copy(to, io.TeeReader(from, onWrite(hangIfForgotten))) // until either side closes
		hangIfForgotten()
		_ = to.Close()
	}

	f.running.Go(func() {
		time.Sleep(time.Duration(f.dialDelay.Load()))
		relay(server, client)
	})
	f.running.Go(func() { relay(client, throttledReader{f, server}) })
	f.running.Go(func() {
		<-f.closing
		_ = client.Close()
		_ = server.Close()
	})
}

type throttledReader struct {
	firewall *Firewall
	from     io.Reader
}

func (r throttledReader) Read(b []byte) (int, error) {
	n, err := r.from.Read(b)
	time.Sleep(time.Duration(int64(n) * r.firewall.byteTime.Load()))
	r.firewall.received.Add(int64(n))
	return n, err
}
