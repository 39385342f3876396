package postgres

import (
	"crypto/tls"
	"errors"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"

	"cartd/internal/testutil/filetest"
)

// rejectingServer starts a fake server that rejects every login with response, and returns its URL. It offers TLS if
// config is not nil.
func rejectingServer(t *testing.T, config *tls.Config, response pgproto3.BackendMessage) (url string) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	serve := func(conn net.Conn) { // errors are ignored because the client reports them
		defer conn.Close()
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
		l.Close()
		serving.Wait()
	})
	return "postgres://cartd:sesame@" + l.Addr().String() + "/cartd?"
}

// TestFirstLogin checks that a lazy store distinguishes wrong settings from an outage.
func TestFirstLogin(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	pair, err := tls.LoadX509KeyPair(filetest.WriteCertificate(t, dir, "server"))
	if err != nil {
		t.Fatal(err)
	}
	otherCA, _ := filetest.WriteCertificate(t, dir, "other")
	secure := rejectingServer(t, &tls.Config{Certificates: []tls.Certificate{pair}, MaxVersion: tls.VersionTLS12}, nil)
	fatal := func(code, message string) string {
		return rejectingServer(t, nil, &pgproto3.ErrorResponse{Severity: "FATAL", Code: code, Message: message})
	}
	for name, test := range map[string]struct {
		url                   string
		misconfigured, outage bool // an outage closes the open connections
	}{
		"unknown setting":      {fatal("42704", ""), true, false},
		"no CONNECT privilege": {fatal("42501", ""), true, false},
		"invalid value":        {fatal("22023", ""), true, false},
		"pooler's password":    {fatal("08P01", "SASL authentication failed"), true, false},
		"no TLS":               {fatal("57P03", "") + "sslmode=require", true, false},
		"another CA":           {secure + "sslmode=verify-full&sslrootcert=" + otherCA, true, false},
		"another CA, any name": {secure + "sslmode=verify-ca&sslrootcert=" + otherCA, true, false},
		"old TLS":              {secure + "sslmode=require&ssl_min_protocol_version=TLSv1.3", true, false},
		"weak authentication":  {rejectingServer(t, nil, new(pgproto3.AuthenticationCleartextPassword)) + "require_auth=scram-sha-256", true, false},
		"starting":             {fatal("57P03", ""), false, true},
		"too many connections": {fatal("53300", ""), false, false},
		"pooler's outage":      {fatal("08P01", "server login has been failing, try again later"), false, true},
		"hangs up":             {rejectingServer(t, nil, nil), false, true},
		"hangs up after TLS":   {secure + "sslmode=require", false, true},
	} {
		err := open(t, test.url, Options{Lazy: true}).Reachable()
		if err == nil || errors.Is(err, ErrFirstLogin) != test.misconfigured || isUnreachable(err) != test.outage {
			t.Errorf("%s: misconfigured: %v, outage: %v: %v", name, errors.Is(err, ErrFirstLogin), isUnreachable(err), err)
		}
	}
}

func TestFullPoolerCountsAsReached(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		code, message string
		full          bool
	}{
		{"53300", "sorry, too many clients already", true},
		{"08P01", "no more connections allowed (max_client_conn)", true},
		{"08P01", "client connections exceeded (max_db_client_connections)", true},
		{"08P01", "client connections exceeded (max_user_client_connections)", true},
		{"XX000", "(EMAXCONNSESSION) max clients reached in session mode", true},
		{"XX000", "Max client connections reached", true},
		{"XX000", "Tenant or user not found", false},
		{"08P01", "no such database: cartd", false},
	} {
		url := rejectingServer(t, nil, &pgproto3.ErrorResponse{Severity: "FATAL", Code: test.code, Message: test.message})
		s := open(t, url, Options{Lazy: true, ConnectTimeout: time.Minute})

		if s.WasReached() != test.full {
			t.Errorf("%s: reached is %t, want %t", test.message, s.WasReached(), test.full)
		}
		if test.full && errors.Is(s.Reachable(), ErrFirstLogin) {
			t.Errorf("%s: counts as a wrong setting", test.message)
		}
	}
}
