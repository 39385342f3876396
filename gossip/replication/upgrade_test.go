package replication

import (
	"testing"
	"time"
)

// tooOldWire is the highest wire version that this release cannot link with.
const tooOldWire = MinWire - 1

// showOldMember adds a member to the region us that is too old to get a link.
func (s *testCluster) showOldMember() Member {
	m := memberOf(uint64(len(s.nodes) + len(s.unlinked) + 10))
	m.Region = "us"
	m.MaxWire = tooOldWire

	s.unlinked = append(s.unlinked, m)
	s.syncMembers()
	return m
}

func (s *testCluster) dropOldMembers() {
	s.unlinked = nil
	s.syncMembers()
}

func expectWire(t *testing.T, s *testCluster, when string, want uint64) {
	t.Helper()
	s.run(time.Second)
	for _, a := range s.live() {
		expect(t, "at "+a.name+" "+when, a.Wire(), want)
	}
}

func TestOldNodeBesideJoiningNodesHoldsBackAllRegions(t *testing.T) {
	s := connectedRegions(t, 3, "eu us")
	expectWire(t, s, "at first", MaxWire)
	old := s.showOldMember()
	expectWire(t, s, "with an old node", UnknownWire)
	expect(t, "outdated", s.in("us")[0].Status().Outdated, []string{old.Name})
	s.dropOldMembers()
	expectWire(t, s, "while it may be restarting", UnknownWire)

	upgraded := memberOf(uint64(len(s.nodes) + 1))
	upgraded.Region = old.Region
	upgraded.GossipAddr = old.GossipAddr
	s.add(upgraded)
	s.syncMembers()
	s.connect()
	expectWire(t, s, "when it is upgraded", MaxWire)

	s.showOldMember()
	s.dropOldMembers()
	s.run(replaceAfter)
	expectWire(t, s, "after an old node has expired", MaxWire)
}

func TestActiveNodesIgnoreStrayNode(t *testing.T) {
	s := connectedRegions(t, 2, "eu us")
	s.showOldMember()
	for _, a := range s.live() {
		a.SetState(Active)
	}
	expectWire(t, s, "with a stray node", MaxWire)

	a := s.in("us")[0]
	_, complete := a.Announcements("ledger")
	expect(t, "announcements are complete", complete, true)
	expect(t, "sites", len(a.placement.sites), 2)

	a.SetState(Draining)
	expectWire(t, s, "while a node drains", MaxWire)
	expect(t, "needs a handover", a.NeedsHandover(), false)
}

// A node that exits because of an old one must not tell the other regions that its own is upgraded.
func TestRefusedNodeDoesNotIgnoreOldNode(t *testing.T) {
	s := connectedRegions(t, 1, "eu us")
	s.showOldMember()
	s.in("eu")[0].SetState(Active)
	s.in("us")[0].SetState(Draining)
	expectWire(t, s, "while the refused node stops", UnknownWire)
}

func TestEnoughStrayNodesMayHaveCarts(t *testing.T) {
	s := connectedRegions(t, 2, "us")
	a := s.in("us")[0]
	a.SetState(Active)

	for _, wantComplete := range []bool{true, false} {
		s.showOldMember()
		var results []bool
		a.FetchFromHolders([16]byte{1}, func(_ [][]byte, complete bool) { results = append(results, complete) })
		s.run(time.Second)
		expect(t, "the fetch is complete", results, []bool{wantComplete})
	}
}

func TestLostRegionKeepsItsWireVersion(t *testing.T) {
	for _, wire := range []uint64{UnknownWire, MaxWire} {
		s := connectedRegions(t, 2, "eu us")
		if wire == UnknownWire {
			s.showOldMember()
		}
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
	const older = tooOldWire
	for name, test := range map[string]struct {
		shown        [][]uint64 // the bridges' versions, at successive times
		stored, want uint64
	}{
		"same release":                 {shown: [][]uint64{{MaxWire}}, want: MaxWire},
		"previous release":             {shown: [][]uint64{{MaxWire}}, stored: MinWire, want: MinWire},
		"bridge without a version":     {shown: [][]uint64{{0, MaxWire}}, want: UnknownWire},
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
			usable := test.want
			if usable < MinWire {
				usable = UnknownWire
			}
			expectWire(t, s, "after the region has stopped", usable)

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
	s.showBridges(tooOldWire, MaxWire)
	expectWire(t, s, "during the upgrade", UnknownWire)

	s.showBridges(MaxWire)
	expectWire(t, s, "after the upgrade", MaxWire)
}

func TestAdvertisedWireVersionOutlastsNewerBridges(t *testing.T) {
	s := connectedRegions(t, 2, "eu us")
	s.showOldMember()
	s.run(time.Second)
	s.destroy("us")

	s.showBridges(MaxWire)
	s.showBridges()
	expectWire(t, s, "after the region has stopped", UnknownWire)
}
