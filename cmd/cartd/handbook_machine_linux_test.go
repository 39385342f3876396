package main

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/pgtest"
	"cartd/internal/testutil/wallclock"
)

// Each machine has addresses of its own on the loopback, and these ports there: a node comes back where it was.
const (
	apiPort    = ":18180"
	adminPort  = ":18181"
	gossipPort = ":17146"
	linkPort   = ":17147"
	wanPort    = ":17148"
)

var (
	firstHost = 1<<16 + rand.Uint32N(250<<16) // so that two runs hardly meet
	hostsMade atomic.Uint32
)

func newHost() string {
	n := firstHost + hostsMade.Add(1)
	return netip.AddrFrom4([4]byte{127, byte(n >> 16), byte(n >> 8), byte(n)}).String()
}

// site is the machines of a region, and their database.
type site struct {
	*cluster
	machines []*machine
	server   *pgtest.Server
	root     string // the URL of the database for a superuser
	program  string
	wan      *route // to the ports of --wan-listen
	bridges  *route // from other regions to the link ports
}

// machine is where a node runs.
type machine struct {
	*process
	site            *site
	host            string // that it listens at
	inside, outside string // the hosts that its region and other regions reach it at
	dir, key, clock string
	links           *route // from its region to its link port
}

// newSite makes machines, whose nodes are yet to be started.
func newSite(t *testing.T, key string, size int, args ...string) *site {
	t.Helper()
	s := &site{cluster: &cluster{t: t, args: args, nodes: make([]*clusterNode, size)}, wan: newRoute(t), bridges: newRoute(t)}
	s.program, _ = build(t)
	for range size {
		m := &machine{
			site: s, host: newHost(), inside: newHost(), outside: newHost(), links: newRoute(t),
			dir: t.TempDir(), key: filetest.New(t, key), clock: filepath.Join(t.TempDir(), "clock"),
		}
		noError(t, wallclock.Set(m.clock, 0))
		newRoute(t).lead(m.inside+gossipPort, m.host+gossipPort)
		m.links.lead(m.inside+linkPort, m.host+linkPort)
		s.wan.lead(m.outside+wanPort, m.host+wanPort)
		s.bridges.lead(m.outside+linkPort, m.host+linkPort)
		s.machines = append(s.machines, m)
	}
	return s
}

// blankServer returns files that servers start with: a copy costs less than initdb.
var blankServer = sync.OnceValues(func() (string, error) {
	dir := filepath.Join(binaries.dir, "postgres")
	return dir, pgtest.Init(dir)
})

// install starts PostgreSQL with the names of the page: the database cartd is that of the role cartd, which is no superuser.
func (s *site) install(o pgtest.Options) {
	s.t.Helper()
	data, err := blankServer()
	noError(s.t, err)
	o.Data, o.Address = data, newHost()
	if o.Dir == "" && hasRoom(inMemory) { // a dozen servers that sync hold each other up on one disk
		o.Dir = filepath.Join(inMemory, "cartd-pg-"+o.Address)
	}
	s.server = pgtest.StartWith(s.t, o)
	s.url, s.root = "postgres://cartd:secret@"+o.Address+"/cartd", "postgres://root@"+o.Address+"/cartd"
	noError(s.t, pgtest.Exec(s.server.URL, "CREATE ROLE root SUPERUSER LOGIN"))
	s.administer("ALTER ROLE cartd RENAME TO postgres; CREATE ROLE cartd LOGIN PASSWORD 'secret'")
	hba := filepath.Join(s.server.Dir(), "data", "pg_hba.conf")
	noError(s.t, os.WriteFile(hba, []byte("host all cartd samenet password\n"+filetest.Content(s.t, hba)), 0o600))
	s.administer("SELECT pg_reload_conf()")
	s.administer("CREATE DATABASE cartd OWNER cartd")
}

const inMemory = "/dev/shm"

func hasRoom(dir string) bool {
	var fs syscall.Statfs_t
	return syscall.Statfs(dir, &fs) == nil && fs.Bavail*uint64(fs.Bsize) > 1<<30
}

// sql has the superuser execute statements in the database of the nodes.
func (s *site) sql(statements string) {
	s.t.Helper()
	noError(s.t, pgtest.Exec(s.root, statements))
}

// administer is sql from outside of that database.
func (s *site) administer(statements string) {
	s.t.Helper()
	noError(s.t, pgtest.Exec(strings.TrimSuffix(s.root, "cartd")+"postgres", statements))
}

// startAll starts all nodes, and returns when they are ready.
func (s *site) startAll() {
	s.t.Helper()
	for _, m := range s.machines {
		m.start()
	}
	for _, m := range s.machines {
		m.awaitReady(true)
	}
}

// stopAll tells all nodes to stop at once.
func (s *site) stopAll() {
	s.t.Helper()
	s.signal(syscall.SIGTERM)
	for _, m := range s.machines {
		m.endsWell()
	}
}

// dialled returns the machine whose links with its region all go by its own route: the smaller start id dials.
func (s *site) dialled() *machine {
	return slices.MaxFunc(s.machines, func(a, b *machine) int {
		return strings.Compare(a.status().Node.StartID, b.status().Node.StartID)
	})
}

// start starts the node, with further arguments, and returns when it serves.
func (m *machine) start(more ...string) {
	m.site.t.Helper()
	if m.launch(more...); m.api == "" {
		m.t.Fatalf("cartd did not start:\n%s", m.output())
	}
}

// launch is start where the node may end instead.
func (m *machine) launch(more ...string) {
	s := m.site
	s.t.Helper()
	i := slices.Index(s.machines, m)
	args := []string{
		wallclock.Variable + "=" + m.clock,
		"GOMAXPROCS=1", // dozens run at once
		s.program, "serve", "--dev", "--data-dir", m.dir, "--cluster-key-file", m.key,
		"--listen", m.host + apiPort, "--admin-listen", m.host + adminPort, "--zone", fmt.Sprint("rack-", i+1),
		"--gossip-listen", m.host + gossipPort, "--link-listen", m.host + linkPort, "--advertise-host", m.inside,
	}
	if s.url != "" {
		args = append(args, "--database-url", s.url)
	}
	if slices.Contains(s.args, "--region") {
		args = append(args, "--wan-listen", m.host+wanPort, "--advertise-wan-host", m.outside)
	}
	for _, other := range s.machines {
		if other != m {
			args = append(args, "--join", other.inside+gossipPort)
		}
	}
	m.process = launchCommand(s.t, exec.Command("env", slices.Concat(args, s.args, more)...))
	s.set(i, &clusterNode{process: m.process})
}

// restart stops the node in order, and starts it again.
func (m *machine) restart(more ...string) {
	m.t.Helper()
	m.stop()
	m.start(more...)
}

func (m *machine) stop() {
	m.t.Helper()
	noError(m.t, m.cmd.Process.Signal(syscall.SIGTERM))
	m.endsWell()
}

func (m *machine) endsWell() {
	m.t.Helper()
	if code := m.exitCode(); code != 0 {
		m.t.Fatalf("exit code %d:\n%s", code, m.output())
	}
}

func (p *process) awaitReady(want bool) {
	p.t.Helper()
	eventually(p.t, func() error {
		if (p.readyStatus() == http.StatusOK) != want {
			return fmt.Errorf("ready is not %v: %v", want, p.status().Checks)
		}
		return nil
	})
}

// smallDisk is the folder of a file system that can be filled.
type smallDisk string

// mountDisk needs root, and skips the test without.
func mountDisk(t *testing.T, in, size string) smallDisk {
	t.Helper()
	dir := filepath.Join(in, "disk")
	noError(t, os.Mkdir(dir, 0o755))
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size="+size); err != nil {
		t.Skipf("a small file system cannot be mounted here: %v", err)
	}
	t.Cleanup(func() { noError(t, syscall.Unmount(dir, syscall.MNT_DETACH)) })
	return smallDisk(dir)
}

// fill takes what room there is.
func (d smallDisk) fill(t *testing.T) {
	t.Helper()
	f, err := os.OpenFile(d.path("ballast"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	noError(t, err)
	defer f.Close()
	for piece := make([]byte, 1<<20); err == nil; {
		_, err = f.Write(piece)
	}
	if !errors.Is(err, syscall.ENOSPC) {
		t.Fatal(err)
	}
}

func (d smallDisk) makeRoom(t *testing.T) {
	t.Helper()
	noError(t, os.Remove(d.path("ballast")))
}

func (d smallDisk) path(name string) string { return filepath.Join(string(d), name) }
