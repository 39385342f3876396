//go:build e2e

package node

import (
	"crypto/rand"
	"net"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"cartd/test/internal/harness"
)

// supervised is a node whose systemd notifications go to a socket of the test.
type supervised struct {
	*harness.Process
	socket   net.PacketConn
	received []string
}

func supervise(t *testing.T, args ...string) *supervised {
	t.Helper()
	program, _ := harness.Build(t)
	name := "@cartd-test-" + rand.Text()
	socket, err := net.ListenPacket("unixgram", name)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = socket.Close() })
	cmd := exec.Command(program, slices.Concat(harness.ServeArgs(), []string{"--data-dir", t.TempDir()}, args)...)
	cmd.Env = []string{"NOTIFY_SOCKET=" + name, "WATCHDOG_USEC=150000", "WATCHDOG_PID="}
	return &supervised{Process: harness.LaunchCommand(t, cmd), socket: socket}
}

// expect waits for notifications with the given prefixes, in order. It skips any others.
func (s *supervised) expect(prefixes ...string) {
	s.T.Helper()
	_ = s.socket.SetReadDeadline(time.Now().Add(time.Minute))
	for buffer := make([]byte, 4096); len(prefixes) > 0; {
		n, _, err := s.socket.ReadFrom(buffer)
		if err != nil {
			s.T.Fatalf("did not receive %s after %q: %v\n%s", prefixes[0], slices.Compact(s.received), err, s.Output())
		}
		s.received = append(s.received, string(buffer[:n]))
		if strings.HasPrefix(string(buffer[:n]), prefixes[0]) {
			prefixes = prefixes[1:]
		}
	}
}

func (s *supervised) send(signal os.Signal) {
	s.T.Helper()
	if err := s.Cmd.Process.Signal(signal); err != nil {
		s.T.Fatal(err)
	}
}

func TestSystemdIsNotified(t *testing.T) {
	t.Parallel()
	s := supervise(t)
	s.expect("READY=1")
	if status := s.ReadyStatus(); status != http.StatusOK {
		t.Errorf("/readyz: got %d, want 200", status)
	}
	s.send(syscall.SIGHUP) // a reload
	s.expect("WATCHDOG=1", "WATCHDOG=1")
	s.send(syscall.SIGTERM)
	s.expect("STOPPING=1")
	_ = s.socket.Close()
	if code := s.ExitCode(); code != 0 {
		t.Errorf("exit code %d:\n%s", code, s.Output())
	}
}

// TestSystemdWaitsForANode checks that a node without a database or peers never reports readiness, but sends watchdog
// keep-alives, even while it stops.
func TestSystemdWaitsForANode(t *testing.T) {
	t.Parallel()
	s := supervise(t, "--cluster-key-file", harness.NewKey(t), "--gossip-listen", "127.0.0.1:0", "--link-listen", "127.0.0.1:0",
		"--database-url", "postgres:///cartd?host="+t.TempDir(), "--drain-time", "1m", "--flush-time", "10m")
	s.expect("STATUS=not ready: ", "WATCHDOG=1", "WATCHDOG=1")
	s.send(syscall.SIGTERM)
	s.expect("STOPPING=1", "EXTEND_TIMEOUT_USEC=710000000", "WATCHDOG=1", "WATCHDOG=1")
	if slices.Contains(s.received, "READY=1") {
		t.Errorf("the node reported readiness: %q", s.received)
	}
}
