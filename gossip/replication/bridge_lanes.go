package replication

import "time"

// lane identifies a queue of envelopes on a link between regions. Each lane is FIFO, and a lower-numbered lane has
// priority.
type lane uint8

const (
	laneChanges   lane = iota // deltas, receipts, fetches and pulls of a missing base
	laneResponses             // whole carts that the receiver is waiting for with a short timeout
	laneRepair                // repair messages, and the states that they must not overtake

	laneCount
)

// minPiece is the size, in bytes, up to which an encoded item is never split into parts. It is also the frame size on
// the slowest links.
const minPiece = 4 << 10

// lane returns the lane in which the envelope is queued.
func (x *envelope) lane() lane {
	switch k := x.item.kind; {
	case k == kindDelta, k == kindReceipt, k == kindFetch, x.pullsBase():
		return laneChanges
	case k == kindFetched, k == kindState && x.receipt == 0:
		return laneResponses
	}
	return laneRepair
}

// lanes holds an outbox's envelopes until the send window of the link to a remote region admits them. Large envelopes
// are sent in parts, so that those of other lanes can be interleaved.
type lanes struct {
	window sendWindow
	queues [laneCount]fifo[queued]
	states map[[16]byte]int // number of queued entries with state set, per cart

	holdsCheckedAt time.Time // when dropLateHolds last searched laneChanges
	repairSeq      uint64    // number of the last frame that carried data from laneRepair
}

// queued is an entry that waits in a lane.
type queued struct {
	entry
	taken int  // bytes already sent as parts
	state bool // the entry is a state in laneRepair, or a delta queued behind such a state
	hold  bool // the entry asks the remote region to hold a change that is not durable
}

// len returns the number of entries in all lanes.
func (l *lanes) len() (n int) {
	for i := range l.queues {
		n += l.queues[i].len()
	}
	return n
}

// pushEnvelope appends e, the encoding of x, to the lane of x.
func (o *outbox) pushEnvelope(x *envelope, e entry) {
	in := x.lane()
	o.enqueue(in, queued{entry: e, state: in == laneRepair && x.forOwners(), hold: x.asksToHold()})
	// This delta overtakes a queued state of its cart, and may depend on that state. Queue a second copy behind the
	// state; otherwise the receiver would never catch up with a busy cart. A request to hold a change has the whole cart.
	overtakesState := in == laneChanges && x.item.kind == kindDelta && o.lanes.states[x.item.id] > 0
	if overtakesState && !x.asksToHold() && o.hasCapacity(len(e.encoded)) {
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

// dequeue removes the first entry of a lane and updates the outbox's byte count.
func (o *outbox) dequeue(from lane) {
	q := o.lanes.queues[from].pop()
	o.bytes -= q.size() - q.taken
	if q.state {
		_, id := identity(q.encoded)
		o.lanes.states[id]--
		if o.lanes.states[id] == 0 {
			delete(o.lanes.states, id)
		}
	}
}

// nextLane returns the lane to send from next, and whether it has an entry that the send window admits. laneChanges and
// laneResponses get a larger window, so that repair traffic cannot block them. They are not limited at all if no frame
// on the link was late recently.
func (o *outbox) nextLane() (next lane, some bool) {
	l := o.lanes
	if l == nil {
		return 0, false
	}
	window := l.window.size()
	repairWaits := l.queues[laneRepair].len() > 0
	repairStarved := l.repairSeq <= o.acked() && o.sentBytes >= window // the other lanes fill the whole window
	switch {
	case repairWaits && repairStarved:
		return laneRepair, true
	case l.queues[laneChanges].len() > 0:
		return laneChanges, !l.window.limited || o.sentBytes < 2*window+flushSize
	case l.queues[laneResponses].len() > 0:
		return laneResponses, !l.window.limited || o.sentBytes < window+maxPriorityState
	}
	return laneRepair, repairWaits && o.sentBytes < window
}

// promote moves the next envelope, or its next part, from the lanes to the outbox's entries. It returns false if the
// lanes are empty or the send window is full.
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
	piece := o.frameSize()
	if q.taken > 0 || size > piece {
		size = min(piece, size-q.taken)
		part := item{kind: kindPart, id: [16]byte{byte(from)}, n: uint64(len(q.encoded)), m: uint64(q.taken), body: q.encoded[q.taken:][:size]}
		e.encoded = part.encode()
	}
	e.thisLinkOnly = from != laneChanges || size < len(q.encoded)
	o.entries.push(e)
	o.bytes += e.size() - size
	q.taken += size
	if q.taken == len(q.encoded) {
		o.dequeue(from)
	}
	return true
}

// dropLateResponses removes entries of laneResponses whose requests have timed out, and returns their number. Sending
// them would make the responses behind them late too.
func (o *outbox) dropLateResponses(now time.Time) (dropped int) {
	q := &o.lanes.queues[laneResponses]
	for q.len() > 0 {
		first := q.at(0)
		partlySent := first.taken > 0
		if partlySent || now.Sub(first.at) < fetchWaitRemote {
			break
		}
		o.dequeue(laneResponses)
		dropped++
	}
	return dropped
}

// holdCheckEvery limits how often dropLateHolds searches a backlog, which can be long.
const holdCheckEvery = time.Second

// dropLateHolds removes the requests to hold a change whose receipts have expired, and returns their number. Each has a whole
// cart, and its sender repeats it while the change is pending, so they would pile up on a slow link.
func (o *outbox) dropLateHolds(now time.Time) (dropped int) {
	l := o.lanes
	if now.Sub(l.holdsCheckedAt) < holdCheckEvery {
		return 0
	}
	l.holdsCheckedAt = now

	l.queues[laneChanges].keep(func(q *queued) bool {
		late := q.hold && q.taken == 0 && now.Sub(q.at) >= receiptTimeout
		if late {
			o.bytes -= q.size()
			dropped++
		}
		return !late
	})
	return dropped
}

// dropLanes empties the lane first and all lanes of lower priority.
func (o *outbox) dropLanes(first lane) {
	for from := first; from < laneCount; from++ {
		for o.lanes.queues[from].len() > 0 {
			o.dequeue(from)
		}
	}
}

// rewindLanes prepares the lanes, the outbox's priority queues for a remote region, for a new link. That link may take
// a different network path, so the send window is reset. Only laneChanges is kept, and a partly sent item in it starts
// over. The other lanes are emptied, because losing a link triggers a repair that would send their states again.
func (o *outbox) rewindLanes() {
	l := o.lanes
	o.dropLanes(laneResponses)
	if q := &l.queues[laneChanges]; q.len() > 0 {
		o.bytes += q.at(0).taken
		q.at(0).taken = 0
	}
	l.window = sendWindow{}
	l.repairSeq = 0
}

// assemblyOf returns the reassembly buffer for a part received from p. A remote bridge has one buffer per lane, and its
// parts carry the lane number in place of a cart id.
func (p *peer) assemblyOf(part *item) *assembly {
	if p.remoteBridge {
		return &p.recv.assemblies[lane(part.id[0])%laneCount]
	}
	return &p.recv.assemblies[0]
}
