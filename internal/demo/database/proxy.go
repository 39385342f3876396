package database

import (
	"context"
	"io"
	"net"
	"sync"
	"time"

	"cartd/internal/base/retry"
)

// acceptRetryDelay follows a failed Accept, as when the process has too many open files.
const acceptRetryDelay = 100 * time.Millisecond

// Proxy relays the connections of one node process from a loopback port to the server. It does not look into them, so TLS
// runs from the node to the server.
type Proxy struct {
	URL string // for the node; contains the password

	database *Database
	listener net.Listener
	cancel   context.CancelFunc
	relays   sync.WaitGroup

	// The database's lock guards these fields.
	checking bool // only Connect knows the URL, and its check must also work while the database is stopped
	cut      bool
}

func (d *Database) listen(ctx context.Context) (*Proxy, error) {
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}

	running, cancel := context.WithCancel(context.Background())
	p := &Proxy{
		URL:      d.server.nodeURL(d.Name, listener.Addr().(*net.TCPAddr).AddrPort()),
		database: d,
		listener: listener,
		cancel:   cancel,
		checking: true,
	}
	p.relays.Go(func() { p.accept(running) })
	return p, nil
}

func (p *Proxy) endCheck() {
	p.database.mu.Lock()
	defer p.database.mu.Unlock()
	p.checking = false
}

func (p *Proxy) accept(ctx context.Context) {
	for {
		client, err := p.listener.Accept()
		if err == nil {
			p.relays.Go(func() { p.relay(ctx, client) })
		} else if !retry.Sleep(ctx, acceptRetryDelay) {
			return
		}
	}
}

// relay copies data between a client and the server until either connection ends.
func (p *Proxy) relay(ctx context.Context, client net.Conn) {
	defer p.release(client)
	if !p.admit(client) {
		return
	}

	server, err := new(net.Dialer).DialContext(ctx, "tcp", p.database.server.address)
	if err != nil {
		return
	}
	defer p.release(server)
	if !p.admit(server) {
		return
	}

	p.relays.Go(func() {
		_, _ = io.Copy(server, client) // an error ends the connection, like EOF
		p.release(server)
	})
	_, _ = io.Copy(client, server)
}

// admit reports whether conn may carry data. If so, stopping the database or cutting the proxy closes it.
func (p *Proxy) admit(conn net.Conn) bool {
	d := p.database
	d.mu.Lock()
	defer d.mu.Unlock()

	stopped := d.stopped && !p.checking
	if stopped || p.cut {
		return false
	}
	d.conns[conn] = p
	return true
}

func (p *Proxy) release(conn net.Conn) {
	d := p.database
	d.mu.Lock()
	defer d.mu.Unlock()

	delete(d.conns, conn)
	_ = conn.Close() // it may be closed already
}

// Cut closes the process's connections, and rejects new ones for good. The proxy keeps its port, so that the process
// cannot reach whatever would listen there next.
func (p *Proxy) Cut() {
	d := p.database
	d.mu.Lock()
	defer d.mu.Unlock()

	p.cut = true
	for conn, owner := range d.conns {
		if owner == p {
			_ = conn.Close() // its relay may have closed it already
		}
	}
}

// Close cuts the proxy, frees its port and waits for its goroutines.
func (p *Proxy) Close() {
	p.Cut()
	p.cancel()
	_ = p.listener.Close() // fails only if it is closed already
	p.relays.Wait()
}
