package gossip

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"cartd/gossip/replication"
	"cartd/internal/testutil"
)

// Copies of the private constants of package replication that these tests depend on.
const (
	maxBridges  = 2
	resignAfter = 3 * time.Second
	deadAfter   = 3 * time.Second
	forgetAfter = time.Minute
)

// startRegions starts three active nodes per region on network and waits until the bridges are linked. The nodes of the
// Nth region, counted from 1, are at 10.0.N.1 to 10.0.N.3.
func startRegions(t testing.TB, network *memoryNetwork, regions ...string) (nodes [][]testNode) {
	t.Cleanup(func() { time.Sleep(time.Minute) }) // memberlist does not wait for probes in flight
	for i, region := range regions {
		nodes = append(nodes, nil)
		for j := range 3 {
			nodes[i] = append(nodes[i], startIn(t, network, region, i+1, j+1))
		}
	}
	for _, region := range nodes {
		for _, n := range region {
			n.SetState(replication.Active)
		}
	}
	synctest.Sleep(2 * resignAfter) // let the first nodes to become active resign as bridges
	awaitBridges(t, nodes...)
	for i, region := range nodes {
		if !linked(region...) {
			t.Fatalf("the nodes of %s are not linked", regions[i])
		}
	}
	return nodes
}

// startIn starts a joining node of region at 10.0.number.host. Its WAN seeds are one node in each of the first two
// regions.
func startIn(t testing.TB, network *memoryNetwork, region string, number, host int) testNode {
	t.Helper()
	return start(t, Options{
		Network: network.host(fmt.Sprintf("10.0.%d.%d", number, host)),
		Member:  replication.Member{Region: region, State: replication.Joining},
		Join:    []string{fmt.Sprintf("10.0.%d.1:7946", number)},
		// The WAN seeds need not be bridges.
		WANListen: "0.0.0.0:7948", JoinWAN: []string{"10.0.1.1:7948", "10.0.2.3:7948"},
	})
}

// bridges returns the nodes of region that announce themselves as bridges.
func bridges(region []testNode) []testNode {
	return slices.DeleteFunc(slices.Clone(region), func(n testNode) bool { return !n.wan.isBridge() })
}

// linkedBridges returns the sorted start ids of the remote bridges that n has links to.
func linkedBridges(n testNode) (starts []uint64) {
	for _, r := range n.Status().Core.Regions {
		for _, l := range r.Bridges {
			if l.Up {
				starts = append(starts, l.Start)
			}
		}
	}
	slices.Sort(starts)
	return starts
}

// convergeTime is long enough for the pools to agree on the bridges, and for the bridges to link.
const convergeTime = time.Minute

// awaitBridges waits until each bridge is linked to all remote bridges, and no other node is linked to any.
func awaitBridges(t testing.TB, regions ...[]testNode) {
	t.Helper()
	var wrong string
	for began := time.Now(); time.Since(began) < convergeTime; synctest.Sleep(100 * time.Millisecond) {
		wrong = notBridged(regions)
		if wrong == "" {
			return
		}
	}
	t.Fatalf("the bridges did not link within %v: %s", convergeTime, wrong)
}

// notBridged describes the first problem with the links between regions, or returns "" if there is none.
func notBridged(regions [][]testNode) string {
	for i, region := range regions {
		var remote []uint64
		for j, other := range regions {
			for _, n := range bridges(other) {
				if i != j {
					remote = append(remote, n.o.Member.Start)
				}
			}
		}
		slices.Sort(remote)
		if got := len(bridges(region)); got != min(maxBridges, len(region)) {
			return fmt.Sprintf("region %d of %d nodes has %d bridges", i, len(region), got)
		}
		for _, n := range region {
			want, is := remote, n.wan.isBridge()
			if !is {
				want = nil
			}
			if got := linkedBridges(n); !slices.Equal(got, want) {
				return fmt.Sprintf("%s (bridge: %v) has links to remote bridges %x, want %x", n.Status().Self.Name, is, got, want)
			}
		}
	}
	return ""
}

// One node with JoinWAN brings its whole region into the WAN pool, even if it is not a bridge.
func TestOneNodeJoinsForItsRegion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Minute) }) // memberlist does not wait for probes in flight
		network := newMemoryNetwork()
		startIn := func(region string, number, host int, joinWAN ...string) testNode {
			return start(t, Options{
				Network:   network.host(fmt.Sprintf("10.0.%d.%d", number, host)),
				Member:    replication.Member{Region: region},
				Join:      []string{fmt.Sprintf("10.0.%d.1:7946", number)},
				WANListen: "0.0.0.0:7948", JoinWAN: joinWAN,
			})
		}
		us := []testNode{startIn("us", 2, 1)}
		var candidates []replication.Member
		for host := range 3 {
			candidates = append(candidates, replication.Member{Start: uint64(host + 1), GossipAddr: fmt.Sprintf("10.0.1.%d:7946", host+1), State: replication.Active, WANAddr: "10.0.1.1:7948"})
		}
		var eu []testNode
		var joins testNode
		for host, c := range candidates {
			if elected, _ := replication.NewTerm(false, time.Now()).Hold(c, candidates, time.Now()); elected {
				eu = append(eu, startIn("eu", 1, host+1))
				continue
			}
			joins = startIn("eu", 1, host+1, "10.0.2.1:7948")
			eu = append(eu, joins)
		}
		synctest.Sleep(2 * resignAfter) // let the first nodes to start resign as bridges
		awaitBridges(t, eu, us)
		if joins.wan.isBridge() {
			t.Error("the node with JoinWAN is a bridge")
		}

		gone := eu[0]
		if gone.Node == joins.Node {
			gone = eu[1]
		}
		gone.SetState(replication.Draining)
		synctest.Sleep(2 * time.Second) // the drain time, during which all members learn of the new state
		_ = gone.Stop(t.Context())
		synctest.Sleep(convergeTime)
		left := slices.DeleteFunc(slices.Clone(eu), func(n testNode) bool { return n.Node == gone.Node })
		awaitBridges(t, left, us)
	})
}

// Two regions with the same name, which would ignore each other, are reported. A node that died is not.
func TestSplitRegionIsReported(t *testing.T) {
	testutil.SkipUnlessLong(t)
	synctest.Test(t, func(t *testing.T) {
		network := newMemoryNetwork()
		regions := startRegions(t, network, "eu", "us")
		strays := func(region []testNode) (names []string) {
			for _, n := range region {
				names = append(names, n.Status().Strays...)
			}
			return names
		}
		_ = regions[1][0].Close()
		us := regions[1][1:]
		for range 2 * splitAfter / time.Second {
			synctest.Sleep(time.Second)
			if got := strays(slices.Concat(regions[0], us)); len(got) > 0 {
				t.Fatalf("got strays %v after a node died, want none", got)
			}
		}

		twin := startIn(t, network, "eu", 3, 1)
		self, _ := twin.members.all()
		synctest.Sleep(splitAfter - time.Second)
		if got := strays(regions[0]); len(got) > 0 {
			t.Errorf("got strays %v before splitAfter, want none", got)
		}
		synctest.Sleep(convergeTime)
		for _, n := range regions[0] {
			if got := n.Status().Strays; !slices.Equal(got, []string{self.Name}) {
				t.Errorf("%v", got)
			}
		}
		if got := twin.Status().Strays; len(got) != 3 {
			t.Errorf("the duplicate region reports strays %v, want 3", got)
		}
		if got := strays(us); len(got) > 0 {
			t.Errorf("a remote region reports strays %v, want none", got)
		}
		twin.SetState(replication.Draining)
		_ = twin.Stop(t.Context())
		synctest.Sleep(convergeTime)
		if got := strays(regions[0]); len(got) > 0 {
			t.Errorf("got strays %v after the duplicate left, want none", got)
		}
	})
}

// TestAdvertiseWAN checks that a process can advertise one host to its own region and another to remote regions.
func TestAdvertiseWAN(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := start(t, Options{
			Network: newMemoryNetwork().host("10.0.1.1"), WANListen: "0.0.0.0:7948", AdvertiseHost: "10.0.1.1", AdvertiseWAN: "192.0.2.7",
		})
		here, _ := n.members.all()
		there, _ := n.wan.pool.all()
		if here.LinkAddr != "10.0.1.1:7947" || there.LinkAddr != "192.0.2.7:7947" {
			t.Errorf("got link address %s locally and %s on the WAN", here.LinkAddr, there.LinkAddr)
		}
	})
}

func TestBridges(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		regions := startRegions(t, newMemoryNetwork(), "eu", "us", "ap")
		synctest.Sleep(2 * forgetAfter) // until the other nodes know the current bridges and have forgotten former ones
		for _, region := range regions {
			for _, n := range region {
				// A remote bridge owns no slots in this region, and counts as a holder only if a write asks for a
				// remote one.
				core := n.core
				if core.Peers() != 2 || len(core.Status().Links) != 2 || !core.Synced() {
					t.Errorf("%d peers, %+v", core.Peers(), core.Status().Links)
				}
				for _, start := range linkedBridges(n) {
					if !core.Alive(start) {
						t.Error("a linked remote bridge is not alive")
					}
				}
				s := n.Status()
				if len(s.WAN) != 8 || len(s.Members) != 2 || s.Core.Bridge != s.Self.Bridge || len(s.Core.Regions) != 2 {
					t.Errorf("%+v", s)
				}
				for _, r := range s.Core.Regions {
					if !r.Reachable || r.Processes != 3 || len(r.Bridges) != maxBridges {
						t.Errorf("%+v", r)
					}
				}
				for why, count := range s.Refused {
					if count != 0 {
						t.Errorf("got %d rejections for %s, want 0", count, why)
					}
				}
			}
		}
		id := cartID(1)
		regions[0][0].put(id, "here")
		synctest.Sleep(30 * time.Second)
		for i, region := range regions {
			for _, n := range region {
				if n.words.all(id) == nil {
					t.Errorf("region %d: a node did not receive the cart", i)
				}
			}
		}
		awaitBridges(t, regions...)
	})
}

// When a bridge dies, another node replaces it, and remote regions do not report it to their carts as a lost holder.
func TestBridgeIsReplaced(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		regions := startRegions(t, newMemoryNetwork(), "eu", "us")
		eu, us := regions[0], regions[1]
		dead := bridges(eu)[0]
		_ = dead.Close()
		eu = slices.DeleteFunc(eu, func(n testNode) bool { return n.Node == dead.Node })
		awaitBridges(t, eu, us)
		for _, n := range us {
			if lost := n.words.lost; len(lost) > 0 {
				t.Errorf("%s lost %x", n.Status().Self.Name, lost)
			}
		}
		for _, n := range bridges(eu) {
			if !n.Status().Core.Regions[0].Reachable {
				t.Error("the other region is unreachable")
			}
		}
		synctest.Sleep(2 * forgetAfter)
		for _, n := range us {
			if b := n.Status().Core.Regions[0].Bridges; len(b) != 2 {
				t.Errorf("%+v", b)
			}
		}
	})
}

// A joining node does not become a bridge if its region has active nodes, even before it has met them. Otherwise it
// does, so that it can fetch the carts of remote regions before it becomes active.
func TestJoinersAsBridges(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := newMemoryNetwork()
		regions := startRegions(t, network, "eu", "us")
		newcomer := startIn(t, network, "eu", 1, 4)
		for range 100 {
			synctest.Sleep(50 * time.Millisecond)
			if newcomer.wan.isBridge() {
				t.Fatal("a newcomer is a bridge")
			}
		}
		if got := len(newcomer.Status().Members); got != 3 {
			t.Errorf("got %d other members, want 3", got)
		}

		mars := []testNode{startIn(t, network, "mars", 3, 2), startIn(t, network, "mars", 3, 3)} // their seed does not exist
		awaitBridges(t, append(regions, mars)...)
		synctest.Sleep(100 * time.Millisecond) // the first advert follows a tick after the link
		for _, n := range mars {
			if s := n.Status(); s.Self.State != replication.Joining || !s.Core.Regions[0].Reachable {
				t.Errorf("%+v", s.Core.Regions)
			}
		}
	})
}

// A draining bridge hands over its role before it stops, so the regions stay linked throughout.
func TestBridgeResigns(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		regions := startRegions(t, newMemoryNetwork(), "eu", "us")
		eu, us := regions[0], regions[1]
		leaving := bridges(eu)[0]
		leaving.SetState(replication.Draining)
		for range 200 {
			synctest.Sleep(100 * time.Millisecond)
			for _, n := range bridges(us) {
				if !n.Status().Core.Regions[0].Reachable {
					t.Fatal("the region was unreachable during the handover")
				}
			}
		}
		if leaving.wan.isBridge() || len(bridges(eu)) != 2 {
			t.Errorf("got %d bridges, want 2 without the draining node", len(bridges(eu)))
		}
		awaitBridges(t, slices.DeleteFunc(slices.Clone(eu), func(n testNode) bool { return n.Node == leaving.Node }), us)
		if got := linkedBridges(leaving); len(got) > 0 {
			t.Errorf("the former bridge still has links to %x", got)
		}
		leaving.SetState(replication.Active)
		synctest.Sleep(2 * resignAfter)
		awaitBridges(t, eu, us)
	})
}

// Partitioned regions report each other as unreachable, and link again after the partition heals.
func TestRegionsThatWereSplit(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := newMemoryNetwork()
		regions := startRegions(t, network, "eu", "us")
		hosts := [][]string{{"10.0.1.1", "10.0.1.2", "10.0.1.3"}, {"10.0.2.1", "10.0.2.2", "10.0.2.3"}}
		network.cut(hosts[0], hosts[1])
		synctest.Sleep(deadAfter + time.Second)
		reachable := func(n testNode) bool {
			return slices.ContainsFunc(n.Status().Core.Regions, func(r replication.RegionStatus) bool { return r.Reachable })
		}
		for _, region := range regions {
			if !linked(region...) {
				t.Error("a WAN partition broke a region's own links")
			}
			for _, n := range bridges(region) {
				if reachable(n) {
					t.Error("the other region is reachable during the partition")
				}
			}
		}
		synctest.Sleep(longPartition)
		network.heal(hosts[0], hosts[1])
		awaitBridges(t, regions...)
	})
}

// A node with another key or label cannot join the WAN pool. A node without a WAN address never becomes a bridge.
func TestForeignNodesDoNotJoinWAN(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network := newMemoryNetwork()
		regions := startRegions(t, network, "eu", "us")
		mars := Options{Member: replication.Member{Region: "mars", State: replication.Active}, WANListen: "0.0.0.0:7948", JoinWAN: []string{"10.0.1.1:7948"}}
		var strangers []testNode
		for i, change := range []func(*Options){
			func(o *Options) { o.Keys = ring(GenerateKey()) },
			func(o *Options) { o.Label = "another" },
		} {
			o := mars
			o.Network = network.host(fmt.Sprintf("10.0.9.%d", i))
			change(&o)
			strangers = append(strangers, start(t, o))
		}
		home := start(t, Options{
			Network: network.host("10.0.1.9"), Member: replication.Member{Region: "eu", State: replication.Active}, Join: []string{"10.0.1.1:7946"},
		})
		synctest.Sleep(20 * time.Second)
		for _, n := range strangers {
			if s := n.Status(); len(s.WAN) > 0 || len(s.Connections) > 0 || !s.Self.Bridge {
				t.Errorf("%+v", s)
			}
		}
		if s := home.Status(); len(s.Members) != 3 || s.Self.Bridge || len(s.Connections) != 3 {
			t.Errorf("%+v", s)
		}
		awaitBridges(t, regions...)
	})
}

// SetKeys also replaces the keys of the WAN pool.
func TestKeysOfRegionsAreReplaced(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		regions := startRegions(t, newMemoryNetwork(), "eu", "us")
		all := slices.Concat(regions...)
		second := GenerateKey()
		for _, keys := range []Keyring{ring(testKey, second), ring(second, testKey), ring(second)} {
			for _, n := range all {
				if err := n.SetKeys(keys); err != nil {
					t.Fatal(err)
				}
			}
			synctest.Sleep(20 * time.Second)
			awaitBridges(t, regions...)
		}
		for _, n := range all {
			for _, l := range n.links.all() {
				if want := second.Fingerprint(); l.peerKey != want || l.localKey != want {
					t.Errorf("a link made with %v and %v", l.peerKey, l.localKey)
				}
			}
			for _, m := range n.Status().WAN {
				if !slices.Equal(m.Keys, ring(second).Fingerprints()) {
					t.Errorf("%s has %v", m.Name, m.Keys)
				}
			}
		}
	})
}

func TestWireIsUnknownUntilPeersAreKnown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Minute) }) // memberlist does not wait for probes in flight
		network := newMemoryNetwork()
		eu := startIn(t, network, "eu", 1, 1)
		eu.SetState(replication.Active)
		expect(t, "before it knows other regions", eu.Wire(), replication.UnknownWire)
		us := startIn(t, network, "us", 2, 1)
		synctest.Sleep(convergeTime)
		expect(t, "after it knows other regions", eu.Wire(), replication.MaxWire)
		expect(t, "while it joins", us.Wire(), replication.UnknownWire)
	})
}
