package postgres

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"

	"cartd/internal/base/pg"
	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/pgtest"
	"cartd/migrations/additions"
)

// TestFirstLogin checks that a lazy store distinguishes wrong settings from an outage.
func TestFirstLogin(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	pair, err := tls.LoadX509KeyPair(filetest.WriteCertificate(t, dir, "server"))
	if err != nil {
		t.Fatal(err)
	}
	otherCA, _ := filetest.WriteCertificate(t, dir, "other")
	secure := pgtest.RejectingServer(t, &tls.Config{Certificates: []tls.Certificate{pair}, MaxVersion: tls.VersionTLS12}, nil)
	fatal := func(code, message string) string {
		return pgtest.RejectingServer(t, nil, &pgproto3.ErrorResponse{Severity: "FATAL", Code: code, Message: message})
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
		"weak authentication":  {pgtest.RejectingServer(t, nil, new(pgproto3.AuthenticationCleartextPassword)) + "require_auth=scram-sha-256", true, false},
		"starting":             {fatal("57P03", ""), false, true},
		"too many connections": {fatal("53300", ""), false, false},
		"pooler's outage":      {fatal("08P01", "server login has been failing, try again later"), false, true},
		"hangs up":             {pgtest.RejectingServer(t, nil, nil), false, true},
		"hangs up after TLS":   {secure + "sslmode=require", false, true},
	} {
		err := open(t, test.url, Options{Lazy: true}).Reachable()
		if err == nil || errors.Is(err, pg.ErrFirstLogin) != test.misconfigured || pg.IsUnreachable(err) != test.outage {
			t.Errorf("%s: misconfigured: %v, outage: %v: %v", name, errors.Is(err, pg.ErrFirstLogin), pg.IsUnreachable(err), err)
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
		url := pgtest.RejectingServer(t, nil, &pgproto3.ErrorResponse{Severity: "FATAL", Code: test.code, Message: test.message})
		s := open(t, url, Options{Lazy: true, ConnectTimeout: time.Minute})

		if s.WasReached() != test.full {
			t.Errorf("%s: reached is %t, want %t", test.message, s.WasReached(), test.full)
		}
		if test.full && errors.Is(s.Reachable(), pg.ErrFirstLogin) {
			t.Errorf("%s: counts as a wrong setting", test.message)
		}
	}
}

// asRemote returns a URL that reaches the given servers on this machine under the name db.example, and states no sslmode.
func asRemote(t *testing.T, urls ...string) string {
	t.Helper()
	var hosts, addresses []string
	for _, text := range urls {
		u, err := url.Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		hosts = append(hosts, net.JoinHostPort("db.example", u.Port()))
		addresses = append(addresses, u.Hostname())
	}
	return "postgres://cartd:sesame@" + strings.Join(hosts, ",") + "/cartd?hostaddr=" + strings.Join(addresses, ",")
}

// startingServer starts a fake server with a self-signed certificate for name, which it returns. After the handshake, the
// server says that it is starting.
func startingServer(t *testing.T, name string) (url, cert string) {
	t.Helper()
	cert, key := filetest.WriteCertificate(t, t.TempDir(), name)
	pair, err := tls.LoadX509KeyPair(cert, key)
	if err != nil {
		t.Fatal(err)
	}

	starting := &pgproto3.ErrorResponse{Severity: "FATAL", Code: "57P03"}
	return pgtest.RejectingServer(t, &tls.Config{Certificates: []tls.Certificate{pair}}, starting), cert
}

// stoppedServer returns the URL of a fake server that resets every connection.
func stoppedServer(t *testing.T) (url string) {
	t.Helper()
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}

	var serving sync.WaitGroup
	serving.Go(func() {
		for conn, err := l.AcceptTCP(); err == nil; conn, err = l.AcceptTCP() {
			_ = conn.SetLinger(0)
			conn.Close()
		}
	})
	t.Cleanup(func() {
		l.Close()
		serving.Wait()
	})
	return "postgres://" + l.Addr().String()
}

func TestUnverifiedServerIsNoOutage(t *testing.T) {
	t.Parallel()
	plain := pgtest.RejectingServer(t, nil, nil)
	own, ownCA := startingServer(t, "db.example")
	other, otherCA := startingServer(t, "other.example")
	down := stoppedServer(t)

	for name, test := range map[string]struct {
		url      string
		rejected bool
	}{
		"no TLS":                         {asRemote(t, plain), true},
		"an unknown CA":                  {asRemote(t, own), true},
		"another name":                   {asRemote(t, other) + "&sslrootcert=" + otherCA, true},
		"no TLS, beside a stopped host":  {asRemote(t, down, plain), true},
		"unknown, beside a stopped host": {asRemote(t, own, down), true},

		"a stopped host":                 {asRemote(t, down), false},
		"a verified server that starts":  {asRemote(t, own) + "&sslrootcert=" + ownCA, false},
		"a stated mode":                  {asRemote(t, own) + "&sslmode=require", false},
		"a stated mode, a stopped host":  {asRemote(t, down, own) + "&sslmode=verify-full", false},
		"loopback without TLS, starting": {plain, false},
	} {
		err := open(t, test.url, Options{Lazy: true}).Reachable()
		if err == nil {
			t.Fatalf("%s: the server is reachable", name)
		}

		if errors.Is(err, pg.ErrFirstLogin) != test.rejected {
			t.Errorf("%s: rejected: %t, want %t: %v", name, !test.rejected, test.rejected, err)
		}
		for _, choice := range []string{"sslrootcert=", "sslmode=require", "sslmode=disable"} {
			if strings.Contains(err.Error(), choice) != test.rejected {
				t.Errorf("%s: names %s: %t, want %t: %v", name, choice, !test.rejected, test.rejected, err)
			}
		}
	}
}

func TestVerifyCAWithoutRootsChecksTheName(t *testing.T) {
	t.Parallel()
	server, _ := startingServer(t, "other.example")
	err := open(t, asRemote(t, server)+"&sslmode=verify-ca", Options{Lazy: true}).Reachable()

	// Package x509 checks the name before the issuer.
	if !errors.As(err, new(x509.HostnameError)) || !errors.Is(err, pg.ErrFirstLogin) {
		t.Errorf("got %v, want a first login that fails on the name", err)
	}
}

// TestPasswordRotation checks that every kind of connection logs in with a rotated password, and that a rejected login
// leaves the open connections alone.
func TestPasswordRotation(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	url := server.AddUser(t, "shop", "first")
	if _, err := Open(background, url, Options{}); err == nil || !strings.Contains(err.Error(), "found no password") {
		t.Errorf("without a password: got %v", err)
	}
	file := filetest.New(t, url+"&password=first")
	s := open(t, url+"&password=first", Options{URLFile: file})
	b := newBasket()
	commit(t, s, b.add(t, "apples"))
	wantState(t, s, b)

	execute(t, server.URL, "ALTER ROLE shop PASSWORD 'second'")
	filetest.Replace(t, file, url+"&password=sec")
	s.writers.Reset()
	next := b.add(t, "pears")
	if err := s.PutRegionsNote(background, []byte("note")); err == nil || errors.Is(err, pg.ErrFirstLogin) || s.Reachable() != nil {
		t.Errorf("with half a password: got %v, and the outage %v", err, s.Reachable())
	}

	filetest.Replace(t, file, url+"&password=second")
	s.reset()
	commitWithRetry(t, s, next)
	wantState(t, s, b)
	if _, err := migrate(background, s.source); err != nil {
		t.Error(err)
	}
	if err := s.extend(background, additions.Full); err != nil {
		t.Error(err)
	}

	// The default search_path prefers a schema with the user's name.
	execute(t, server.URL, "CREATE ROLE twin LOGIN SUPERUSER; CREATE ROLE stranger LOGIN SUPERUSER; CREATE SCHEMA stranger")
	for user, want := range map[string]error{"twin": nil, "stranger": pg.ErrOtherSchema} {
		filetest.Replace(t, file, strings.Replace(url, "shop@", user+"@", 1))
		s.writers.Reset()
		if err := s.PutRegionsNote(background, []byte(user)); !errors.Is(err, want) {
			t.Errorf("as %s: got %v, want %v", user, err, want)
		}
	}
}
