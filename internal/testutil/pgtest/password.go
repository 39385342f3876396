package pgtest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// AddUser creates a superuser that needs a password, and returns the server's URL for that user, without the password.
// It restarts the server.
func (s *Server) AddUser(tb testing.TB, name, password string) (url string) {
	tb.Helper()
	if err := Exec(s.URL, "CREATE ROLE "+name+" LOGIN SUPERUSER PASSWORD '"+password+"'"); err != nil {
		tb.Fatal(err)
	}
	file := filepath.Join(s.data(), "pg_hba.conf")
	rules, err := os.ReadFile(file)
	if err == nil {
		err = os.WriteFile(file, append([]byte("local all "+name+" scram-sha-256\n"), rules...), 0o600)
	}
	if err != nil {
		tb.Fatal(err)
	}
	s.Stop(tb) // unlike a reload, a restart has taken effect when it returns
	s.Restart(tb)
	return strings.Replace(s.URL, "cartd@", name+"@", 1)
}
