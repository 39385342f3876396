package fakecart

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"sync"
	"testing"

	"cartd/internal/cartload/driver"
	"cartd/internal/cartload/endpoint"
)

// InMemory serves over in-memory connections until the test ends, so that the test can run on synctest's fake clock.
func (s *Server) InMemory(tb testing.TB) endpoint.Servers {
	return endpoint.Servers{Regions: []endpoint.Region{{Targets: []string{"http://faulty"}}}, Dial: servePipes(tb, s).dial}
}

// InMemoryTargets is like [Server.InMemory] with one target for each handler. The targets are http://node-0,
// http://node-1 and so on.
func InMemoryTargets(tb testing.TB, handlers ...http.Handler) endpoint.Servers {
	var region endpoint.Region
	listeners := make(map[string]*pipeListener)
	for i, h := range handlers {
		host := fmt.Sprint("node-", i)
		region.Targets = append(region.Targets, "http://"+host)
		listeners[host+":80"] = servePipes(tb, h)
	}

	dial := func(ctx context.Context, network, addr string) (net.Conn, error) {
		return listeners[addr].dial(ctx, network, addr)
	}
	return endpoint.Servers{Regions: []endpoint.Region{region}, Dial: dial}
}

// servePipes serves HTTP/1.1 and HTTP/2 on a new pipeListener until the test ends.
func servePipes(tb testing.TB, h http.Handler) *pipeListener {
	p := &pipeListener{conns: make(chan net.Conn), closed: make(chan struct{})}
	server := &http.Server{Handler: h, Protocols: driver.OnlyHTTP2()}
	server.Protocols.SetHTTP1(true)
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(p) }) // returns an error only when the server is closed
	tb.Cleanup(func() {
		_ = server.Close() // closing a pipe cannot fail
		serving.Wait()
	})
	return p
}

// pipeListener is a [net.Listener] whose connections are in-memory pipes.
type pipeListener struct {
	conns  chan net.Conn
	closed chan struct{}
}

func (p *pipeListener) Accept() (net.Conn, error) {
	select {
	case c := <-p.conns:
		return c, nil
	case <-p.closed:
		return nil, net.ErrClosed
	}
}

func (p *pipeListener) Close() error {
	close(p.closed)
	return nil
}

func (p *pipeListener) Addr() net.Addr { return &net.UnixAddr{} }

func (p *pipeListener) dial(context.Context, string, string) (net.Conn, error) {
	here, there := net.Pipe()
	select {
	case p.conns <- there:
		return here, nil
	case <-p.closed:
		return nil, net.ErrClosed
	}
}
