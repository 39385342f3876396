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

// Bouncer is a PgBouncer in front of a server, on a port of the loopback.
type Bouncer struct {
	path, address, config, log string
	settings                   []string
	server                     *Server   // whose user it runs as
	cmd                        *exec.Cmd // nil while it is not running
}

// Bouncer starts a PgBouncer in front of the server, as its user, with settings like "pool_mode=transaction" beside
// the defaults.
func (s *Server) Bouncer(tb testing.TB, settings ...string) *Bouncer {
	tb.Helper()
	path := testutil.Tool(tb, "pgbouncer")
	free, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		tb.Fatal(err)
	}
	address := free.Addr().String()
	_, port, _ := net.SplitHostPort(address) // it was made by the listener
	b := &Bouncer{
		path: path, address: address, server: s,
		config: filepath.Join(s.dir, "pgbouncer-"+port+".ini"), log: filepath.Join(s.dir, "pgbouncer-"+port+".log"),
		settings: append([]string{"listen_addr=127.0.0.1", "listen_port=" + port, "unix_socket_dir=", "auth_type=any"}, settings...),
	}
	if err := errors.Join(b.configure(s), free.Close()); err != nil {
		tb.Fatal(err)
	}
	b.Start(tb)
	tb.Cleanup(b.Stop)
	return b
}

func (b *Bouncer) configure(s *Server) error {
	lines := append([]string{"[databases]", fmt.Sprintf("* = host=%s port=%d user=cartd", s.dir, Port), "[pgbouncer]"}, b.settings...)
	return errors.Join(os.WriteFile(b.config, []byte(strings.Join(lines, "\n")+"\n"), 0o600), b.server.own(b.config))
}

// Lead has the pooler go to another server soon. Its clients stay.
func (b *Bouncer) Lead(tb testing.TB, to *Server) {
	tb.Helper()
	if err := errors.Join(b.configure(to), b.cmd.Process.Signal(syscall.SIGHUP)); err != nil {
		tb.Fatal(err)
	}
}

// URL returns that of a database of the server, through the pooler.
func (b *Bouncer) URL(database string) string {
	return "postgres://cartd@" + b.address + "/" + database + "?sslmode=disable"
}

// Start starts a pooler that was stopped, and waits until it listens.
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
	deadline := time.After(patience)
	for {
		conn, err := net.Dial("tcp", b.address)
		if err == nil {
			_ = conn.Close()
			return
		}
		select {
		case <-ticker.C:
		case <-deadline:
			out, _ := os.ReadFile(b.log) // for the message alone
			tb.Fatalf("pgtest: the pooler does not start: %v\n%s", err, out)
		}
	}
}

// Stop ends the pooler at once, with all connections through it.
func (b *Bouncer) Stop() {
	if b.cmd == nil {
		return
	}
	_ = b.cmd.Process.Kill() // it may have ended; to a signal some versions wait for their clients
	_ = b.cmd.Wait()         // that it was ended is no news
	b.cmd = nil
}
