package handbook

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"cartd/internal/cartload/checker"
	"cartd/internal/testutil"
	"cartd/internal/testutil/handbook"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// incident is the state of a runbook drill: a simulated operator, the current runbook entry, the alert monitor, and the
// shoppers.
type incident struct {
	handbook.Section
	*monitor
	t        *testing.T
	o        *handbook.Operator
	key      string // the cluster key
	admins   string // the value of CARTD_ADMIN
	shoppers harness.Shoppers
}

// goToSection makes the entry with the given heading the current one.
func (in *incident) goToSection(heading string) { in.Section = in.o.Section(heading) }

// site sets up the machines of a region and starts its database, but not its nodes.
func (in *incident) site(size int, args ...string) *harness.Site {
	in.t.Helper()
	s := harness.NewSite(in.t, in.key, size, args...)
	s.Install(pgtest.Options{})
	return s
}

// startRegion starts a region of three nodes, with shoppers.
func (in *incident) startRegion(args ...string) *harness.Site {
	in.t.Helper()
	s := in.site(3, args...)
	in.start(s)
	return s
}

// start starts the sites' nodes and the shoppers, and waits until the cluster is healthy. The operator's
// CARTD_DATABASE_URL is that of the first site.
func (in *incident) start(sites ...*harness.Site) {
	in.t.Helper()
	var all []*harness.Cluster
	for _, s := range sites {
		s.StartAll()
		all = append(all, s.Cluster)
	}
	in.o.Set("CARTD_DATABASE_URL", sites[0].URL)
	in.startMonitoring(all...)
}

// startSingleNode starts one node with a local store in dir, and the shoppers.
func (in *incident) startSingleNode(dir string) *harness.Process {
	in.t.Helper()
	p := harness.Start(in.t, dir)
	in.startMonitoring(&harness.Cluster{T: in.t, Nodes: []*harness.ClusterNode{{Process: p}}})
	return p
}

func (in *incident) startMonitoring(regions ...*harness.Cluster) {
	in.t.Helper()
	in.watch(regions...)
	in.awaitOK()
	in.shoppers = in.slowShoppers(regions)
	in.awaitNoAlerts()
}

// slowShoppers starts shoppers with a fifth of the load of harness.SendShoppers, because a dozen drills run at once.
func (in *incident) slowShoppers(regions []*harness.Cluster) harness.Shoppers {
	in.t.Helper()
	o := checker.Options{
		Carts: 6, Clients: 2, Rest: 200 * time.Millisecond, Seed: testutil.Seed(in.t), Patience: 5 * time.Minute,
		FollowReady: true, PollEvery: time.Second, // at the default, there would be several polls for each request
	}
	for r, c := range regions {
		for _, n := range c.Nodes { // restarted nodes keep their addresses
			o.Nodes = append(o.Nodes, checker.Node{Name: n.API, Region: fmt.Sprint(r), API: func() string { return n.API }})
		}
	}
	run, err := checker.Start(in.t.Context(), o)
	harness.NoError(in.t, err)
	in.t.Cleanup(run.Stop)
	return harness.Shoppers{Run: run, T: in.t}
}

// watch points cartd status and the alert monitor at the nodes of the regions.
func (in *incident) watch(regions ...*harness.Cluster) {
	in.admins, in.targets = adminsOf(regions...), nil
	in.o.Set("CARTD_ADMIN", in.admins)
	for address := range strings.SplitSeq(in.admins, ",") {
		in.targets = append(in.targets, "http://"+address)
	}
}

// awaitResolved waits until the status is ok, shoppers are served, and no alert fires.
func (in *incident) awaitResolved() {
	in.t.Helper()
	in.awaitOK()
	in.shoppers.Served()
	in.awaitNoAlerts()
}

func (in *incident) awaitOK() {
	in.t.Helper()
	in.awaitText(in.status, "ok: every acknowledged write is held by")
}

// status returns the output of cartd status.
func (in *incident) status() string { return in.statusOf(in.admins)() }

func (in *incident) statusOf(admins string) func() string {
	return func() string {
		_, stdout, stderr := harness.CartdWithInput(in.t, "", "status", "--admin", admins)
		return stdout + stderr
	}
}

// awaitStatus checks that the current entry quotes each message, and waits until cartd status has printed each.
func (in *incident) awaitStatus(messages ...string) {
	in.t.Helper()
	in.awaitOutput(in.status, messages...)
}

// awaitOutput is like awaitStatus, but reads any source, such as a log.
func (in *incident) awaitOutput(source func() string, messages ...string) {
	in.t.Helper()
	in.Says(messages...)
	for _, message := range messages {
		in.awaitText(source, message)
	}
}

func (in *incident) awaitText(source func() string, message string) {
	in.t.Helper()
	harness.Eventually(in.t, func() error {
		if text := source(); !handbook.Has(text, message) {
			return fmt.Errorf("%q not found in\n%s", message, text)
		}
		return nil
	})
}

// awaitResponse waits until a GET of path returns status. If problem is not empty, the response must have that problem
// type and the current entry must mention it.
func (in *incident) awaitResponse(p *harness.Process, path string, status int, problem string, headers ...string) {
	in.t.Helper()
	in.Says(problem)
	harness.Eventually(in.t, func() error {
		if a := p.Must("GET", path, "", headers...); a.Status != status || !strings.HasSuffix(a.Problem.Type, problem) {
			return fmt.Errorf("GET %s: got %d %s, want %d %s", path, a.Status, a.Body, status, problem)
		}
		return nil
	})
}

// repeat calls work five times per second until stop is called or the test ends.
func (in *incident) repeat(work func()) (stop func()) {
	tick := time.Tick(200 * time.Millisecond)
	end := harness.Repeat(func() bool {
		work()
		<-tick
		return true
	})
	stop = sync.OnceFunc(func() { end() })
	in.t.Cleanup(stop)
	return stop
}

// repeatPost repeatedly sends a write to a node, whether or not the node is ready, and ignores the responses.
func (in *incident) repeatPost(p *harness.Process, path, body string, headers ...string) (stop func()) {
	return in.repeat(func() { _, _ = p.Call(http.MethodPost, path, body, headers...) })
}

// coldCarts stores n carts that no node has in memory, and returns their paths. Call it before starting the site's
// nodes.
func (in *incident) coldCarts(s *harness.Site, n int) (paths []string) {
	in.t.Helper()
	p := harness.StartOn(in.t, "--database-url", s.URL)
	for range n {
		paths = append(paths, p.Create(1))
	}
	p.Terminate()
	return paths
}

const oneUnit = `{"sku":"TEE-RED"}`

// bulkyCart returns a request body that creates a cart of about 40 KB. The content is random, so that it compresses
// poorly.
func bulkyCart() string {
	lines := make([]string, 20)
	for i := range lines {
		name := make([]byte, 1000)
		_, _ = rand.Read(name) // never fails
		lines[i] = fmt.Sprintf(`{"sku":"BULK-%d","image_url":"https://shop.example/%x"}`, i, name)
	}
	return `{"currency":"EUR","line_items":[` + strings.Join(lines, ",") + `]}`
}
