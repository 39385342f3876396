package replication

import "time"

// lane is a queue of envelopes at a link between regions. Each keeps its order, and goes before the next one.
type lane uint8

const (
	laneChanges   lane = iota // and what is said of them, and questions
	laneResponses             // carts that somebody waits for, though not for long
	laneRepair                // sessions, and the states that their messages must not overtake

	laneCount
)

// minPiece is the size of an encoded item up to which it is never cut, and that of a frame on the narrowest link.
const minPiece = 4 << 10

// lane returns the lane of an envelope.
func (x *envelope) lane() lane {
	switch k := x.item.kind; {
	case k == kindDelta, k == kindReceipt, k == kindFetch, x.pullsBase():
		return laneChanges
	case k == kindFetched, k == kindState && x.receipt == 0:
		return laneResponses
	}
	return laneRepair
}

// lanes is the part of an outbox in which envelopes wait until the link to another region has room for them. Long ones
// leave in parts, so that others get in between.
type lanes struct {
	window sendWindow
	queues [laneCount]fifo[queued]
	states map[[16]byte]int // how many entries of a cart have state set

	// interleaves says that the peer takes parts of items of any size, of one item a lane at a time. With version 1 of
	// the frames it is one item of all lanes, of more than maxPiece.
	interleaves bool
	repairSeq   uint64 // the last frame with something of laneRepair
}

// queued is an entry in a lane.
type queued struct {
	entry
	taken int  // bytes of it that have left, as parts
	state bool // it is a state in laneRepair, or a change that follows one there
}

// len is how many entries wait.
func (l *lanes) len() (n int) {
	for i := range l.queues {
		n += l.queues[i].len()
	}
	return n
}

// pushEnvelope puts the entry of an envelope at the end of its lane.
func (o *outbox) pushEnvelope(x *envelope, e entry) {
	in := x.lane()
	if !o.lanes.interleaves && len(e.encoded) > maxPiece {
		in = laneRepair
	}
	o.enqueue(in, queued{entry: e, state: in == laneRepair && x.forOwners()})
	// A change may build on the state that it overtakes. So it follows that, too: a busy cart would never be whole.
	if in == laneChanges && x.item.kind == kindDelta && o.lanes.states[x.item.id] > 0 && o.hasCapacity(len(e.encoded)) {
		o.enqueue(laneRepair, queued{entry: e, state: true})
	}
}

func (o *outbox) enqueue(in lane, q queued) {
	o.bytes += q.size()
	o.lanes.queues[in].push(q)
	if q.state {
		_, id := identity(q.encoded)
		o.lanes.states[id]++
	}
}

// dequeue removes the first entry of a lane.
func (o *outbox) dequeue(from lane) {
	q := o.lanes.queues[from].pop()
	o.bytes -= q.size() - q.taken
	if q.state {
		_, id := identity(q.encoded)
		if o.lanes.states[id]--; o.lanes.states[id] == 0 {
			delete(o.lanes.states, id)
		}
	}
}

// nextLane returns the lane whose turn it is, if the link has room for it. The first two have a greater window, so
// that repair does not close it for them, and none on a link that has taken all it was given.
func (o *outbox) nextLane() (next lane, some bool) {
	l := o.lanes
	if l == nil {
		return 0, false
	}
	window := l.window.size()
	repairs := l.queues[laneRepair].len() > 0
	switch {
	case repairs && l.repairSeq <= o.acked() && o.sentBytes >= window: // the others do not starve it
		return laneRepair, true
	case l.queues[laneChanges].len() > 0:
		return laneChanges, !l.window.limited || o.sentBytes < 2*window+flushSize
	case l.queues[laneResponses].len() > 0:
		return laneResponses, !l.window.limited || o.sentBytes < window+maxPriorityState
	}
	return laneRepair, repairs && o.sentBytes < window
}

// admit makes an entry of what is next in the lanes, or of a part of it, and reports whether there was any.
func (o *outbox) promote() bool {
	from, some := o.nextLane()
	if !some {
		return false
	}
	l := o.lanes
	if from == laneRepair {
		l.repairSeq = o.seq + 1
	}
	q := l.queues[from].at(0)
	e, size := q.entry, len(q.encoded)
	if piece := o.frameSize(); q.taken > 0 || size > maxPiece || size > piece && l.interleaves {
		size = min(piece, size-q.taken)
		part := item{kind: kindPart, id: [16]byte{byte(from)}, n: uint64(len(q.encoded)), m: uint64(q.taken), body: q.encoded[q.taken:][:size]}
		e.encoded = part.encode()
	}
	e.thisLinkOnly = from != laneChanges || size < len(q.encoded)
	o.entries.push(e)
	o.bytes += e.size() - size
	if q.taken += size; q.taken == len(q.encoded) {
		o.dequeue(from)
	}
	return true
}

// dropLateAnswers removes those that nobody waits for any more, which would make all behind them late.
func (o *outbox) dropLateResponses(now time.Time) (dropped int) {
	q := &o.lanes.queues[laneResponses]
	for ; q.len() > 0 && q.at(0).taken == 0 && now.Sub(q.at(0).at) >= fetchWaitRemote; dropped++ {
		o.dequeue(laneResponses)
	}
	return dropped
}

// dropLanes empties a lane and those after it.
func (o *outbox) dropLanes(first lane) {
	for from := first; from < laneCount; from++ {
		for o.lanes.queues[from].len() > 0 {
			o.dequeue(from)
		}
	}
}

// rewindLanes keeps only changes for a new link, which may take another route. Regions are compared anew after the loss of
// a link, so states would come twice.
func (o *outbox) rewindLanes() {
	l := o.lanes
	o.dropLanes(laneResponses)
	if q := &l.queues[laneChanges]; q.len() > 0 {
		o.bytes += q.at(0).taken
		q.at(0).taken = 0
	}
	l.window, l.repairSeq = sendWindow{}, 0
}

// assemblyOf returns where a part of the peer belongs. In place of a cart, one that comes from a lane names that.
func (p *peer) assemblyOf(part *item) *assembly {
	if p.remoteBridge {
		return &p.recv.assemblies[lane(part.id[0])%laneCount]
	}
	return &p.recv.assemblies[0]
}
