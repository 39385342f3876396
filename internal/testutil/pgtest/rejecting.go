package pgtest

import (
	"crypto/tls"
	"net"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5/pgproto3"
)

// RejectingServer starts a fake server that rejects every login with response, and returns its URL. It offers TLS if
// config is not nil.
func RejectingServer(t *testing.T, config *tls.Config, response pgproto3.BackendMessage) (url string) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	serve := func(conn net.Conn) { // errors are ignored because the client reports them
		defer func() { _ = conn.Close() }()
		b := pgproto3.NewBackend(conn, conn)
		first, _ := b.ReceiveStartupMessage()
		if _, wantsTLS := first.(*pgproto3.SSLRequest); wantsTLS && config == nil {
			_, _ = conn.Write([]byte("N"))
			return
		} else if wantsTLS {
			_, _ = conn.Write([]byte("S"))
			secure := tls.Server(conn, config)
			b = pgproto3.NewBackend(secure, secure)
			_, _ = b.ReceiveStartupMessage()
		}
		if response != nil {
			b.Send(response)
			_ = b.Flush()
		}
	}
	var serving sync.WaitGroup
	serving.Go(func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			serve(conn)
		}
	})
	t.Cleanup(func() {
		_ = l.Close()
		serving.Wait()
	})
	return "postgres://cartd:sesame@" + l.Addr().String() + "/cartd?"
}
