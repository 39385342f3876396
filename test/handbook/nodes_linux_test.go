package handbook

import (
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"cartd/api"
	"cartd/internal/node/metrics"
	"cartd/internal/ops/status"
	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// Drills for node failures within one region.

func metricsAreMissing(in *incident) {
	s := in.startRegion()
	in.goToSection("Reading `cartd status`")
	harness.Eventually(in.t, func() error { // on a busy machine, a link can time out at any moment
		output, code := in.Inline("cartd status").Wait()
		if code != 0 {
			return fmt.Errorf("got exit code %d, want 0:\n%s", code, output)
		}
		return nil
	})
	in.awaitStatus(strings.Split(in.Block("ok: every"), "\n")...)
	in.Inline("cartd members").Succeeds()

	in.goToSection("Metrics are missing")
	s.StopAll()
	in.awaitFiring("CartdNoNodes", "CartdNodeUnreachable")
	in.Inline("cartd status").Exits(1)
	s.StartAll()
}

func nodeIsLost(in *incident) {
	s := in.startRegion()
	b := s.Dialled()
	others := slices.DeleteFunc(slices.Clone(s.Machines), func(m *harness.Machine) bool { return m == b })
	a, c := others[0], others[1]
	b.Links.Cut() // cut first: once the node is dead, the status reports its links for only a few seconds
	in.awaitText(in.status, "connection to 10.0.0.8:7946 is down")
	b.Kill()
	b.Links.Mend()
	in.awaitStatus("no answer")
	in.o.Start("cartd status").Exits(harness.StatusAtRisk)
	in.awaitOutput(in.statusOf(a.Host+harness.AdminPort), "10.0.0.8:7946 is gone")
	in.awaitFiring("CartdNodeLost")
	in.shoppers.Served()

	c.Kill()
	in.awaitOutput(in.statusOf(a.Host+harness.AdminPort), "only the database holds writes")
	in.awaitFiring("CartdTooFewHolders")
	in.shoppers.Served()
	b.Start()
	c.Start()
}

func writesAreRejected(in *incident) {
	s := in.startRegion()
	a := s.Machines[0]
	path := a.Create(1)
	s.Machines[1].Stop()
	s.Machines[2].Stop()
	s.Server.Stop(in.t)
	in.repeatPost(a.Process, path+"/line-items", oneUnit)
	in.awaitStatus("failing", "rejected with 503")
	in.o.Start("cartd status").Exits(harness.StatusFailing)
	in.awaitFiring("CartdWritesRefused", "CartdRequestsFail")
	in.goToSection("The database is down")
	in.awaitOutput(in.statusOf(a.Host+harness.AdminPort), "writes cannot be made durable")
	for _, field := range []string{"request_id", "method", "route", "status", "bytes", "seconds", "client", "cart"} {
		in.o.Section("Requests in the log").Says("`" + field + "`")
		in.awaitText(a.Output, `"msg":"request"…"`+field+`":`)
	}
	in.goToSection("Requests fail")
	in.awaitResponse(a.Process, "/readyz", http.StatusServiceUnavailable, "not-ready")
	in.Shows(a.Must("POST", path+"/line-items", oneUnit).Problem.Type, "not-durable")

	s.Machines[1].Start() // the runbook says to start lost nodes first
	s.Machines[2].Start()
	in.awaitCleared("CartdWritesRefused")
	s.Server.Restart(in.t)
}

// slotsUnderReplicated cuts the links of a node that remains a member. A dead node would be replaced before any alert
// fired.
func slotsUnderReplicated(in *incident) {
	links := in.startRegion("--replicas", "2").Dialled().Links
	links.Cut()
	in.awaitStatus("with fewer than 2 live owners")
	in.awaitStatus("connection to 10.0.0.8:7946 is down")
	in.awaitFiring("CartdSlotsUnderReplicated", "CartdSlotsHeld")
	links.Mend()
}

func peerLags(in *incident) {
	s := in.startRegion()
	slow := s.Dialled()
	slow.Links.Narrow(60_000)
	stop := in.repeatPost(slow.Process, "/v1/carts", bulkyCart())
	in.awaitStatus("lags by 4s")
	in.awaitFiring("CartdReplicationLag")
	slow.Links.Mend()
	in.awaitCleared("CartdReplicationLag")
	stop()
}

func peerIsOutOfMemory(in *incident) {
	s := in.startRegion("--flush-time", "1s")
	small := s.Machines[2]
	small.Restart("--memory", "1MiB")
	in.awaitOK()
	s.Server.Stop(in.t) // saved changes would need no memory
	stop := in.repeatPost(s.Machines[0].Process, "/v1/carts", bulkyCart())
	in.awaitOutput(in.statusOf(small.Host+harness.AdminPort), "rejected changes from other nodes")
	in.awaitOutput(in.statusOf(s.Machines[0].Host+harness.AdminPort), "may be missing changes")
	in.awaitFiring("CartdNeedsSync", "CartdChangesRefused")
	stop()
	s.Server.Restart(in.t)
	small.Restart()
}

func memoryIsFull(in *incident) {
	s := in.startRegion("--memory", "1MiB")
	s.Server.Stop(in.t)
	stop := in.repeatPost(s.Machines[0].Process, "/v1/carts", bulkyCart())
	in.awaitStatus("memory is full")
	in.awaitFiring("CartdMemoryFull")
	stop()
	s.Server.Restart(in.t)
}

func peerPortsRejectConnections(in *incident) {
	s := in.startRegion()
	a, wrong := s.Machines[0], s.Machines[2]
	wrong.Stop()
	filetest.Replace(in.t, wrong.Key, harness.Keygen(in.t))
	wrong.Start()
	in.awaitFiring("CartdPeerPortRefusals")
	in.awaitStatus("traffic at the peer ports", "gossip-key")
	in.awaitOutput(a.Output, "gossip: rejected a connection or message", "reason", "from")
	in.goToSection("A node does not become ready")
	in.awaitStatus("the cluster key was rejected by …")
	filetest.Replace(in.t, wrong.Key, in.key)
	in.awaitResolved()
	in.goToSection("The peer ports reject traffic")

	certificate, err := tls.LoadX509KeyPair(filetest.WriteCertificate(in.t, in.t.TempDir(), "stranger"))
	harness.NoError(in.t, err)
	stranger := tls.Dialer{Config: &tls.Config{
		InsecureSkipVerify: true, NextProtos: []string{"cartd-link/1"},
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &certificate, nil },
	}}
	open := harness.NewRoute(in.t)
	port := harness.NewHost() + harness.LinkPort
	open.Lead(port, a.Host+harness.LinkPort)
	in.repeat(func() {
		if conn, err := stranger.DialContext(in.t.Context(), "tcp", port); err == nil {
			_, _ = conn.Read(make([]byte, 1)) // wait for the rejection
			conn.Close()
		}
	})
	in.awaitFiring("CartdPeerIdentity")
	in.awaitStatus("link-certificate")
	open.Cut()
}

func keyFileIsInvalid(in *incident) {
	m := in.startRegion().Machines[0]
	filetest.Replace(in.t, m.Key, in.key+"half a key\n")
	in.awaitFiring("CartdFile")
	in.o.Set("FILE", m.Key)
	listed := in.Inline(`cartd keys list "$FILE"`).Exits(1)
	for _, output := range []string{listed, m.Output(), m.Status().Files[status.ClusterKeysFile].LastError} {
		if !strings.Contains(output, "line 2") {
			in.t.Errorf("the output does not name the invalid line: %s", output)
		}
	}
	in.shoppers.Served()
	filetest.Replace(in.t, m.Key, in.key)
	harness.NoError(in.t, m.Cmd.Process.Signal(syscall.SIGHUP))
}

func restartOneByOne(in *incident) {
	in.rollingRestart(in.startRegion())
}

// rollingRestart follows the runbook entry on rolling restarts.
func (in *incident) rollingRestart(s *harness.Site) {
	in.t.Helper()
	in.goToSection("Rolling restart and upgrade")
	var hosts, restarted []string
	for _, m := range s.Machines {
		hosts = append(hosts, m.Host)
	}
	in.o.Set("NODES", strings.Join(hosts, " "))
	in.o.StandIn("ssh", func(args ...string) error {
		if !slices.Equal(args[1:], []string{"systemctl", "restart", "cartd"}) {
			return fmt.Errorf("unknown command %q", args)
		}
		m := s.Machines[slices.Index(hosts, args[0])]
		// A request whose body never arrives keeps the node in its stopping state until the status has shown it.
		slow, err := net.Dial("tcp", m.Host+harness.APIPort)
		harness.NoError(in.t, err)
		_, _ = fmt.Fprint(slow, "POST /v1/carts HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: 2\r\n\r\n")
		harness.NoError(in.t, m.Cmd.Process.Signal(syscall.SIGTERM))
		in.awaitStatus("the node is not ready: stopping")
		slow.Close()
		m.EndsWell()
		m.Start()
		restarted = append(restarted, m.Host)
		return nil
	})
	in.Run("systemctl restart")
	if !slices.Equal(restarted, hosts) {
		in.t.Errorf("restarted %v, want %v", restarted, hosts)
	}
}

func nodeDoesNotStart(in *incident) {
	s := in.startRegion()
	m := s.Machines[2]
	m.Stop()
	wantExit := func(p *harness.Process, code int, message string) {
		in.t.Helper()
		if got := p.ExitCode(); got != code {
			in.t.Errorf("got exit code %d, want %d: %s", got, code, p.Output())
		}
		in.Shows(p.Output(), message)
	}
	with := func(args ...string) *harness.Process {
		m.Launch(args...)
		return m.Process
	}
	on := func(url string) *harness.Process { return with("--database-url", url) }
	misspelled := append([]string{"CARTD_MEMORRY=1GiB", s.Program}, harness.ServeArgs()...)
	wantExit(harness.LaunchCommand(in.t, exec.Command("env", append(misspelled, "--data-dir", m.Dir)...)), 2, "unknown CARTD_…")
	wantExit(with("--cluster-key-file", filepath.Join(m.Dir, "none")), 2, "--cluster-key-file: open …")
	wantExit(with("--listen", s.Machines[0].Host+harness.APIPort), 1, "address already in use")
	wantExit(on(strings.Replace(s.URL, "cartd:", "nobody:", 1)), 1, "… does not exist")
	wantExit(on(strings.Replace(s.URL, "secret", "wrong", 1)), 1, "password authentication failed")
	wantExit(on(s.URL+"2"), 1, "… does not exist")
	unsafe := pgtest.Start(in.t, "fsync=off")
	wantExit(on(unsafe.URL), 1, "the server runs with fsync=off")
	wantExit(harness.Launch(in.t, m.Dir, "--database-url", unsafe.Standby(in.t).URL), 1, "the server does not accept writes")
	s.SQL("INSERT INTO goose_db_version (version_id, is_applied) VALUES (9999, true)")
	wantExit(on(s.URL), 1, "the database was migrated by a later release")
	s.SQL("DELETE FROM goose_db_version WHERE version_id = 9999")
	m.Start()
}

// handlerPanics runs the real API handler in this process with a nil service, because no known request makes a real
// node panic.
func handlerPanics(in *incident) {
	in.startSingleNode(in.t.TempDir())
	registry, log := prometheus.NewRegistry(), new(harness.LogBuffer)
	broken := httptest.NewServer(api.New(api.Options{
		Dev: true, Metrics: prometheus.WrapRegistererWithPrefix(metrics.HTTPPrefix, registry), Logger: slog.New(slog.NewJSONHandler(log, nil)),
	}))
	defer broken.Close()
	admin := httptest.NewServer(promhttp.HandlerFor(registry, promhttp.HandlerOpts{}))
	in.t.Cleanup(admin.Close)
	in.targets = append(in.targets, admin.URL)

	p, path := &harness.Process{T: in.t, API: broken.URL}, in.shoppers.Carts()[0]
	stop := in.repeatPost(p, path+"/line-items", oneUnit)
	in.awaitFiring("CartdPanics")
	stop()
	in.awaitResponse(p, path, http.StatusInternalServerError, "internal-error", "X-Request-Id", "reported")
	in.Shows(log.String(), "request failed")
	in.awaitText(log.String, `"request_id":"reported"`)
}
