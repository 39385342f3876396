package pgtest

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"cartd/internal/testutil"
)

// Bouncer is a PgBouncer that listens on a loopback port in front of a [Server].
type Bouncer struct {
	path, address, config, log string
	settings                   []string
	login                      string    // "user=cartd", or empty if clients keep their roles
	server                     *Server   // PgBouncer runs as this server's user
	cmd                        *exec.Cmd // nil while it is not running
}

// Bouncer starts a PgBouncer in front of s, running as the same user. settings, such as "pool_mode=transaction", are
// added to the defaults.
func (s *Server) Bouncer(tb testing.TB, settings ...string) *Bouncer {
	tb.Helper()
	return s.startBouncer(tb, "user=cartd", append([]string{"auth_type=any"}, settings...))
}

// BouncerFor is like [Server.Bouncer], but admits only the given roles, and logs in to the server with the client's.
func (s *Server) BouncerFor(tb testing.TB, roles []string, settings ...string) *Bouncer {
	tb.Helper()
	var users strings.Builder
	for _, role := range roles {
		fmt.Fprintf(&users, "%q \"\"\n", role)
	}

	file := filepath.Join(s.dir, "pgbouncer-users")
	if err := errors.Join(os.WriteFile(file, []byte(users.String()), 0o600), s.own(file)); err != nil {
		tb.Fatal(err)
	}
	return s.startBouncer(tb, "", append([]string{"auth_type=trust", "auth_file=" + file}, settings...))
}

func (s *Server) startBouncer(tb testing.TB, login string, settings []string) *Bouncer {
	tb.Helper()
	path := testutil.Tool(tb, "pgbouncer")
	free, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		tb.Fatal(err)
	}
	address := free.Addr().String()
	_, port, _ := net.SplitHostPort(address) // a listener's address is well-formed
	b := &Bouncer{
		path: path, address: address, server: s, login: login,
		config: filepath.Join(s.dir, "pgbouncer-"+port+".ini"), log: filepath.Join(s.dir, "pgbouncer-"+port+".log"),
		settings: append([]string{"listen_addr=127.0.0.1", "listen_port=" + port, "unix_socket_dir="}, settings...),
	}
	if err := errors.Join(b.configure(s), free.Close()); err != nil {
		tb.Fatal(err)
	}
	b.Start(tb)
	tb.Cleanup(b.Stop)
	return b
}

func (b *Bouncer) configure(s *Server) error {
	lines := append([]string{"[databases]", fmt.Sprintf("* = host=%s port=%d %s", s.dir, Port, b.login), "[pgbouncer]"}, b.settings...)
	return errors.Join(os.WriteFile(b.config, []byte(strings.Join(lines, "\n")+"\n"), 0o600), b.server.own(b.config))
}

// Lead points the pooler at another server. The change takes effect asynchronously, and clients stay connected.
func (b *Bouncer) Lead(tb testing.TB, to *Server) {
	tb.Helper()
	if err := errors.Join(b.configure(to), b.cmd.Process.Signal(syscall.SIGHUP)); err != nil {
		tb.Fatal(err)
	}
}

// URL returns the URL that reaches the named database through the pooler.
func (b *Bouncer) URL(database string) string {
	return "postgres://cartd@" + b.address + "/" + database + "?sslmode=disable"
}

// Start starts a stopped pooler and waits until it accepts connections.
func (b *Bouncer) Start(tb testing.TB) {
	tb.Helper()
	logs, err := os.OpenFile(b.log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		tb.Fatal(err)
	}
	cmd := exec.Command(b.path, b.config)
	cmd.Dir, cmd.SysProcAttr = b.server.dir, b.server.attr
	cmd.Stdout, cmd.Stderr = logs, logs
	if err := errors.Join(cmd.Start(), logs.Close()); err != nil {
		tb.Fatal(err)
	}
	b.cmd = cmd
	ticker := time.NewTicker(10 * time.Millisecond)
	defer ticker.Stop()
	deadline := time.After(waitTimeout)
	for {
		conn, err := net.Dial("tcp", b.address)
		if err == nil {
			_ = conn.Close()
			return
		}
		select {
		case <-ticker.C:
		case <-deadline:
			out, _ := os.ReadFile(b.log) // only used in the failure message
			tb.Fatalf("pgtest: PgBouncer did not start: %v\n%s", err, out)
		}
	}
}

// Stop kills the pooler, which closes all its connections.
func (b *Bouncer) Stop() {
	if b.cmd == nil {
		return
	}
	_ = b.cmd.Process.Kill() // it may have exited; on other signals, some versions wait for their clients
	_ = b.cmd.Wait()         // only reports the kill
	b.cmd = nil
}
