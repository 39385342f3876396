package replication

import "time"

const (
	defaultMaxOutbox = 64 << 20 // bytes
	maxWindow        = 4 << 20  // bytes in frames that are not acknowledged
	entryOverhead    = 64       // bytes that an entry counts for, beside its encoding

	nagleDelay = time.Millisecond      // between two frames, while there are unacknowledged ones
	batchDelay = 50 * time.Millisecond // that what is not urgent waits for company
)

// outbox is what is on its way to one peer: encoded items, first come, first sent. It is bounded in
// bytes; who pushes looks first whether there is room.
//
// An outbox outlives the link. What was sent and not acknowledged when the link went down is sent
// again on the next one, in the same order.
//
// On a link between regions, envelopes wait in lanes, and become entries when a frame is made. See bridge_lanes.go.
type outbox struct {
	limit int    // bytes
	lanes *lanes // nil within a region

	// entries are those in frames that are not acknowledged, and behind them those that wait.
	entries fifo[entry]
	sent    int // entries in frames

	// frames are those that are not acknowledged. Their numbers are seq-frames.len()+1 to seq.
	frames fifo[frame]
	seq    uint64

	bytes     int // that entries, watermarks and lanes count for: limit at most
	sentBytes int // of these, in frames

	// watermarks wait apart from the entries, since a later watermark of a cart replaces an earlier one. They
	// become entries when a frame is made. order holds their carts, first come first.
	watermarks  map[[16]byte][]byte
	order       [][16]byte
	watermarkAt time.Time // when the first of them came

	due    time.Time // when the most urgent of those that wait wants to go; meaningless if none waits
	sentAt time.Time // of the newest frame
}

// entry is an encoded item, which may be shared with other outboxes, and what to call with the start id
// of the peer when it holds the item; or nil.
type entry struct {
	encoded []byte
	held    func(holder uint64)
	at      time.Time // when it came

	thisLinkOnly bool // it is not for the next link, whatever its kind
}

func (e *entry) size() int { return len(e.encoded) + entryOverhead }

// frame is a frame that was sent.
type frame struct {
	items    int
	bytes    int
	inFlight int // bytes in frames when it was sent, with its own
	at       time.Time
}

// waiting is how many items wait.
func (o *outbox) waiting() int {
	n := o.entries.len() - o.sent + len(o.order)
	if o.lanes != nil {
		n += o.lanes.len()
	}
	return n
}

// acked is the number of the newest acknowledged frame.
func (o *outbox) acked() uint64 { return o.seq - uint64(o.frames.len()) }

// window is how many bytes may be in frames.
func (o *outbox) window() int { return min(maxWindow, o.limit/2) }

// frameSize is beyond how many bytes a frame takes no further item. A window has several, so that acknowledgements
// keep coming.
func (o *outbox) frameSize() int {
	if o.lanes == nil {
		return flushSize
	}
	return min(max(minPiece, o.lanes.window.size()/8), flushSize)
}

// room reports whether an encoded item of so many bytes fits, in parts where it is long.
func (o *outbox) hasCapacity(encoded int) bool {
	pieces := 1 + encoded/maxPiece
	return o.bytes+encoded+pieces*(itemOverhead+entryOverhead) <= o.limit
}

// push puts an item at the end, which wants to go at the time due, and reports whether that changes what
// ready returns.
func (o *outbox) push(e entry, due time.Time) (wake bool) {
	wake = o.updateDue(due, e.size()) || o.lanes != nil // it goes before what waits there
	o.bytes += e.size()
	o.entries.push(e)
	return wake
}

// pushParts does the same with an item that travels in parts.
func (o *outbox) pushParts(e entry, due time.Time) {
	_, id := identity(e.encoded)
	parts(id, e.encoded, func(part []byte, last bool) {
		piece := entry{encoded: part, at: e.at}
		if last {
			piece.held = e.held
		}
		o.push(piece, due)
	})
}

// pushWatermark puts an encoded watermark of a cart at the end, in place of one that still waits. It came just now.
func (o *outbox) pushWatermark(id [16]byte, encoded []byte, now, due time.Time) (wake bool) {
	size := len(encoded) + entryOverhead
	wake = o.updateDue(due, size)
	if earlier, found := o.watermarks[id]; found {
		o.bytes -= len(earlier) + entryOverhead
	} else {
		if len(o.order) == 0 {
			o.watermarkAt = now
		}
		o.order = append(o.order, id)
	}
	if o.watermarks == nil {
		o.watermarks = make(map[[16]byte][]byte)
	}
	o.watermarks[id] = encoded
	o.bytes += size
	return wake
}

// hasten notes that so many bytes more want to go at the time due, and reports whether that changes what
// ready returns.
func (o *outbox) updateDue(due time.Time, size int) (changed bool) {
	waiting := o.bytes - o.sentBytes
	if o.waiting() == 0 || due.Before(o.due) {
		o.due = due
		return true
	}
	return waiting < flushSize && waiting+size >= flushSize
}

// ready reports whether a frame is to be made of what waits; if not, wait tells after which time
// it is, unless something else happens; 0 if nothing else but an acknowledgement can make it so.
func (o *outbox) ready(now time.Time) (ok bool, wait time.Duration) {
	if !o.canSend() {
		return false, 0
	}
	if o.bytes-o.sentBytes >= o.frameSize() {
		return true, 0
	}
	wait = o.due.Sub(now)
	if o.frames.len() > 0 {
		wait = max(wait, o.sentAt.Add(nagleDelay).Sub(now))
	}
	return wait <= 0, max(0, wait)
}

// open reports whether a frame can be made of what waits, urgent or not.
func (o *outbox) canSend() bool {
	_, inLane := o.nextLane()
	return (inLane || o.sent < o.entries.len() || len(o.order) > 0) && o.sentBytes < o.window()
}

// fill appends the items of the next frame to b: one at least.
func (o *outbox) fill(b []byte, now time.Time) []byte {
	o.flushWatermarks()
	end := len(b) + o.frameSize()
	f := frame{at: now}
	for f.items < maxItems && len(b) < end && (o.sent < o.entries.len() || o.promote()) {
		e := o.entries.at(o.sent)
		b = append(b, e.encoded...)
		o.sent++
		f.items++
		f.bytes += e.size()
		o.sentBytes += e.size()
	}
	f.inFlight = o.sentBytes
	o.seq++
	o.frames.push(f)
	o.sentAt = now
	return b
}

// flushWatermarks turns the watermarks into entries.
func (o *outbox) flushWatermarks() {
	for _, id := range o.order {
		o.entries.push(entry{encoded: o.watermarks[id], at: o.watermarkAt})
	}
	clear(o.watermarks)
	o.order = o.order[:0]
}

// ack takes the acknowledgement of a header, which may be an old one, and removes what it is about.
// It appends what is to be called since an item is held, and the items that were refused.
func (o *outbox) ack(h *header, held []func(uint64), rejected []rejectedItem) ([]func(uint64), []rejectedItem) {
	names := h.rejections
	for o.acked() < h.ack {
		seq := o.acked() + 1
		f := *o.frames.at(0)
		for len(names) > 0 && names[0].seq < seq {
			names = names[1:]
		}
		for i := range f.items {
			e := o.entries.at(i)
			if len(names) > 0 && names[0].seq == seq && names[0].index == i {
				rejected = append(rejected, newRejectedItem(e.encoded, names[0].needsState))
				names = names[1:]
			} else if e.held != nil {
				held = append(held, e.held)
			}
		}
		o.frames.drop(1)
		o.entries.drop(f.items)
		o.sent -= f.items
		o.sentBytes -= f.bytes
		o.bytes -= f.bytes
	}
	return held, rejected
}

// refused is an item that the peer did not hold.
type rejectedItem struct {
	kind       kind
	id         [16]byte
	needsState bool
}

func newRejectedItem(encoded []byte, needsState bool) rejectedItem {
	k, id := identity(encoded)
	return rejectedItem{kind: k, id: id, needsState: needsState}
}

// oldest returns when the oldest frame that is not acknowledged was sent.
func (o *outbox) oldest() (at time.Time, found bool) {
	if o.frames.len() == 0 {
		return time.Time{}, false
	}
	return o.frames.at(0).at, true
}

// lag is the age of the oldest item that waits to be sent or acknowledged; 0 if there is none.
func (o *outbox) lag(now time.Time) time.Duration {
	age := time.Duration(0)
	if o.entries.len() > 0 {
		age = now.Sub(o.entries.at(0).at)
	}
	if len(o.order) > 0 {
		age = max(age, now.Sub(o.watermarkAt))
	}
	if o.lanes != nil {
		for i := range o.lanes.queues {
			if q := &o.lanes.queues[i]; q.len() > 0 {
				age = max(age, now.Sub(q.at(0).at))
			}
		}
	}
	return age
}

// rewind makes what was sent and not acknowledged wait again, ahead of the rest, for a new link. What
// has a meaning on this link only is dropped.
func (o *outbox) rewind() {
	o.frames.drop(o.frames.len())
	o.seq, o.sent, o.sentBytes = 0, 0, 0
	o.due, o.sentAt = time.Time{}, time.Time{}
	o.entries.keep(func(e *entry) bool {
		k, _ := identity(e.encoded)
		if k.outlivesLink() && !e.thisLinkOnly {
			return true
		}
		o.bytes -= e.size()
		return false
	})
	if o.lanes != nil {
		o.rewindLanes()
	}
}

// dropWaiting removes what waits and returns how many items that were.
func (o *outbox) dropWaiting() int {
	n := o.waiting()
	if o.lanes != nil {
		o.dropLanes(laneChanges)
	}
	o.entries.truncate(o.sent)
	clear(o.watermarks)
	o.order = o.order[:0]
	o.bytes = o.sentBytes
	return n
}
