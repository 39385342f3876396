package gossip

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"cartd/gossip/replication"
	"cartd/internal/testutil"
)

// A region reports that its seeds are stale, and is still found again after a clean stop and restart.
func TestRegionWithStaleSeedsIsRestarted(t *testing.T) {
	testutil.SkipUnlessLong(t)
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Minute) }) // memberlist does not wait for probes in flight
		network := newMemoryNetwork()
		startAt := func(host, region string, join, joinWAN []string) testNode {
			n := start(t, Options{Network: network.host(host), Member: replication.Member{Region: region}, Join: join, WANListen: "0.0.0.0:7948", JoinWAN: joinWAN})
			synctest.Sleep(convergeTime)
			return n
		}
		stop := func(n testNode) {
			n.SetState(replication.Draining)
			synctest.Sleep(2 * time.Second)
			_ = n.Stop(t.Context())
			synctest.Sleep(5 * convergeTime)
		}
		seeds := []string{"10.0.1.1:7948", "10.0.2.1:7948"}
		first, us := startAt("10.0.1.1", "eu", nil, nil), startAt("10.0.2.1", "us", nil, seeds)
		eu := startAt("10.0.1.2", "eu", []string{"10.0.1.1:7946"}, nil)
		expect(t, "stale, while a seed runs", us.Status().StaleSeeds, false)
		stop(first)
		expect(t, "stale", us.Status().StaleSeeds, true)
		expect(t, "stale, without seeds", eu.Status().StaleSeeds, false)

		stop(us)
		awaitBridges(t, []testNode{eu}, []testNode{startAt("10.0.2.1", "us", nil, seeds)})
		expect(t, "a node without seeds is found by its region", linked(startAt("10.0.1.1", "eu", nil, nil), eu), true)
	})
}

func TestRemovedKeyIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Minute) }) // memberlist does not wait for probes in flight
		network, removed := newMemoryNetwork(), GenerateKey()
		seeds := []string{"10.0.0.1:7946", "10.0.0.2:7946", "10.0.0.3:7946", "10.0.0.4:7946"}
		startAt := func(host string, key Key, state replication.MemberState) testNode {
			return start(t, Options{Network: network.host(host), Keys: ring(key), Member: replication.Member{State: state}, Join: seeds})
		}
		good := startAt("10.0.0.1", testKey, replication.Active)
		late := []testNode{startAt("10.0.0.2", removed, replication.Joining), startAt("10.0.0.3", removed, replication.Joining)}
		for _, wait := range []time.Duration{time.Second, convergeTime} {
			synctest.Sleep(wait)
			expect(t, "RefusedBy of the active node", good.RefusedBy(), nil)
			for _, n := range late {
				expect(t, "RefusedBy with a removed key", n.RefusedBy(), seeds[:1])
			}
		}
		expect(t, "SetKeys error", late[0].SetKeys(ring(testKey)), nil)
		synctest.Sleep(2 * rejoinEvery)
		expect(t, "RefusedBy with the right key", late[0].RefusedBy(), nil)
		_ = good.Close()
		synctest.Sleep(2 * rejoinEvery)
		expect(t, "RefusedBy without active nodes", late[1].RefusedBy(), nil)
	})
}

// Bridges that see two regions with the same name report that without waiting for those regions to notice.
func TestDuplicateRegionName(t *testing.T) {
	testutil.SkipUnlessLong(t)
	synctest.Test(t, func(t *testing.T) {
		network := newMemoryNetwork()
		us := bridges(startRegions(t, network, "eu", "us")[1])
		expectDivided := func(want bool) {
			t.Helper()
			synctest.Sleep(convergeTime)
			for _, n := range us {
				expect(t, "divided", slices.ContainsFunc(n.Status().Core.Regions, func(r replication.RegionStatus) bool { return r.Divided }), want)
			}
		}
		expectDivided(false)
		twin := startIn(t, network, "eu", 3, 1)
		expectDivided(true)
		_ = twin.Close()
		expectDivided(false)
	})
}

func TestSilentSeeds(t *testing.T) {
	for name, test := range map[string]struct {
		seeds  []string
		silent bool
	}{
		"the own address":         {[]string{"10.0.0.1:7946"}, false},
		"an address that refuses": {[]string{"10.0.0.2:7946"}, false},
		"an address that hangs":   {[]string{"10.0.0.2:7946", "10.9.0.1:7946"}, true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				network := &deadEndHost{memoryHost: newMemoryNetwork().host("10.0.0.1")}
				n := start(t, Options{
					Network: network, GossipListen: "0.0.0.0:7946", LinkListen: "0.0.0.0:7947", Join: test.seeds,
					Member: replication.Member{State: replication.Joining},
				})

				synctest.Sleep(silentAfter)
				for range 100 {
					expect(t, "HasSilentSeed", n.HasSilentSeed(), test.silent)
					synctest.Sleep(100 * time.Millisecond)
				}
				expect(t, "concurrent joins of one address", network.duplicates.Load(), 0)

				complete := make(chan bool)
				n.Core().FetchFromHolders(cartID(1), func(_ [][]byte, all bool) { complete <- all })
				expect(t, "a fetch is complete", <-complete, !test.silent)
			})
		})
	}
}
