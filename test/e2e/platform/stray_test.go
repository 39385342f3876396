//go:build e2e

package platform

import (
	"testing"

	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// TestStandaloneNodeOnARegionsDatabase starts a node that lacks its cluster settings, as after a missing variable.
func TestStandaloneNodeOnARegionsDatabase(t *testing.T) {
	t.Parallel()
	url := pgtest.New(t)
	regions := harness.StartRegions(t, 1, []harness.RegionOn{{Name: "eu", Database: url}, {Name: "us", Database: pgtest.New(t)}})
	harness.AwaitRegions(t, regions)
	eu, us := regions[0].Node(0), regions[1].Node(0)
	path := eu.Create(1)
	eu.Must("POST", path+"/line-items", `{"sku":"TEE-RED","quantity":1}`, "Cart-Durability", "database")

	stray := harness.StartOn(t, "--database-url", url)
	stray.MustDo("POST", path+"/line-items", `{"sku":"TEE-RED","quantity":1}`)
	const warning = "a standalone node shares the database with a running region"
	stray.AwaitStatus(t, warning)
	eu.AwaitStatus(t, warning)
	if us.Status().Store.Mixed {
		t.Error("the other region reports a standalone node")
	}
	for _, n := range []*harness.ClusterNode{eu, us} {
		harness.Await(t, "the region shows the standalone node's write", func() bool {
			return n.Must("GET", path, "").Cart.TotalQuantity == 3
		})
	}
}
