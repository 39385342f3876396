package pgtest

import (
	"errors"
	"net/url"
	"os"
	"testing"

	"cartd/internal/testutil"
)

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
