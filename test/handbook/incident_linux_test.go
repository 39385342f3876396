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
	"cartd/internal/testutil/handbook"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// incident is what a scenario of the runbook has: an operator with an entry open, Prometheus, and shoppers.
type incident struct {
	handbook.Section
	*monitor
	t        *testing.T
	o        *handbook.Operator
	key      string // of the cluster
	admins   string // as CARTD_ADMIN
	shoppers harness.Shoppers
}

// turnTo opens another entry.
func (in *incident) goToSection(heading string) { in.Section = in.o.Section(heading) }

// site makes the machines of a region, and starts its database.
func (in *incident) site(size int, args ...string) *harness.Site {
	in.t.Helper()
	s := harness.NewSite(in.t, in.key, size, args...)
	s.Install(pgtest.Options{})
	return s
}

// region opens a shop of three nodes.
func (in *incident) startRegion(args ...string) *harness.Site {
	in.t.Helper()
	s := in.site(3, args...)
	in.start(s)
	return s
}

// open starts the nodes, sends shoppers, and returns when all is well. The database at hand is that of the first site.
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

// alone opens a shop of one node, with files.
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

// slowShoppers make a fifth of the load of sendShoppers: a dozen drills run at once.
func (in *incident) slowShoppers(regions []*harness.Cluster) harness.Shoppers {
	in.t.Helper()
	o := checker.Options{Carts: 6, Clients: 2, Rest: 200 * time.Millisecond, Seed: *harness.ClusterSeed, FollowReady: true, Patience: 5 * time.Minute}
	for r, c := range regions {
		for _, n := range c.Nodes { // which come back at their addresses
			o.Nodes = append(o.Nodes, checker.Node{Name: n.API, Region: fmt.Sprint(r), API: func() string { return n.API }})
		}
	}
	run, err := checker.Start(in.t.Context(), o)
	harness.NoError(in.t, err)
	in.t.Cleanup(run.Stop)
	return harness.Shoppers{Run: run, T: in.t}
}

// watch names the nodes of some regions to cartd status and to Prometheus.
func (in *incident) watch(regions ...*harness.Cluster) {
	in.admins, in.targets = adminsOf(regions...), nil
	in.o.Set("CARTD_ADMIN", in.admins)
	for address := range strings.SplitSeq(in.admins, ",") {
		in.targets = append(in.targets, "http://"+address)
	}
}

// over returns when the status is ok, shoppers are served, and no alert fires.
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

// status returns what cartd status prints.
func (in *incident) status() string { return in.statusOf(in.admins)() }

func (in *incident) statusOf(admins string) func() string {
	return func() string {
		_, stdout, stderr := harness.CartdWithInput(in.t, "", "status", "--admin", admins)
		return stdout + stderr
	}
}

// sees returns when cartd status has printed each of some messages of the entry.
func (in *incident) awaitStatus(messages ...string) {
	in.t.Helper()
	in.awaitOutput(in.status, messages...)
}

// reads is sees for any source, such as a log.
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

// gets returns when a node answers a read with a status, and with a problem that the entry names, if one is given.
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

// keepsOn does something five times a second, until stop or the end of the test.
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

// keepsPosting sends a write to a node again and again, ready or not, and whatever the answer.
func (in *incident) repeatPost(p *harness.Process, path, body string, headers ...string) (stop func()) {
	return in.repeat(func() { _, _ = p.Call(http.MethodPost, path, body, headers...) })
}

// coldCarts stores carts that no node has in memory, before the shop is opened, and returns their paths.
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

// bulkyCart returns the body that creates a cart of some 40 KB, which do not compress.
func bulkyCart() string {
	lines := make([]string, 20)
	for i := range lines {
		name := make([]byte, 1000)
		_, _ = rand.Read(name) // it never fails
		lines[i] = fmt.Sprintf(`{"sku":"BULK-%d","image_url":"https://shop.example/%x"}`, i, name)
	}
	return `{"currency":"EUR","line_items":[` + strings.Join(lines, ",") + `]}`
}
