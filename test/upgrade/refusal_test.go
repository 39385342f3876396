//go:build release

package upgrade

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"cartd/gossip/replication"
	"cartd/internal/ops/status"
	"cartd/internal/testutil/pgtest"
	"cartd/internal/testutil/released"
	"cartd/test/internal/harness"
)

// tooOld is the last release that this build cannot link with.
var tooOld = released.Fifth

// installation starts nodes of any release that share a cluster key.
type installation struct {
	t   *testing.T
	key string
}

func newInstallation(t *testing.T) installation {
	return installation{t, harness.NewKey(t)}
}

// launch starts a node, and returns when it serves or has exited. Without --database-url, args must have --data-dir.
func (in installation) launch(program string, args ...string) *harness.Process {
	in.t.Helper()
	common := []string{"--cluster-key-file", in.key, "--link-listen", "127.0.0.1:0", "--drain-time", "0s", "--flush-time", "1s"}
	if !slices.Contains(args, "--gossip-listen") {
		common = append(common, "--gossip-listen", "127.0.0.1:0")
	}
	return harness.LaunchCommand(in.t, exec.Command(program, slices.Concat(harness.ServeArgs(), common, args)...))
}

// start is like launch, and waits until the node is active.
func (in installation) start(program string, args ...string) *harness.ClusterNode {
	in.t.Helper()
	p := in.launch(program, args...)
	harness.Await(in.t, "the node is active", func() bool {
		if p.Ended() {
			in.t.Fatalf("the node has exited:\n%s", p.Output())
		}
		return p.Status().Node.State == "active"
	})

	doc := p.Status()
	return &harness.ClusterNode{Process: p, Gossip: doc.Node.GossipAddress, WAN: doc.WANAddress}
}

// forBothStores runs a parallel subtest for each kind of store. The function store returns the flags for another node of the region.
func forBothStores(t *testing.T, test func(t *testing.T, store func(more ...string) []string)) {
	t.Parallel()
	t.Run("sqlite", func(t *testing.T) {
		t.Parallel()
		test(t, func(more ...string) []string { return append(more, "--data-dir", t.TempDir()) })
	})
	t.Run("postgres", func(t *testing.T) {
		t.Parallel()
		url := pgtest.New(t)
		test(t, func(more ...string) []string { return append(more, "--database-url", url) })
	})
}

// regionFlags returns the flags of a region's only node.
func regionFlags(name, dir string, more ...string) []string {
	return append(more, "--region", name, "--data-dir", dir, "--wan-listen", "127.0.0.1:0")
}

// wantRefusal checks that p exits, and names the remedy and one of the old nodes.
func wantRefusal(t *testing.T, p *harness.Process, old ...*harness.ClusterNode) {
	t.Helper()
	code := p.ExitCode()
	lines := strings.Split(strings.TrimSpace(p.Output()), "\n")
	message := lines[len(lines)-1]

	isNamed := func(n *harness.ClusterNode) bool { return strings.Contains(message, n.Gossip) }
	if code != 1 || !slices.ContainsFunc(old, isNamed) || !strings.Contains(message, status.TooOldRemedy) {
		t.Errorf("got exit code %d, want 1 and a message with the old node and the remedy:\n%s", code, p.Output())
	}
}

// wantRefusalBeforeServing is like wantRefusal, and checks that p never served a request.
func wantRefusalBeforeServing(t *testing.T, p *harness.Process, old ...*harness.ClusterNode) {
	t.Helper()
	if p.API != "" {
		t.Fatalf("the node serves beside an old one:\n%s", p.Output())
	}
	wantRefusal(t, p, old...)
}

// wantUpgradePending checks that n refuses requests that need the data of all nodes.
func wantUpgradePending(t *testing.T, n *harness.ClusterNode) {
	t.Helper()
	for _, request := range [][2]string{{"GET", "/v1/guests?email=ada@example.com"}, {"DELETE", "/v1/guests?email=ada@example.com"}} {
		a := n.Must(request[0], request[1], "")
		if a.Status != http.StatusServiceUnavailable {
			t.Errorf("%v: got %d %s, want 503", request, a.Status, a.Body)
		}
	}

	if wire := n.Status().Wire; wire >= replication.MinWire {
		t.Errorf("the node assumes that all nodes support wire version %d", wire)
	}
}

func awaitAllFeatures(t *testing.T, n *harness.ClusterNode) {
	t.Helper()
	awaitWire(t, n, replication.MaxWire)
}

func awaitWire(t *testing.T, n *harness.ClusterNode, wire uint64) {
	t.Helper()
	harness.Await(t, fmt.Sprint("the features of wire version ", wire, " are enabled"), func() bool { return n.Status().Wire == wire })
}

// Two new nodes could otherwise acknowledge each other's writes, and form a second cluster.
func TestUpgradeRefusesToJoinOldNodes(t *testing.T) {
	forBothStores(t, func(t *testing.T, store func(...string) []string) {
		in := newInstallation(t)
		first := in.start(tooOld.Program(t), store()...)
		second := in.start(tooOld.Program(t), store("--join", first.Gossip)...)
		path := first.Create(1)

		for range 2 {
			wantRefusalBeforeServing(t, in.launch(currentProgram(t), store("--join", first.Gossip)...), first, second)
		}
		second.Insist("POST", path+"/line-items", harness.OneTee)
	})
}

func TestUpgradeRefusesToJoinOldRegion(t *testing.T) {
	t.Parallel()
	in := newInstallation(t)
	eu := in.start(tooOld.Program(t), regionFlags("eu", t.TempDir())...)

	us := in.launch(currentProgram(t), regionFlags("us", t.TempDir(), "--join-wan", eu.WAN)...)
	wantRefusalBeforeServing(t, us, eu)
}

// An old node that responds only after the new one has opened its port still keeps that node from becoming ready.
func TestUpgradeRefusesSlowOldNode(t *testing.T) {
	t.Parallel()
	in := newInstallation(t)
	old := in.start(tooOld.Program(t), "--data-dir", t.TempDir())
	old.Freeze()

	p := in.launch(currentProgram(t), "--data-dir", t.TempDir(), "--join", old.Gossip)
	harness.NoError(t, old.Cmd.Process.Signal(syscall.SIGCONT))
	wantRefusal(t, p, old)
}

func TestUpgradeRunningNodesReportOldNode(t *testing.T) {
	forBothStores(t, func(t *testing.T, store func(...string) []string) {
		in := newInstallation(t)
		shopFlags := append(harness.StartShop(t, 60).Args(), "--customer-key-file", harness.NewKey(t), "--ledger-url", pgtest.New(t))
		node := func(more ...string) []string { return slices.Concat(shopFlags, store(more...)) }
		first := in.start(currentProgram(t), node()...)
		second := in.start(currentProgram(t), node("--join", first.Gossip)...)
		stray := in.start(tooOld.Program(t), node("--join", first.Gossip)...)

		for _, n := range []*harness.ClusterNode{first, second} {
			n.AwaitStatus(t, stray.Gossip+" runs a release that is too old")
			harness.Await(t, "the node logs an error", func() bool { return hasError(n.Output(), stray.Gossip) })
			n.Insist("POST", n.Create(1)+"/line-items", harness.OneTee)
			wantCustomerServed(t, n)
		}

		// The others announce the dead node for a few more seconds.
		stray.Kill()
		third := in.start(currentProgram(t), node("--join", first.Gossip)...)
		third.Create(1)
	})
}

// wantCustomerServed checks that a new customer can fill a cart at n, get a quote, buy, and be erased.
func wantCustomerServed(t *testing.T, n *harness.ClusterNode) {
	t.Helper()
	customer := rand.Text()
	own := n.CartOf([]string{"Cart-Customer", customer}, "EUR")
	n.Operate(own, "add", "MUG", 1)

	quote, opening := n.Quote(own)
	opened := harness.Expect(t, http.StatusCreated, n.Process, "POST", own.Path()+"/checkout", harness.ExpectedTotal(quote.Total.Amount), opening...)
	n.Insist("POST", opened.Header.Get("Location")+"/complete", "{}")

	harness.Expect(t, http.StatusNoContent, n.Process, "DELETE", harness.CustomerPath(customer), "")
}

// hasError reports whether log has an error that contains text.
func hasError(log, text string) bool {
	for line := range strings.Lines(log) {
		if strings.Contains(line, `"level":"ERROR"`) && strings.Contains(line, text) {
			return true
		}
	}
	return false
}

// The remedy works: nodes of the release that it names link with both sides, and the new node starts once the old one has left.
func TestUpgradeThroughIntermediateRelease(t *testing.T) {
	forBothStores(t, func(t *testing.T, store func(...string) []string) {
		in := newInstallation(t)
		old := in.start(tooOld.Program(t), store()...)
		first := in.start(released.Eleventh.Program(t), store("--join", old.Gossip)...)
		second := in.start(released.Eleventh.Program(t), store("--join", old.Gossip)...)
		path := old.Create(1)
		wantRefusalBeforeServing(t, in.launch(currentProgram(t), store("--join", first.Gossip)...), old)

		old.Terminate()
		n := in.start(currentProgram(t), store("--join", old.Gossip, "--join", second.Gossip)...)
		n.Insist("POST", path+"/line-items", harness.OneTee)
		awaitWire(t, n, uint64(released.Eleventh.MaxWire))
	})
}

// A region that has reached no other does not have their data, so it must not list or erase anything.
func TestUpgradeRegionAwaitsItsFirstRemoteRegion(t *testing.T) {
	t.Parallel()
	in := newInstallation(t)
	us := in.start(currentProgram(t), regionFlags("us", t.TempDir(), "--join-wan", harness.FreeAddress(t))...)
	wantUpgradePending(t, us)

	in.start(currentProgram(t), regionFlags("eu", t.TempDir(), "--join-wan", us.WAN)...)
	awaitAllFeatures(t, us)
}

// After a stop of all nodes, the region that starts first remembers the other with its old version.
func TestUpgradeWithSavedRecordOfOldRegion(t *testing.T) {
	t.Parallel()
	in := newInstallation(t)
	euDir, usDir := t.TempDir(), t.TempDir()
	us := in.start(tooOld.Program(t), regionFlags("us", usDir)...)
	eu := in.start(tooOld.Program(t), regionFlags("eu", euDir, "--join-wan", us.WAN)...)
	awaitSavedWire(t, euDir, tooOld.MaxWire)
	eu.Terminate()
	us.Terminate()

	eu = in.start(currentProgram(t), regionFlags("eu", euDir, "--join-wan", us.WAN)...)
	wantUpgradePending(t, eu)

	us = in.start(tooOld.Program(t), regionFlags("us", usDir, "--join-wan", eu.WAN)...)
	eu.AwaitStatus(t, us.Gossip+" in us runs a release that is too old")
	eu.AwaitStatus(t, "until these are upgraded: "+us.Gossip+" in us")
	wantUpgradePending(t, eu)

	us.Terminate()
	us = in.start(currentProgram(t), regionFlags("us", usDir, "--join-wan", eu.WAN)...)
	awaitAllFeatures(t, eu)
	awaitAllFeatures(t, us)
}

// A saved wire version of this build or of the latest release must not hold back the other one while the remote region is down.
func TestUpgradeWithSavedRecordOfSupportedRegion(t *testing.T) {
	t.Parallel()
	latest := released.Latest()
	for name, test := range map[string]struct {
		from, to func(testing.TB) string
		saved    int
	}{
		"upgrade":  {latest.Program, currentProgram, latest.MaxWire},
		"rollback": {currentProgram, latest.Program, replication.MaxWire},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			in := newInstallation(t)
			euDir := t.TempDir()
			us := in.start(test.from(t), regionFlags("us", t.TempDir())...)
			eu := in.start(test.from(t), regionFlags("eu", euDir, "--join-wan", us.WAN)...)
			awaitSavedWire(t, euDir, test.saved)
			eu.Terminate()
			us.Terminate()

			eu = in.start(test.to(t), regionFlags("eu", euDir, "--join-wan", us.WAN)...)
			awaitWire(t, eu, uint64(latest.MaxWire))
			eu.AwaitStatus(t, "regions not seen since startup: us")

			// A node without peers accepts no write, but it lists carts unless it waits for a version.
			harness.Expect(t, http.StatusOK, eu.Process, "GET", "/v1/carts", "")
		})
	}
}

// awaitSavedWire waits until the node with the data directory dir has saved a remote region's wire version.
func awaitSavedWire(t *testing.T, dir string, wire int) {
	t.Helper()
	harness.Await(t, "the node has saved the version of the remote region", func() bool {
		note, _ := os.ReadFile(filepath.Join(dir, "cartd-regions.json")) // missing at first
		return strings.Contains(string(note), fmt.Sprintf(`"wire":%d`, wire))
	})
}
