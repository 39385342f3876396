package chaos

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// node is a cartd process on its own host. It keeps its addresses across restarts.
type node struct {
	*host
	region *region
	log    string // path of the log file

	cmd  *exec.Cmd     // the current or most recent process
	done chan struct{} // closed when that process exits

	peakMemory atomic.Int64 // in bytes, across restarts; measured only under a memory limit
	quota      *quota       // applies only if the nemesis limits the CPU

	mu      sync.Mutex
	excused []period // periods in which the node did not have to respond
}

func (n *node) url(port int, path string) string {
	scheme := "http"
	if port == apiPort && n.region.cluster.nemesis.tls {
		scheme = "https"
	}
	return fmt.Sprintf("%s://%s:%d%s", scheme, n.address, port, path)
}

// Ports that a node listens on.
const (
	apiPort    = 8080
	adminPort  = 8081
	gossipPort = 7946
	linkPort   = 7947
	wanPort    = 7948
)

// start starts the node's process. It does not wait until the node is ready.
func (n *node) start() {
	n.t.Helper()
	at := func(host *host, port int) string { return host.address.String() + ":" + strconv.Itoa(port) }
	on := func(port int) string { return at(n.host, port) }
	c := n.region.cluster
	var others, remote []string
	for _, o := range c.nodes {
		switch {
		case o.region != n.region:
			remote = append(remote, at(o.host, wanPort))
		case o != n:
			others = append(others, at(o.host, gossipPort))
		}
	}
	logs, err := os.OpenFile(n.log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		n.t.Fatal(err)
	}
	defer logs.Close()
	args := []string{
		"serve", "--dev",
		"--listen", on(apiPort), "--admin-listen", on(adminPort), "--gossip-listen", on(gossipPort), "--link-listen", on(linkPort),
		"--cluster-key-file", c.key, "--zone", n.zone(), "--join", strings.Join(others, ","),
	}
	if drain := c.duration / 2; drain < 5*time.Second { // the default would make up most of a short run
		args = append(args, "--drain-time", max(drain, 2*time.Second).String())
	}
	if n.region.server != nil {
		args = append(args, "--database-url", n.region.databaseURL())
	} else {
		args = append(args, "--data-dir", filepath.Join(c.dir, n.name))
	}
	if c.nemesis.standby {
		args = append(args, "--memory", minMemory)
	}
	if c.nemesis.zones {
		args = append(args, "--durability", "zones=2")
	}
	if c.nemesis.replicas > 0 {
		args = append(args, "--replicas", strconv.Itoa(c.nemesis.replicas))
	}
	if c.nemesis.tls {
		cert, key := testCertificate().write(n.t, c.dir)
		args = append(args, "--tls-cert", cert, "--tls-key", key)
	}
	if len(remote) > 0 {
		args = append(args, "--region", n.region.name, "--wan-listen", on(wanPort), "--join-wan", strings.Join(remote, ","))
	}
	args = append(args, c.nemesis.flags...)
	if c.nemesis.memoryLimit > 0 {
		n.cmd = n.containerCommand(args)
	} else {
		n.cmd = n.namespace.Command(c.cartd, args...)
	}
	n.cmd.Env = append(environment(), "TMPDIR="+c.dir)
	if c.nemesis.limitsCPU {
		n.cmd.Env = append(n.cmd.Env, "GOMAXPROCS=2") // the runtime's choice under a limit of up to two cores
	}
	if c.nemesis.clocks {
		n.cmd.Env = append(n.cmd.Env, "WALL_CLOCK="+n.clockFile())
	}
	n.cmd.Stdout, n.cmd.Stderr = logs, logs
	n.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // keep Ctrl-C from reaching it; the test stops it during cleanup
	if err := n.cmd.Start(); err != nil {
		n.t.Fatal(err)
	}

	liftQuota := func() {}
	if c.nemesis.limitsCPU {
		liftQuota = n.quota.apply(n.t, n.cmd.Process)
	}

	n.done = make(chan struct{})
	go func(cmd *exec.Cmd, done chan<- struct{}) {
		defer close(done)
		defer liftQuota()
		if c.nemesis.memoryLimit > 0 {
			n.enforceLimit(cmd.Process)
		}
		_ = cmd.Wait() // the exit code is read from ProcessState
	}(n.cmd, n.done)
}

// environment returns the test's environment without CARTD_ variables, so that they do not configure the nodes.
func environment() []string {
	var environ []string
	for _, e := range os.Environ() {
		if !strings.HasPrefix(e, "CARTD_") {
			environ = append(environ, e)
		}
	}
	return environ
}

func (n *node) signal(s syscall.Signal) {
	n.t.Helper()
	if err := n.cmd.Process.Signal(s); err != nil {
		n.t.Fatalf("%s: %v: %v", n.name, s, err)
	}
}

// kill simulates a crash with SIGKILL and waits for the process to exit.
func (n *node) kill() {
	if n.cmd == nil {
		return
	}
	_ = n.cmd.Process.Kill() // an error means that it has already exited
	<-n.done
}

// terminate stops the node gracefully with SIGTERM, waits for it to exit, and checks the exit code.
func (n *node) terminate() {
	n.t.Helper()
	n.signal(syscall.SIGTERM)
	n.awaitCleanExit()
}

func (n *node) awaitCleanExit() {
	n.t.Helper()
	n.region.cluster.await(n.name+" has stopped", n.hasExited)
	if code := n.cmd.ProcessState.ExitCode(); code != 0 {
		n.t.Errorf("%s: exit code %d after SIGTERM, want 0", n.name, code)
	}
}

func (n *node) hasExited() bool {
	select {
	case <-n.done:
		return true
	default:
		return false
	}
}

// isListening reports whether the node's API responds, even if the node is not ready.
func (n *node) isListening() bool {
	_, _, err := get(n.url(apiPort, "/readyz"))
	return err == nil
}

// awaitReady waits until /readyz returns 200.
func (n *node) awaitReady() {
	n.t.Helper()
	n.region.cluster.await(n.name+" is ready", func() bool {
		if n.hasExited() {
			n.t.Fatalf("%s exited unexpectedly: %v", n.name, n.cmd.ProcessState)
		}
		status, _, err := get(n.url(apiPort, "/readyz"))
		return err == nil && status == http.StatusOK
	})
}

// excuse starts a period in which attempts at the node do not count toward availability.
func (n *node) excuse() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.excused = append(n.excused, period{from: time.Now()})
}

// awaitRecovery waits until the node is ready, and then ends the period that excuse started.
func (n *node) awaitRecovery() {
	n.t.Helper()
	n.awaitReady()
	n.mu.Lock()
	defer n.mu.Unlock()
	n.excused[len(n.excused)-1].to = time.Now()
}

// status holds the fields of /debug/cluster that the tests use.
type status struct {
	Time time.Time // according to the node's clock
	Node struct {
		Bridge bool
		State  string
	}
	Linked  int
	Regions []struct {
		Reachable bool
		NeedSync  int                     `json:"need_sync"`
		Pull      *struct{ Current bool } // nil unless the node coordinates
	}
	Carts struct {
		Indexed       bool
		Resident      int
		Unsaved       int
		OldestUnsaved float64 `json:"oldest_unsaved_seconds"`
		MemoryBytes   int64   `json:"memory_bytes"`
		Retained      struct{ Carts int }
	}
	Store           struct{ Reachable, Recovering bool }
	SecondPrimaries []struct{ Server string } `json:"second_primaries"`
}

// cartsInMemory returns a lower bound for the carts that the node holds. A retained cart may also be resident.
func (s status) cartsInMemory() int { return max(s.Carts.Resident, s.Carts.Retained.Carts) }

// isPulling reports whether the node has yet to read the change log of a remote region to its end.
func (s status) isPulling() bool {
	for _, r := range s.Regions {
		if r.Pull != nil && !r.Pull.Current {
			return true
		}
	}
	return false
}

// isSaved reports whether the node's database has all changes that the node holds.
func (s status) isSaved() bool {
	return s.Store.Reachable && !s.Store.Recovering && s.Carts.Unsaved == 0
}

// isInSync reports whether the node is linked with all peers in its region, has indexed its store, and has completed
// repair with every remote region.
func (s status) isInSync(c *cluster) bool {
	for _, r := range s.Regions {
		if !r.Reachable || r.NeedSync > 0 {
			return false
		}
	}
	return s.Linked == c.size-1 && s.Carts.Indexed && len(s.Regions) == len(c.regions)-1
}

func (n *node) status() status {
	n.t.Helper()
	s, err := n.tryStatus()
	if err != nil {
		n.t.Fatalf("%s: /debug/cluster: %v", n.name, err)
	}
	return s
}

func (n *node) tryStatus() (s status, err error) {
	_, body, err := get(n.url(adminPort, "/debug/cluster"))
	if err == nil {
		err = json.Unmarshal(body, &s)
	}
	return s, err
}

// statesSent returns how many cart states the node has sent for repair since it started.
func (n *node) statesSent() int {
	n.t.Helper()
	_, body, err := get(n.url(adminPort, "/metrics"))
	if err != nil {
		n.t.Fatalf("%s: /metrics: %v", n.name, err)
	}
	lines := bufio.NewScanner(strings.NewReader(string(body)))
	for lines.Scan() {
		if text, ok := strings.CutPrefix(lines.Text(), "cartd_repair_states_sent_total "); ok {
			sent, err := strconv.ParseFloat(text, 64)
			if err != nil {
				n.t.Fatal(err)
			}
			return int(sent)
		}
	}
	n.t.Fatalf("%s: /metrics has no cartd_repair_states_sent_total", n.name)
	return 0
}

// client queries the nodes. It uses a new connection for each request, because an old connection to a partitioned host
// could hang.
var client = http.Client{
	Timeout: 2 * time.Second, Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: testCertificate().clientConfig()},
}

func get(url string) (status int, body []byte, err error) {
	response, err := client.Get(url)
	if err != nil {
		return 0, nil, err
	}
	defer response.Body.Close()
	body, err = io.ReadAll(io.LimitReader(response.Body, 4<<20))
	return response.StatusCode, body, err
}
