package main

import (
	"crypto/rand"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"cartd/api"
	"cartd/internal/testutil/filetest"
)

// supervised is a node, and the socket at which the test plays systemd.
type supervised struct {
	*process
	socket net.PacketConn
	heard  []string
}

func supervise(t *testing.T, args ...string) *supervised {
	t.Helper()
	program, _ := build(t)
	name := "@cartd-test-" + rand.Text()
	socket, err := net.ListenPacket("unixgram", name)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = socket.Close() })
	cmd := exec.Command(program, slices.Concat(listening(), []string{"--data-dir", t.TempDir()}, args)...)
	cmd.Env = []string{"NOTIFY_SOCKET=" + name, "WATCHDOG_USEC=150000", "WATCHDOG_PID="}
	return &supervised{process: launchCommand(t, cmd), socket: socket}
}

// expect waits for messages that begin so, in this order. Others may come in between.
func (s *supervised) expect(prefixes ...string) {
	s.t.Helper()
	_ = s.socket.SetReadDeadline(time.Now().Add(time.Minute))
	for buffer := make([]byte, 4096); len(prefixes) > 0; {
		n, _, err := s.socket.ReadFrom(buffer)
		if err != nil {
			s.t.Fatalf("no %s after %q: %v\n%s", prefixes[0], slices.Compact(s.heard), err, s.output())
		}
		s.heard = append(s.heard, string(buffer[:n]))
		if strings.HasPrefix(string(buffer[:n]), prefixes[0]) {
			prefixes = prefixes[1:]
		}
	}
}

func (s *supervised) send(signal os.Signal) {
	s.t.Helper()
	if err := s.cmd.Process.Signal(signal); err != nil {
		s.t.Fatal(err)
	}
}

func TestSystemdIsNotified(t *testing.T) {
	t.Parallel()
	s := supervise(t)
	s.expect("READY=1")
	if status := s.readyStatus(); status != http.StatusOK {
		t.Errorf("/readyz says %d", status)
	}
	s.send(syscall.SIGHUP) // a reload
	s.expect("WATCHDOG=1", "WATCHDOG=1")
	s.send(syscall.SIGTERM)
	s.expect("STOPPING=1")
	_ = s.socket.Close()
	if code := s.exitCode(); code != 0 {
		t.Errorf("exit code %d:\n%s", code, s.output())
	}
}

// A node without its database and without other nodes is not ready, but alive, until the end of its stop.
func TestSystemdWaitsForANode(t *testing.T) {
	t.Parallel()
	s := supervise(t, "--cluster-key-file", newKey(t), "--gossip-listen", "127.0.0.1:0", "--link-listen", "127.0.0.1:0",
		"--database-url", "postgres:///cartd?host="+t.TempDir(), "--drain-time", "1m", "--flush-time", "10m")
	s.expect("STATUS=not ready: ", "WATCHDOG=1", "WATCHDOG=1")
	s.send(syscall.SIGTERM)
	s.expect("STOPPING=1", "EXTEND_TIMEOUT_USEC=710000000", "WATCHDOG=1", "WATCHDOG=1")
	if slices.Contains(s.heard, "READY=1") {
		t.Errorf("it said %q", s.heard)
	}
}

// TestSystemdUnit: cartd takes all that the unit sets and cartd.env suggests, and is given the time to stop.
func TestSystemdUnit(t *testing.T) {
	keys := filepath.Join(t.TempDir(), "api.keys")
	scopes, _ := api.ParseScopes("admin")
	if err := os.WriteFile(keys, []byte(api.KeyLine(api.NewKey(), scopes, "")), 0o600); err != nil {
		t.Fatal(err)
	}
	unit := readFile(t, "deploy", "package", "cartd.service")
	suggested := strings.NewReplacer("/etc/cartd/cluster.keys", newKey(t), "/etc/cartd/api.keys", keys, "/etc/cartd/customer.key", newKey(t),
		"/etc/cartd/webhook.secret", filetest.New(t, "whsec_"+keygen(t)), "/etc/cartd", "../../examples").
		Replace(readFile(t, "deploy", "package", "cartd.env"))
	c := checked(t, nil, regexp.MustCompile(`CARTD_\w+=.*`).FindAllString(unit+suggested, -1))
	if c.databaseURL == "" || !c.hasDataDir || c.dataDir != "/var/lib/cartd" {
		t.Errorf("beside a database, unsaved writes do not go to /var/lib/cartd: --data-dir is %s", c.dataDir)
	}
	seconds := regexp.MustCompile(`(?m)^TimeoutStopSec=(\d+)$`).FindStringSubmatch(unit)[1]
	if timeout, _ := time.ParseDuration(seconds + "s"); timeout < c.cluster.LongestStop() {
		t.Errorf("a node is killed after %v, and may need %v", timeout, c.cluster.LongestStop())
	}
}
