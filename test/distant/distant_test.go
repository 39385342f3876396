//go:build release && linux

package distant

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"cartd/internal/base/retry"
	"cartd/test/internal/harness"
	"cartd/test/internal/wan"
)

var program = flag.String("distant.cartd", "", "cartd binary to test (default: build this checkout)")

var lossy = wan.Conditions{RoundTrip: 160 * time.Millisecond, Loss: 0.01}

const (
	nodesPerRegion = 2
	// blackoutTime is long enough for both ends to give up their connections, and for a backlog of sales.
	blackoutTime = time.Minute
	// steadyOrders is the number of orders that show that a region keeps selling.
	steadyOrders = 40
)

// TestRegionsSellAcrossLink sends adds and purchases to two regions while their link loses packets, forgets its connections twice
// and goes silent. The times that it prints are not checked, because they depend on the machine.
func TestRegionsSellAcrossLink(t *testing.T) {
	shop := harness.StartDistantShop(t, *program, nodesPerRegion)
	t.Cleanup(func() { saveLogsIfFailed(t, shop) })

	shop.Link.Set(lossy)
	shoppers := harness.SendShoppers(t, shop.Near.Cluster, shop.Far.Cluster)
	buyers := startBuyers(t, shop)
	awaitService := func(event string) {
		start := time.Now()
		buyers.awaitOrders(shop.Far, start, 1)
		t.Logf("%s: the far region sold a new cart after %.0f s", event, time.Since(start).Seconds())

		for _, r := range shop.Regions() {
			buyers.awaitOrders(r, start, steadyOrders)
		}
		shoppers.Served()
	}
	awaitService("packets are lost")

	for range 2 {
		forgotten := farSessions(t, shop)
		if len(forgotten) == 0 {
			t.Fatal("the far region sells without a session on the ledger's server")
		}
		shop.Link.ForgetConnections()
		deadline := time.Now().Add(sessionTimeout)
		awaitService("connections are forgotten")
		wantSessionsEnded(t, shop, forgotten, deadline)
	}

	shop.Link.Set(wan.Blackout)
	start := time.Now()
	buyers.awaitOrders(shop.Near, start, steadyOrders)
	shoppers.Served()
	retry.Sleep(t.Context(), blackoutTime-time.Since(start))

	shop.Link.Set(lossy)
	awaitService("the blackout is over")

	buyers.finish()
	shop.AwaitInSync()
	shoppers.StopAndAudit()
	auditOrders(t, shop, buyers.orders)
	wantSessionsEnded(t, shop, abandonedSessions(t, shop), time.Now().Add(sessionTimeout))
}

func saveLogsIfFailed(t *testing.T, shop *harness.DistantShop) {
	if !t.Failed() {
		return
	}

	dir, err := os.MkdirTemp("", "cartd-distant") //nolint:usetesting // the logs must outlive the test
	harness.NoError(t, err)
	for _, r := range shop.Regions() {
		for i, n := range r.Nodes {
			path := filepath.Join(dir, fmt.Sprintf("%s-%d.log", r.Name, i+1))
			harness.NoError(t, os.WriteFile(path, []byte(n.Output()), 0o600))
		}
	}
	t.Logf("the nodes' logs are in %s", dir)
}
