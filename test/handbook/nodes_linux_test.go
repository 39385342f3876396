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

// The drills of what befalls the nodes of one region.

func noMetricsCome(in *incident) {
	s := in.region()
	in.turnTo("Reading `cartd status`")
	in.Inline("cartd status").Succeeds()
	in.sees(strings.Split(in.Block("ok: every"), "\n")...)
	in.Inline("cartd members").Succeeds()

	in.turnTo("No metrics come")
	s.StopAll()
	in.fires("CartdNoNodes", "CartdNodeUnreachable")
	in.Inline("cartd status").Exits(1)
	s.StartAll()
}

func nodeIsLost(in *incident) {
	s := in.region()
	b := s.Dialled()
	rest := slices.DeleteFunc(slices.Clone(s.Machines), func(m *harness.Machine) bool { return m == b })
	a, c := rest[0], rest[1]
	b.Links.Cut() // first: once it is dead, the finding on its links lasts for seconds only
	in.awaitText(in.status, "that with 10.0.0.8:7946 is down")
	b.Kill()
	b.Links.Mend()
	in.sees("no answer")
	in.o.Start("cartd status").Exits(harness.StatusAtRisk)
	in.reads(in.statusOf(a.Host+harness.AdminPort), "10.0.0.8:7946 is gone")
	in.fires("CartdNodeLost")
	in.shoppers.Served()

	c.Kill()
	in.reads(in.statusOf(a.Host+harness.AdminPort), "only the database holds writes")
	in.fires("CartdTooFewHolders")
	in.shoppers.Served()
	b.Start()
	c.Start()
}

func writesAreRefused(in *incident) {
	s := in.region()
	a := s.Machines[0]
	path := a.Create(1)
	s.Machines[1].Stop()
	s.Machines[2].Stop()
	s.Server.Stop(in.t)
	in.keepsPosting(a.Process, path+"/line-items", oneUnit)
	in.sees("failing", "refused with 503")
	in.o.Start("cartd status").Exits(harness.StatusFailing)
	in.fires("CartdWritesRefused", "CartdRequestsFail")
	in.turnTo("The database is down")
	in.reads(in.statusOf(a.Host+harness.AdminPort), "nobody can hold a write")
	for _, field := range []string{"request_id", "method", "route", "status", "bytes", "seconds", "client", "cart"} {
		readPage(in.t, "observability.md").Says(in.t, "Logs", "`"+field+"`")
		in.awaitText(a.Output, `"msg":"request"…"`+field+`":`)
	}
	in.turnTo("Requests fail")
	in.gets(a.Process, "/readyz", http.StatusServiceUnavailable, "not-ready")
	in.Shows(a.Must("POST", path+"/line-items", oneUnit).Problem.Type, "not-durable")

	s.Machines[1].Start() // "Start lost nodes first"
	s.Machines[2].Start()
	in.ends("CartdWritesRefused")
	s.Server.Restart(in.t)
}

// slotsLackOwners cuts the links of a node that stays a member. One that died would be replaced before any alert fires.
func slotsLackOwners(in *incident) {
	links := in.region("--replicas", "2").Dialled().Links
	links.Cut()
	in.sees("with fewer than 2 live owners")
	in.sees("with 10.0.0.8:7946 is down")
	in.fires("CartdSlotsUnderReplicated", "CartdSlotsHeld")
	links.Mend()
}

func peerLags(in *incident) {
	s := in.region()
	slow := s.Dialled()
	slow.Links.Narrow(60_000)
	stop := in.keepsPosting(slow.Process, "/v1/carts", bulkyCart())
	in.sees("lags by 4s")
	in.fires("CartdReplicationLag")
	slow.Links.Mend()
	in.ends("CartdReplicationLag")
	stop()
}

func peerLacksMemory(in *incident) {
	s := in.region("--flush-time", "1s")
	small := s.Machines[2]
	small.Restart("--memory", "1MiB")
	in.awaitOK()
	s.Server.Stop(in.t) // what is saved needs no memory
	stop := in.keepsPosting(s.Machines[0].Process, "/v1/carts", bulkyCart())
	in.reads(in.statusOf(small.Host+harness.AdminPort), "refused changes from other nodes")
	in.reads(in.statusOf(s.Machines[0].Host+harness.AdminPort), "needs sync")
	in.fires("CartdNeedsSync", "CartdChangesRefused")
	stop()
	s.Server.Restart(in.t)
	small.Restart()
}

func peerPortsRefuse(in *incident) {
	s := in.region()
	a, wrong := s.Machines[0], s.Machines[2]
	wrong.Stop()
	filetest.Replace(in.t, wrong.Key, harness.Keygen(in.t))
	wrong.Start()
	in.fires("CartdPeerPortRefusals")
	in.sees("at the peer ports", "gossip-key")
	in.reads(a.Output, "gossip: refused", "reason", "from")
	in.turnTo("A node does not become ready")
	in.sees("its cluster key is refused by …")
	filetest.Replace(in.t, wrong.Key, in.key)
	in.over()
	in.turnTo("The peer ports refuse something")

	certificate, err := tls.LoadX509KeyPair(filetest.WriteCertificate(in.t, in.t.TempDir(), "stranger"))
	harness.NoError(in.t, err)
	stranger := tls.Dialer{Config: &tls.Config{
		InsecureSkipVerify: true, NextProtos: []string{"cartd-link/1"},
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &certificate, nil },
	}}
	open := harness.NewRoute(in.t)
	port := harness.NewHost() + harness.LinkPort
	open.Lead(port, a.Host+harness.LinkPort)
	in.keepsOn(func() {
		if conn, err := stranger.DialContext(in.t.Context(), "tcp", port); err == nil {
			_, _ = conn.Read(make([]byte, 1)) // until it is refused
			conn.Close()
		}
	})
	in.fires("CartdPeerIdentity")
	in.sees("link-certificate")
	open.Cut()
}

func fileIsNoGood(in *incident) {
	m := in.region().Machines[0]
	filetest.Replace(in.t, m.Key, in.key+"half a key\n")
	in.fires("CartdFile")
	in.o.Set("FILE", m.Key)
	listed := in.Inline(`cartd keys list "$FILE"`).Exits(1)
	for _, said := range []string{listed, m.Output(), m.Status().Files[status.ClusterKeysFile].LastError} {
		if !strings.Contains(said, "line 2") {
			in.t.Errorf("the wrong line is not named: %s", said)
		}
	}
	in.shoppers.Served()
	filetest.Replace(in.t, m.Key, in.key)
	harness.NoError(in.t, m.Cmd.Process.Signal(syscall.SIGHUP))
}

func restartOneByOne(in *incident) {
	in.rollingRestart(in.region())
}

// rollingRestart follows that entry.
func (in *incident) rollingRestart(s *harness.Site) {
	in.t.Helper()
	in.turnTo("Rolling restart and upgrade")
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
		// A request without its body keeps the node stopping until that was seen.
		slow, err := net.Dial("tcp", m.Host+harness.APIPort)
		harness.NoError(in.t, err)
		_, _ = fmt.Fprint(slow, "POST /v1/carts HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: 2\r\n\r\n")
		harness.NoError(in.t, m.Cmd.Process.Signal(syscall.SIGTERM))
		in.sees("the node is not ready: stopping")
		slow.Close()
		m.EndsWell()
		m.Start()
		restarted = append(restarted, m.Host)
		return nil
	})
	if in.Run("systemctl restart"); !slices.Equal(restarted, hosts) {
		in.t.Errorf("restarted %v of %v", restarted, hosts)
	}
}

func regionDoesNotStart(in *incident) {
	s := in.region()
	m := s.Machines[2]
	m.Stop()
	ends := func(p *harness.Process, code int, says string) {
		in.t.Helper()
		if got := p.ExitCode(); got != code {
			in.t.Errorf("exit code %d, not %d: %s", got, code, p.Output())
		}
		in.Shows(p.Output(), says)
	}
	with := func(args ...string) *harness.Process {
		m.Launch(args...)
		return m.Process
	}
	on := func(url string) *harness.Process { return with("--database-url", url) }
	misspelt := append([]string{"CARTD_MEMORRY=1GiB", s.Program}, harness.ServeArgs()...)
	ends(harness.LaunchCommand(in.t, exec.Command("env", append(misspelt, "--data-dir", m.Dir)...)), 2, "unknown CARTD_…")
	ends(with("--cluster-key-file", filepath.Join(m.Dir, "none")), 2, "--cluster-key-file: open …")
	ends(with("--listen", s.Machines[0].Host+harness.APIPort), 1, "address already in use")
	ends(on(strings.Replace(s.URL, "cartd:", "nobody:", 1)), 1, "… does not exist")
	ends(on(strings.Replace(s.URL, "secret", "wrong", 1)), 1, "password authentication failed")
	ends(on(s.URL+"2"), 1, "… does not exist")
	unsafe := pgtest.Start(in.t, "fsync=off")
	ends(on(unsafe.URL), 1, "the server runs with fsync=off")
	ends(harness.Launch(in.t, m.Dir, "--database-url", unsafe.Standby(in.t).URL), 1, "the server takes no writes")
	s.SQL("INSERT INTO goose_db_version (version_id, is_applied) VALUES (9999, true)")
	ends(on(s.URL), 1, "the database is newer than this program")
	s.SQL("DELETE FROM goose_db_version WHERE version_id = 9999")
	m.Start()
}

// handlerPanics has the real handler in this process, without a service behind it: no request is known that makes a node panic.
func handlerPanics(in *incident) {
	in.alone(in.t.TempDir())
	registry, log := prometheus.NewRegistry(), new(harness.LogBuffer)
	broken := httptest.NewServer(api.New(api.Options{
		Dev: true, Metrics: prometheus.WrapRegistererWithPrefix(metrics.HTTPPrefix, registry), Logger: slog.New(slog.NewJSONHandler(log, nil)),
	}))
	defer broken.Close()
	admin := httptest.NewServer(promhttp.HandlerFor(registry, promhttp.HandlerOpts{}))
	in.t.Cleanup(admin.Close)
	in.targets = append(in.targets, admin.URL)

	p, path := &harness.Process{T: in.t, API: broken.URL}, in.shoppers.Carts()[0]
	stop := in.keepsPosting(p, path+"/line-items", oneUnit)
	in.fires("CartdPanics")
	stop()
	in.gets(p, path, http.StatusInternalServerError, "internal-error", "X-Request-Id", "reported")
	in.Shows(log.String(), "request failed")
	in.awaitText(log.String, `"request_id":"reported"`)
}
