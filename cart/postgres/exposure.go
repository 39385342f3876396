package postgres

import (
	"bytes"
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"slices"
	"sync"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
)

// warnOfExposure logs where a URL leaves the connection open to others, and has it logged once when the password goes out
// unencrypted. It refuses nothing.
func warnOfExposure(c *pgconn.Config, log *slog.Logger) {
	if servers := unverifiedServers(c); len(servers) > 0 {
		log.Warn("sslmode does not protect the connection to the database: whoever answers in its place gets the carts, "+
			"and can ask for the password; put sslmode=verify-full into its URL", "servers", servers)
	}
	password, err := (&pgproto3.PasswordMessage{Password: c.Password}).Encode(nil)
	if c.Password == "" || err != nil { // then none is sent
		return
	}
	var once sync.Once
	c.AfterNetConnect = func(_ context.Context, _ *pgconn.Config, conn net.Conn) (net.Conn, error) {
		if _, encrypted := conn.(*tls.Conn); encrypted || conn.RemoteAddr().Network() == "unix" {
			return conn, nil
		}
		logExposure := func() {
			log.Error("the password of the database is sent in plain text: a server without TLS has asked for it; change it, "+
				"and put sslmode=verify-full or require_auth=scram-sha-256 into the URL", "server", conn.RemoteAddr().String())
		}
		return watchedConn{conn, password, func() { once.Do(logExposure) }}, nil
	}
}

// unverified returns the servers of a URL that need not prove who they are. Left out are sockets, and the loopback with
// sslmode=disable, which says that it is meant so.
func unverifiedServers(c *pgconn.Config) (servers []string) {
	for _, target := range append([]*pgconn.FallbackConfig{{Host: c.Host, Port: c.Port, TLSConfig: c.TLSConfig}}, c.Fallbacks...) {
		network, server := pgconn.NetworkAddress(target.Host, target.Port)
		protected := network == "unix" || target.Host == "localhost" || net.ParseIP(target.Host).IsLoopback()
		if t := target.TLSConfig; t != nil {
			protected = !t.InsecureSkipVerify || t.VerifyPeerCertificate != nil // verify-full, or verify-ca
		}
		if !protected && !slices.Contains(servers, server) {
			servers = append(servers, server)
		}
	}
	return servers
}

// watched is a connection that tells when a certain message is sent.
type watchedConn struct {
	net.Conn
	message []byte
	sent    func()
}

func (w watchedConn) Write(b []byte) (int, error) {
	if bytes.Equal(b, w.message) {
		w.sent()
	}
	return w.Conn.Write(b)
}
