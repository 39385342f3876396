package replication

import (
	"strings"
	"testing"
	"time"
)

func TestOutboxLimitAppliesToEveryPayload(t *testing.T) {
	const limit = 8 << 10
	for name, send := range map[string]func(a *testNode, id [16]byte, body []byte){
		"Replicate": func(a *testNode, id [16]byte, body []byte) { a.Replicate(id, body, nil) },
		"Offer":     func(a *testNode, id [16]byte, body []byte) { a.Offer(2, id, body) },
		"Mark":      (*testNode).Mark,
	} {
		t.Run(name, func(t *testing.T) {
			s := connected(t, 2, func(o *CoreOptions) { o.MaxOutbox = limit })
			a, b := s.nodes[0], s.nodes[1]

			for size := 0; size <= limit; size += limit / 16 { // the last does not fit even in an empty outbox
				send(a, cartID(size), make([]byte, size))
				if backlog := a.link(b).BacklogBytes; backlog > limit {
					t.Fatalf("the backlog has %d bytes, want at most %d", backlog, limit)
				}
			}
			expect(t, "repair is due", a.link(b).NeedsSync, true)
		})
	}
}

// A peer closes the link on an oversized frame. Every new link would repeat that frame, ahead of all later changes.
func TestLongWatermarkTravelsInParts(t *testing.T) {
	s := connected(t, 2)
	a, b := s.nodes[0], s.nodes[1]
	watermark := strings.Repeat("w", MaxFrame)

	a.Mark(cartID(1), []byte(watermark))
	s.run(time.Second)

	if s.largest > MaxFrame {
		t.Errorf("the largest frame has %d bytes, want at most %d", s.largest, MaxFrame)
	}
	if n := len(b.carts.marks); n != 1 {
		t.Fatalf("got %d watermarks, want 1", n)
	}
	expect(t, "the watermark is intact", strings.HasSuffix(b.carts.marks[0], watermark), true)
}
