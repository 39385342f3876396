package wan

import (
	"context"
	"io"
	"net"
	"sync"
)

// Publish returns a loopback address of the test that leads to a TCP address in the namespace.
func (e *End) Publish(inside string) (outside string) {
	e.tb.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	e.check(err)
	e.relay(listener, func() (net.Conn, error) { return e.dial(inside) })
	return listener.Addr().String()
}

// Import makes a server on the test's loopback available at the same address in the namespace. Call it before any program there
// can take the port.
func (e *End) Import(address string) {
	e.tb.Helper()
	e.relay(e.listen(address), func() (net.Conn, error) { return net.Dial("tcp", address) })
}

func (e *End) listen(address string) (listener net.Listener) {
	e.tb.Helper()
	e.check(e.Do(func() (err error) {
		listener, err = net.Listen("tcp", address)
		return err
	}))
	return listener
}

// dial needs an IP address. For a host name, net.Dial may open the socket on another goroutine, outside the namespace.
func (e *End) dial(address string) (conn net.Conn, err error) {
	err = e.Do(func() (err error) {
		conn, err = net.Dial("tcp", address)
		return err
	})
	return conn, err
}

// relay forwards the listener's connections until the test ends.
func (e *End) relay(listener net.Listener, dial func() (net.Conn, error)) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			running.Go(func() { forward(ctx, client, dial) })
		}
	})

	e.tb.Cleanup(func() {
		cancel()
		e.check(listener.Close())
		running.Wait()
	})
}

// forward copies in both directions until either side closes or ctx ends. The peers see any error as a closed connection.
func forward(ctx context.Context, client net.Conn, dial func() (net.Conn, error)) {
	var copying sync.WaitGroup
	defer copying.Wait()
	defer client.Close()

	server, err := dial()
	if err != nil {
		return
	}
	defer server.Close()

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	pump := func(to, from net.Conn) {
		_, _ = io.Copy(to, from)
		cancel()
	}
	copying.Go(func() { pump(server, client) })
	copying.Go(func() { pump(client, server) })
	<-ctx.Done()
}
