package pgtest

import (
	"errors"
	"net/url"
	"os"
	"testing"

	"cartd/internal/testutil"
)

// Dir returns the directory of the server, which has its data in "data", and where Run runs programs.
func (s *Server) Dir() string { return s.dir }

// Programs returns the folder of psql, pg_ctl and the like, or calls [testutil.Missing].
func Programs(tb testing.TB) string {
	tb.Helper()
	dir, err := binaries()
	if err != nil {
		testutil.Missing(tb, err)
	}
	return dir
}

// Run runs one of the server's programs, such as pg_dump, as its user, and returns what it prints.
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

// Wipe replaces the data of a server that was stopped or killed by those that it began with.
func (s *Server) Wipe(tb testing.TB) {
	tb.Helper()
	if err := errors.Join(os.RemoveAll(s.data()), s.fill()); err != nil {
		tb.Fatal(err)
	}
}
