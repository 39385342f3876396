package replication

import (
	"slices"
	"testing"
	"time"

	"cartd/internal/testutil"
	"cartd/internal/testutil/property"

	"pgregory.net/rapid"
)

// expectSkew checks the results of the node's ClockSkew.
func (a *testNode) expectSkew(what string, offset time.Duration, bad bool) {
	a.cluster.t.Helper()
	gotOffset, gotBad := a.ClockSkew()
	expect(a.cluster.t, what+": offset and bad at "+a.name, []any{gotOffset, gotBad}, []any{offset, bad})
}

// A clock step is detected immediately, and no step affects the timers, which use the monotonic clock.
func TestClockStep(t *testing.T) {
	s := connected(t, 3)
	a, b := s.nodes[0], s.nodes[1]
	for _, ahead := range []time.Duration{time.Hour, -time.Hour, 400 * 24 * time.Hour, 0} {
		a.clockOffset = ahead
		a.expectSkew("after a clock step", -ahead, ahead != 0)
		a.change(cartID(1))
		expect(t, "lag", a.link(b).Lag, 0)
		expect(t, "offset of a peer", a.link(b).ClockOffset, -ahead)
		s.run(5 * time.Second)
		expect(t, "offset as a peer sees it", b.link(a).ClockOffset, ahead)
		a.expectSkew("later", -ahead, ahead != 0)
	}
	expect(t, "links closed", s.linksClosed, 0)
	expect(t, "round trip", a.link(b).RoundTrip, 0)
	s.expectEqual(1)
}

// If clocks are set one after another, they agree again soon after the last one is set, without waiting for the next
// regular heartbeat.
func TestClocksAreSetTogether(t *testing.T) {
	s := connected(t, 3)
	s.run(heartbeatEvery + heartbeatEvery/10)
	for _, a := range s.nodes {
		a.clockOffset = -time.Hour
		s.run(heartbeatEvery / 20)
	}
	s.run(heartbeatEvery / 10)
	for _, a := range s.nodes {
		a.expectSkew("soon", 0, false)
	}
}

func TestWhichClockIsSkewed(t *testing.T) {
	const minutes, hours, days = time.Minute, time.Hour, 24 * time.Hour
	for _, test := range []struct {
		name     string
		ahead    []time.Duration // clock offsets of the nodes, in the order in which they start
		database time.Duration   // offset of the database's clock; negative if there is no database
		off      []bool
		right    time.Duration // offset of the reference clock, if any node is skewed
	}{
		{"alone", []time.Duration{hours}, -1, []bool{false}, 0},
		{"alone with a database", []time.Duration{23 * hours}, 0, []bool{false}, 0},
		{"alone and a day off the database", []time.Duration{days}, 0, []bool{true}, 0},
		{"two that agree", []time.Duration{0, minutes}, -1, []bool{false, false}, 0},
		{"two, the later one ahead", []time.Duration{0, hours}, -1, []bool{false, true}, 0},
		{"two, the earlier one ahead", []time.Duration{hours, 0}, -1, []bool{false, true}, hours},
		{"two and a database", []time.Duration{hours, 0}, 0, []bool{true, false}, 0},
		{"two that agree with each other but not the database", []time.Duration{0, 0}, 3 * days, []bool{false, false}, 0},
		{"two and a database that all differ", []time.Duration{0, hours}, 2 * hours, []bool{false, true}, 0},
		{"two that differ, the earlier one by days", []time.Duration{2 * days, 0}, hours, []bool{true, false}, 0},
		{"one of three ahead", []time.Duration{2 * minutes, 0, 0}, -1, []bool{true, false, false}, 0},
		{"one of three behind", []time.Duration{0, 0, -2 * minutes}, -1, []bool{false, false, true}, 0},
		{"three that differ", []time.Duration{0, hours, 2 * hours}, -1, []bool{false, true, true}, 0},
		{"two of four", []time.Duration{hours, 0, 0, hours}, -1, []bool{false, true, true, false}, hours},
		{"two of four and a database", []time.Duration{hours, 0, 0, hours}, 0, []bool{true, false, false, true}, 0},
	} {
		t.Run(test.name, func(t *testing.T) {
			s := newTestCluster(t, 0)
			for i, ahead := range test.ahead {
				s.clockOffset = ahead
				s.add(memberOf(uint64(i + 1)))
				s.run(time.Second)
			}
			s.syncMembers()
			s.connect()
			s.run(2 * time.Second)
			for i, a := range s.nodes {
				if test.database >= 0 {
					a.Witness(s.now.Add(test.database))
				}
				offset, off := a.ClockSkew()
				expect(t, a.name+" is skewed", off, test.off[i])
				if off {
					expect(t, "reference clock", test.ahead[i]+offset, test.right)
				}
			}
		})
	}
}

// A machine with a wrong clock that restarts quickly has several linked processes for a moment. They must not outvote a
// node that agrees with the database.
func TestASiteHasOneVote(t *testing.T) {
	const weeks = 56 * 24 * time.Hour
	s := newTestCluster(t, 1)
	s.clockOffset = weeks
	for start := range uint64(3) {
		s.run(time.Second)
		m := memberOf(start + 2)
		m.GossipAddr = "restarting:7946"
		s.add(m)
	}
	s.syncMembers()
	s.connect()
	s.run(2 * time.Second)
	for i, a := range s.nodes {
		a.Witness(s.now)
		_, skewed := a.ClockSkew()
		expect(t, a.name+" is skewed", skewed, i > 0)
	}
}

// Of two disagreeing nodes, the one whose clock stepped is skewed, even if it has run longer. The step is held against
// it until the clocks agree again.
func TestSteppedClockLosesTie(t *testing.T) {
	s := connected(t, 1)
	a := s.nodes[0]
	a.clockOffset = 10 * time.Second
	s.run(time.Second)
	b := s.add(memberOf(2))
	s.syncMembers()
	s.connect()
	s.run(5 * time.Second)
	a.clockOffset = 2 * time.Minute
	a.expectSkew("set", -2*time.Minute, true)
	s.run(2 * time.Second)
	a.expectSkew("some time after", -2*time.Minute, true)
	b.expectSkew("some time after", 2*time.Minute, false)

	s.kill(b)
	s.run(time.Second)
	a.expectSkew("alone", 0, false)
	c := s.add(memberOf(3))
	s.syncMembers()
	s.connect()
	s.run(2 * time.Second)
	a.expectSkew("after another node joined", -2*time.Minute, true)
	c.expectSkew("after joining", 2*time.Minute, false)

	a.clockOffset = 0
	s.run(2 * time.Second)
	a.expectSkew("after the correction", 0, false)
	c.clockOffset = time.Hour
	s.run(2 * time.Second)
	a.expectSkew("after the other clock stepped", time.Hour, false)
	c.expectSkew("after the other clock stepped", -time.Hour, true)
}

// Under any sequence of clock steps, restarts and cuts, at least one of two nodes accepts writes. If their clocks
// disagree, exactly one does.
func TestTwoClocks(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		s := newTestCluster(t, 0)
		s.redial = true
		latest := [2]*testNode{}
		boot := func(i int) { // starts a process, replacing the previous one at that address
			if latest[i] != nil {
				s.clockOffset = latest[i].clockOffset
				s.kill(latest[i])
			}
			m := memberOf(uint64(len(s.nodes) + 1))
			m.GossipAddr = []string{"a:7946", "b:7946"}[i]
			latest[i] = s.add(m)
			s.syncMembers()
		}
		boot(0)
		s.run(time.Duration(rapid.IntRange(0, 2000).Draw(t, "ms")) * time.Millisecond)
		boot(1)
		leaps := rapid.SampledFrom([]time.Duration{0, time.Second, 25 * time.Second, -40 * time.Second, 2 * time.Minute, time.Hour, -time.Hour})
		for range rapid.IntRange(1, 12).Draw(t, "steps") {
			i := rapid.IntRange(0, 1).Draw(t, "node")
			switch rapid.SampledFrom([]string{"leap", "leap", "restart", "cut"}).Draw(t, "what") {
			case "leap":
				latest[i].clockOffset = leaps.Draw(t, "to")
			case "restart":
				boot(i)
			case "cut":
				s.down(latest[0], latest[1], "cut")
			}
			s.run(time.Duration(rapid.IntRange(2000, 4000).Draw(t, "ms")) * time.Millisecond)
			_, first := latest[0].ClockSkew()
			_, second := latest[1].ClockSkew()
			differ := (latest[0].clockOffset - latest[1].clockOffset).Abs() > maxSkew
			if first && second || (first || second) != differ {
				t.Fatalf("clock offsets %v and %v: got skewed %t and %t, want exactly one if they disagree, else none", latest[0].clockOffset, latest[1].clockOffset, first, second)
			}
		}
	})
}

// Bridges report the clock offsets of remote bridges, but these offsets make no node skewed.
func TestRemoteRegionClockIsOnlyReported(t *testing.T) {
	s := connectedRegions(t, 3, "eu us")
	for _, a := range s.nodes[3:] {
		a.clockOffset = 10 * time.Minute
	}
	s.run(2 * time.Second)
	bridges := 0
	for i, a := range s.nodes {
		a.expectSkew("within its region", 0, false)
		want := 10 * time.Minute
		if i >= 3 {
			want = -want
		}
		for _, r := range a.Status().Regions {
			for _, b := range r.Bridges {
				if b.Up {
					bridges++
					expect(t, "offset of a bridge of "+r.Region, b.ClockOffset, want)
				}
			}
		}
	}
	if bridges == 0 {
		t.Error("no bridge is linked")
	}
}

// The database's clock counts for an hour after it was read last.
func TestDatabaseClockExpires(t *testing.T) {
	s := newTestCluster(t, 1)
	a := s.nodes[0]
	a.Witness(s.now.Add(48 * time.Hour))
	s.now = s.now.Add(time.Hour - 1)
	a.expectSkew("soon", 48*time.Hour, true)
	s.now = s.now.Add(1)
	a.expectSkew("late", 0, false)
}

// For any clock offsets, all nodes agree on which of them are skewed, and the majority's clock counts as correct.
// Without a database, at least one node accepts writes, and exactly one of two disagreeing nodes is skewed.
func TestClocksOfARegion(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		n := rapid.IntRange(1, 6).Draw(t, "nodes")
		offsets := rapid.SampledFrom([]time.Duration{
			0, 0, time.Second, -20 * time.Second, 50 * time.Second, 2 * time.Minute, time.Hour, -time.Hour, 48 * time.Hour, 1 << 62,
		})
		nodes := make([]clockView, n)
		for i := range nodes {
			nodes[i] = clockView{
				ahead: min(offsets.Draw(t, "ahead"), century), start: uint64(i + 1),
				stepped: rapid.Bool().Draw(t, "set"), uptimeLead: rapid.Int64Range(0, 3).Draw(t, "ran"),
			}
		}
		if rapid.Bool().Draw(t, "database") {
			nodes = append(nodes, clockView{ahead: min(offsets.Draw(t, "database"), century)})
		}
		var off [][]bool // off[i][j] is whether node i considers node j skewed
		for i := range n {
			seen := slices.Clone(nodes)
			for k := range seen {
				seen[k].ahead -= nodes[i].ahead
				seen[k].uptimeLead -= nodes[i].uptimeLead
			}
			best := referenceClock(slices.Concat(seen[i:i+1], seen[:i], seen[i+1:]))
			var says []bool
			for _, of := range seen[:n] {
				says = append(says, !of.agrees(best))
			}
			off = append(off, says)
		}
		count := 0
		for i := range n {
			if !slices.Equal(off[i], off[0]) {
				t.Fatalf("nodes disagree on which clocks are skewed: %v", off)
			}
			count += int(flag(off[0][i]))
			far := 0
			for _, other := range nodes {
				far += int(flag(!other.agrees(nodes[i])))
			}
			if far == 0 && off[0][i] {
				t.Fatalf("node %d agrees with all clocks but is skewed", i)
			}
		}
		switch {
		case len(nodes) == 2 && n == 2 && !nodes[0].agrees(nodes[1]) && count != 1:
			t.Fatalf("%d of two disagreeing nodes are skewed, want 1", count)
		case count == n && len(nodes) == n:
			t.Fatal("all nodes are skewed")
		}
		for _, t0 := range nodes {
			agree := slices.DeleteFunc(slices.Clone(nodes), func(t clockView) bool { return t.ahead != t0.ahead })
			if 2*len(agree) <= len(nodes) {
				continue
			}
			for i := range n {
				if off[0][i] && nodes[i].agrees(t0) {
					t.Fatalf("node %d agrees with the majority but is skewed", i)
				}
			}
		}
	})
}

// The range is a shortcut for comparing every clock, so it must give the same result.
func TestClockRange(t *testing.T) {
	random := testutil.Rand(t)
	within := func(limit time.Duration) time.Duration { return time.Duration(random.Int64N(int64(2*limit))) - limit }
	now := time.Unix(1e9, 0)
	for range 1000 {
		wall := now.Add(within(maxSkew))
		var r clockRange
		want := true
		for range random.IntN(4) {
			at := now.Add(-within(time.Hour).Abs())
			reading := clockReading{clock: at.Add(within(maxSkew)), at: at}
			r.include(reading)
			r.include(clockReading{})
			want = want && reading.ahead(now, wall).Abs() <= maxSkew
		}
		if got := r.agrees(now, wall); got != want {
			t.Fatalf("%+v agrees with %v: got %t, want %t", r, wall, got, want)
		}
	}
}
