//go:build release

package upgrade

import (
	"net/http"
	"slices"
	"testing"

	"cartd/internal/testutil/pgtest"
	"cartd/internal/testutil/released"
	"cartd/test/internal/harness"
)

// TestUpgradeRegionWithAnotherLedger checks that a region still refuses to sell if it met one with another ledger under 0.4.0,
// which did not record whether a region had run alone.
func TestUpgradeRegionWithAnotherLedger(t *testing.T) {
	t.Parallel()
	key, url, old := harness.NewKey(t), pgtest.New(t), released.Fourth.Program(t)
	start := func(program, region, url string, args ...string) *harness.ClusterNode {
		common := []string{"--region", region, "--ledger-url", url, "--wan-listen", "127.0.0.1:0", "--drain-time", "0s"}
		c := &harness.Cluster{T: t, URL: url, Key: key, Args: slices.Concat(common, args)}
		n := c.LaunchProgram(program, "127.0.0.1:0")
		harness.Await(t, "the node is ready", func() bool { return n.ReadyStatus() == http.StatusOK })
		return n
	}
	joinsNothing := []string{"--join-wan", "127.0.0.1:1"}

	eu := start(old, "eu", url)
	eu.Pay(eu.NewPurchase())
	eu.Terminate()

	eu = start(old, "eu", url, joinsNothing...)
	us := start(old, "us", pgtest.New(t), "--join-wan", eu.WAN)
	eu.AwaitStatus(t, "the nodes use different ledgers")
	eu.Terminate()
	us.Terminate()

	eu = start(currentProgram(t), "eu", url, joinsNothing...)
	if doc := eu.Status(); doc.RanAlone || doc.Checkout.Refusal == "" {
		t.Errorf("the region sells although it has met one with another ledger: %+v", doc.Checkout)
	}
}
