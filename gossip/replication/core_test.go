package replication

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

func expect[T any](t tester, what string, got, want T) {
	t.Helper()
	if g, w := fmt.Sprint(got), fmt.Sprint(want); g != w {
		t.Errorf("%s: got %s, want %s", what, g, w)
	}
}

func TestChangeIsHeldByEachPeerOnce(t *testing.T) {
	s := connected(t, 3)
	holders := s.nodes[0].change(cartID(1))
	s.settle()
	expect(t, "holders", *holders, []uint64{2, 3})
	s.run(5 * time.Second)
	expect(t, "holders", *holders, []uint64{2, 3})
	s.expectEqual(1)
}

// A draining peer does not count as a holder.
func TestDrainingPeerDoesNotCount(t *testing.T) {
	s := connected(t, 3)
	a := s.nodes[0]
	expect(t, "peers", a.Peers(), 2)
	expect(t, "handed over", a.HandedOver(), true)
	before := a.change(cartID(1))
	s.nodes[1].SetDraining(true)
	after := a.change(cartID(1))
	expect(t, "handed over with changes in flight", a.HandedOver(), false)
	s.settle()
	expect(t, "holders of a change in flight when the drain began", *before, []uint64{3})
	expect(t, "holders", *after, []uint64{3})
	expect(t, "peers", a.Peers(), 1)
	expect(t, "handed over to a single peer", a.HandedOver(), false)
	expect(t, "alive", []bool{a.Alive(1), a.Alive(2), a.Alive(3)}, []bool{true, false, true})
	expect(t, "peers reported to Carts.Lost", a.carts.lost, []uint64{2})
	s.expectEqual(1) // the draining peer still receives every change
	s.nodes[1].SetDraining(false)
	s.settle()
	expect(t, "peers", a.Peers(), 2)
}

func TestRejectedDeltaIsFollowedByState(t *testing.T) {
	s := connected(t, 2)
	a, b := s.nodes[0], s.nodes[1]
	a.change(cartID(1))
	s.settle()
	b.carts.evict(cartID(1)) // b loses the base of the next delta
	holders := a.change(cartID(1))
	s.settle()
	expect(t, "holders of the delta alone", *holders, []uint64(nil))
	expect(t, "states", b.carts.states, 1)
	expect(t, "rejections at the receiver", b.link(a).Counters.Refused, 1)
	expect(t, "rejections seen by the sender", a.link(b).Counters.RefusedByPeer, 1)
	s.expectEqual(1)
}

func TestManyRejectedDeltasAreFollowedByOneState(t *testing.T) {
	s := connected(t, 2)
	a, b := s.nodes[0], s.nodes[1]
	a.carts.put(cartID(1), vector{0, 5})
	for range 100 {
		a.change(cartID(1))
	}
	s.settle()
	expect(t, "states", b.carts.states, 1)
	s.expectEqual(1)
}

func TestRejectedPayloadIsLeftToRepair(t *testing.T) {
	s := connected(t, 2)
	a, b := s.nodes[0], s.nodes[1]
	b.carts.reject = func([16]byte) bool { return true }
	holders := a.change(cartID(1))
	s.settle()
	expect(t, "synced", a.Synced(), false)
	s.run(3 * time.Second)
	expect(t, "holders", *holders, []uint64(nil))
	expect(t, "synced after the state was rejected too", a.Synced(), true)
	b.carts.reject = nil
	s.run(5 * time.Second)
	s.expectEqual(1)
}

func TestRejectionsSurviveLostFrame(t *testing.T) {
	s := connected(t, 2)
	a, b := s.nodes[0], s.nodes[1]
	b.carts.reject = func(id [16]byte) bool { return id == cartID(1) }
	drop := true
	s.intercept = func(from, _ *testNode, frame []byte) [][]byte {
		if from == b && drop {
			return nil
		}
		return [][]byte{frame}
	}
	rejected := a.change(cartID(1))
	s.settle() // the acknowledgement that carries the rejection is lost
	drop = false
	accepted := a.change(cartID(2))
	s.run(100 * time.Millisecond)
	expect(t, "holders of the rejected change", *rejected, []uint64(nil))
	expect(t, "holders of the accepted change", *accepted, []uint64{2})
}

func TestDuplicateFramesAreIgnored(t *testing.T) {
	s := connected(t, 2)
	s.intercept = func(_, _ *testNode, frame []byte) [][]byte { return [][]byte{frame, frame} }
	a, b := s.nodes[0], s.nodes[1]
	delivered := b.carts.delivered
	holders := a.change(cartID(1))
	s.run(100 * time.Millisecond)
	expect(t, "holders", *holders, []uint64{2})
	expect(t, "deliveries", b.carts.delivered-delivered, 1)
	if b.link(a).Counters.Duplicates == 0 {
		t.Error("no duplicate was counted")
	}
}

func TestLostFrameResetsTheLink(t *testing.T) {
	s := connected(t, 2)
	a, b := s.nodes[0], s.nodes[1]
	lose := 1
	s.intercept = func(from, _ *testNode, frame []byte) [][]byte {
		if from == a && lose > 0 {
			lose--
			return nil
		}
		return [][]byte{frame}
	}
	first := a.change(cartID(1))
	s.run(10 * time.Millisecond)
	second := a.change(cartID(1))
	s.run(2900 * time.Millisecond)
	expect(t, "links closed", s.linksClosed, 0)
	if b.link(a).Counters.Gaps == 0 {
		t.Error("no gap was counted")
	}
	expect(t, "holders", [][]uint64{*first, *second}, [][]uint64{nil, nil})

	s.run(200 * time.Millisecond)
	expect(t, "links closed", s.linksClosed, 1)
	expect(t, "live links", a.Peers(), 0)
	s.connect()
	s.run(10 * time.Millisecond)
	expect(t, "holders", [][]uint64{*first, *second}, [][]uint64{{2}, {2}})
	expect(t, "rejected", b.link(a).Counters.Refused, 0)
}

func TestOutboxOutlivesTheLink(t *testing.T) {
	s := connected(t, 2)
	a, b := s.nodes[0], s.nodes[1]
	var holders []*[]uint64
	s.intercept = func(_, _ *testNode, _ []byte) [][]byte { return nil }
	holders = append(holders, a.change(cartID(1)))
	s.settle()
	s.intercept = nil
	s.down(a, b, "cut")
	expect(t, "last error", a.link(b).LastError, "cut")
	expect(t, "b is alive", a.Alive(b.start), false)
	expect(t, "lag at the cut", a.link(b).Lag < time.Second, true)
	for i := range 5 {
		holders = append(holders, a.change(cartID(i)))
	}
	s.run(time.Second)
	expect(t, "lag includes the change that was in flight", a.link(b).Lag >= time.Second, true)
	expect(t, "lost", a.carts.lost, []uint64{2})
	expect(t, "backlog", a.link(b).BacklogItems, 6)
	s.up(a, b)
	s.settle()
	for _, h := range holders {
		expect(t, "holders", *h, []uint64{2})
	}
	expect(t, "rejected", b.link(a).Counters.Refused, 0) // the deltas arrived in order
	expect(t, "backlog", a.link(b).BacklogItems, 0)
	expect(t, "lag", a.link(b).Lag, 0)
	s.expectEqual(5)
}

func TestSilentPeerIsStale(t *testing.T) {
	s := connected(t, 2)
	s.intercept = func(from, _ *testNode, frame []byte) [][]byte {
		if from == s.nodes[1] {
			return nil
		}
		return [][]byte{frame}
	}
	s.run(2900 * time.Millisecond)
	expect(t, "links closed", s.linksClosed, 0)
	s.run(1200 * time.Millisecond)
	expect(t, "links closed", s.linksClosed, 1)
}

func TestOneWayLinkIsStale(t *testing.T) {
	s := connected(t, 2)
	mute, other := s.nodes[0], s.nodes[1]
	mute.carts.seeded, other.carts.seeded = false, false // no repair, so only heartbeats and echoes are sent
	s.intercept = func(from, _ *testNode, frame []byte) [][]byte {
		if from == mute {
			return nil
		}
		return [][]byte{frame}
	}
	for range 450 { // the other node also detects the stale link, but the test ignores that
		s.settle()
		s.now = s.now.Add(10 * time.Millisecond)
		other.Tick()
		if slices.Contains(mute.Tick(), other.start) {
			return
		}
	}
	t.Error("node did not notice that its frames are not arriving")
}

func TestIdleLinkCarriesLittleTraffic(t *testing.T) {
	s := connected(t, 2)
	frames := s.frames
	s.run(20 * time.Second)
	// Each second, each side sends a heartbeat and an echo, and at most one root comparison takes place.
	if n := s.frames - frames; n < 40 || n > 20*(4+6) {
		t.Errorf("got %d frames in 20 s, want 40 to 200", n)
	}
	expect(t, "links closed", s.linksClosed, 0)
}

func TestClockIsEchoedAtOnce(t *testing.T) {
	s := connected(t, 2)
	a, b := s.nodes[0], s.nodes[1]
	a.carts.seeded, b.carts.seeded = false, false // no repair, so nothing else is sent
	s.run(300 * time.Millisecond)
	s.now = s.now.Add(heartbeatEvery)
	a.Tick()
	frames := b.link(a).Counters.FramesSent
	s.settle()
	if got := b.link(a).Counters.FramesSent; got == frames {
		t.Error("no echo")
	}
	expect(t, "no echo outstanding", a.peerLocked(b.start).unechoed.IsZero(), true)
}

func TestDepartedPeerIsForgotten(t *testing.T) {
	s := connected(t, 3)
	a, c := s.nodes[0], s.nodes[2]
	a.SetMembers([]Member{a.o.Self, s.nodes[1].o.Self})
	s.run(2 * forgetAfter)
	expect(t, "links while the third is linked", len(a.Status().Links), 2)
	s.down(a, c, "cut")
	a.change(cartID(1))
	s.run(forgetAfter - time.Second)
	expect(t, "links before forgetAfter", len(a.Status().Links), 2)
	total := a.Status().Counters.FramesSent
	s.run(2 * time.Second)
	expect(t, "links after forgetAfter", len(a.Status().Links), 1)
	if got := a.Status().Counters.FramesSent; got < total {
		t.Errorf("frame counter decreased from %d to %d", total, got)
	}
}

func TestWatermarks(t *testing.T) {
	s := connected(t, 2)
	a, b := s.nodes[0], s.nodes[1]
	a.Mark(cartID(1), []byte("one"))
	a.Mark(cartID(2), []byte("other"))
	a.Mark(cartID(1), []byte("two"))
	s.run(batchDelay - time.Millisecond)
	expect(t, "watermarks before the batch delay", b.carts.marks, []string(nil))
	s.run(time.Millisecond)
	id1, id2 := cartID(1), cartID(2)
	expect(t, "marks", b.carts.marks, []string{fmt.Sprintf("1 %x two", id1[:2]), fmt.Sprintf("1 %x other", id2[:2])})

	a.Mark(cartID(1), []byte("three"))
	a.change(cartID(1))
	s.settle()
	expect(t, "watermarks after the next delta", len(b.carts.marks), 3)
}

func TestOnlyOwnersReceiveChange(t *testing.T) {
	s := connected(t, 4, func(o *CoreOptions) { o.Replicas = 2 })
	for n := range 20 {
		a := s.nodes[s.owners(cartID(n))[0]]
		holders := a.change(cartID(n))
		s.run(time.Second)
		expect(t, "holders", len(*holders), 1)
		for i, b := range s.nodes {
			_, has := b.carts.carts[cartID(n)]
			expect(t, "node has the cart", has, slices.Contains(s.owners(cartID(n)), i))
		}
	}
}

func TestFetch(t *testing.T) {
	type result struct {
		payloads int
		complete bool
	}
	fetch := func(a *testNode, id [16]byte) *[]result {
		results := new([]result)
		a.Fetch(id, false, func(payloads [][]byte, complete bool) {
			*results = append(*results, result{len(payloads), complete})
		})
		return results
	}
	t.Run("all respond", func(t *testing.T) {
		s := connected(t, 3)
		s.nodes[1].carts.put(cartID(1), vector{1, 2, 3})
		some, none := fetch(s.nodes[0], cartID(1)), fetch(s.nodes[0], cartID(2))
		expect(t, "before", *some, []result(nil))
		s.settle()
		expect(t, "cart that one peer has", *some, []result{{1, true}})
		expect(t, "cart that no peer has", *none, []result{{0, true}})
		s.run(time.Second)
		expect(t, "later", *some, []result{{1, true}})
	})
	t.Run("alone", func(t *testing.T) {
		s := newTestCluster(t, 1)
		results := fetch(s.nodes[0], cartID(1))
		expect(t, "before", *results, []result(nil))
		s.settle()
		expect(t, "response", *results, []result{{0, true}})
	})
	t.Run("cut off", func(t *testing.T) {
		s := newTestCluster(t, 2) // the nodes are members but have no link
		results := fetch(s.nodes[0], cartID(1))
		s.settle()
		expect(t, "response", *results, []result{{0, false}})
	})
	t.Run("one peer is silent", func(t *testing.T) {
		s := connected(t, 3)
		s.nodes[1].carts.put(cartID(1), vector{1})
		s.intercept = func(from, _ *testNode, frame []byte) [][]byte {
			if from == s.nodes[2] {
				return nil
			}
			return [][]byte{frame}
		}
		results := fetch(s.nodes[0], cartID(1))
		s.run(fetchWait - 10*time.Millisecond)
		expect(t, "before", *results, []result(nil))
		s.run(20 * time.Millisecond)
		expect(t, "response", *results, []result{{1, false}})
	})
	t.Run("one peer disconnects", func(t *testing.T) {
		s := connected(t, 2)
		results := fetch(s.nodes[0], cartID(1))
		s.down(s.nodes[0], s.nodes[1], "cut")
		expect(t, "response", *results, []result{{0, false}})
		s.run(time.Second)
		expect(t, "later", *results, []result{{0, false}})
	})
}

func TestUpRejectsInvalidLinks(t *testing.T) {
	s := newTestCluster(t, 2)
	a, b := s.nodes[0], s.nodes[1]
	if err := a.Up(a.o.Self, MaxWire); err == nil {
		t.Error("Up accepted a link with the node itself")
	}
	if err := a.Up(b.o.Self, tooOldWire); err == nil {
		t.Error("Up accepted a wire version that is too old")
	}
	if err := a.Up(b.o.Self, MaxWire+1); err == nil {
		t.Error("Up accepted an unknown wire version")
	}
	expect(t, "links", a.Peers(), 0)
	if err := a.Receive(b.start, nil); err == nil {
		t.Error("Receive accepted a frame without a link")
	}
	frame, again := a.Next(b.start, []byte("x"))
	expect(t, "frame", string(frame), "x")
	expect(t, "again", again, 0)
}

func TestMalformedFrameIsAnErrorAndCounted(t *testing.T) {
	s := connected(t, 2)
	a, b := s.nodes[0], s.nodes[1]
	good := appendHeader(nil, &header{seq: b.peerLocked(a.start).in.received + 1})
	for _, items := range [][]byte{{0}, {byte(kinds)}, {byte(kindPull)}, nil} {
		if err := b.Receive(a.start, append(slices.Clone(good), items...)); err == nil {
			t.Errorf("%x: no error", items)
		}
	}
	if err := b.Receive(a.start, appendHeader(nil, &header{ack: 1 << 40})); err == nil {
		t.Error("Receive accepted an acknowledgement of an unsent frame")
	}
	expect(t, "malformed", b.link(a).Counters.Malformed, 5)
	holders := a.change(cartID(1)) // the malformed frames left the link's state unchanged
	s.settle()
	expect(t, "holders", *holders, []uint64{2})
}

func TestFrameOfAFormerLinkChangesNothing(t *testing.T) {
	s := connected(t, 2)
	a, b := s.nodes[0], s.nodes[1]
	// The link goes down and comes up again while b is passing the delta to Carts.
	once := true
	b.carts.reject = func([16]byte) bool {
		if once {
			once = false
			s.down(a, b, "cut")
			s.up(a, b)
		}
		return false
	}
	first := a.change(cartID(1))
	second := a.change(cartID(1))
	s.run(time.Second)
	expect(t, "holders", [][]uint64{*first, *second}, [][]uint64{{2}, {2}})
	expect(t, "links closed", s.linksClosed, 1)
	s.expectEqual(1)
}

func TestLongPayloadTravelsInParts(t *testing.T) {
	s := connected(t, 2)
	padding = make([]byte, 5<<20)
	defer func() { padding = make([]byte, 300) }()
	a, b := s.nodes[0], s.nodes[1]
	a.carts.put(cartID(1), vector{0, 7})
	s.run(3 * time.Second)
	s.expectEqual(1)
	expect(t, "states", b.carts.states, 1)
	expect(t, "rejected", b.link(a).Counters.Refused, 0)
	if s.largest > MaxFrame || s.largest < maxPiece {
		t.Errorf("the largest frame has %d bytes", s.largest)
	}
}
