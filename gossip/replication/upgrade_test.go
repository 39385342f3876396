package replication

import (
	"testing"
	"time"
)

// startAs starts a node in the region us whose links use the given wire version. If addr is not empty, it is the node's
// gossip address.
func (s *testCluster) startAs(wire uint64, addr string) *testNode {
	m := memberIn("us", uint64(len(s.nodes)+1))
	m.WANAddr = ""
	if addr != "" { // without a WAN address, the node cannot become a bridge
		m.GossipAddr = addr
	}
	a := s.add(m)
	s.wire = wire
	s.syncMembers()
	s.connect()
	s.wire = MaxWire
	return a
}

func expectWire(t *testing.T, s *testCluster, when string, want uint64) {
	t.Helper()
	s.run(time.Second)
	for _, a := range s.live() {
		expect(t, "at "+a.name+" "+when, a.Wire(), want)
	}
}

func TestOneOldNodeHoldsBackAllRegions(t *testing.T) {
	s := connectedRegions(t, 3, "eu us")
	expectWire(t, s, "at first", MaxWire)
	old := s.startAs(MinWire, "")
	expectWire(t, s, "with an old node", MinWire)
	expect(t, "outdated", s.in("us")[0].Status().Outdated, []string{old.name})
	s.kill(old)
	expectWire(t, s, "while it may be restarting", MinWire)
	s.startAs(MaxWire, old.self.GossipAddr)
	expectWire(t, s, "when it is upgraded", MaxWire)

	s.kill(s.startAs(MinWire, ""))
	s.run(replaceAfter)
	expectWire(t, s, "after an old node has expired", MaxWire)
}

func TestLostRegionKeepsItsWireVersion(t *testing.T) {
	for _, wire := range []uint64{MinWire, MaxWire} {
		s := connectedRegions(t, 2, "eu us")
		s.startAs(wire, "")
		s.run(time.Second)
		s.destroy("us")
		s.restart("eu")
		expectWire(t, s, "when it is lost", wire)
		expect(t, "forgetting", s.in("eu")[0].Forget("us"), nil)
		expectWire(t, s, "when it is forgotten", MaxWire)
	}
}
