package harness

import (
	"slices"
	"testing"
	"time"

	"cartd/internal/ops/status"
)

// RegionsSettle is how long after a restart the nodes may still ask other regions for every cart that they load, although
// their status shows them in sync. It is a little longer than settleFor in gossip/replication.
const RegionsSettle = 11 * time.Second

// RegionOn is the name of a region and the URL of its database.
type RegionOn struct{ Name, Database string }

// StartRegions starts the given regions with size nodes each, and joins them to each other. more holds extra flags for
// all nodes.
func StartRegions(t testing.TB, size int, specs []RegionOn, more ...string) (regions []*Cluster) {
	t.Helper()
	key := NewKey(t)
	for _, p := range specs {
		args := append([]string{"--region", p.Name, "--wan-listen", "127.0.0.1:0"}, more...)
		for _, r := range regions {
			args = append(args, "--join-wan", r.Node(0).WAN)
		}
		regions = append(regions, NewClusterWith(t, key, size, p.Database, args...))
	}
	return regions
}

// AwaitRegions waits until every node reaches all other regions and is in sync with them.
func AwaitRegions(t testing.TB, regions []*Cluster) {
	t.Helper()
	for _, r := range regions {
		for i := range r.Nodes {
			Await(t, "a node reaches the other regions", func() bool { return r.Node(i).Reaches(len(regions) - 1) })
			r.Node(i).awaitComparedLedger()
		}
	}
}

// Reaches reports whether the node knows exactly the given number of remote regions, and all are reachable and in sync.
func (n *ClusterNode) Reaches(regions int) bool {
	all := n.Status().Regions
	return len(all) == regions && !slices.ContainsFunc(all, func(r status.Region) bool { return !r.Reachable || r.NeedSync > 0 })
}
