//go:build release && unix

package guide

import (
	"bytes"
	"encoding/json"
	"io"
	"log"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/netip"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"cartd/api/client"
	"cartd/api/shop"
	"cartd/internal/testutil"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// TestGoShopOnTwoRegions builds examples/go from a released module, and kills the node that it uses twice during one purchase.
func TestGoShopOnTwoRegions(t *testing.T) {
	dir := buildReleasedExample(t)
	listen := harness.FreeAddress(t)
	front := startSaboteur(t, listen)
	regions, backEndEnv, adminKey := initRegions(t, front.url, filepath.Join(dir, "products.csv"))

	// The shop moves to the other region after each kill.
	nodes := []*harness.ClusterNode{regions[0].Node(0), regions[1].Node(0), regions[0].Node(1), regions[1].Node(1)}
	var urls []string
	for _, n := range nodes {
		urls = append(urls, n.API)
	}
	program := exec.Command(filepath.Join(dir, "shop"))
	program.Dir, program.Stderr = dir, t.Output()
	program.Env = slices.Concat(backEndEnv, []string{
		"CARTD_URL=" + strings.Join(urls, ","), "SHOP_LISTEN=" + listen, "SHOP_URL=" + front.url, "SHOP_PASSWORD=trial",
	})
	harness.NoError(t, program.Start())
	t.Cleanup(func() {
		program.Process.Kill()
		program.Wait()
	})
	harness.Await(t, "the shop responds", func() bool { return responds(front.url) })

	v := newVisitor(t, front.url)
	v.add("Stapler")
	v.logIn()
	v.add("Ballpoint pen")
	v.enterAddress()

	front.after(shop.ActionCreate, nodes[0].Kill)
	order := v.form("Order and pay")
	harness.Await(t, "the shopper reaches the bank", func() bool {
		v.submit(order) // the payment that the killed node started has no page, so the shopper presses the button again
		return v.sees("Test bank")
	})

	front.after(shop.ActionStatus, nodes[1].Kill)
	v.press("Pay 16.78 EUR")
	harness.Await(t, "the shopper sees the order", func() bool {
		v.open(v.at.Path)
		return v.sees("You paid 16.78 EUR")
	})
	if !nodes[0].Ended() || !nodes[1].Ended() {
		t.Fatal("the purchase ended before both nodes were killed")
	}
	v.submit(order)
	v.wantText("You paid 16.78 EUR")

	file := awaitOrderFiles(t, dir, 1)[0]
	for _, survivor := range nodes[2:] {
		office, err := client.NewBackEnd(survivor.API, adminKey)
		harness.NoError(t, err)
		list, err := office.ListCheckouts(t.Context(), nil)
		harness.NoError(t, err)
		if len(list.Checkouts) != 1 {
			t.Fatalf("the ledger has the checkouts %+v, want one", list.Checkouts)
		}
		sold := list.Checkouts[0]
		if sold.State != client.CheckoutStateCompleted || sold.TotalQuantity != 2 || sold.ID+".json" != filepath.Base(file) {
			t.Errorf("the ledger has %+v, want the sale of two units in %s", sold, file)
		}
	}
	v.open("/cart")
	v.wantText("Your cart is empty.")
}

// buildReleasedExample releases a copy of the sources with "make module", and builds that release's example in a directory outside
// any checkout. It returns the directory.
func buildReleasedExample(t *testing.T) string {
	t.Helper()

	// The steps below have no module proxy. This fills the module cache with all that they need.
	runIn(t, testutil.Path("examples/go"), os.Environ(), "go", "mod", "tidy", "-diff")

	published, dir := t.TempDir(), filepath.Join(t.TempDir(), "shop")
	// Go also asks the module's host whether a shorter path is a module. A local proxy keeps those requests off the network.
	notFound := httptest.NewServer(http.NotFoundHandler())
	defer notFound.Close()
	variables := runIn(t, published, os.Environ(), testutil.Path("deploy/package/testdata/publish"), published)
	env := append(os.Environ(), strings.Split(variables, "\n")...)
	env = append(env, "HTTPS_PROXY="+notFound.URL)

	source := filepath.Join(published, "source")
	runIn(t, source, env, "git", "checkout", "--quiet", "v0.1.0")
	harness.NoError(t, os.CopyFS(dir, os.DirFS(filepath.Join(source, "examples/go"))))
	harness.NoError(t, os.RemoveAll(source))

	runIn(t, dir, env, "go", "mod", "edit", "-dropreplace", "example.test/shop/cartd.git")
	runIn(t, dir, env, "go", "mod", "tidy")
	runIn(t, dir, env, "go", "build")
	return dir
}

// runIn runs a command, and returns its trimmed standard output.
func runIn(t *testing.T, dir string, env []string, name string, args ...string) string {
	t.Helper()
	var stderr strings.Builder
	cmd := exec.CommandContext(t.Context(), name, args...)
	cmd.Dir, cmd.Env, cmd.Stderr = dir, env, &stderr
	output, err := cmd.Output()
	if err != nil {
		t.Fatalf("%v: %v\n%s%s", cmd, err, output, &stderr)
	}
	return strings.TrimSpace(string(output))
}

// readVariables returns the assignments in a file of settings.
func readVariables(t *testing.T, file string) (variables []string) {
	t.Helper()
	text, err := os.ReadFile(file)
	harness.NoError(t, err)
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, "CARTD_") {
			name, value, _ := strings.Cut(strings.TrimSpace(line), "=")
			variables = append(variables, name+"="+strings.Trim(value, `'"`))
		}
	}
	return variables
}

// initRegions sets up two regions of two nodes with "cartd init", and starts them. It also returns the shop's variables, and a key
// that can list checkouts.
func initRegions(t *testing.T, shopURL, products string) (regions []*harness.Cluster, backEndEnv []string, adminKey string) {
	t.Helper()
	cartd, _ := harness.Build(t)
	dir, postgres := t.TempDir(), pgtest.Start(t)
	nodes := map[string][]string{"eu": {freeNodeAddress(t), freeNodeAddress(t)}, "us": {freeNodeAddress(t), freeNodeAddress(t)}}
	initRegion := func(name string, more ...string) {
		env := append(harness.Environment(), "CARTD_DATABASE_URL="+postgres.Database(t, name))
		args := []string{"init", name, "--in-place", "--region", name, "--nodes", strings.Join(nodes[name], ",")}
		runIn(t, dir, env, cartd, append(args, more...)...)
	}
	initRegion("eu", "--no-login", "--shop", shopURL, "--url", "http://"+nodes["eu"][0])
	runIn(t, dir, nil, "cp", products, "eu/etc/")
	initRegion("us", "--add-to", "eu/etc")
	runIn(t, dir, nil, "cp", "us/region-eu.env", "eu/etc/cartd.env")

	for _, name := range []string{"eu", "us"} {
		region := &harness.Cluster{T: t}
		for _, address := range nodes[name] {
			region.Nodes = append(region.Nodes, startNode(t, filepath.Join(dir, name), address))
		}
		regions = append(regions, region)
	}
	harness.AwaitRegions(t, regions)
	return regions, readVariables(t, filepath.Join(dir, "eu/backend.env")), runIn(t, dir, nil, "head", "-n", "1", "eu/admin.key")
}

// startNode starts the node at address with the settings that "cartd init" has written to dir.
func startNode(t *testing.T, dir, address string) *harness.ClusterNode {
	t.Helper()
	cartd, _ := harness.Build(t)
	cmd := exec.Command(cartd, "serve")
	cmd.Env = slices.Concat(
		readVariables(t, filepath.Join(dir, "etc/cartd.env")),
		readVariables(t, filepath.Join(dir, strings.ReplaceAll(address, ":", "_"), "node.env")),
		[]string{"CARTD_QUOTE_TIMEOUT=10s", "CARTD_LEDGER_TIMEOUT=10s"}, // for a machine that other tests are loading
	)
	p := harness.LaunchCommand(t, cmd)
	if p.API == "" {
		t.Fatalf("cartd did not start:\n%s", p.Output())
	}
	return &harness.ClusterNode{Process: p}
}

// freeNodeAddress returns the first of the five consecutive free addresses that a node of a rehearsal uses.
func freeNodeAddress(t *testing.T) string {
	t.Helper()
	var run []netip.AddrPort
	for len(run) < 5 {
		next := netip.MustParseAddrPort(harness.FreeAddress(t))
		if len(run) > 0 && next.Port() != run[len(run)-1].Port()+1 {
			run = nil
		}
		run = append(run, next)
	}
	return run[0].String()
}

// A saboteur is a proxy in front of the shop. It can cause a fault while a node waits for the payment endpoint.
type saboteur struct {
	url    string
	faults sync.Map // a func() for a shop.Action
}

func startSaboteur(t *testing.T, shopAddress string) *saboteur {
	s := new(saboteur)
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: shopAddress})
	proxy.ErrorLog = log.New(t.Output(), "", 0)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			return // the sender has gone
		}
		r.Body = io.NopCloser(bytes.NewReader(body))
		response := httptest.NewRecorder()
		proxy.ServeHTTP(response, r)

		var call struct{ Action shop.Action }
		if json.Unmarshal(body, &call) == nil {
			if fault, ok := s.faults.LoadAndDelete(call.Action); ok {
				fault.(func())()
			}
		}
		maps.Copy(w.Header(), response.Header())
		w.WriteHeader(response.Code)
		w.Write(response.Body.Bytes())
	}))
	t.Cleanup(server.Close)
	s.url = server.URL
	return s
}

// after causes a fault once, when the shop has performed an action, but its response has not reached the node.
func (s *saboteur) after(action shop.Action, fault func()) { s.faults.Store(action, fault) }
