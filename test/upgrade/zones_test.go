//go:build release

package upgrade

import (
	"strconv"
	"testing"

	"cartd/internal/testutil/pgtest"
	"cartd/internal/testutil/released"
	"cartd/test/internal/harness"
)

// TestUpgradeRollingSixNodes upgrades a region in three zones while shoppers keep writing. Half of their requests
// are forwarded, between all combinations of releases.
func TestUpgradeRollingSixNodes(t *testing.T) { forLatestRelease(t, testSixNodes) }

func testSixNodes(t *testing.T, release released.Release) {
	const size = 6
	argsOf := func(node int) []string {
		return []string{"--zone", "zone-" + strconv.Itoa(node%3), "--drain-time", "200ms", "--durability", "zones=2"}
	}
	r := mixedRegion{harness.NewCluster(t, 0, pgtest.Start(t).URL)}
	for i := range size {
		r.Args = argsOf(i)
		r.Nodes = append(r.Nodes, r.LaunchProgram(release.Program(t), harness.FreeAddress(t)))
	}
	r.AwaitLinked()
	shoppers := harness.SendShoppers(t, r.Cluster)
	for i := range size {
		r.Args = argsOf(i)
		r.install(i, currentProgram(t))
		shoppers.Served()

		upgraded, next := r.Node(i), r.Node((i+1)%size)
		harness.Await(t, "the upgraded node forwards requests, and serves those of its peers", func() bool {
			upgraded.Insist("GET", next.Create(1), "")
			next.Insist("GET", upgraded.Create(1), "")
			counters := upgraded.Status().Forwards
			return counters.Forwarded > 0 && counters.ForOthers > 0
		})
	}
	shoppers.StopAndAudit()
}
