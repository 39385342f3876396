package replication

import (
	"slices"
	"strings"
	"testing"
	"time"

	"cartd/internal/testutil"
)

const megabit = 125_000 // bytes

// slowPath simulates one direction of a bandwidth-limited network path that several links share. Its buffer is
// unbounded.
type slowPath struct {
	rate  int // bytes per second
	delay time.Duration
	free  time.Time // when all queued bytes will have been transmitted
	bytes int       // total bytes sent
}

// transferTime returns how long the path takes to transmit the given number of bytes.
func (w *slowPath) transferTime(bytes int) time.Duration {
	return time.Duration(bytes) * time.Second / time.Duration(w.rate)
}

// send queues a frame of the given size at now and returns its arrival time.
func (w *slowPath) send(bytes int, now time.Time) time.Time {
	bytes += 80 // overhead of TLS, TCP and IP
	if w.free.Before(now) {
		w.free = now
	}
	w.free = w.free.Add(w.transferTime(bytes))
	w.bytes += bytes
	return w.free.Add(w.delay + time.Millisecond - 1).Truncate(time.Millisecond)
}

// joinScenario is a test cluster in which the empty region ap joins existing regions. All of them reach ap over one
// shared path with a round trip of 100 ms.
type joinScenario struct {
	*testCluster
	outbound, inbound slowPath
	ids               [][16]byte // all carts, the large ones first
	bytes             int        // total size of the carts' states
	began             time.Time
}

// joinSetup configures a joinScenario.
type joinSetup struct {
	regions      string
	nodes        int // nodes per region
	rate         int
	carts, large int  // number of carts, and how many of them are 1 MB
	opens        bool // the nodes of ap open the repair sessions
	joining      bool // the nodes of ap are not active yet, so each leads all slots
}

func newJoinScenario(t *testing.T, o joinSetup) *joinScenario {
	j := &joinScenario{testCluster: newTestCluster(t, 0), outbound: slowPath{rate: o.rate, delay: 50 * time.Millisecond}}
	j.inbound, j.paddings = j.outbound, map[[16]byte][]byte{}
	regions := append(strings.Fields(o.regions), "ap")
	if o.opens {
		slices.Reverse(regions)
	}
	for i := range len(regions) * o.nodes {
		m := memberIn(regions[i/o.nodes], uint64(i+1))
		if o.joining && m.Region == "ap" {
			m.State = Joining
		}
		j.add(m)
	}
	j.pathFor = func(from, to *testNode) *slowPath {
		switch {
		case from.self.Region == to.self.Region:
		case to.self.Region == "ap":
			return &j.outbound
		case from.self.Region == "ap":
			return &j.inbound
		}
		return nil
	}
	j.syncMembers()
	j.connect()
	j.run(3 * time.Second)
	small, large := make([]byte, 900), make([]byte, 1_000_000)
	for n := range o.carts {
		id := cartID(n)
		j.paddings[id] = small
		if n < o.large {
			j.paddings[id] = large
		}
		j.ids, j.bytes = append(j.ids, id), j.bytes+len(vector{}.encode())+len(j.paddings[id])
		for _, a := range j.nodes {
			if a.self.Region != "ap" {
				a.carts.put(id, vector{1})
			}
		}
	}
	j.linkBridges()
	j.began = j.now
	j.run(300 * time.Millisecond)
	return j
}

// fill advances time, calling meanwhile at each step, until all nodes of ap report being in sync. It fails the test if
// that takes longer than within, or if a node is then missing a cart.
func (j *joinScenario) fill(within time.Duration, meanwhile func()) (took time.Duration) {
	j.t.Helper()
	for slices.ContainsFunc(j.in("ap"), func(a *testNode) bool { return !a.SyncedAbroad() }) {
		meanwhile()
		j.run(100 * time.Millisecond)
		took = j.now.Sub(j.began)
		if took > within {
			j.t.Fatalf("not in sync after %v: %d of %d carts; sent %d bytes for %d bytes of states; %d links closed",
				took, len(j.in("ap")[0].carts.carts), len(j.ids), j.outbound.bytes, j.bytes, j.linksClosed)
		}
	}
	for _, a := range j.in("ap") {
		if slices.ContainsFunc(j.ids, func(id [16]byte) bool { return a.carts.carts[id] == vector{} }) {
			j.t.Fatalf("%s reports being in sync with only %d of %d carts", a.name, len(a.carts.carts), len(j.ids))
		}
	}
	return took
}

// write changes a cart at a, and returns how long the change took to reach all active nodes. It gives up after 5 s.
func (j *joinScenario) write(a *testNode, id [16]byte) time.Duration {
	began := j.now
	a.cross(id)
	behind := func(b *testNode) bool {
		return b.self.State == Active && b.carts.carts[id][a.start] < a.carts.carts[id][a.start]
	}
	for slices.ContainsFunc(j.live(), behind) && j.now.Sub(began) < 5*time.Second {
		j.run(10 * time.Millisecond)
	}
	return j.now.Sub(began)
}

// A new region is filled within twice the raw transfer time of its carts. Meanwhile, changes reach all regions within a
// second.
func TestJoinOverSlowLink(t *testing.T) {
	testutil.SkipUnlessLong(t)
	for name, o := range map[string]joinSetup{
		"a third region":            {regions: "eu us", nodes: 3, rate: 2 * megabit, carts: 10_000, large: 10, joining: true},
		"joiners open the sessions": {regions: "eu us", nodes: 2, rate: 2 * megabit, carts: 10_000, large: 10, opens: true, joining: true},
		"single-node regions":       {regions: "eu us", nodes: 1, rate: 2 * megabit, carts: 2000, large: 4},
		"very slow link":            {regions: "eu", nodes: 2, rate: megabit / 4, carts: 200, large: 2},
	} {
		t.Run(name, func(t *testing.T) {
			j := newJoinScenario(t, o)
			n, slowest, need := o.carts, time.Duration(0), j.outbound.transferTime(j.bytes)
			took := j.fill(2*need, func() {
				for _, a := range j.in("ap") {
					if a.self.State == Joining && j.now.Sub(j.began) >= 10*time.Second {
						j.setState(a, Active)
					}
				}
				n++
				slowest = max(slowest, j.write(j.nodes[n%len(j.nodes)], cartID(n)))
			})
			t.Logf("took %v, minimum %v; sent %d bytes for %d bytes of states; slowest change took %v", took, need, j.outbound.bytes, j.bytes, slowest)
			if slowest > time.Second {
				t.Errorf("slowest change took %v, want at most 1s", slowest)
			}
			expect(t, "links closed", j.linksClosed, 0)
		})
	}
}

// Fetch responses overtake repair traffic, and repeated fetches of a large cart do not clog the link.
func TestFetchDuringCongestion(t *testing.T) {
	j := newJoinScenario(t, joinSetup{regions: "eu", nodes: 3, rate: 2 * megabit, carts: 500, large: 5})
	j.run(2 * time.Second)
	n := 0
	j.fill(2*j.outbound.transferTime(j.bytes), func() {
		n++
		author, asker := j.in("eu")[n%3], j.in("ap")[n%3]
		asker.Fetch(j.ids[0], true, func([][]byte, bool) {})
		asker.Fetch(j.ids[5+n], true, func(payloads [][]byte, complete bool) {
			if len(payloads) == 0 || !complete {
				t.Errorf("at %v: fetch was empty or incomplete", j.now.Sub(j.began))
			}
		})
		author.change(cartID(1000 + n)) // this change stays in its region, so the next one has no base in ap
		if took := j.write(author, cartID(1000+n)); took > time.Second {
			t.Errorf("at %v: a change without its base took %v, want at most 1s", j.now.Sub(j.began), took)
		}
	})
}

// A large cart that changes constantly is complete once its state has been transferred a single time.
func TestBusyCartOverSlowLink(t *testing.T) {
	j := newJoinScenario(t, joinSetup{regions: "eu", nodes: 1, rate: 2 * megabit, carts: 1, large: 1})
	a, id := j.in("eu")[0], j.ids[0]
	j.run(2 * time.Second)
	j.in("ap")[0].carts.reject = func([16]byte) bool { return j.outbound.bytes < j.bytes }
	j.fill(2*j.outbound.transferTime(j.bytes), func() { a.cross(id) })
	j.expectOwned(id)
	expect(t, "states", j.statesSent(), 1)
}

// Repair recovers carts that are lost during congestion.
func TestLossInCongestion(t *testing.T) {
	for name, lose := range map[string]func(*joinScenario){
		"all links": func(j *joinScenario) { j.cutRegions() },
		"a bridge":  func(j *joinScenario) { j.kill(j.node(j.elected("eu")[0].Start)) },
		"silence": func(j *joinScenario) {
			j.intercept = func(from, to *testNode, frame []byte) [][]byte {
				if j.pathFor(from, to) == &j.outbound {
					return nil
				}
				return [][]byte{frame}
			}
			j.run(deadAfter + 500*time.Millisecond)
			expect(t, "links closed", j.linksClosed, 4)
			j.intercept = nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			j := newJoinScenario(t, joinSetup{regions: "eu", nodes: 3, rate: 2 * megabit, carts: 500, large: 5})
			j.run(5 * time.Second)
			lose(j)
			j.linkBridges()
			j.run(time.Second)
			j.fill(2*j.outbound.transferTime(j.bytes), func() {})
		})
	}
}

// On a fast link, the time to fill a region is dominated by the round trips of repair.
func TestJoinOverFastLink(t *testing.T) {
	j := newJoinScenario(t, joinSetup{regions: "eu", nodes: 3, rate: 1000 * megabit, carts: 10_000, large: 10})
	j.fill(2500*time.Millisecond, func() {})
}
