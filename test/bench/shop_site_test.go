//go:build release && linux

package bench

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// The addresses that cartd init gets. A site replaces them with loopback addresses, except as an origin.
const shopOrigin, cartsOrigin = "https://shop.example", "https://carts.shop.example"

// shopSKUs are the shop's products.
var shopSKUs = func() (skus []string) {
	for i := range 100 {
		skus = append(skus, fmt.Sprintf("SKU-%04d", i))
	}
	return skus
}()

// shopSetup is what cartd init --shop writes.
type shopSetup struct {
	settings, secrets      harness.Variables // of the node, and of the back end
	caddyfile, nginxConfig string
}

func initShop(tb testing.TB, program string) shopSetup {
	dir := filepath.Join(tb.TempDir(), "setup")
	if out, err := exec.Command(program, "init", dir, "--in-place", "--shop", shopOrigin, "--url", cartsOrigin).CombinedOutput(); err != nil {
		tb.Fatalf("cartd init: %v\n%s", err, out)
	}
	read := func(name string) string { return filetest.Content(tb, filepath.Join(dir, name)) }
	variables := func(name string) harness.Variables { return harness.ReadVariables(tb, filepath.Join(dir, name)) }
	return shopSetup{variables("etc/cartd.env"), variables("backend.env"), read("Caddyfile"), read("nginx.conf")}
}

func (s shopSetup) bearer() string { return "Bearer " + s.secrets["CARTD_API_KEY"] }

// shopSite is a shop with its own nodes, proxy and back end.
type shopSite struct {
	shopSetup
	tb      testing.TB
	build   build
	backEnd *backEnd
	nodes   []*harness.Process

	url, certificate string // of the latest proxy
	proxyPid         int
}

// newShopSite starts only the back end.
func newShopSite(tb testing.TB, of build, pool workerPool) *shopSite {
	s := &shopSite{shopSetup: initShop(tb, of.program), tb: tb, build: of}
	s.backEnd = startBackEnd(tb, pool, s.secrets["CARTD_WEBHOOK_SECRET"])
	for name, value := range s.settings {
		s.settings[name] = strings.Replace(value, shopOrigin+"/cartd", s.backEnd.url, 1)
	}
	var products strings.Builder
	products.WriteString("sku,title,price,currency\n")
	for _, sku := range shopSKUs {
		products.WriteString(sku + ",Enamel mug,14.00,EUR\n")
	}
	s.settings["CARTD_PRODUCTS"] = filetest.New(tb, products.String())
	return s
}

func (s *shopSite) startNode() {
	node := harness.LaunchCommand(s.tb, exec.Command(s.build.program, append(harness.ServeArgs(), s.settings.Flags()...)...))
	if node.API == "" {
		s.tb.Fatalf("cartd did not start:\n%s", node.Output())
	}
	s.nodes = []*harness.Process{node}
}

func (s *shopSite) startNodeWithCatalog() {
	delete(s.settings, "CARTD_PRODUCTS")
	delete(s.settings, "CARTD_PRODUCTS_STOCK") // 0.11.0 writes it, and rejects it without a file
	s.settings["CARTD_CATALOG_URL"] = s.backEnd.url + "/catalog"
	s.startNode()
}

func (s *shopSite) startThreeNodes() { s.startRegion(3) }

func (s *shopSite) startElevenNodes() { s.startRegion(11) }

func (s *shopSite) startRegion(nodes int) {
	delete(s.settings, "CARTD_DATA_DIR")
	database := pgtest.Start(s.tb, fmt.Sprint("max_connections=", max(100, 15*nodes+10))) // as docs/postgresql.md requires

	c := harness.NewCluster(s.tb, 0, database.URL, s.settings.Flags()...)
	for range nodes {
		n := c.LaunchProgram(s.build.program, "127.0.0.1:0")
		c.Nodes = append(c.Nodes, n)
		s.nodes = append(s.nodes, n.Process)
	}
	c.AwaitLinked()
	c.Placed()
}
