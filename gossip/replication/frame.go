package replication

import (
	"errors"

	"cartd/internal/base/pack"
)

// Size limits for frames and their contents.
const (
	MaxFrame   = 512 << 10 // maximum bytes in a frame's body
	MaxPayload = 16 << 20  // maximum bytes in a payload

	flushSize     = 64 << 10         // no item is added to a frame that has reached this many bytes
	maxPiece      = 192 << 10        // an encoded item with more bytes is split into parts
	maxItem       = MaxPayload + 128 // maximum bytes in an encoded item
	maxItems      = 8192             // maximum items in a frame
	maxRejections = 8192             // maximum rejections in a header
)

// ErrMalformed is wrapped by all errors that report invalid data from a peer.
var ErrMalformed = errors.New("gossip: malformed")

// reader decodes the elements of a frame.
type reader struct{ pack.Reader }

func newReader(b []byte) reader { return reader{pack.NewReader(b, ErrMalformed)} }

// header is the start of every frame. The rest of the frame consists of items.
//
// Frames with items are numbered consecutively, starting at 1 on each new link. Acknowledgements are cumulative: ack is
// a high-water mark, and means that the peer holds all items up to that frame, except those listed in rejections. The
// peer repeats each rejection until a header's acked field confirms that the acknowledgement arrived. A lost frame
// therefore never makes a rejected item appear to be held.
type header struct {
	seq        uint64 // number of this frame, or 0 if it has no items
	ack        uint64 // the sender has processed all frames up to this number
	acked      uint64 // highest ack that the sender has received
	clock      uint64 // heartbeat: the sender's wall clock in Unix ms, which the receiver echoes; or 0
	echo       uint64 // a clock value that the sender received, or 0
	rejections []rejection

	draining bool // the sender is about to stop, so its acknowledgements do not count toward a write quorum

	// These fields accompany a non-zero clock.
	uptime       uint64 // the sender's uptime in ms when the link came up
	clockStepped bool   // the sender's clock has stepped since it last agreed with another
}

// rejection identifies an item that the receiver did not hold, by its frame number and its index in that frame. A
// header lists rejections in ascending order, for frames up to its ack whose acknowledgement is not yet confirmed.
type rejection struct {
	seq        uint64
	index      int
	needsState bool // the receiver would accept the cart's whole state
}

func (r rejection) before(s rejection) bool {
	if r.seq != s.seq {
		return r.seq < s.seq
	}
	return r.index < s.index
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
	if h.clock != 0 {
		b = pack.AppendUint(b, h.uptime)
		b = pack.AppendBool(b, h.clockStepped)
	}
	return b
}

// header decodes a frame header into h, reusing the memory of h.rejections.
func (r *reader) header(h *header) {
	h.seq = r.Uint()
	h.ack = r.Uint()
	h.acked = r.Uint()
	h.clock = r.Uint()
	h.echo = r.Uint()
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
		acknowledged := next.seq > 0 && next.seq <= h.ack
		if !acknowledged || !last.before(next) {
			r.Failf("refused item %d of frame %d", next.index, next.seq)
			break
		}
		h.rejections = append(h.rejections, next)
		last = next
	}
	h.draining = r.Bool()
	h.uptime, h.clockStepped = 0, false
	if h.clock != 0 {
		h.uptime = r.Uint()
		h.clockStepped = r.Bool()
	}
	numbered, hasItems := h.seq != 0, len(r.Rest()) > 0
	if r.Err() == nil && numbered != hasItems {
		r.Failf("frame %d with %d bytes of items", h.seq, len(r.Rest()))
	}
}

// index decodes the index of an item within its frame.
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
