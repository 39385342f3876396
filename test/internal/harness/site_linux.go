package harness

import (
	"fmt"
	"math/rand/v2"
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

// Each machine has its own loopback addresses and uses these fixed ports, so a restarted node keeps its addresses.
const (
	APIPort    = ":18180"
	AdminPort  = ":18181"
	gossipPort = ":17146"
	LinkPort   = ":17147"
	WANPort    = ":17148"
)

var (
	firstHost = 1<<16 + rand.Uint32N(250<<16) // random, so that concurrent test runs rarely collide
	hostsMade atomic.Uint32
)

// NewHost returns an unused loopback IP address.
func NewHost() string {
	n := firstHost + hostsMade.Add(1)
	return netip.AddrFrom4([4]byte{127, byte(n >> 16), byte(n >> 8), byte(n)}).String()
}

// Site is a simulated region: its machines, their database and the routes between them.
type Site struct {
	*Cluster
	Machines []*Machine
	Server   *pgtest.Server
	Root     string // database URL for a superuser
	Program  string
	WAN      *Route // carries traffic to the --wan-listen ports
	Bridges  *Route // carries traffic from other regions to the link ports
}

// Machine is a simulated host for one node. Its addresses and files outlive the process.
type Machine struct {
	*Process
	Site            *Site
	Host            string // IP address that the node listens on
	inside, Outside string // IP addresses advertised to its own region and to other regions
	Dir, Key, Clock string
	Links           *Route // carries traffic from its own region to its link port
}

// NewSite creates size machines without starting their nodes.
func NewSite(t *testing.T, key string, size int, args ...string) *Site {
	t.Helper()
	s := &Site{Cluster: &Cluster{T: t, Args: args, Nodes: make([]*ClusterNode, size)}, WAN: NewRoute(t), Bridges: NewRoute(t)}
	s.Program, _ = Build(t)
	for range size {
		m := &Machine{
			Site: s, Host: NewHost(), inside: NewHost(), Outside: NewHost(), Links: NewRoute(t),
			Dir: t.TempDir(), Key: filetest.New(t, key), Clock: filepath.Join(t.TempDir(), "clock"),
		}
		NoError(t, wallclock.Set(m.Clock, 0))
		NewRoute(t).Lead(m.inside+gossipPort, m.Host+gossipPort)
		m.Links.Lead(m.inside+LinkPort, m.Host+LinkPort)
		s.WAN.Lead(m.Outside+WANPort, m.Host+WANPort)
		s.Bridges.Lead(m.Outside+LinkPort, m.Host+LinkPort)
		s.Machines = append(s.Machines, m)
	}
	return s
}

// blankServer returns an initialized PostgreSQL data directory. Copying it is faster than running initdb for each
// server.
var blankServer = sync.OnceValues(func() (string, error) {
	dir := filepath.Join(Dir(), "postgres")
	return dir, pgtest.Init(dir)
})

// Install starts PostgreSQL with the names that the documentation uses: the database cartd is owned by the role cartd,
// which is not a superuser.
func (s *Site) Install(o pgtest.Options) {
	s.T.Helper()
	data, err := blankServer()
	NoError(s.T, err)
	o.Data, o.Address = data, NewHost()
	if o.Dir == "" && hasFreeSpace(inMemory) { // a dozen servers that fsync to one disk slow each other down
		o.Dir = filepath.Join(inMemory, "cartd-pg-"+o.Address)
	}
	s.Server = pgtest.StartWith(s.T, o)
	s.URL, s.Root = "postgres://cartd:secret@"+o.Address+"/cartd", "postgres://root@"+o.Address+"/cartd"
	NoError(s.T, pgtest.Exec(s.Server.URL, "CREATE ROLE root SUPERUSER LOGIN"))
	// To check a password against a SCRAM secret, the server would compute 4,096 hashes for each connection.
	s.Administer("ALTER ROLE cartd RENAME TO postgres; SET password_encryption = md5; CREATE ROLE cartd LOGIN PASSWORD 'secret'")
	hba := filepath.Join(s.Server.Dir(), "data", "pg_hba.conf")
	NoError(s.T, os.WriteFile(hba, []byte("host all cartd samenet password\n"+filetest.Content(s.T, hba)), 0o600))
	s.Administer("SELECT pg_reload_conf()")
	s.Administer("CREATE DATABASE cartd OWNER cartd")
}

const inMemory = "/dev/shm"

func hasFreeSpace(dir string) bool {
	var fs syscall.Statfs_t
	return syscall.Statfs(dir, &fs) == nil && fs.Bavail*uint64(fs.Bsize) > 1<<30
}

// SQL executes statements as the superuser in the nodes' database.
func (s *Site) SQL(statements string) {
	s.T.Helper()
	NoError(s.T, pgtest.Exec(s.Root, statements))
}

// Administer is like SQL, but connects to the database postgres.
func (s *Site) Administer(statements string) {
	s.T.Helper()
	NoError(s.T, pgtest.Exec(strings.TrimSuffix(s.Root, "cartd")+"postgres", statements))
}

// StartAll starts all nodes and waits until they are ready.
func (s *Site) StartAll() {
	s.T.Helper()
	for _, m := range s.Machines {
		m.Start()
	}
	for _, m := range s.Machines {
		m.awaitReady(true)
	}
	s.awaitLedgers()
}

// StopAll sends SIGTERM to all nodes at once, and requires clean exits.
func (s *Site) StopAll() {
	s.T.Helper()
	s.Signal(syscall.SIGTERM)
	for _, m := range s.Machines {
		m.EndsWell()
	}
}

// Dialled returns the machine with the highest start id. The node with the smaller id dials each link, so all of this
// machine's links within the region pass through its Links route.
func (s *Site) Dialled() *Machine {
	return slices.MaxFunc(s.Machines, func(a, b *Machine) int {
		return strings.Compare(a.Status().Node.StartID, b.Status().Node.StartID)
	})
}

// Start starts the node with the extra flags in more, and waits until it serves.
func (m *Machine) Start(more ...string) {
	m.Site.T.Helper()
	m.Launch(more...)
	if m.API == "" {
		m.T.Fatalf("cartd did not start:\n%s", m.Output())
	}
}

// Launch is like Start, but allows the node to exit instead of serving.
func (m *Machine) Launch(more ...string) {
	s := m.Site
	s.T.Helper()
	i := slices.Index(s.Machines, m)
	args := []string{
		wallclock.Variable + "=" + m.Clock,
		"GOMAXPROCS=1", // dozens of nodes run at once
		s.Program, "serve", "--dev", "--data-dir", m.Dir, "--cluster-key-file", m.Key,
		"--listen", m.Host + APIPort, "--admin-listen", m.Host + AdminPort, "--zone", fmt.Sprint("rack-", i+1),
		"--gossip-listen", m.Host + gossipPort, "--link-listen", m.Host + LinkPort, "--advertise-host", m.inside,
	}
	if s.URL != "" {
		args = append(args, "--database-url", s.URL)
	}
	if slices.Contains(s.Args, "--region") {
		args = append(args, "--wan-listen", m.Host+WANPort, "--advertise-wan-host", m.Outside)
	}
	for _, other := range s.Machines {
		if other != m {
			args = append(args, "--join", other.inside+gossipPort)
		}
	}
	m.Process = LaunchCommand(s.T, exec.Command("env", slices.Concat(args, s.Args, more)...))
	s.Set(i, &ClusterNode{Process: m.Process})
}

// Restart stops the node gracefully and starts it again.
func (m *Machine) Restart(more ...string) {
	m.T.Helper()
	m.Stop()
	m.Start(more...)
}

// Stop sends SIGTERM and requires a clean exit.
func (m *Machine) Stop() {
	m.T.Helper()
	NoError(m.T, m.Cmd.Process.Signal(syscall.SIGTERM))
	m.EndsWell()
}

// EndsWell waits for the node to exit, and requires exit code 0.
func (m *Machine) EndsWell() {
	m.T.Helper()
	if code := m.ExitCode(); code != 0 {
		m.T.Fatalf("exit code %d:\n%s", code, m.Output())
	}
}

// Between calls do for every route that carries traffic from other regions to the given ones.
func Between(do func(*Route), regions ...*Site) {
	for _, s := range regions {
		do(s.WAN)
		do(s.Bridges)
	}
}
