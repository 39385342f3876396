package replication

import (
	"errors"
	"slices"
	"testing"
	"time"
)

// receiveItems passes b the next frame of its link with a, which consists of the given encoded items.
func receiveItems(a, b *testNode, items ...[]byte) error {
	p := b.peerLocked(a.start)
	frame := appendHeader(nil, &header{seq: p.in.received + 1})
	return b.Receive(a.start, append(frame, slices.Concat(items...)...))
}

// An acknowledgement covers all items of a frame, so there is none for a frame that was not processed to its end.
func TestMalformedItemIsNeitherDeliveredNorAcknowledged(t *testing.T) {
	short := (&item{kind: kindDelta, id: cartID(1), body: eventDelta(1, 1)}).encode()
	long := (&item{kind: kindDelta, id: cartID(1), body: make([]byte, maxPiece)}).encode()
	split := func(encoded []byte) (items [][]byte) {
		parts(cartID(1), encoded, func(part []byte, _ bool) { items = append(items, part) })
		return items
	}

	for name, test := range map[string]struct {
		items     [][]byte
		delivered int
	}{
		"truncated":                {items: [][]byte{short[:len(short)-1]}},
		"truncated, in parts":      {items: split(long[:len(long)-1])},
		"trailing bytes, in parts": {items: split(slices.Concat(long, short))},
		"one item too many":        {items: slices.Repeat([][]byte{short}, maxItems+1), delivered: maxItems},
	} {
		t.Run(name, func(t *testing.T) {
			s := connected(t, 2)
			a, b := s.nodes[0], s.nodes[1]
			b.carts.tolerant = true
			in := &b.peerLocked(a.start).in
			before := in.received

			if err := receiveItems(a, b, test.items...); !errors.Is(err, ErrMalformed) {
				t.Errorf("got %v, want ErrMalformed", err)
			}
			expect(t, "deliveries", b.carts.delivered, test.delivered)
			expect(t, "last frame to acknowledge", in.received, before)
		})
	}
}

func TestRepairMessagesDoNotPileUpBehindAHungJob(t *testing.T) {
	const fitting = 64
	s := connected(t, 2)
	a, b := s.nodes[0], s.nodes[1]
	message := (&item{kind: kindVector, id: cartID(1), body: make([]byte, maxQueuedBytes/fitting-itemOverhead)}).encode()

	for range 2 { // finished jobs must free their share of the limit
		for range fitting + 5 {
			if err := receiveItems(a, b, message); err != nil {
				t.Fatal(err)
			}
		}
		expect(t, "queued messages", len(b.jobs), fitting)

		for len(b.jobs) > 0 {
			b.work()
		}
	}
}

// The sender cannot tell which carts a rejected envelope had, so it must compare all of them with the other region.
func TestRejectionByARemoteBridgeStartsRepair(t *testing.T) {
	s := connectedRegions(t, 1, "eu us")
	a, b := s.nodes[0], s.nodes[1]
	a.cross(cartID(1))
	s.now = s.now.Add(batchDelay)
	a.Next(b.start, nil)

	in := &b.linkedLocked(a.start).in
	seq := in.received + 1
	in.record(seq, []rejection{{seq: seq, needsState: true}})
	ack, _ := b.Next(a.start, nil)
	if err := a.Receive(b.start, ack); err != nil {
		t.Fatal(err)
	}
	expect(t, "synced after the rejection", a.SyncedAbroad(), false)

	s.run(5 * time.Second)
	s.expectOwned(cartID(1))
}

// A header repeats the rejections that the sender has not confirmed yet. They must not hide the new ones after them.
func TestRepeatedRejectionHidesNoLaterOne(t *testing.T) {
	s := connected(t, 2)
	a, b := s.nodes[0], s.nodes[1]
	s.latency = 5 * time.Millisecond
	b.carts.reject = func([16]byte) bool { return true }

	first := a.change(cartID(1))
	s.run(2 * nagleDelay)
	second := a.change(cartID(2))
	s.run(4 * s.latency)

	expect(t, "holders", [][]uint64{*first, *second}, [][]uint64{nil, nil})
}

// Each direction numbers its own frames. A rejection must be kept until its report is confirmed, whichever side has sent more.
func TestRejectionOutlastsFurtherFrames(t *testing.T) {
	for busier := range 2 {
		s := connected(t, 2)
		a, b := s.nodes[0], s.nodes[1]
		for range 20 {
			s.nodes[busier].change(cartID(3))
			s.run(10 * time.Millisecond)
		}

		b.carts.reject = func([16]byte) bool { return true }
		sendUnanswered := func(id [16]byte) (holders *[]uint64) {
			holders = a.change(id)
			s.now = s.now.Add(nagleDelay)
			frame, _ := a.Next(b.start, nil)
			if err := b.Receive(a.start, frame); err != nil {
				t.Fatal(err)
			}
			return holders
		}
		first, second := sendUnanswered(cartID(1)), sendUnanswered(cartID(2))
		s.run(10 * time.Millisecond)

		expect(t, "holders", [][]uint64{*first, *second}, [][]uint64{nil, nil})
	}
}
