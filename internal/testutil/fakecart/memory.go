package fakecart

import (
	"context"
	"net"
	"net/http"
	"sync"
	"testing"

	"cartd/internal/cartload/driver"
	"cartd/internal/cartload/endpoint"
)

// InMemory serves over connections without a network until the test ends, so that synctest can keep the time.
func (s *Server) InMemory(t testing.TB) endpoint.Servers {
	p := &pipes{conns: make(chan net.Conn), closed: make(chan struct{})}
	server := &http.Server{Handler: s, Protocols: driver.OnlyHTTP2()}
	server.Protocols.SetHTTP1(true)
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(p) }) // until it is closed
	t.Cleanup(func() {
		_ = server.Close() // pipes cannot fail to
		serving.Wait()
	})
	return endpoint.Servers{Regions: []endpoint.Region{{Targets: []string{"http://faulty"}}}, Dial: p.dial}
}

// pipes is a listener.
type pipes struct {
	conns  chan net.Conn
	closed chan struct{}
}

func (p *pipes) Accept() (net.Conn, error) {
	select {
	case c := <-p.conns:
		return c, nil
	case <-p.closed:
		return nil, net.ErrClosed
	}
}

func (p *pipes) Close() error {
	close(p.closed)
	return nil
}

func (p *pipes) Addr() net.Addr { return &net.UnixAddr{} }

func (p *pipes) dial(context.Context, string, string) (net.Conn, error) {
	here, there := net.Pipe()
	select {
	case p.conns <- there:
		return here, nil
	case <-p.closed:
		return nil, net.ErrClosed
	}
}
