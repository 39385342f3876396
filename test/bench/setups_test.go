//go:build release && linux

package bench

import (
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// setup describes a system that the benchmarks can start and measure.
type setup struct {
	name  string
	start func(testing.TB) system
}

var (
	bareHandler     = setup{"handler", func(tb testing.TB) system { return serving(startHandler(tb)) }}
	onRedis         = setup{"Redis, `appendfsync always`", startOnRedis}
	onPostgres      = setup{"PostgreSQL, one row per line", startOnPostgres}
	cartdAlone      = setup{"cartd, one node on SQLite", func(tb testing.TB) system { return serving(harness.Start(tb, tb.TempDir())) }}
	cartdOnPostgres = setup{"cartd, one node on PostgreSQL", startOneNode}
	cartdRegion     = setup{"cartd, three nodes on PostgreSQL", startThreeNodes}
)

// system holds the running processes of a setup.
type system struct {
	nodes  []*harness.Process // the processes that serve requests
	stores []storeServer
}

// storeServer is a PostgreSQL or Redis server.
type storeServer interface {
	Pid() int
	Kill(testing.TB)
}

func serving(nodes ...*harness.Process) system { return system{nodes: nodes} }

func (s system) kill(tb testing.TB) {
	for _, n := range s.nodes {
		n.Kill()
	}
	for _, store := range s.stores {
		store.Kill(tb)
	}
}

func startOneNode(tb testing.TB) system {
	server := pgtest.Start(tb)
	return system{[]*harness.Process{startStandalone(tb, server.URL)}, []storeServer{server}}
}

// startStandalone starts a standalone node on PostgreSQL and waits until it is ready.
func startStandalone(tb testing.TB, url string) *harness.Process {
	p := harness.StartOn(tb, "--database-url", url, "--drain-time", "0s")
	harness.Await(tb, "the node is ready", func() bool { return p.ReadyStatus() == http.StatusOK })
	return p
}

func startThreeNodes(tb testing.TB) system { return startThreeNodesWith(tb) }

func startThreeNodesWith(tb testing.TB, args ...string) system { return startNodesWith(tb, 3, args...) }

func startNodesWith(tb testing.TB, count int, args ...string) system {
	server := pgtest.Start(tb)
	return systemOf(harness.NewCluster(tb, count, server.URL, args...), server)
}

func systemOf(c *harness.Cluster, server *pgtest.Server) system {
	s := system{stores: []storeServer{server}}
	for _, n := range c.Nodes {
		s.nodes = append(s.nodes, n.Process)
	}
	return s
}

var buildBaselines = sync.OnceValues(func() (string, error) {
	path := filepath.Join(harness.Dir(), "peers")
	if out, err := exec.Command("go", "build", "-C", "baselines", "-o", path).CombinedOutput(); err != nil {
		return "", fmt.Errorf("go build: %w\n%s", err, out)
	}
	return path, nil
})

// startBaseline starts one of the services in test/bench/baselines.
func startBaseline(tb testing.TB, args ...string) *harness.Process {
	tb.Helper()
	path, err := buildBaselines()
	if err != nil {
		tb.Fatal(err)
	}
	p := harness.LaunchCommand(tb, exec.Command(path, args...))
	if p.API == "" {
		tb.Fatalf("baseline service %v did not start:\n%s", args, p.Output())
	}
	return p
}

// startHandler starts the baseline handler, which parses requests and sends a canned response.
func startHandler(tb testing.TB) *harness.Process { return startBaseline(tb, "handler") }

// startPlainDatabase starts the server of the plain PostgreSQL service. Its planner settings reflect that all rows are in
// memory.
func startPlainDatabase(tb testing.TB, settings ...string) *pgtest.Server {
	return pgtest.Start(tb, append(settings, "random_page_cost=1.1", "plan_cache_mode=force_generic_plan")...)
}

func startOnPostgres(tb testing.TB) system {
	server := startPlainDatabase(tb)
	// The pool size is a trade-off: more connections share more commits, but cause more context switches.
	return system{[]*harness.Process{startBaseline(tb, "postgres", server.URL+"&pool_max_conns=8")}, []storeServer{server}}
}

func startOnRedis(tb testing.TB) system {
	server := startRedis(tb)
	return system{[]*harness.Process{startBaseline(tb, "redis", server.socket)}, []storeServer{server}}
}

type redisServer struct {
	cmd    *exec.Cmd
	socket string
}

// startRedis starts a Redis server that syncs each write before it replies, and takes no snapshots.
func startRedis(tb testing.TB) redisServer {
	tb.Helper()
	dir := tb.TempDir()
	r := redisServer{socket: filepath.Join(dir, "socket")}
	r.cmd = exec.Command("redis-server",
		"--port", "0", "--unixsocket", r.socket, "--dir", dir, "--appendonly", "yes", "--appendfsync", "always", "--save", "")
	if err := r.cmd.Start(); err != nil {
		tb.Fatalf("%v: install the package redis-server", err)
	}
	tb.Cleanup(func() { r.Kill(tb) })
	harness.Await(tb, "Redis is ready", func() bool { return strings.Contains(r.info(), "\nloading:0") })
	return r
}

func (r redisServer) info() string {
	out, _ := exec.Command("redis-cli", "-s", r.socket, "info").Output() // empty until the server listens
	return string(out)
}

func (r redisServer) Pid() int { return r.cmd.Process.Pid }

func (r redisServer) Kill(testing.TB) {
	r.cmd.Process.Kill()
	r.cmd.Wait()
}
