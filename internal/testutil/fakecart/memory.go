package fakecart

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"cartd/internal/cartload/driver"
	"cartd/internal/cartload/endpoint"
)

// InMemory serves over in-memory connections until the test ends, so that the test can run on synctest's fake clock.
func (s *Server) InMemory(tb testing.TB) endpoint.Servers {
	return endpoint.Servers{Regions: []endpoint.Region{{Targets: []string{"http://faulty"}}}, Dial: serveInMemory(tb, s)}
}

// InMemoryTargets is like [Server.InMemory] with one target for each handler. The targets are http://node-0,
// http://node-1 and so on.
func InMemoryTargets(tb testing.TB, handlers ...http.Handler) endpoint.Servers {
	var region endpoint.Region
	dialers := make(map[string]dialFunc)
	for i, h := range handlers {
		host := fmt.Sprint("node-", i)
		region.Targets = append(region.Targets, "http://"+host)
		dialers[host+":80"] = serveInMemory(tb, h)
	}

	dial := func(ctx context.Context, network, addr string) (net.Conn, error) {
		return dialers[addr](ctx, network, addr)
	}
	return endpoint.Servers{Regions: []endpoint.Region{region}, Dial: dial}
}

// dialFunc opens a connection.
type dialFunc = func(ctx context.Context, network, addr string) (net.Conn, error)

// serveInMemory serves HTTP/1.1 and unencrypted HTTP/2 until the test ends, and returns the function that connects to h.
func serveInMemory(tb testing.TB, h http.Handler) dialFunc {
	server := httptest.NewTestServer(tb, h)
	server.Config.Protocols = driver.OnlyHTTP2()
	server.Config.Protocols.SetHTTP1(true)
	tb.Cleanup(server.CloseClientConnections) // ends event streams, for which the server would otherwise wait
	return server.Client().Transport.(*http.Transport).DialContext
}
