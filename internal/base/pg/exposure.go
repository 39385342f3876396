package pg

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"net"
	"slices"
	"sync"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
)

// warnOfExposure logs a warning if the URL does not verify the server's identity. It also installs a hook that logs an
// error, once, if the password is sent unencrypted. It never rejects a connection.
func warnOfExposure(c *pgconn.Config, log *slog.Logger) {
	if servers := unverifiedServers(c); len(servers) > 0 {
		log.Warn("sslmode does not verify the database server: an impostor could read the carts "+
			"and request the password; add sslmode=verify-full to the URL", "servers", servers)
	}
	var once sync.Once
	c.AfterNetConnect = func(_ context.Context, c *pgconn.Config, conn net.Conn) (net.Conn, error) {
		password, err := (&pgproto3.PasswordMessage{Password: c.Password}).Encode(nil)
		if c.Password == "" || err != nil { // no password will be sent
			return conn, nil
		}
		if _, encrypted := conn.(*tls.Conn); encrypted || conn.RemoteAddr().Network() == "unix" {
			return conn, nil
		}
		logExposure := func() {
			log.Error("the database password was sent in plain text to a server without TLS; change the password, "+
				"and add sslmode=verify-full or require_auth=scram-sha-256 to the URL", "server", conn.RemoteAddr().String())
		}
		return watchedConn{conn, password, func() { once.Do(logExposure) }}, nil
	}
}

// unverifiedServers returns the servers in a URL whose identity is not verified. It omits Unix sockets, and loopback
// addresses with sslmode=disable, which is taken to be deliberate.
func unverifiedServers(c *pgconn.Config) (servers []string) {
	for _, target := range targets(c) {
		network, server := pgconn.NetworkAddress(target.Host, target.Port)
		protected := network == "unix" || isLoopback(target.Host)
		if t := target.TLSConfig; t != nil {
			protected = verifiesServer(t)
		}
		if !protected && !slices.Contains(servers, server) {
			servers = append(servers, server)
		}
	}
	return servers
}

// verifiesServer reports whether t establishes the server's identity. sslmode=verify-ca does not if sslrootcert is a copy of
// the system's roots, because anyone can get a certificate for a name of their own.
func verifiesServer(t *tls.Config) bool {
	if p := protectionOf(t); !p.checksChain {
		return p.checksName
	}

	system, err := x509.SystemCertPool()
	return err != nil || !system.Equal(t.RootCAs)
}

// watchedConn is a connection that calls sent whenever message is written to it.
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
