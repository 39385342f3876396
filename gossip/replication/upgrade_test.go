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

// showBridges lists unlinked bridges of the region us at all nodes, one for each wire version. It then runs until the nodes
// have dropped all other bridges.
func (s *testCluster) showBridges(wires ...uint64) {
	var bridges []Member
	for _, wire := range wires {
		m := memberIn("us", 100+wire)
		m.MaxWire = wire
		bridges = append(bridges, m)
	}

	for _, a := range s.live() {
		a.SetBridges(a.Status().Bridge, bridges)
	}
	s.run(forgetAfter + time.Second)
}

func TestUnlinkedRegionKeepsItsBridgesWireVersion(t *testing.T) {
	const older = MaxWire - 1
	for name, test := range map[string]struct {
		shown        [][]uint64 // the bridges' versions, at successive times
		stored, want uint64
	}{
		"same release":                 {shown: [][]uint64{{MaxWire}}, want: MaxWire},
		"bridge without a version":     {shown: [][]uint64{{0, MaxWire}}, want: MinWire},
		"older bridge stops first":     {shown: [][]uint64{{older, MaxWire}, {MaxWire}}, want: older},
		"older bridge stops last":      {shown: [][]uint64{{older, MaxWire}, {older}}, want: older},
		"stored version is kept":       {shown: [][]uint64{{MaxWire}}, stored: older, want: older},
		"newer stored version is kept": {shown: [][]uint64{{older}}, stored: MaxWire, want: MaxWire},
	} {
		t.Run(name, func(t *testing.T) {
			s := connectedRegions(t, 2, "eu")
			if test.stored != 0 {
				for _, a := range s.live() {
					a.Recall([]RegionRecord{{Region: "us", Wire: test.stored}})
				}
			}

			for _, wires := range test.shown {
				s.showBridges(wires...)
			}
			s.showBridges()
			expectWire(t, s, "after the region has stopped", test.want)

			for _, a := range s.live() {
				_, complete := a.Announcements("ledger")
				expect(t, "announcements are complete", complete, false)
				expect(t, "records", a.Records(), []RegionRecord{{Region: "us", Wire: test.want}})
			}
		})
	}
}

func TestUnlinkedRegionCanBeUpgraded(t *testing.T) {
	s := connectedRegions(t, 2, "eu")
	s.showBridges(MinWire, MaxWire)
	expectWire(t, s, "during the upgrade", MinWire)

	s.showBridges(MaxWire)
	expectWire(t, s, "after the upgrade", MaxWire)
}

func TestAdvertisedWireVersionOutlastsNewerBridges(t *testing.T) {
	s := connectedRegions(t, 2, "eu us")
	s.startAs(MinWire, "")
	s.run(time.Second)
	s.destroy("us")

	s.showBridges(MaxWire)
	s.showBridges()
	expectWire(t, s, "after the region has stopped", MinWire)
}
