package pgtest

import (
	"cmp"
	"testing"
)

// Standby starts a server that follows this one, until Promote.
func (s *Server) Standby(tb testing.TB) *Server {
	tb.Helper()
	return s.StandbyWith(tb, Options{})
}

// StandbyWith is Standby with options. It follows over the network where this server has an address.
func (s *Server) StandbyWith(tb testing.TB, o Options) *Server {
	tb.Helper()
	standby, err := place(o)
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

// Promote makes a server of its own of a standby, which takes writes when it returns.
func (s *Server) Promote(tb testing.TB) {
	tb.Helper()
	s.Run(tb, "pg_ctl", "promote", "--wait", "--pgdata="+s.data())
}

// Either returns the URL of whichever of two servers answers as it is asked to.
func (s *Server) Either(other *Server) string {
	return "postgres://cartd@/postgres?host=" + s.dir + "," + other.dir
}
