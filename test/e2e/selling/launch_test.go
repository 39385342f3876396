//go:build e2e && unix

package selling

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"cartd/api/client"
	"cartd/internal/cartload/result"
	"cartd/internal/testutil"
	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// launchSite is two regions with one ledger. Each has its own products file.
type launchSite struct {
	units    int
	ledger   string
	products string // the content of both files
	usFile   string
	nodes    []*harness.ClusterNode
	targets  []string
	bearer   string
}

func startLaunchSite(t *testing.T) *launchSite {
	harness.Build(t)
	key, line := harness.APIKey(t, "--scope", "storefront")
	s := &launchSite{units: testutil.Size(10, 50), bearer: "Bearer " + key}
	s.products = fmt.Sprintf("sku,price,currency,sales_limit\nSHOE,99.00,EUR,%d\nCAP,20.00,EUR,3\nBAG,30.00,EUR,4\n", s.units)
	s.usFile = filetest.New(t, s.products)
	s.ledger = pgtest.Start(t, "shared_preload_libraries=pg_stat_statements").URL
	harness.NoError(t, pgtest.Exec(s.ledger, "CREATE EXTENSION pg_stat_statements"))

	clusterKey, keys := harness.NewKey(t), filetest.New(t, line)
	start := func(name string, args ...string) *harness.Cluster {
		args = append(args, "--region", name, "--wan-listen", "127.0.0.1:0", "--dev=false", "--api-keys-file", keys,
			"--ledger-url", s.ledger, "--ledger-timeout", "10s")
		region := harness.NewClusterWith(t, clusterKey, testutil.Size(2, 3), pgtest.New(t), args...)
		for _, n := range region.Nodes {
			s.nodes = append(s.nodes, n)
			s.targets = append(s.targets, name+"="+n.API)
		}
		return region
	}
	eu := start("eu", "--products", filetest.New(t, s.products))
	us := start("us", "--products", s.usFile, "--join-wan", eu.Node(0).WAN)
	harness.AwaitRegions(t, []*harness.Cluster{eu, us})
	return s
}

// launch starts cartload launch. wait checks its exit code, and returns its result.
func (s *launchSite) launch(t *testing.T, args string) (_ *os.Process, wait func(code int) *result.Launch) {
	_, cartload := harness.Build(t)
	file := filepath.Join(t.ArtifactDir(), "launch.json")
	cmd := exec.CommandContext(t.Context(), cartload, "launch", "--yes", "-H", "Authorization: "+s.bearer, "--json", file)
	cmd.Args = append(cmd.Args, "--target", strings.Join(s.targets, ","))
	cmd.Args = append(cmd.Args, strings.Fields(args)...)
	var output harness.LogBuffer
	cmd.Stdout, cmd.Stderr = &output, &output
	harness.NoError(t, cmd.Start())
	return cmd.Process, func(code int) *result.Launch {
		t.Helper()
		err := cmd.Wait()
		t.Log(output.String())
		content, missing := os.ReadFile(file)
		if cmd.ProcessState.ExitCode() != code || missing != nil {
			t.Fatalf("got %v, want exit code %d", errors.Join(err, missing), code)
		}
		return result.ParseLaunch(content)
	}
}

// call retries a request of the back end until it succeeds.
func (s *launchSite) call(t *testing.T, n *harness.ClusterNode, method, path, body string) (a harness.Response) {
	t.Helper()
	harness.Await(t, method+" "+path+" succeeds", func() bool {
		var err error
		a, err = n.Call(method, path, body, "Authorization", s.bearer)
		return err == nil && a.Status < 300
	})
	return a
}

func (s *launchSite) usage(t *testing.T, sku string) client.HoldUsage {
	return harness.Decode[client.HoldUsage](t, s.call(t, s.nodes[0], "GET", "/v1/holds?key=sku:"+sku, ""))
}

// TestLaunch rehearses launches with cartload.
func TestLaunch(t *testing.T) {
	s := startLaunchSite(t)
	if t.Run("exactly the limit sells", s.testSellOut) {
		t.Run("late shoppers cost the ledger almost nothing", s.testLateShoppers)
	}
	t.Run("an interruption ends the attempts", s.testInterruption)
	t.Run("a region without the limit oversells", s.testOversale)
}

func (s *launchSite) testSellOut(t *testing.T) {
	crowd := testutil.Size("--shoppers 200 -d 8s --pay-time 100ms --abandon-after 300ms", "--shoppers 5000 -d 1m")
	_, wait := s.launch(t, "--sku SHOE --seed 1 --decline 0.2 --abandon 0.1 "+crowd)
	r := wait(0)
	if u := s.usage(t, "SHOE"); len(r.Sales) != s.units || u.Sold != int64(s.units) || u.Pending != 0 {
		t.Errorf("cartload bought %d of %d units, and the ledger has %+v", len(r.Sales), s.units, u)
	}
	if r.LateUnwarned > 0 {
		t.Errorf("%d late shoppers got no warning", r.LateUnwarned)
	}
	if testutil.FullSize() && min(r.Late, r.Declined, r.Abandoned) == 0 {
		t.Error("want late shoppers, and both declined and abandoned payments")
	}
}

func (s *launchSite) testLateShoppers(t *testing.T) {
	soldOutAt := func(n *harness.ClusterNode) bool {
		list := harness.Decode[client.AvailabilityList](t, s.call(t, n, "GET", "/v1/availability?currency=EUR&sku=SHOE", ""))
		return list.Items[0].Status == client.AvailabilityStatusSoldOut
	}
	for _, n := range s.nodes {
		harness.Await(t, "a node reports the sell-out", func() bool { return soldOutAt(n) })
	}
	began, shoppers := time.Now(), 0
	harness.NoError(t, pgtest.Exec(s.ledger, "SELECT pg_stat_statements_reset()"))
	for ; shoppers < 100 || time.Since(began) < 3*time.Second; shoppers++ {
		n := s.nodes[shoppers%len(s.nodes)]
		soldOutAt(n)
		cart := harness.Decode[client.Cart](t, s.call(t, n, "POST", "/v1/carts", `{"currency":"EUR","line_items":[{"sku":"SHOE"}]}`))
		quoted := harness.Decode[struct{ Quote client.Quote }](t, s.call(t, n, "POST", "/v1/carts/"+cart.ID+"/quote", ""))
		if m := quoted.Quote.Messages; len(m) != 1 || m[0].Code != "sales_limit_exceeded" {
			t.Fatalf("got the messages %+v", m)
		}
	}
	reads, err := strconv.ParseFloat(harness.Query(t, s.ledger,
		"SELECT sum(calls)::TEXT FROM pg_stat_statements WHERE query LIKE '%FROM cartd_ledger_hold_counters%'"), 64)
	harness.NoError(t, err)
	rate := reads / time.Since(began).Seconds() / float64(len(s.nodes))
	t.Logf("%d shoppers caused %.2f reads a second for each node", shoppers, rate)
	if rate > 2 {
		t.Error("want at most 2")
	}
}

func (s *launchSite) testInterruption(t *testing.T) {
	process, wait := s.launch(t, "--sku BAG --shoppers 10 -d 0 --pay-time 1h --abandon-after 1h")
	harness.Await(t, "all units are in payments", func() bool { return s.usage(t, "BAG").Pending == 4 })
	harness.NoError(t, process.Signal(os.Interrupt))
	wait(1)
	if u := s.usage(t, "BAG"); u.Sold+u.Pending != 0 {
		t.Errorf("the ledger has %+v", u)
	}
}

func (s *launchSite) testOversale(t *testing.T) {
	filetest.ReplaceAged(t, s.usFile, strings.Replace(s.products, "EUR,3", "EUR,", 1), time.Hour)
	eu, us := s.nodes[0], s.nodes[len(s.nodes)/2:]
	for _, n := range us {
		awaitNote(t, n, "lifted the sales limit of CAP")
	}
	awaitNote(t, eu, "the nodes have different sales limits")
	harness.Await(t, "the log warns", func() bool { return strings.Contains(eu.Output(), "can sell too many units") })
	_, wait := s.launch(t, "--sku CAP --shoppers 12 -d 0 --pay-time 0 --decline 0 --abandon 0")
	wait(3)
}

// awaitNote waits until cartd status prints text and exits with 0.
func awaitNote(t *testing.T, n *harness.ClusterNode, text string) {
	t.Helper()
	harness.Eventually(t, func() error {
		code, stdout, stderr := harness.Cartd(t, "status", "--admin", strings.TrimPrefix(n.Admin, "http://"))
		if code != 0 || !strings.Contains(stdout, text) {
			return fmt.Errorf("want %q, but got exit code %d and %s%s", text, code, stdout, stderr)
		}
		return nil
	})
}
