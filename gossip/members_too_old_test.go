package gossip

import (
	"testing"
	"testing/synctest"
	"time"

	"cartd/gossip/replication"
)

// pretendTooOld makes n announce a release that cannot link with this one.
func (n testNode) pretendTooOld() {
	n.inPools(func(pool *members) {
		pool.updateSelf(func(self *replication.Member) {
			self.MinWire = 1
			self.MaxWire = replication.MinWire - 1
		})
	})
	synctest.Sleep(convergeTime)
}

// surveyResult waits for the survey of n, and returns the name of the old process that it found, or "".
func surveyResult(t *testing.T, n testNode, within time.Duration) string {
	t.Helper()
	for began := time.Now(); !n.Surveyed(); synctest.Sleep(time.Millisecond) {
		if time.Since(began) > within {
			t.Fatalf("the survey takes longer than %v", within)
		}
	}

	old, _ := n.TooOld()
	return old.Name
}

func TestSurveyOfARegion(t *testing.T) {
	const quickly = 100 * time.Millisecond
	for name, test := range map[string]struct {
		prepare func(last testNode)
		within  time.Duration
		wantOld bool
	}{
		"healthy":      {func(testNode) {}, quickly, false},
		"dead node":    {func(n testNode) { _ = n.Close() }, quickly, false},
		"old node":     {testNode.pretendTooOld, quickly, true},
		"old stopping": {func(n testNode) { n.SetState(replication.Draining); n.pretendTooOld() }, quickly, true},
		"old dead":     {func(n testNode) { n.pretendTooOld(); _ = n.Close() }, time.Minute, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				t.Cleanup(func() { synctest.Sleep(time.Minute) }) // memberlist does not wait for probes in flight
				network := newMemoryNetwork()
				nodes := startMemory(t, network)
				last := nodes[len(nodes)-1]
				want := ""
				if test.wantOld {
					want = last.Status().Self.Name
				}
				test.prepare(last)

				const silentSeed = "10.9.0.1:7946"
				n := start(t, Options{
					Network: &deadEndHost{memoryHost: network.host("10.0.0.99")}, GossipListen: "0.0.0.0:7946", LinkListen: "0.0.0.0:7947",
					Join: []string{silentSeed, nodes[0].addr()}, Member: replication.Member{State: replication.Joining},
				})
				expect(t, "old process", surveyResult(t, n, test.within), want)
			})
		})
	}
}

func TestSurveyWithoutPeersEndsAtOnce(t *testing.T) {
	for _, seeds := range [][]string{nil, {"10.0.0.1:7946"}, {"10.0.0.2:7946"}} {
		synctest.Test(t, func(t *testing.T) {
			n := start(t, Options{Network: newMemoryNetwork().host("10.0.0.1"), Join: seeds})
			expect(t, "old process", surveyResult(t, n, 10*time.Millisecond), "")
		})
	}
}

func TestSurveyFindsOldBridge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { synctest.Sleep(time.Minute) }) // memberlist does not wait for probes in flight
		network := newMemoryNetwork()
		eu := startIn(t, network, "eu", 1, 1)
		eu.SetState(replication.Active)
		eu.pretendTooOld()

		us := startIn(t, network, "us", 2, 1)
		expect(t, "old process", surveyResult(t, us, time.Second), eu.Status().Self.Name)
	})
}
