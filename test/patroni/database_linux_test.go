//go:build release

package patroni

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"cartd/internal/testutil"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// memberConfig is a member's patroni.yml. The ttl is the shortest that current Patroni releases accept.
const memberConfig = `
scope: cartd
name: {name}
etcd3: {host: "{etcd}"}
restapi: {listen: "{api}", connect_address: "{api}"}
watchdog: {mode: "off"}
bootstrap:
  dcs:
    synchronous_mode: true
    synchronous_mode_strict: true
    ttl: 20
    loop_wait: 1
    retry_timeout: 9
    maximum_lag_on_failover: 1073741824
    postgresql:
      use_pg_rewind: true
      parameters: {shared_buffers: 16MB, wal_retrieve_retry_interval: 500ms}
  initdb: [no-locale, no-sync, {encoding: UTF8}, {wal-segsize: "1"}]
postgresql:
  listen: "{listen}"
  connect_address: "{advertised}"
  bin_dir: "{bin}"
  data_dir: "{dir}/{name}"
  pgpass: "{dir}/{name}.pgpass"
  authentication:
    superuser: {username: cartd}
    replication: {username: replicator}
  parameters: {unix_socket_directories: "{dir}"}
  pg_hba: [local all all trust, host all all 127.0.0.1/32 trust, host replication all 127.0.0.1/32 trust]
  basebackup: [no-sync, {checkpoint: fast}]
`

// database is a Patroni cluster of two members and their etcd, all on loopback.
type database struct {
	t                *testing.T
	dir              string
	user             *syscall.Credential // nil unless the test runs as root
	primary, standby *member
}

// member is a Patroni process and the PostgreSQL server that it manages.
type member struct {
	name, api, listen string
	replication       *harness.Route // carries the other member's connections to this server; cartd connects directly
	patroni           *exec.Cmd      // nil while the member is down
}

// startDatabase returns a cluster whose standby is synchronous. It writes its files and logs to dir.
func startDatabase(t *testing.T, dir string) *database {
	d := &database{t: t, dir: dir, user: pgtest.User(t, dir)}
	etcd, peer := harness.FreeAddress(t), "http://"+harness.FreeAddress(t)
	cmd := d.run("etcd", "etcd", "--data-dir", filepath.Join(dir, "etcd"),
		"--listen-client-urls", "http://"+etcd, "--advertise-client-urls", "http://"+etcd,
		"--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--initial-cluster", "default="+peer)
	t.Cleanup(func() { stop(cmd) })
	harness.Await(t, "etcd is healthy", func() bool { return healthy(etcd, "/health") })

	d.primary = d.addMember("db-1", etcd)
	d.awaitPrimary()
	d.standby = d.addMember("db-2", etcd)
	d.awaitStandby()
	return d
}

func (d *database) addMember(name, etcd string) *member {
	t := d.t
	m := &member{name: name, api: harness.FreeAddress(t), listen: harness.FreeAddress(t), replication: harness.NewRoute(t)}
	advertised := harness.FreeAddress(t)
	m.replication.Lead(advertised, m.listen)
	config := strings.NewReplacer("{name}", name, "{etcd}", etcd, "{api}", m.api, "{listen}", m.listen, "{advertised}", advertised,
		"{bin}", pgtest.BinDir(t), "{dir}", d.dir).Replace(memberConfig)
	path := filepath.Join(d.dir, name+".yml")
	harness.NoError(t, os.WriteFile(path, []byte(config), 0o600))
	harness.NoError(t, os.Chmod(path, 0o644)) // Patroni may run as another user
	t.Cleanup(func() { d.kill(m, d.quitPostmaster) })
	d.start(m)
	return m
}

// run starts a tool as the database's user, and appends its output to name.log.
func (d *database) run(name, tool string, args ...string) *exec.Cmd {
	log, err := os.OpenFile(filepath.Join(d.dir, name+".log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	harness.NoError(d.t, err)
	defer log.Close()
	cmd := exec.Command(testutil.Tool(d.t, tool), args...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = d.dir, log, log
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + d.dir}
	// If the test dies without its cleanups, SIGTERM makes Patroni stop PostgreSQL, too.
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: d.user, Setpgid: true, Pdeathsig: syscall.SIGTERM}
	harness.NoError(d.t, cmd.Start())
	return cmd
}

// stop kills the process group of a command that run started.
func stop(cmd *exec.Cmd) {
	_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // it may have exited
	_ = cmd.Wait()                                      // reports the signal
}

func (d *database) start(m *member) {
	m.patroni = d.run(m.name, "patroni", m.name+".yml")
}

// kill ends a member. Patroni dies first, so it neither restarts PostgreSQL nor releases the leader key.
func (d *database) kill(m *member, endPostmaster func(pid int) error) {
	if m.patroni == nil {
		return
	}
	stop(m.patroni)
	m.patroni = nil
	lock, err := os.ReadFile(filepath.Join(d.dir, m.name, "postmaster.pid"))
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	harness.NoError(d.t, err)
	// The pid is negative during single-user recovery, which ran in Patroni's process group.
	line, _, _ := strings.Cut(string(lock), "\n")
	if pid, _ := strconv.Atoi(line); pid > 0 {
		if err := endPostmaster(pid); !errors.Is(err, syscall.ESRCH) {
			harness.NoError(d.t, err)
		}
	}
}

// quitPostmaster shuts a server down immediately. Unlike SIGKILL, that releases its shared memory.
func (d *database) quitPostmaster(pid int) error {
	if err := syscall.Kill(pid, syscall.SIGQUIT); err != nil {
		return err
	}
	harness.Await(d.t, "PostgreSQL has exited", func() bool {
		_, err := os.Readlink(fmt.Sprintf("/proc/%d/cwd", pid)) // also fails for a zombie
		return err != nil
	})
	return nil
}

// url lists both servers, so that cartd finds the primary by itself.
func (d *database) url() string { return urlOf(d.primary.listen + "," + d.standby.listen) }

func urlOf(hosts string) string { return "postgres://cartd@" + hosts + "/postgres?sslmode=disable" }

// switchOver asks Patroni to swap the members' roles, and waits until the new standby is synchronous.
func (d *database) switchOver() {
	body := fmt.Sprintf(`{"leader":%q,"candidate":%q}`, d.primary.name, d.standby.name)
	response, err := http.Post("http://"+d.primary.api+"/switchover", "application/json", strings.NewReader(body))
	harness.NoError(d.t, err)
	defer response.Body.Close()
	// 503 means that Patroni accepted the request and stopped waiting for the result.
	if response.StatusCode != http.StatusOK && response.StatusCode != http.StatusServiceUnavailable {
		d.t.Fatalf("switchover: %s", response.Status)
	}
	d.primary, d.standby = d.standby, d.primary
	d.awaitPrimary()
	d.awaitStandby()
}

// losePrimary kills the primary and waits until Patroni has promoted the standby. It then restarts the dead member, because
// strict mode commits nothing without a standby.
func (d *database) losePrimary() {
	d.kill(d.primary, pgtest.KillPostmaster)
	d.primary.replication.Cut() // discards the WAL that a stalled route holds
	d.primary.replication.Mend()
	d.primary, d.standby = d.standby, d.primary
	d.awaitPrimary()
	d.start(d.standby)
	d.awaitStandby()
}

// isolateStandby silently stops replication, and returns when the standby has been missing some WAL for the given time.
// That must be less than wal_sender_timeout (60 s), after which Patroni would no longer promote the standby.
func (d *database) isolateStandby(duration time.Duration) {
	d.primary.replication.Stall()
	primary := urlOf(d.primary.listen)
	var position string
	harness.Await(d.t, "the primary has WAL that cannot reach the standby", func() bool {
		// The route passes on another 2 KiB before it stalls.
		position = harness.Query(d.t, primary, `SELECT coalesce(max(sent_lsn)::text, '') FROM pg_stat_replication WHERE sent_lsn - flush_lsn > 2048`)
		return position != ""
	})
	<-time.After(duration)
	const behind = `SELECT count(*)::text FROM pg_stat_replication WHERE sync_state = 'sync' AND flush_lsn < $1::text::pg_lsn`
	if harness.Query(d.t, primary, behind, position) != "1" {
		d.t.Fatalf("the fault had no effect: no synchronous standby is behind %s", position)
	}
}

func (d *database) awaitPrimary() {
	harness.Eventually(d.t, func() error {
		if !healthy(d.primary.api, "/primary") {
			return fmt.Errorf("%s is not the primary", d.primary.name)
		}
		return nil
	})
}

// awaitStandby waits until PostgreSQL replicates synchronously and Patroni has recorded that, so it would promote the standby.
func (d *database) awaitStandby() {
	harness.Eventually(d.t, func() error {
		if !healthy(d.standby.api, "/synchronous") {
			return fmt.Errorf("%s is not the synchronous standby", d.standby.name)
		}
		ctx, cancel := context.WithTimeout(d.t.Context(), 10*time.Second)
		defer cancel()
		conn, err := pgx.Connect(ctx, urlOf(d.primary.listen))
		if err != nil {
			return err
		}
		defer conn.Close(ctx) //nolint:errcheck // the connection was only read from
		const streaming = `SELECT FROM pg_stat_replication WHERE application_name = $1 AND state = 'streaming' AND sync_state = 'sync'`
		if err := conn.QueryRow(ctx, streaming, d.standby.name).Scan(); err != nil {
			return fmt.Errorf("%s does not stream synchronously: %w", d.standby.name, err)
		}
		return nil
	})
}

// healthy reports whether a health endpoint returns 200.
func healthy(address, path string) bool {
	client := http.Client{Timeout: 10 * time.Second}
	response, err := client.Get("http://" + address + path)
	if err != nil {
		return false
	}
	defer response.Body.Close()
	return response.StatusCode == http.StatusOK
}
