package pgtest

import (
	"io"
	"net"
	"sync"
	"testing"
)

// Freezer is a proxy on a loopback port that can stop at a chosen message of the PostgreSQL protocol. While it is frozen,
// it forwards nothing in either direction and closes nothing, like a client that is suspended or has lost its network.
type Freezer struct {
	// URL reaches the database through the proxy.
	URL string

	running sync.WaitGroup

	mu      sync.Mutex
	trigger func(Message) bool
	frozen  chan struct{} // closed when trigger has matched
	thawed  chan struct{} // nil unless the proxy is frozen
	conns   []net.Conn
	closed  bool
}

// NewFreezer starts a proxy in front of the server or pooler at a URL.
func NewFreezer(tb testing.TB, target string) *Freezer {
	tb.Helper()
	p := listenBefore(tb, target)
	f := &Freezer{URL: p.url}
	f.running.Go(func() { p.accept(f.serve) })
	tb.Cleanup(func() {
		_ = p.listener.Close()
		f.close()
	})
	return f
}

// FreezeBefore freezes all connections before the first message for which trigger returns true. The channel is closed
// when that happens. Calls of trigger do not overlap.
func (f *Freezer) FreezeBefore(trigger func(Message) bool) <-chan struct{} {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.trigger, f.frozen = trigger, make(chan struct{})
	return f.frozen
}

// Thaw forwards the data that was held back, and continues normally.
func (f *Freezer) Thaw() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.thawed != nil {
		close(f.thawed)
	}
	f.trigger, f.thawed = nil, nil
}

func (f *Freezer) close() {
	f.mu.Lock()
	f.closed = true
	for _, c := range f.conns {
		_ = c.Close()
	}
	f.mu.Unlock()
	f.Thaw()
	f.running.Wait()
}

func (f *Freezer) serve(client, server net.Conn) {
	hangUp := func() {
		f.awaitThaw()
		_ = client.Close()
		_ = server.Close()
	}
	f.mu.Lock()
	f.conns = append(f.conns, client, server)
	closed := f.closed
	f.mu.Unlock()
	if closed {
		hangUp()
		return
	}
	f.running.Go(func() {
		defer hangUp()
		_ = f.forwardMessages(server, client) // ends when either side disconnects
	})
	f.running.Go(func() {
		defer hangUp()
		_, _ = io.Copy(thawedWriter{f, client}, server)
	})
}

func (f *Freezer) forwardMessages(server io.Writer, client io.Reader) error {
	for read := readStartup; ; read = readMessage {
		m, err := read(client)
		if err != nil {
			return err
		}

		f.inspect(m)
		if _, err := (thawedWriter{f, server}).Write(m.appendTo(nil)); err != nil {
			return err
		}
	}
}

func (f *Freezer) inspect(m Message) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.trigger != nil && f.trigger(m) {
		f.trigger, f.thawed = nil, make(chan struct{})
		close(f.frozen)
	}
}

func (f *Freezer) awaitThaw() {
	f.mu.Lock()
	thawed := f.thawed
	f.mu.Unlock()
	if thawed != nil {
		<-thawed
	}
}

// thawedWriter blocks writes while a Freezer is frozen.
type thawedWriter struct {
	freezer *Freezer
	to      io.Writer
}

func (w thawedWriter) Write(b []byte) (int, error) {
	w.freezer.awaitThaw()
	return w.to.Write(b)
}
