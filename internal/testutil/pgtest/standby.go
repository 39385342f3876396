package pgtest

import (
	"cmp"
	"testing"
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
