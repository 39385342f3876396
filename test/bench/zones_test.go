//go:build release && linux

package bench

import (
	"testing"

	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// measureZones compares the CPU time of an add with zones=2 with that of a default one, including PostgreSQL's.
func measureZones(b *testing.B, res *results) {
	ratio := measurement{name: "add with `zones=2` vs. the default, three nodes in three zones: CPU time", unit: "×", limit: 1.1}
	var ofDefault []float64
	for range *benchRounds {
		perRequest := alternate(b, addToCart, startInZones(b, "default"), startInZones(b, "zones=2"))
		ratio.values = append(ratio.values, perRequest[1]/perRequest[0])
		ofDefault = append(ofDefault, perRequest[0])
	}
	ratio.baseline = harness.SpreadOf(ofDefault).Text(" µs")
	res.measurements = append(res.measurements, ratio)
}

// startInZones starts three nodes in three zones, on a database with the synchronous standby that zones=2 needs.
func startInZones(b *testing.B, durability string) system {
	server := pgtest.Start(b)
	s := system{stores: []storeServer{server, server.Standby(b)}}
	harness.NoError(b, pgtest.Exec(server.URL, "ALTER SYSTEM SET synchronous_standby_names = '*'"))
	harness.NoError(b, pgtest.Exec(server.URL, "SELECT pg_reload_conf()"))
	c := harness.NewCluster(b, 0, server.URL)
	for _, zone := range []string{"a", "b", "c"} {
		c.Args = []string{"--zone", zone, "--durability", durability}
		n := c.Launch()
		c.Nodes = append(c.Nodes, n)
		s.nodes = append(s.nodes, n.Process)
	}
	c.AwaitLinked()
	return s
}
