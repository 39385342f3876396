//go:build release

package upgrade

import (
	"net/http"
	"testing"

	"cartd/internal/testutil/pgtest"
	"cartd/internal/testutil/released"
	"cartd/test/internal/harness"
)

// TestUpgradeRollbackLedgerCopy checks that this build and the latest release read each other's announced health checks: if one of them
// uses a copy of the ledger, both must report it.
func TestUpgradeRollbackLedgerCopy(t *testing.T) {
	forLatestRelease(t, func(t *testing.T, release released.Release) {
		region := &harness.Cluster{T: t, URL: pgtest.New(t), Key: harness.NewKey(t)}
		start := func(program, ledgerURL string) *harness.ClusterNode {
			region.Args = []string{"--drain-time", "0s", "--ledger-url", ledgerURL}
			n := region.LaunchProgram(program, "127.0.0.1:0")
			region.Nodes = append(region.Nodes, n)
			harness.Await(t, "the node is ready", func() bool { return n.ReadyStatus() == http.StatusOK })
			return n
		}

		original := pgtest.Start(t)
		current := start(currentProgram(t), original.URL)
		current.Pay(current.NewPurchase())

		copied := original.Standby(t)
		copied.Promote(t)
		previous := start(release.Program(t), copied.URL)
		region.AwaitLinked()

		harness.Await(t, "this build reports the copy", func() bool { return current.Status().Checkout.CopyUsedBy != "" })
		harness.Await(t, "the release reports the copy", func() bool { return previous.Status().Checkout.CopyUsedBy != "" })
	})
}
