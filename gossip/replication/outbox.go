package replication

import "time"

const (
	defaultMaxOutbox = 64 << 20 // bytes
	maxWindow        = 4 << 20  // maximum bytes in unacknowledged frames
	entryOverhead    = 64       // bytes charged for each entry in addition to its encoding

	nagleDelay = time.Millisecond      // minimum interval between partly filled frames while any frame is unacknowledged
	batchDelay = 50 * time.Millisecond // how long a non-urgent item waits to share a frame with others
)

// outbox is the FIFO queue of encoded items for one peer. Items stay in it until they are acknowledged. Its size is
// limited in bytes, and callers must check hasCapacity before they push.
//
// An outbox outlives its link. Items that were unacknowledged when the link went down are resent on the next link, in
// the same order.
//
// On a link between regions, envelopes wait in lanes and become entries only when a frame is built. See
// bridge_lanes.go.
type outbox struct {
	limit int    // capacity in bytes
	lanes *lanes // nil for a link within the region

	// entries holds the items that were sent but not acknowledged, followed by the unsent ones.
	entries fifo[entry]
	sent    int // number of entries that have been sent

	// frames holds the unacknowledged frames, which are numbered from seq-frames.len()+1 to seq.
	frames fifo[frame]
	seq    uint64

	bytes     int // total size of entries, watermarks and lanes, which counts against limit
	sentBytes int // the part of bytes that is in unacknowledged frames

	// watermarks holds unsent watermarks separately from the entries, so that a newer one can replace an older one for
	// the same cart. They become entries when a frame is built. order lists their carts, oldest first.
	watermarks  map[[16]byte][]byte
	order       [][16]byte
	watermarkAt time.Time // when the oldest unsent watermark was queued

	due    time.Time // earliest time at which an unsent item is due; meaningless if there is none
	sentAt time.Time // when the newest frame was sent
}

// entry is a queued item. Its encoding may be shared with other outboxes. If held is not nil, it is called with the
// peer's start id once the peer holds the item.
type entry struct {
	encoded []byte
	held    func(holder uint64)
	at      time.Time // when the item was queued

	thisLinkOnly bool // drop the item when the link goes down, regardless of its kind
}

func (e *entry) size() int { return len(e.encoded) + entryOverhead }

// frame records a frame that has been sent and not yet acknowledged.
type frame struct {
	items    int
	bytes    int
	inFlight int // unacknowledged bytes when the frame was sent, including its own
	at       time.Time
}

// waiting returns the number of unsent items.
func (o *outbox) waiting() int {
	n := o.entries.len() - o.sent + len(o.order)
	if o.lanes != nil {
		n += o.lanes.len()
	}
	return n
}

// acked returns the number of the newest acknowledged frame.
func (o *outbox) acked() uint64 { return o.seq - uint64(o.frames.len()) }

// window returns the maximum number of bytes that may be unacknowledged.
func (o *outbox) window() int { return min(maxWindow, o.limit/2) }

// frameSize returns the size at which no further item is added to a frame. Between regions it is a fraction of the send
// window, so that several frames are in flight and acknowledgements arrive steadily.
func (o *outbox) frameSize() int {
	if o.lanes == nil {
		return flushSize
	}
	return min(max(minPiece, o.lanes.window.size()/8), flushSize)
}

// hasCapacity reports whether an item of the given encoded size fits in the outbox, including the overhead of splitting
// it into parts.
func (o *outbox) hasCapacity(encoded int) bool {
	pieces := 1 + encoded/maxPiece
	return o.bytes+encoded+pieces*(itemOverhead+entryOverhead) <= o.limit
}

// push appends an item that should be sent at the time due. It reports whether the result of ready may have changed, in
// which case the caller must wake the sender.
func (o *outbox) push(e entry, due time.Time) (wake bool) {
	dueChanged := o.updateDue(due, e.size())
	o.bytes += e.size()
	o.entries.push(e)
	return dueChanged || o.lanes != nil // the item overtakes envelopes that wait in the lanes
}

// pushParts splits a large item into parts and appends them. The item's held callback is attached to the last part.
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

// pushWatermark queues a cart's encoded watermark, replacing an unsent one for the same cart. It reports whether the
// caller must wake the sender.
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

// updateDue accounts for an item of size bytes that is about to be queued and should be sent at the time due. It
// reports whether the result of ready may change.
func (o *outbox) updateDue(due time.Time, size int) (changed bool) {
	waiting := o.bytes - o.sentBytes
	if o.waiting() == 0 || due.Before(o.due) {
		o.due = due
		return true
	}
	return waiting < flushSize && waiting+size >= flushSize
}

// ready reports whether a frame should be built from the unsent items now. If not, wait is the time until one should
// be, assuming that nothing else happens. wait is 0 if nothing is queued or the send window is full.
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

// canSend reports whether there are unsent items that the send window admits, whether or not they are due.
func (o *outbox) canSend() bool {
	_, inLane := o.nextLane()
	unsent := inLane || o.sent < o.entries.len() || len(o.order) > 0
	return unsent && o.sentBytes < o.window()
}

// fill appends the items of the next frame to b and records the frame as sent. If canSend is true, it appends at least
// one item.
func (o *outbox) fill(b []byte, now time.Time) []byte {
	o.flushWatermarks()
	end := len(b) + o.frameSize()
	f := frame{at: now}
	for f.items < maxItems && len(b) < end {
		if o.sent >= o.entries.len() {
			if promoted := o.promote(); !promoted {
				break
			}
		}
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

// flushWatermarks moves the unsent watermarks to the end of the entries.
func (o *outbox) flushWatermarks() {
	for _, id := range o.order {
		o.entries.push(entry{encoded: o.watermarks[id], at: o.watermarkAt})
	}
	clear(o.watermarks)
	o.order = o.order[:0]
}

// ack removes the frames that h acknowledges. An old acknowledgement has no effect. It appends the callbacks of the
// accepted items to held and the rejected items to rejected, and returns both slices.
func (o *outbox) ack(h *header, held []func(uint64), rejected []rejectedItem) ([]func(uint64), []rejectedItem) {
	rejections := h.rejections
	for o.acked() < h.ack {
		seq := o.acked() + 1
		f := *o.frames.at(0)
		for len(rejections) > 0 && rejections[0].seq < seq {
			rejections = rejections[1:]
		}
		for i := range f.items {
			e := o.entries.at(i)
			isRejected := len(rejections) > 0 && rejections[0].seq == seq && rejections[0].index == i
			if isRejected {
				rejected = append(rejected, newRejectedItem(e.encoded, rejections[0].needsState))
				rejections = rejections[1:]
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

// rejectedItem describes a sent item that the peer rejected.
type rejectedItem struct {
	kind       kind
	id         [16]byte
	needsState bool
}

func newRejectedItem(encoded []byte, needsState bool) rejectedItem {
	k, id := identity(encoded)
	return rejectedItem{kind: k, id: id, needsState: needsState}
}

// oldest returns when the oldest unacknowledged frame was sent.
func (o *outbox) oldest() (at time.Time, found bool) {
	if o.frames.len() == 0 {
		return time.Time{}, false
	}
	return o.frames.at(0).at, true
}

// lag returns the age of the oldest unsent or unacknowledged item, or 0 if the outbox is empty.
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

// rewind prepares the outbox for a new link. Unacknowledged items become unsent again, ahead of the other items. Items
// that are valid only on the old link are dropped.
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

// dropWaiting removes all unsent items and returns their number.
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
