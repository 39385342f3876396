package replication

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
	"time"
)

// recordingCarts keeps a copy of each delivered payload.
type recordingCarts struct {
	Carts
	payloads [][]byte
}

func (c *recordingCarts) Deliver(from uint64, id [16]byte, payload []byte) (held, needsState bool) {
	c.payloads = append(c.payloads, bytes.Clone(payload))
	return c.Carts.Deliver(from, id, payload)
}

// longState encodes v as a payload that travels in the given number of parts, each of which depends on v.
func longState(v vector, pieces int) []byte {
	encoded := v.encode()
	return bytes.Repeat(encoded, 1+(pieces-1)*maxPiece/len(encoded))
}

// reconnectAfter replaces the link between a and b once the given number of a's frames has arrived. Only the first acked of
// them are acknowledged, so the new link starts with the frame after those.
func (s *testCluster) reconnectAfter(a, b *testNode, arrived, acked int) {
	s.t.Helper()
	pass := func(from, to *testNode) {
		frame, _ := from.Next(to.start, nil)
		if err := to.Receive(from.start, frame); err != nil {
			s.t.Fatalf("%s from %s: %v", to.name, from.name, err)
		}
	}

	for i := range arrived {
		s.now = s.now.Add(nagleDelay)
		pass(a, b)
		if i < acked {
			pass(b, a)
		}
	}

	s.down(a, b, "cut")
	s.up(a, b)
}

// A new link does not repeat the parts that were acknowledged on the old one. A receiver that cannot complete the payload must
// not count as its holder, and gets the cart from repair.
func TestIncompletePayloadIsNotHeld(t *testing.T) {
	const pieces = 3
	id, state := cartID(1), vector{0, 1}

	for arrived := range pieces + 1 {
		for acked := range arrived + 1 {
			t.Run(fmt.Sprintf("%d parts arrived, %d acknowledged", arrived, acked), func(t *testing.T) {
				s := connected(t, 2)
				a, b := s.nodes[0], s.nodes[1]
				var holders []uint64
				a.carts.put(id, state)
				a.Replicate(id, longState(state, pieces), func(holder uint64) {
					holders = append(holders, holder)
					s.expectHeld(holder, id, state)
				})

				s.reconnectAfter(a, b, arrived, acked)
				s.run(3 * time.Second)

				if onOneLink := acked == 0 || acked == pieces; onOneLink {
					expect(t, "holders", holders, []uint64{b.start})
				}
				s.expectEqual(1)
			})
		}
	}
}

// Only a cart's id and a length identify the payload of a part. A new link can resume one state of a cart after the start of
// the next has arrived on the old link.
func TestPartsOfDifferentPayloadsAreNotJoined(t *testing.T) {
	s := connected(t, 2)
	a, b := s.nodes[0], s.nodes[1]
	received := &recordingCarts{Carts: b.carts}
	b.o.Carts = received
	sent := [][]byte{longState(vector{0, 1}, 2), longState(vector{0, 2}, 2)}
	for _, payload := range sent {
		a.Replicate(cartID(1), payload, nil)
	}

	const arrived, acked = 2, 1 // the second frame ends the first payload and starts the next
	s.reconnectAfter(a, b, arrived, acked)
	s.run(10 * time.Millisecond)

	for i, got := range received.payloads {
		if !slices.ContainsFunc(sent, func(payload []byte) bool { return bytes.Equal(got, payload) }) {
			t.Errorf("delivery %d has a payload that was never sent", i+1)
		}
	}
	s.expectHeld(b.start, cartID(1), vector{0, 2})
}
