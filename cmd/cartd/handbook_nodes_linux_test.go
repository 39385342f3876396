package main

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
	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/pgtest"
)

// The drills of what befalls the nodes of one region.

func noMetricsCome(in *incident) {
	s := in.region()
	in.turnTo("Reading `cartd status`")
	in.Inline("cartd status").Succeeds()
	in.sees(strings.Split(in.Block("ok: every"), "\n")...)
	in.Inline("cartd members").Succeeds()

	in.turnTo("No metrics come")
	s.stopAll()
	in.fires("CartdNoNodes", "CartdNodeUnreachable")
	in.Inline("cartd status").Exits(1)
	s.startAll()
}

func nodeIsLost(in *incident) {
	s := in.region()
	b := s.dialled()
	rest := slices.DeleteFunc(slices.Clone(s.machines), func(m *machine) bool { return m == b })
	a, c := rest[0], rest[1]
	b.links.cut() // first: once it is dead, the finding on its links lasts for seconds only
	in.awaitText(in.status, "that with 10.0.0.8:7946 is down")
	b.kill()
	b.links.mend()
	in.sees("no answer")
	in.o.Start("cartd status").Exits(int(exitAtRisk))
	in.reads(in.statusOf(a.host+adminPort), "10.0.0.8:7946 is gone")
	in.fires("CartdNodeLost")
	in.shoppers.served()

	c.kill()
	in.reads(in.statusOf(a.host+adminPort), "only the database holds writes")
	in.fires("CartdTooFewHolders")
	in.shoppers.served()
	b.start()
	c.start()
}

func writesAreRefused(in *incident) {
	s := in.region()
	a := s.machines[0]
	path := a.create(1)
	s.machines[1].stop()
	s.machines[2].stop()
	s.server.Stop(in.t)
	in.keepsPosting(a.process, path+"/line-items", oneUnit)
	in.sees("failing", "refused with 503")
	in.o.Start("cartd status").Exits(int(exitFailing))
	in.fires("CartdWritesRefused", "CartdRequestsFail")
	in.turnTo("The database is down")
	in.reads(in.statusOf(a.host+adminPort), "nobody can hold a write")
	for _, field := range []string{"request_id", "method", "route", "status", "bytes", "seconds", "client", "cart"} {
		readPage(in.t, "observability.md").Says(in.t, "Logs", "`"+field+"`")
		in.awaitText(a.output, `"msg":"request"…"`+field+`":`)
	}
	in.turnTo("Requests fail")
	in.gets(a.process, "/readyz", http.StatusServiceUnavailable, "not-ready")
	in.Shows(a.must("POST", path+"/line-items", oneUnit).problem.Type, "not-durable")

	s.machines[1].start() // "Start lost nodes first"
	s.machines[2].start()
	in.ends("CartdWritesRefused")
	s.server.Restart(in.t)
}

// slotsLackOwners cuts the links of a node that stays a member. One that died would be replaced before any alert fires.
func slotsLackOwners(in *incident) {
	links := in.region("--replicas", "2").dialled().links
	links.cut()
	in.sees("with fewer than 2 live owners")
	in.sees("with 10.0.0.8:7946 is down")
	in.fires("CartdSlotsUnderReplicated", "CartdSlotsHeld")
	links.mend()
}

func peerLags(in *incident) {
	s := in.region()
	slow := s.dialled()
	slow.links.narrow(60_000)
	stop := in.keepsPosting(slow.process, "/v1/carts", bulkyCart())
	in.sees("lags by 4s")
	in.fires("CartdReplicationLag")
	slow.links.mend()
	in.ends("CartdReplicationLag")
	stop()
}

func peerLacksMemory(in *incident) {
	s := in.region("--flush-time", "1s")
	small := s.machines[2]
	small.restart("--memory", "1MiB")
	in.awaitOK()
	s.server.Stop(in.t) // what is saved needs no memory
	stop := in.keepsPosting(s.machines[0].process, "/v1/carts", bulkyCart())
	in.reads(in.statusOf(small.host+adminPort), "refused changes from other nodes")
	in.reads(in.statusOf(s.machines[0].host+adminPort), "needs sync")
	in.fires("CartdNeedsSync", "CartdChangesRefused")
	stop()
	s.server.Restart(in.t)
	small.restart()
}

func peerPortsRefuse(in *incident) {
	s := in.region()
	a, wrong := s.machines[0], s.machines[2]
	wrong.stop()
	filetest.Replace(in.t, wrong.key, keygen(in.t))
	wrong.start()
	in.fires("CartdPeerPortRefusals")
	in.sees("at the peer ports", "gossip-key")
	in.reads(a.output, "gossip: refused", "reason", "from")
	in.turnTo("A node does not become ready")
	in.sees("its cluster key is refused by …")
	filetest.Replace(in.t, wrong.key, in.key)
	in.over()
	in.turnTo("The peer ports refuse something")

	certificate, err := tls.LoadX509KeyPair(filetest.WriteCertificate(in.t, in.t.TempDir(), "stranger"))
	noError(in.t, err)
	stranger := tls.Dialer{Config: &tls.Config{
		InsecureSkipVerify: true, NextProtos: []string{"cartd-link/1"},
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &certificate, nil },
	}}
	open := newRoute(in.t)
	port := newHost() + linkPort
	open.lead(port, a.host+linkPort)
	in.keepsOn(func() {
		if conn, err := stranger.DialContext(in.t.Context(), "tcp", port); err == nil {
			_, _ = conn.Read(make([]byte, 1)) // until it is refused
			conn.Close()
		}
	})
	in.fires("CartdPeerIdentity")
	in.sees("link-certificate")
	open.cut()
}

func fileIsNoGood(in *incident) {
	m := in.region().machines[0]
	filetest.Replace(in.t, m.key, in.key+"half a key\n")
	in.fires("CartdFile")
	in.o.Set("FILE", m.key)
	listed := in.Inline(`cartd keys list "$FILE"`).Exits(1)
	for _, said := range []string{listed, m.output(), m.status().Files[keyFileFlag].LastError} {
		if !strings.Contains(said, "line 2") {
			in.t.Errorf("the wrong line is not named: %s", said)
		}
	}
	in.shoppers.served()
	filetest.Replace(in.t, m.key, in.key)
	noError(in.t, m.cmd.Process.Signal(syscall.SIGHUP))
}

func restartOneByOne(in *incident) {
	in.rollingRestart(in.region())
}

// rollingRestart follows that entry.
func (in *incident) rollingRestart(s *site) {
	in.t.Helper()
	in.turnTo("Rolling restart and upgrade")
	var hosts, restarted []string
	for _, m := range s.machines {
		hosts = append(hosts, m.host)
	}
	in.o.Set("NODES", strings.Join(hosts, " "))
	in.o.StandIn("ssh", func(args ...string) error {
		if !slices.Equal(args[1:], []string{"systemctl", "restart", "cartd"}) {
			return fmt.Errorf("unknown command %q", args)
		}
		m := s.machines[slices.Index(hosts, args[0])]
		// A request without its body keeps the node stopping until that was seen.
		slow, err := net.Dial("tcp", m.host+apiPort)
		noError(in.t, err)
		fmt.Fprint(slow, "POST /v1/carts HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: 2\r\n\r\n")
		noError(in.t, m.cmd.Process.Signal(syscall.SIGTERM))
		in.sees("the node is not ready: stopping")
		slow.Close()
		m.endsWell()
		m.start()
		restarted = append(restarted, m.host)
		return nil
	})
	if in.Run("systemctl restart"); !slices.Equal(restarted, hosts) {
		in.t.Errorf("restarted %v of %v", restarted, hosts)
	}
}

func regionDoesNotStart(in *incident) {
	s := in.region()
	m := s.machines[2]
	m.stop()
	ends := func(p *process, code int, says string) {
		in.t.Helper()
		if got := p.exitCode(); got != code {
			in.t.Errorf("exit code %d, not %d: %s", got, code, p.output())
		}
		in.Shows(p.output(), says)
	}
	with := func(args ...string) *process {
		m.launch(args...)
		return m.process
	}
	on := func(url string) *process { return with("--database-url", url) }
	misspelt := append([]string{"CARTD_MEMORRY=1GiB", s.program}, listening()...)
	ends(launchCommand(in.t, exec.Command("env", append(misspelt, "--data-dir", m.dir)...)), 2, "unknown CARTD_…")
	ends(with("--cluster-key-file", filepath.Join(m.dir, "none")), 2, "--cluster-key-file: open …")
	ends(with("--listen", s.machines[0].host+apiPort), 1, "address already in use")
	ends(on(strings.Replace(s.url, "cartd:", "nobody:", 1)), 1, "… does not exist")
	ends(on(strings.Replace(s.url, "secret", "wrong", 1)), 1, "password authentication failed")
	ends(on(s.url+"2"), 1, "… does not exist")
	unsafe := pgtest.Start(in.t, "fsync=off")
	ends(on(unsafe.URL), 1, "the server runs with fsync=off")
	ends(launch(in.t, m.dir, "--database-url", unsafe.Standby(in.t).URL), 1, "the server takes no writes")
	s.sql("INSERT INTO goose_db_version (version_id, is_applied) VALUES (9999, true)")
	ends(on(s.url), 1, "the database is newer than this program")
	s.sql("DELETE FROM goose_db_version WHERE version_id = 9999")
	m.start()
}

// handlerPanics has the real handler in this process, without a service behind it: no request is known that makes a node panic.
func handlerPanics(in *incident) {
	in.alone(in.t.TempDir())
	registry, log := prometheus.NewRegistry(), new(logs)
	broken := httptest.NewServer(api.New(api.Options{
		Dev: true, Metrics: prometheus.WrapRegistererWithPrefix(metrics.HTTPPrefix, registry), Logger: slog.New(slog.NewJSONHandler(log, nil)),
	}))
	defer broken.Close()
	admin := httptest.NewServer(promhttp.HandlerFor(registry, promhttp.HandlerOpts{}))
	in.t.Cleanup(admin.Close)
	in.targets = append(in.targets, admin.URL)

	p, path := &process{t: in.t, api: broken.URL}, in.shoppers.Carts()[0]
	stop := in.keepsPosting(p, path+"/line-items", oneUnit)
	in.fires("CartdPanics")
	stop()
	in.gets(p, path, http.StatusInternalServerError, "internal-error", "X-Request-Id", "reported")
	in.Shows(log.String(), "request failed")
	in.awaitText(log.String, `"request_id":"reported"`)
}
