//go:build release

package upgrade

import (
	"slices"
	"testing"

	"cartd/internal/testutil/pgtest"
	"cartd/internal/testutil/released"
	"cartd/test/internal/harness"
)

// TestUpgradeRollingRegions upgrades two regions one node at a time, and rolls them back likewise, while cartload verify writes
// to the same carts in both.
func TestUpgradeRollingRegions(t *testing.T) { forLatestRelease(t, testRollingRegions) }

func testRollingRegions(t *testing.T, release released.Release) {
	_, cartload := harness.Build(t)
	regions := startFixedRegions(t, release.Program(t), "eu", "us")

	args := []string{"--follow-ready", "--clients", "6", "--carts", "12", "--rest", "20ms", "--retry-for", "2m", "--converge", "1m"}
	for _, r := range regions {
		for _, n := range r.Nodes {
			args = append(args, "--target", r.name+"="+n.API)
		}
	}
	stopVerifying := harness.StartVerification(t, cartload, args...)

	for _, step := range changesOf(t, release) {
		for _, r := range regions {
			for i := range r.Nodes {
				t.Logf("%s of node %d in %s", step.name, i, r.name)
				r.Args = r.args[i]
				r.install(i, step.to)

				awaitReplication(t, regions)
			}
		}
	}

	if violations := stopVerifying().Broken(); violations != "" {
		t.Errorf("cartload verify: %s", violations)
	}
}

// fixedRegion is a region whose nodes keep their addresses across restarts, so that cartload and other regions find them again.
type fixedRegion struct {
	mixedRegion
	name string
	args [][]string // by node
}

// startFixedRegions starts regions of three nodes that run program, and waits until they replicate to each other.
func startFixedRegions(t *testing.T, program string, names ...string) (regions []fixedRegion) {
	t.Helper()
	key := harness.NewKey(t)
	var joinEarlier []string

	for _, name := range names {
		r := fixedRegion{mixedRegion: mixedRegion{&harness.Cluster{T: t, URL: pgtest.New(t), Key: key}}, name: name}
		for range 3 {
			own := []string{"--region", name, "--listen", harness.FreeAddress(t), "--wan-listen", harness.FreeAddress(t)}
			r.Args = slices.Concat(regionArgs, own, joinEarlier)
			r.args = append(r.args, r.Args)
			r.Nodes = append(r.Nodes, r.LaunchProgram(program, harness.FreeAddress(t)))
		}
		r.AwaitLinked()

		for _, n := range r.Nodes {
			joinEarlier = append(joinEarlier, "--join-wan", n.WAN)
		}
		regions = append(regions, r)
	}

	awaitReplication(t, regions)
	return regions
}

// awaitReplication waits until all nodes are in sync with the other regions, and show a new cart of each region. No node may
// have rejected a payload.
func awaitReplication(t *testing.T, regions []fixedRegion) {
	t.Helper()
	var paths []string
	for _, r := range regions {
		paths = append(paths, r.Node(0).Create(1))
	}

	for _, r := range regions {
		for _, n := range r.Nodes {
			harness.Await(t, "the node reaches the other regions", func() bool { return n.Reaches(len(regions) - 1) })
			for _, path := range paths {
				harness.Await(t, "the node shows the new cart", func() bool { return n.Must("GET", path, "").Cart.TotalQuantity == 1 })
			}
		}
		r.wantNoRejectedPayloads()
	}
}
