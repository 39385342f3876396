package pgtest

import (
	"cmp"
	"errors"
	"net/url"
	"os"
	"testing"

	"cartd/internal/testutil"
)

// Standby starts a server that replicates from s until it is promoted.
func (s *Server) Standby(tb testing.TB) *Server {
	tb.Helper()
	return s.StandbyWith(tb, Options{})
}

// StandbyWith is like [Server.Standby], but takes options. The standby connects over TCP if s has an address.
func (s *Server) StandbyWith(tb testing.TB, o Options) *Server {
	tb.Helper()
	standby, err := newServer(o)
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() {
		if err := standby.remove(); err != nil {
			tb.Error(err)
		}
	})
	s.Run(tb, "pg_basebackup", "--host="+cmp.Or(s.options.Address, s.dir), "--username=cartd", "--pgdata="+standby.data(), "--write-recovery-conf", "--checkpoint=fast", "--no-sync")
	standby.Restart(tb)
	return standby
}

// Promote promotes a standby to a primary, and waits until it accepts writes.
func (s *Server) Promote(tb testing.TB) {
	tb.Helper()
	s.Run(tb, "pg_ctl", "promote", "--wait", "--pgdata="+s.data())
}

// Either returns a multi-host URL that lists both s and other. The client connects to the first one that meets its
// requirements.
func (s *Server) Either(other *Server) string {
	return "postgres://cartd@/postgres?host=" + s.dir + "," + other.dir
}

// Dir returns the server's directory. Its subdirectory "data" holds the database, and [Server.Run] uses it as the
// working directory.
func (s *Server) Dir() string { return s.dir }

// Programs returns the directory that contains psql, pg_ctl and the other PostgreSQL programs, or calls
// [testutil.Missing].
func Programs(tb testing.TB) string {
	tb.Helper()
	dir, err := binaries()
	if err != nil {
		testutil.Missing(tb, err)
	}
	return dir
}

// Run runs a PostgreSQL program, such as pg_dump, as the server's user and returns its output.
func (s *Server) Run(tb testing.TB, program string, args ...string) string {
	tb.Helper()
	out, err := s.command(program, args...).CombinedOutput()
	if err != nil {
		tb.Fatalf("%s %v: %v\n%s", program, args, err, out)
	}
	return string(out)
}

// Database creates an empty database and returns its URL.
func (s *Server) Database(tb testing.TB, name string) string {
	tb.Helper()
	if err := Exec(s.URL, "CREATE DATABASE "+name); err != nil {
		tb.Fatal(err)
	}
	u, err := url.Parse(s.URL)
	if err != nil {
		tb.Fatal(err)
	}
	u.Path = "/" + name
	return u.String()
}

// Wipe resets the data directory to its initial contents. The server must not be running.
func (s *Server) Wipe(tb testing.TB) {
	tb.Helper()
	if err := errors.Join(os.RemoveAll(s.data()), s.initData()); err != nil {
		tb.Fatal(err)
	}
}
