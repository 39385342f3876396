package pgtest

import (
	"net"
	"net/url"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
)

// proxyPort is a loopback port in front of a server or pooler.
type proxyPort struct {
	listener         net.Listener
	url              string // reaches the database through the port, without TLS
	network, address string // of the server
}

// listenBefore opens a port for the database at a URL. The caller must close its listener.
func listenBefore(tb testing.TB, target string) proxyPort {
	tb.Helper()
	config, err := pgconn.ParseConfig(target)
	if err != nil {
		tb.Fatal(err)
	}
	u, err := url.Parse(target)
	if err != nil {
		tb.Fatal(err)
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		tb.Fatal(err)
	}
	query := u.Query()
	query.Del("host")
	query.Del("port")
	query.Set("sslmode", "disable")
	u.Host, u.RawQuery = listener.Addr().String(), query.Encode()

	p := proxyPort{listener: listener, url: u.String()}
	p.network, p.address = pgconn.NetworkAddress(config.Host, config.Port)
	return p
}

// accept passes each client to serve, with a new connection to the server, until the listener is closed.
func (p proxyPort) accept(serve func(client, server net.Conn)) {
	for {
		client, err := p.listener.Accept()
		if err != nil {
			return
		}
		server, err := net.Dial(p.network, p.address)
		if err != nil {
			_ = client.Close()
			continue
		}
		serve(client, server)
	}
}
