//go:build release

package patroni

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"cartd/internal/testutil/filetest"
	"cartd/test/internal/harness"
)

var program = flag.String("patroni.cartd", "", "path of the cartd binary to test, instead of a build of the sources")

// databaseLag is short, so that the nodes no longer retain a sale when the isolated standby is promoted.
const databaseLag = 2 * time.Second

func TestSalesSurviveFailovers(t *testing.T) {
	cartd := *program
	if cartd == "" {
		cartd, _ = harness.Build(t)
	}
	dir := logDir(t)
	db := startDatabase(t, dir)
	h := newHistory()
	products := filetest.New(t, "sku,price,currency\nTEE-RED,25.00,EUR\n") // a payment needs a total
	nodes := startNodes(t, cartd, dir, db.url(), append(harness.ReceiveWebhooks(t, h.receive), "--database-lag", databaseLag.String(), "--products", products))
	defer h.check(t) // also if a wait below ends the test

	s := openShop(t, nodes, h)
	finishFeed := followFeed(t, nodes)
	s.awaitSales()
	faults := []struct {
		name   string
		inject func()
	}{
		{"switchover", db.switchOver},
		{"killed primary", db.losePrimary},
		{"unreachable standby", func() {
			db.isolateStandby(5 * databaseLag)
			h.begin("killed primary after unreachable standby")
			db.losePrimary()
		}},
	}
	for _, fault := range faults {
		h.begin(fault.name)
		start := time.Now()
		fault.inject()
		recovered := time.Now()
		s.awaitSales()
		t.Logf("%s at %s: Patroni recovered after %.1f s, and new purchases were sold %.1f s later",
			fault.name, start.Format(time.TimeOnly), recovered.Sub(start).Seconds(), time.Since(recovered).Seconds())
	}
	s.stop()
	h.begin("audit")
	s.audit()
	finishFeed(len(faults))
}

// logDir returns a directory for the database's files and all logs, which is kept if the test fails.
func logDir(t *testing.T) string {
	dir, err := os.MkdirTemp("", "patroni") //nolint:usetesting // only the test's own user can enter t.TempDir
	harness.NoError(t, err)
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the logs of etcd, Patroni and cartd are in %s", dir)
		} else if err := os.RemoveAll(dir); err != nil {
			t.Error(err)
		}
	})
	return dir
}

// startNodes starts a region of three nodes, and saves their logs in dir when the test ends.
func startNodes(t *testing.T, cartd, dir, url string, args []string) *harness.Cluster {
	c := &harness.Cluster{T: t, URL: url, Key: harness.NewKey(t), Args: args}
	for i := range 3 {
		n := c.LaunchProgram(cartd, "127.0.0.1:0")
		c.Nodes = append(c.Nodes, n)
		t.Cleanup(func() {
			harness.NoError(t, os.WriteFile(filepath.Join(dir, fmt.Sprintf("cartd-%d.log", i+1)), []byte(n.Output()), 0o600))
		})
	}
	c.AwaitLinked()
	return c
}
