package replication

import (
	"errors"

	"cartd/internal/base/pack"
)

// Bounds of what travels on a link.
const (
	MaxFrame   = 512 << 10 // bytes of a frame's body
	MaxPayload = 16 << 20  // bytes of a payload

	flushSize     = 64 << 10         // a frame takes no further item beyond so many bytes
	maxPiece      = 192 << 10        // an encoded item of more bytes travels in parts
	maxItem       = MaxPayload + 128 // bytes of an encoded item
	maxItems      = 8192             // items of a frame
	maxRejections = 8192             // refused items that a frame names
)

// ErrMalformed is wrapped by the error of whatever decodes bytes that are not what they have to be.
var ErrMalformed = errors.New("gossip: malformed")

// reader reads what frames are made of.
type reader struct{ pack.Reader }

func newReader(b []byte) reader { return reader{pack.NewReader(b, ErrMalformed)} }

// header begins every frame. After it come the items of the frame, until its end.
//
// A frame with items has a number: 1 for the first after the link came up, then the next one each.
// It is acknowledged by the ack of any later header of the other side: all items up to that frame are
// held there, but those that the same header names as refused. They are named until a header of
// ours says that the acknowledgement came, so that none is taken for held when frames are lost.
type header struct {
	seq        uint64 // the number of this frame; 0 if it has no items
	ack        uint64 // the sender has taken all frames up to this one
	acked      uint64 // the greatest ack that came to the sender
	clock      uint64 // the sender's clock, in ms since 1970, for the receiver to echo; or 0
	echo       uint64 // the clock of a frame that came to the sender; or 0
	rejections []rejection

	draining bool // the sender is about to leave: what it acknowledges is not held for long

	// With a clock come, from version 2 on:
	uptime       uint64 // ms that the sender had run when the link came up
	clockStepped bool   // its clock was set since another one agreed with it

	wire uint64 // the version of the frame, which it does not say itself
}

// tellsOfClock reports whether the frame has what came with version 2.
func (h *header) hasClockInfo() bool { return h.clock != 0 && h.wire >= 2 }

// refusal names an item that was not held, of a frame above acked and up to ack. A header names
// them in ascending order.
type rejection struct {
	seq        uint64
	index      int
	needsState bool // the cart's whole state would be held
}

func (r rejection) before(s rejection) bool {
	return r.seq < s.seq || r.seq == s.seq && r.index < s.index
}

func appendHeader(b []byte, h *header) []byte {
	b = pack.AppendUint(b, h.seq)
	b = pack.AppendUint(b, h.ack)
	b = pack.AppendUint(b, h.acked)
	b = pack.AppendUint(b, h.clock)
	b = pack.AppendUint(b, h.echo)
	b = pack.AppendArray(b, len(h.rejections))
	for _, r := range h.rejections {
		b = pack.AppendUint(b, r.seq)
		b = pack.AppendUint(b, uint64(r.index))
		b = pack.AppendBool(b, r.needsState)
	}
	b = pack.AppendBool(b, h.draining)
	if h.hasClockInfo() {
		b = pack.AppendBool(pack.AppendUint(b, h.uptime), h.clockStepped)
	}
	return b
}

// header reads a header into h, whose list of refusals it uses again.
func (r *reader) header(h *header) {
	h.seq, h.ack, h.acked, h.clock, h.echo = r.Uint(), r.Uint(), r.Uint(), r.Uint(), r.Uint()
	h.rejections = h.rejections[:0]
	n := r.Array(3)
	if n > maxRejections {
		r.Failf("%d refused items", n)
	}
	last := rejection{index: -1}
	for range n {
		next := rejection{seq: r.Uint(), index: r.index(), needsState: r.Bool()}
		if r.Err() != nil {
			break
		}
		if !last.before(next) || next.seq == 0 || next.seq > h.ack {
			r.Failf("refused item %d of frame %d", next.index, next.seq)
			break
		}
		h.rejections = append(h.rejections, next)
		last = next
	}
	h.draining = r.Bool()
	if h.uptime, h.clockStepped = 0, false; h.hasClockInfo() {
		h.uptime, h.clockStepped = r.Uint(), r.Bool()
	}
	if (h.seq == 0) != (len(r.Rest()) == 0) && r.Err() == nil {
		r.Failf("frame %d with %d bytes of items", h.seq, len(r.Rest()))
	}
}

// index reads the place of an item in its frame.
func (r *reader) index() int {
	n := r.Uint()
	if n >= maxItems {
		r.Failf("item %d of a frame", n)
		return 0
	}
	return int(n)
}

func flag(set bool) uint64 {
	if set {
		return 1
	}
	return 0
}
